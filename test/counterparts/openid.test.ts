import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { fetchTrusting } from "../../src/drivers/logins/https-fetch.ts";
import { unpackPackages } from "../../src/lab/kernel/kit.ts";
import { OPENID_RETURN_PATH } from "../../src/model/logins/realms.ts";
import { CONFIRMED_FOR_MS } from "../../src/service/logins/realm-sessions.ts";
import { freePort } from "../support/free-port.ts";
import { openDesk, ORIGIN } from "../support/login-desk.ts";
import type { PageClient } from "../support/login-desk.ts";
import { CLIENT } from "../support/openid-provider.ts";
import { serverCertificate } from "../support/server-certificate.ts";
import { until } from "../support/until.ts";
import { CANNOT } from "../unit/network/test-network.ts";

/** Logins with Glewlwyd, an OpenID provider that shares no code with the library of Muster's client. */

const PASSWORD = "password";
const GROUPS = { alice: ["staff", "admins"], dave: ["guests"] };

/** Starts it on the loopback, with the administrator that its empty database has. */
async function startGlewlwyd(t: TestContext) {
  const root = await unpackPackages(["glewlwyd", "sqlite3"], "Downloading Glewlwyd");
  const directory = mkdtempSync(join(tmpdir(), "muster-glewlwyd-"));
  const { cert, certFile, keyFile } = serverCertificate(directory, "provider");
  const port = await freePort();
  const origin = `https://127.0.0.1:${port}`;
  const modules = { user: "user", client: "client", user_auth_scheme: "scheme", plugin: "plugin" };
  const paths = Object.entries(modules).map(([name, at]) => `${name}_module_path="${root}/usr/lib/glewlwyd/${at}"`);
  const settings = `port=${port}\nbind_address="127.0.0.1"\nexternal_url="${origin}"\nlogin_url="login.html"
api_prefix="api"\nlog_mode="console"\nlog_level="ERROR"\nadmin_scope="g_admin"\nprofile_scope="g_profile"
use_secure_connection=true\nsecure_connection_key_file="${keyFile}"\nsecure_connection_pem_file="${certFile}"
hash_algorithm="SHA512"\ndatabase={type="sqlite3"; path="${directory}/database";}\n${paths.join("\n")}\n`;
  writeFileSync(join(directory, "settings"), settings);
  const env = { PATH: `${root}/usr/bin:/usr/bin`, LD_LIBRARY_PATH: `${root}/usr/lib/x86_64-linux-gnu` };
  const schema = `${root}/usr/share/dbconfig-common/data/glewlwyd/install/sqlite3`;
  execFileSync("sqlite3", ["database", "pragma synchronous=off", `.read ${schema}`], { env, cwd: directory });
  const args = ["--pdeathsig", "KILL", "glewlwyd", `--config-file=${directory}/settings`];
  const server = spawn("setpriv", args, { env, stdio: ["ignore", "inherit", "inherit"] });
  t.after(async () => {
    if (server.kill("SIGKILL")) await once(server, "exit");
    rmSync(directory, { recursive: true });
  });

  const send = (cookie: string, method: string, path: string, body?: object) => {
    const headers = { cookie, "content-type": "application/json" };
    const options = { method, headers, body: JSON.stringify(body), redirect: "manual" } as const;
    return fetchTrusting(cert)(new URL(path, origin).href, options);
  };
  /** @returns a function that calls its API in the user's session */
  const sessionOf = async (username: string) => {
    const answer = await send("", "POST", "/api/auth/", { username, password: PASSWORD });
    const cookie = answer.headers.get("set-cookie")!.split(";")[0]!;
    return async (method: string, path: string, body?: object): Promise<Response> => {
      const response = await send(cookie, method, path, body);
      if (response.status >= 400) assert.fail(`${method} ${path}: ${response.status} ${await response.text()}`);
      return response;
    };
  };
  const admin = await until("Glewlwyd answers", () => sessionOf("admin"), { ignoresErrors: true, everyMs: 200 });
  return { url: `${origin}/api/oidc`, authority: cert, admin, sessionOf };
}

type Glewlwyd = Awaited<ReturnType<typeof startGlewlwyd>>;

