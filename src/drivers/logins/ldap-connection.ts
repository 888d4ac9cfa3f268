import { connect, isIP } from "node:net";
import type { Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { ConnectionOptions } from "node:tls";
import { Client, InvalidCredentialsError, ResultCodeError } from "ldapts";
import { MusterError } from "../../model/errors.ts";
import { serversOf } from "../../model/logins/realms.ts";
import { authoritiesFor } from "../../platform/authorities.ts";
import { withinMs } from "../../platform/clock.ts";
import { connectionProblem, oneLine } from "../../platform/connection-problems.ts";
import { AUTHORITY_OPTION, failure } from "./realm.ts";
import type { OpenRealm } from "./realm.ts";

const CONNECT_LIMIT_MS = 4_000;
const WORK_LIMIT_MS = 10_000;
const BYTES_MAX = 8 * 1024 ** 2;
const TIMED_OUT = Symbol("timed out");

/**
 * Runs `body` with the first server of the realm that answers, over verified TLS and as the bind account.
 *
 * @throws MusterError MUSTER_REALM_FAILED, or that of `body`
 */
export async function withServer<Result>(
  realm: OpenRealm,
  body: (client: Client, url: string) => Promise<Result>,
): Promise<Result> {
  const problems: string[] = [];
  for (const url of serversOf(realm.url!)) {
    const sockets: Socket[] = [];
    let isConnected = false;
    try {
      const client = await within(open(realm, new URL(url), sockets), CONNECT_LIMIT_MS);
      isConnected = true;
      return await within(body(client, url), WORK_LIMIT_MS);
    } catch (error) {
      if (error instanceof MusterError) throw error;
      problems.push(`${url}: ${problemOf(error, realm)}`);
      if (isConnected) break;
    } finally {
      for (const socket of sockets) socket.destroy();
    }
  }
  throw failure(realm, problems.join("; "));
}

async function within<Result>(work: Promise<Result>, limitMs: number): Promise<Result> {
  const result = await withinMs(work, limitMs, TIMED_OUT);
  if (result === TIMED_OUT) throw new Error(`it did not answer within ${limitMs / 1_000} s`);
  return result;
}

/** @param sockets receives those that the caller must destroy */
async function open({ authority, bindDn, password }: OpenRealm, url: URL, sockets: Socket[]): Promise<Client> {
  const isTls = url.protocol === "ldaps:";
  const host = url.hostname.replace(/^\[(.*)\]$/, "$1");
  const port = Number(url.port || (isTls ? 636 : 389));
  const tls = { host, port, ca: authoritiesFor(authority), ...(isIP(host) === 0 && { servername: host }) };
  const own = <One extends Socket>(make: () => One, most: number): One => {
    // The library would connect again by itself, without STARTTLS, and send the next password in clear text.
    if (sockets.length >= most) throw new Error("it closed the connection");
    const socket = make();
    sockets.push(socket);
    return socket;
  };
  const secure = (options: ConnectionOptions | number) => {
    const socket = own(() => connectTls(typeof options === "number" ? tls : options), isTls ? 1 : 2);
    return socket.on("data", () => socket.bytesRead > BYTES_MAX && socket.destroy());
  };
  const client = new Client({
    url: url.href,
    createConnection: () => own(() => connect(port, host), 1),
    createSecureConnection: secure as typeof connectTls,
  });
  if (!isTls)
    await client.startTLS({ ...tls }).catch((error: unknown) => {
      throw error instanceof ResultCodeError ? new Error("it does not offer STARTTLS, and TLS is required") : error;
    });
  await client.bind(bindDn ?? "", bindDn === undefined ? "" : password).catch((error: unknown) => {
    // A server may refuse an anonymous bind, and still allow searches.
    if (bindDn !== undefined || !(error instanceof ResultCodeError)) throw error;
  });
  return client;
}

function problemOf(error: unknown, { bindDn }: OpenRealm): string {
  if (error instanceof InvalidCredentialsError) return `it refuses the name or the password of the account ${bindDn}`;
  if (!(error instanceof ResultCodeError)) return connectionProblem(error, AUTHORITY_OPTION);
  const advice = bindDn === undefined ? ". It may need --bind-dn" : "";
  return `it answers ${error.name.replace(/Error$/, "")} (${oneLine(error.message)})${advice}`;
}
