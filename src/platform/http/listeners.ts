import type { RequestListener, Server } from "node:http";
import { createServer } from "node:https";
import type { Server as TlsServer, ServerOptions } from "node:https";
import type { ListenOptions } from "node:net";
import { MusterError } from "../../model/errors.ts";
import { limitConnections } from "../connection-limits.ts";

/** Until the TLS handshake is done, a client is not authenticated. */
const HANDSHAKE_LIMIT_MS = 10_000;

/** An HTTPS server that limits unauthenticated clients, and ignores those that abort the TLS handshake. */
export function createTlsServer(options: ServerOptions, handler: RequestListener): TlsServer {
  const server = createServer({ handshakeTimeout: HANDSHAKE_LIMIT_MS, ...options }, handler);
  return limitConnections(server).on("tlsClientError", (_error, socket) => socket.destroy());
}

/** Resolves when the server listens. @throws MusterError MUSTER_INVALID_ARGUMENT for `field`, with the address */
export function listen(server: Server, where: ListenOptions, field: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    server.once("error", (cause) => {
      const problem = `${where.path ?? `${where.host ?? ""}:${where.port}`}: ${cause.message}`;
      reject(new MusterError("MUSTER_INVALID_ARGUMENT", { field, problem }, { cause }));
    });
    server.listen(where, () => resolve(server));
  });
}