async function configure({ url, admin }: Glewlwyd): Promise<void> {
  const { privateKey, publicKey } = generateKeyPairSync("rsa", { modulusLength: 2_048 });
  const parameters = {
    iss: url,
    "jwt-type": "rsa",
    "jwt-key-size": "256",
    key: privateKey.export({ type: "pkcs8", format: "pem" }),
    cert: publicKey.export({ type: "spki", format: "pem" }),
    "jwks-show": true,
    "access-token-duration": 3_600,
    "refresh-token-duration": 86_400,
    "code-duration": 600,
    "refresh-token-one-use": "always",
    "auth-type-code-enabled": true,
    "auth-type-refresh-enabled": true,
    "auth-type-token-enabled": false,
    "auth-type-id-token-enabled": true,
    "auth-type-none-enabled": false,
    "auth-type-password-enabled": false,
    "auth-type-client-enabled": false,
    "pkce-allowed": true,
    "pkce-required": true,
    "allowed-scope": ["openid"],
    claims: [
      { name: "groups", "user-property": "groups", mandatory: true },
      { name: "preferred_username", "user-property": "username", mandatory: true },
    ],
  };
  await admin("POST", "/api/mod/plugin/", { module: "oidc", name: "oidc", display_name: "OpenID", parameters });
  const users = (await (await admin("GET", "/api/mod/user/database")).json()) as { parameters: object };
  const format = { "data-format": { groups: { multiple: true, read: true, write: true } } };
  await admin("PUT", "/api/mod/user/database", { ...users, parameters: { ...users.parameters, ...format } });
  await admin("PUT", "/api/mod/user/database/reset");
  for (const [username, groups] of Object.entries(GROUPS))
    await admin("POST", "/api/user/", { username, password: PASSWORD, scope: ["openid", "g_profile"], groups });
  await admin("POST", "/api/client/", {
    client_id: CLIENT.clientId,
    password: CLIENT.password,
    confidential: true,
    scope: [],
    redirect_uri: [ORIGIN + OPENID_RETURN_PATH],
    authorization_type: ["code", "refresh_token"],
    token_endpoint_auth_method: ["client_secret_basic", "client_secret_post"],
  });
}

test("logins with Glewlwyd", { skip: CANNOT }, async (t) => {
  const provider = await startGlewlwyd(t);
  await configure(provider);
  const { url, authority, admin } = provider;
  const desk = await openDesk(t);
  await desk.command({ verb: "realm.create", name: "sso", type: "Openid", url, authority, ...CLIENT });
  await desk.command({ verb: "user.create", name: "admins", access: "Full", realm: "sso", membersOf: "admins" });
  /** Does what its login page does: logs in, grants the scope, and continues. */
  const logIn = async (name: string, page: PageClient): Promise<string> => {
    const start = (await page.send("POST", "/login/openid", { realm: "sso" })).json().url as string;
    const user = await provider.sessionOf(name);
    await user("PUT", `/api/auth/grant/${CLIENT.clientId}`, { scope: "openid" });
    const query = new URL((await user("GET", `${start}&g_continue`)).headers.get("location")!).search;
    const answer = await page.send("POST", "/login/openid/answer", { query });
    return answer.statusCode === 200 ? page.who() : desk.audited();
  };
  const alice = desk.client();

  await t.test("a member of the group gets its rights, and another user is refused", async () => {
    assert.equal(await logIn("alice", alice), "alice@sso Full");
    assert.match(await logIn("dave", desk.client()), /as dave@sso. Refused: .*has only guests/);
  });

  await t.test("the session follows refresh tokens that are valid once, until the group is gone", async () => {
    for (const node of [1, 0, 1]) {
      desk.passTime(CONFIRMED_FOR_MS);
      alice.node = desk.nodes[node]!;
      assert.equal(await alice.who(), "alice@sso Full", desk.audited());
    }
    await admin("PUT", "/api/user/alice", { scope: ["openid", "g_profile"], groups: ["staff"] });
    desk.passTime(CONFIRMED_FOR_MS);
    assert.equal(await alice.who(), "MUSTER_UNAUTHORIZED");
  });

  await t.test("the test of the realm does not blame a right secret, and a login explains a wrong one", async () => {
    const tested = await desk.test("sso");
    assert.equal(tested.problem, null);
    assert.match(JSON.stringify(tested), /Only a login shows whether it accepts the client 'muster'/);
    await desk.command({ verb: "realm.set", realm: "sso", password: "not this one" });
    assert.match(await logIn("dave", desk.client()), /the provider answers unauthorized_client/);
  });
});
