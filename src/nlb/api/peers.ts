import * as Type from "typebox";
import { MusterError } from "../../model/errors.ts";
import { failures } from "../../platform/http/answers.ts";
import type { ApiServer } from "../../platform/http/http-server.ts";
import { closed, ref } from "../../platform/http/schemas.ts";
import { encodeMap } from "../core/map.ts";
import { HOSTS_MAX } from "../core/parameters.ts";
import type { NlbFacade } from "../host/facade.ts";
import { route } from "./routes.ts";
import type { Route } from "./routes.ts";
import { ClusterSchema, CommandSchema } from "./schemas.ts";

const ClusterId = Type.String({ maxLength: 64 });

/** Routes that hosts call on each other. */
export const peerRoutes: readonly Route[] = [
  route({
    method: "POST",
    path: "/leave",
    operationId: "peerLeave",
    tag: "peer",
    summary: "This machine is no longer a host",
    body: Type.Object({ clusterId: ClusterId }, closed),
    answer: Type.Object({}),
    // The caller waits for the response, so exit only after sending it.
    afterwards: (facade) => facade.hasLeft(),
    run: async (facade, { body }) => {
      await facade.leave(body.clusterId);
      return {};
    },
  }),
  route({
    method: "POST",
    path: "/forget",
    operationId: "peerForget",
    tag: "peer",
    summary: "Hosts that have left the cluster",
    body: Type.Object(
      {
        clusterId: ClusterId,
        hosts: Type.Array(Type.Integer({ minimum: 1, maximum: HOSTS_MAX }), { maxItems: HOSTS_MAX }),
      },
      closed,
    ),
    answer: Type.Object({}),
    run: async (facade, { body }) => {
      facade.forget(body.clusterId, body.hosts);
      return {};
    },
  }),
  route({
    method: "POST",
    path: "/leaving",
    operationId: "peerLeaving",
    tag: "peer",
    summary: "This host is about to leave the cluster: the others must not report it as lost",
    answer: Type.Object({}),
    run: async (facade) => {
      await facade.announceLeaving();
      return {};
    },
  }),
  route({
    method: "POST",
    path: "/trial",
    operationId: "peerTrial",
    tag: "peer",
    summary: "Simulate a command on this host",
    body: ref(CommandSchema),
    answer: Type.Unknown(),
    run: (facade, { body }) => facade.tries(body),
  }),
  route({
    method: "GET",
    path: "/affinity",
    operationId: "peerAffinity",
    tag: "peer",
    summary: "Clients that stay with this host, by rule",
    answer: Type.Record(Type.String(), Type.Array(Type.Object({ client: Type.String(), leftMs: Type.Number() }))),
    run: (facade) => facade.staying(),
  }),
  route({
    method: "POST",
    path: "/connections/waiting",
    operationId: "peerWaiting",
    tag: "peer",
    summary: "Idle connections of another host, whose clients are notified if it is lost",
    body: Type.Object(
      {
        host: Type.Integer({ minimum: 1, maximum: HOSTS_MAX }),
        connections: Type.String({ maxLength: 128 * 1024, description: "Base64." }),
      },
      closed,
    ),
    answer: Type.Object({}),
    run: async (facade, { body }) => {
      facade.heardWaiting(body.host, Buffer.from(body.connections, "base64"));
      return {};
    },
  }),
  route({
    method: "PUT",
    path: "/cluster",
    operationId: "peerCluster",
    tag: "peer",
    summary: "Parameters that another host has changed",
    body: Type.Object({ clusterId: ClusterId, cluster: ref(ClusterSchema) }, closed),
    answer: Type.Object({}),
    run: async (facade, { body }) => {
      await facade.takeCluster(body.clusterId, body.cluster);
      return {};
    },
  }),
];

/** Maps are bytes: they are compared by their hash. */
export function mapRoute(server: ApiServer, facade: NlbFacade): void {
  server.get(
    "/maps/:hash",
    {
      schema: {
        operationId: "peerMap",
        tags: ["peer"],
        summary: "The map with this hash, as bytes",
        params: Type.Object({ hash: Type.String({ pattern: "^[0-9a-f]{16}$" }) }),
        produces: ["application/octet-stream"],
        response: { 200: Type.Any(), ...failures },
      },
    },
    async ({ params }, reply) => {
      const map = await facade.map(params.hash);
      if (map === null)
        throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "hash", problem: "this host has no such map" });
      return reply.type("application/octet-stream").send(Buffer.from(encodeMap(map)));
    },
  );
}
