import { ServerResponse } from "node:http";
import type { IncomingMessage, Server } from "node:http";
import type { Socket } from "node:net";

/** Requests for a WebSocket take the same way as all others, with the same checks. A route may then take the socket. */

const upgrades = new WeakSet<IncomingMessage>();

/** Whether the request's socket is free for a WebSocket. */
export function isUpgrade(request: IncomingMessage): boolean {
  return upgrades.has(request);
}

/** Any other upgrade, such as h2c, is ignored, and its request is answered as usual. */
export function routeUpgrades(server: Server): Server {
  const shouldUpgradeCallback = ({ method, headers }: IncomingMessage): boolean =>
    method === "GET" && headers.upgrade?.toLowerCase() === "websocket";
  Object.assign(server, { shouldUpgradeCallback });
  return server.on("upgrade", (request: IncomingMessage, socket: Socket, head: Buffer) => {
    socket.on("error", () => socket.destroy());
    const response = new ServerResponse(request);
    try {
      response.assignSocket(socket);
    } catch {
      // An earlier request on this connection has not been answered yet.
      return void socket.destroy();
    }
    socket.unshift(head);
    upgrades.add(request);
    response.shouldKeepAlive = false;
    response.on("finish", () => socket.destroySoon());
    server.emit("request", request, response);
  });
}
