import { request as httpRequest } from "node:http";
import type { ClientRequest, IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import type { TLSSocket } from "node:tls";
import { connectPinned, isClusterAuthority } from "../platform/security/pinned.ts";
import type { Endpoint } from "./endpoint.ts";

/** A procedure can take hours, so its time limit does not detect a node that has lost power. */
const KEEPALIVE_MS = 15_000;

/** A request of which the answer is read as it comes, or that goes to another machine. */
export interface HttpCall {
  readonly method: string;
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | undefined;
  readonly signal: AbortSignal | undefined;
  readonly limitMs: number;
  /** Gets the request instead of a body, to write to it while the answer is read. */
  readonly keepOpen?: (request: ClientRequest) => void;
}

/** @throws NotPinnedError, or the error of the connection */
export async function callHttp(endpoint: Endpoint, call: HttpCall): Promise<IncomingMessage> {
  const { method, target, body, signal, headers } = call;
  const socket = await pinned(endpoint, call.limitMs);
  return new Promise<IncomingMessage>((resolve, reject) => {
    // A connection of its own: a kept one may belong to a process that has died.
    const connection = socket === null ? { agent: false as const } : { createConnection: () => socket };
    const common = { method, signal, ...connection, ...secure(endpoint), headers };
    const open = (): ReturnType<typeof httpRequest> => {
      if ("socket" in endpoint) return httpRequest({ ...common, socketPath: endpoint.socket, path: target }, resolve);
      const url = new URL(target, endpoint.url);
      // Over a connection that is encrypted already, HTTP is spoken as it is.
      if (socket !== null) return httpRequest({ ...common, host: url.hostname, port: url.port, path: target }, resolve);
      return (url.protocol === "https:" ? httpsRequest : httpRequest)(url, common, resolve);
    };
    const request = open().on("error", reject);
    request.setSocketKeepAlive(true, KEEPALIVE_MS);
    request.on("upgrade", (response, upgraded, head) => {
      upgraded.unshift(head);
      resolve(response);
    });
    if (call.keepOpen === undefined) return void request.end(body);
    request.setNoDelay();
    request.flushHeaders();
    call.keepOpen(request);
  });
}

/** A connection to who is known by a fingerprint alone; null where none is given. */
async function pinned(endpoint: Endpoint, limitMs: number): Promise<TLSSocket | null> {
  if ("socket" in endpoint || endpoint.trust === undefined || !("fingerprint" in endpoint.trust)) return null;
  return connectPinned(new URL(endpoint.url), { authority: endpoint.trust.fingerprint }, limitMs);
}

function secure(endpoint: Endpoint): { readonly ca?: string; readonly checkServerIdentity?: () => undefined } {
  if ("socket" in endpoint || endpoint.trust === undefined || !("authority" in endpoint.trust)) return {};
  const ca = endpoint.trust.authority;
  return isClusterAuthority(ca) ? { ca, checkServerIdentity: () => undefined } : { ca };
}
