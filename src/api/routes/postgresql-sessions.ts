import { spawn } from "node:child_process";
import { pipeline } from "node:stream";
import type { Duplex } from "node:stream";
import * as Type from "typebox";
import type { LocalServer } from "../../model/replicas/postgresql-orders.ts";
import { muster } from "../../model/text/quote.ts";
import { failures } from "../../platform/http/answers.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { becomeOrdinary } from "../../platform/priority.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import { requireServing, serverOfRole } from "../procedures/replicas/server.ts";
import { NameSchema } from "../schemas/common.ts";
import { handshakeOf, Relayed, roleSockets } from "./web-sockets.ts";

const SESSIONS_MAX = 16;

/** The server identifies the process that connects. Its user also controls the path, so root must not follow that. */
const RELAY = `const [user, path] = process.argv.slice(1);
process.initgroups(user, 65534); process.setgid(65534); process.setuid(user);
const socket = require("node:net").connect(path).on("close", () => process.stdout.end(() => process.exit()));
socket.on("error", () => undefined);
process.stdin.pipe(socket).pipe(process.stdout, { end: false });`;

/** @param token the root token, with which this node relays a session from the primary's node */
export function postgresqlSessionRoutes(server: ApiServer, facade: ServiceFacade, token: () => string): void {
  const accept = roleSockets(server, facade, token, { list: "The list of sessions", limit: SESSIONS_MAX });
  server.get(
    "/groups/:group/postgresql/session",
    {
      // A superuser can run programs as the server's system user.
      config: { needs: "Full" },
      schema: {
        operationId: "postgresqlPsql",
        tags: ["postgresql"],
        summary: "A WebSocket to the socket of the role's PostgreSQL, as its system user, on the node of the primary",
        description: "Its bytes are those of PostgreSQL's protocol.",
        params: Type.Object({ group: NameSchema }),
        querystring: Type.Object({ relayed: Relayed }),
        response: failures,
      },
    },
    async (request, reply) => {
      const head = handshakeOf(request);
      const found = serverOfRole(facade.state(), request.params.group);
      const { name: group, local, resource } = found;
      const client = await accept(reply, {
        head,
        group,
        what: muster`postgresql psql ${group}`,
        resource: resource.name,
        node: requireServing(found),
        path: "postgresql/session",
        query: request.query,
      });
      if (client !== null) connectLocally(client, local);
    },
  );
}

function connectLocally(client: Duplex, { user, socket }: LocalServer): void {
  const args = ["--eval", RELAY, "--", user, `${socket.host}/.s.PGSQL.${socket.port}`];
  const relay = spawn(process.execPath, args, { cwd: "/", env: {}, stdio: ["pipe", "pipe", "ignore"] });
  if (relay.pid !== undefined) becomeOrdinary(relay.pid);
  relay.on("error", () => client.destroy());
  client.on("close", () => relay.kill("SIGKILL"));
  pipeline(client, relay.stdin, () => undefined);
  pipeline(relay.stdout, client, () => undefined);
}
