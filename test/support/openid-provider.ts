import { createSign, generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Provider } from "oidc-provider";
import type { Configuration } from "oidc-provider";
import { fetchTrusting } from "../../src/drivers/logins/https-fetch.ts";
import { serverCertificate } from "./server-certificate.ts";

export const CLIENT = { clientId: "muster", password: "secret of the client +/%" };

type Claims = Record<string, unknown>;

const newKey = () => generateKeyPairSync("rsa", { modulusLength: 2_048 }).privateKey;
const KEY = newKey();

/** A real OpenID provider over TLS. Its pages accept any password. @param path of its issuer */
export async function startProvider(redirectUris: readonly string[], more: Configuration = {}, path = "") {
  const directory = mkdtempSync(join(tmpdir(), "muster-openid-"));
  const { key, cert } = serverCertificate(directory, "provider");
  rmSync(directory, { recursive: true });
  const server = createServer({ key, cert }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}${path}`;
  const accounts = new Map<string, Claims>([
    ["alice", { groups: ["admins"] }],
    ["bob", { groups: ["admins"] }],
    ["dave", { groups: ["guests"] }],
  ]);
  /** What a faulty or hostile provider would do. */
  const faults = { claims: null as Claims | null, hasOtherKey: false, statuses: {} as Record<string, number> };
  const provider = new Provider(url, {
    clients: [
      {
        client_id: CLIENT.clientId,
        client_secret: CLIENT.password,
        redirect_uris: [...redirectUris],
        grant_types: ["authorization_code", "refresh_token"],
      },
    ],
    jwks: { keys: [KEY.export({ format: "jwk" })] },
    cookies: { keys: ["test"] },
    claims: { profile: ["preferred_username"], groups: ["groups", "roles"] },
    pkce: { required: () => true },
    rotateRefreshToken: true,
    findAccount: (_context, sub) =>
      accounts.has(sub)
        ? { accountId: sub, claims: () => ({ sub, preferred_username: sub, ...accounts.get(sub) }) }
        : undefined,
    ...more,
  });
  provider.use(async (context, next) => {
    if (context.path in faults.statuses) return void (context.status = faults.statuses[context.path]!);
    await next();
    // Its pages would load a font from the Internet.
    if (typeof context.body === "string") context.body = context.body.replaceAll(/@import url\([^)]*\);/g, "");
    const body = context.body as { id_token?: string } | undefined;
    if (faults.claims !== null && body?.id_token !== undefined)
      body.id_token = changed(body.id_token, faults.claims, faults.hasOtherKey);
  });
  const answer = provider.callback();
  server.on("request", (request, response) => {
    void answer(Object.assign(request, { originalUrl: request.url, url: request.url!.slice(path.length) }), response);
  });
  return {
    url,
    authority: cert,
    accounts,
    faults,
    /** Logs in as a browser does. @returns the query with which the provider sends it back */
    visit: (start: string, login: string): Promise<string> => visit(start, login, cert),
    stop: (): void => server.close().closeAllConnections(),
  };
}

function changed(token: string, claims: Claims, hasOtherKey: boolean): string {
  const [header, payload] = token.split(".");
  const all = { ...JSON.parse(Buffer.from(payload!, "base64url").toString()), ...claims };
  const text = `${header}.${Buffer.from(JSON.stringify(all)).toString("base64url")}`;
  return `${text}.${createSign("sha256")
    .update(text)
    .sign(hasOtherKey ? newKey() : KEY, "base64url")}`;
}

async function visit(start: string, login: string, authority: string): Promise<string> {
  const cookies = new Map<string, string>();
  let [url, body] = [new URL(start), undefined as string | undefined];
  while (url.origin === new URL(start).origin) {
    const headers = { cookie: [...cookies.values()].join("; "), "content-type": "application/x-www-form-urlencoded" };
    const options = { method: body === undefined ? "GET" : "POST", headers, body, redirect: "manual" } as const;
    const response = await fetchTrusting(authority)(url.href, options);
    for (const [, pair, name] of (response.headers.get("set-cookie") ?? "").matchAll(/(?:^|,)((_[\w.]+)=[^;]*)/g))
      cookies.set(name!, pair!);
    const [location, page] = [response.headers.get("location"), await response.text()];
    const prompt = /name="prompt" value="(\w+)"/.exec(page)?.[1];
    if (location === null && prompt === undefined) throw new Error(page);
    [url, body] = location === null ? [url, `prompt=${prompt}&login=${login}`] : [new URL(location, url), undefined];
  }
  return url.search;
}
