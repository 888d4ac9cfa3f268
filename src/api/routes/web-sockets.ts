import { readFileSync } from "node:fs";
import { pipeline } from "node:stream";
import type { Duplex } from "node:stream";
import type { FastifyReply, FastifyRequest } from "fastify";
import * as Type from "typebox";
import { ApiClient } from "../../client/api-client.ts";
import { acceptOf, WebSocketStream } from "../../client/websocket.ts";
import { describeNode, reachableAddress } from "../../core/index.ts";
import { askedText } from "../../model/asked.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { muster } from "../../model/text/quote.ts";
import { isAllowedNow } from "../../platform/http/event-stream.ts";
import { addressOf } from "../../platform/http/http-server.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { choice } from "../../platform/http/schemas.ts";
import { isUpgrade } from "../../platform/http/upgrades.ts";
import { fingerprint } from "../../platform/security/certificates.ts";
import { clusterPaths } from "../../service/directory/cluster-files.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { apiUrl } from "../console-addresses.ts";
import { refused } from "../procedures/vms/nodes.ts";

/** WebSocket code shared by the consoles of virtual machines, the shells of containers and database sessions. */

const CHECK_MS = 2_000;

export const Relayed = Type.Optional(choice(["true"], "Set by a node: do not relay it again."));

/** The answer that accepts the WebSocket. @throws MusterError unless it is one, from no other site */
export function handshakeOf({ raw, headers }: FastifyRequest): string {
  const { origin, host, "sec-websocket-key": key, "sec-websocket-protocol": protocols = "" } = headers;
  if (!isUpgrade(raw) || key === undefined || headers["sec-websocket-version"] !== "13")
    throw invalid("Upgrade", "this path needs a WebSocket of version 13");
  // A browser lets any page open a WebSocket, with the user's cookies and certificate.
  if (origin !== undefined && URL.parse(origin)?.host !== host)
    throw new MusterError("MUSTER_OTHER_SITE", { site: origin });
  return [
    "HTTP/1.1 101 Switching Protocols",
    "Upgrade: websocket",
    "Connection: Upgrade",
    `Sec-WebSocket-Accept: ${acceptOf(key)}`,
    // Older releases of noVNC ask for it.
    ...(protocols.split(/\s*,\s*/).includes("binary") ? ["Sec-WebSocket-Protocol: binary"] : []),
    "\r\n",
  ].join("\r\n");
}

/**
 * Accepts the WebSocket, and records who has opened it. It is closed when the caller loses the right to it.
 *
 * @param head from {@link handshakeOf}
 * @param what the command that the audit shows
 * @returns null if the client has gone
 */
export function acceptWebSocket(
  facade: ServiceFacade,
  reply: FastifyReply,
  { head, group, what }: { readonly head: string; readonly group: string; readonly what: string },
): Duplex | null {
  reply.hijack();
  const { request } = reply;
  const { socket } = request;
  if (socket.destroyed) return null;
  const who = request.caller?.name ?? "root";
  const from = addressOf(request) ?? facade.nodeName;
  facade.history.events.own("Asked", askedText({ who, from, what, refusal: null }), { group });
  socket.setNoDelay().write(head);
  const client = new WebSocketStream(socket, "server");
  const check = setInterval(() => isAllowedNow(reply.raw) || client.destroy(), CHECK_MS);
  return client.on("close", () => clearInterval(check));
}

/** Opens a WebSocket of another node. @param token the root token @throws MusterError */
export function relayWebSocket(
  facade: ServiceFacade,
  token: () => string,
  node: string,
  path: string,
  asked: Readonly<Record<string, string | undefined>> = {},
): Promise<Duplex> {
  const { directory, configuration } = facade;
  const query = { ...asked, relayed: "true" };
  if (configuration.host === undefined)
    return new ApiClient({ socket: clusterPaths.socket(directory, node) }).webSocket(path, query);
  const state = facade.state();
  const address = reachableAddress(state, configuration.host.id, describeNode(state, node).id);
  if (address === null) throw refused(`${node} has no address`, muster`why ${node}`);
  const url = apiUrl(address, configuration.host.apiPort);
  const trust = { fingerprint: fingerprint(readFileSync(clusterPaths.authority(directory))) };
  return new ApiClient({ url, token: token(), trust }).webSocket(path, query);
}

/** A client's request for a WebSocket to a role. The undocumented fields are those of {@link acceptWebSocket}. */
interface Asked {
  readonly head: string;
  readonly group: string;
  readonly what: string;
  /** The resource that serves the WebSocket, and the node that runs that resource. */
  readonly resource: string;
  readonly node: string;
  /** The end of the route, after the role's name. */
  readonly path: string;
  readonly query: Readonly<Record<string, string | undefined>>;
}

/**
 * The WebSockets of one route to a role, which are closed with the server.
 *
 * @param list names them in the error, when `limit` are open
 * @returns a function that accepts one, and relays it if the role runs on another node. That returns the client only
 *   if this node has to serve it, and throws a MusterError before it has accepted
 */
export function roleSockets(
  server: ApiServer,
  facade: ServiceFacade,
  token: () => string,
  { list, limit }: { readonly list: string; readonly limit: number },
): (reply: FastifyReply, asked: Asked) => Promise<Duplex | null> {
  const open = new Set<Duplex>();
  server.addHook("preClose", async () => open.forEach((client) => client.destroy()));
  return async (reply, asked) => {
    const { group, resource, node, path, query } = asked;
    if (open.size >= limit) throw new MusterError("MUSTER_BUSY", { what: list, limit });
    const isHere = node === facade.nodeName;
    if (!isHere && query["relayed"] === "true") throw new MusterError("MUSTER_RESOURCE_NOT_ONLINE", { name: resource });
    const route = `/v1/groups/${encodeURIComponent(group)}/${path}`;
    const owner = isHere ? null : await relayWebSocket(facade, token, node, route, query);
    const client = acceptWebSocket(facade, reply, asked);
    if (client === null) {
      owner?.destroy();
      return null;
    }
    open.add(client.on("close", () => (open.delete(client), owner?.destroy())));
    if (owner === null) return client;
    pipeline(client, owner, client, () => undefined);
    return null;
  };
}
