import * as Type from "typebox";
import { ref } from "../../platform/http/schemas.ts";
import {
  AffinityListSchema,
  ConfigurationSchema,
  EventSchema,
  ExplanationSchema,
  HostConnectionsSchema,
  StatusSchema,
  WhoAnswerSchema,
} from "./answers.ts";
import { route } from "./routes.ts";
import type { Route } from "./routes.ts";
import {
  AffinityQuerySchema,
  ConnectionsQuerySchema,
  EventsQuerySchema,
  HostQuerySchema,
  WhoSchema,
  WhySchema,
} from "./schemas.ts";

const LIMIT_DEFAULT = 100;

/** Questions: nothing is changed. */
export const queryRoutes: readonly Route[] = [
  route({
    method: "GET",
    path: "/status",
    operationId: "status",
    tag: "cluster",
    summary: "Hosts, rules and their shares, as this host sees them",
    answer: ref(StatusSchema),
    run: (facade) => facade.status(),
  }),
  route({
    method: "GET",
    path: "/snapshot",
    operationId: "snapshot",
    tag: "cluster",
    summary: "Everything the balancer knows: maps and heartbeats as they are, in a form that may change",
    answer: Type.Unknown(),
    run: async (facade) => plain(await facade.snapshot()),
  }),
  route({
    method: "GET",
    path: "/configuration",
    operationId: "hostShow",
    tag: "host",
    summary: "Parameters of the cluster and of a host",
    query: HostQuerySchema,
    isForOneHost: true,
    answer: ref(ConfigurationSchema),
    run: (facade) => facade.configuration,
  }),
  route({
    method: "GET",
    path: "/who",
    operationId: "who",
    tag: "rule",
    summary: "Which host takes a packet, and why",
    query: WhoSchema,
    answer: ref(WhoAnswerSchema),
    run: (facade, { query }) =>
      facade.who({
        client: query.client,
        clientPort: query.clientPort === undefined ? null : Number(query.clientPort),
        address: query.address,
        port: Number(query.port),
        protocol: query.protocol,
      }),
  }),
  route({
    method: "GET",
    path: "/why",
    operationId: "why",
    tag: "cluster",
    summary: "Explain the state of a host, or of a rule on each host",
    query: WhySchema,
    answer: Type.Array(ref(ExplanationSchema)),
    run: (facade, { query }) => facade.why(query.name ?? null),
  }),
  route({
    method: "GET",
    path: "/connections",
    operationId: "connections",
    tag: "rule",
    summary: "Count open connections, and list them up to a limit",
    query: ConnectionsQuerySchema,
    answer: Type.Array(ref(HostConnectionsSchema)),
    run: (facade, { query }) =>
      facade.connections({
        rule: query.rule ?? null,
        limit: Number(query.limit ?? 0),
        isLocal: query.local === "true",
      }),
  }),
  route({
    method: "GET",
    path: "/affinity/list",
    operationId: "affinityList",
    tag: "rule",
    summary: "Clients that extended affinity keeps on their host, up to a limit",
    query: AffinityQuerySchema,
    isForOneHost: true,
    answer: ref(AffinityListSchema),
    run: (facade, { query }) => facade.affinity(Number(query.limit ?? LIMIT_DEFAULT)),
  }),
  route({
    method: "GET",
    path: "/events",
    operationId: "events",
    tag: "event",
    summary: "What happened on a host, oldest first",
    query: EventsQuerySchema,
    isForOneHost: true,
    answer: Type.Array(ref(EventSchema)),
    run: (facade, { query }) => facade.events(Number(query.after ?? 0), Number(query.limit ?? LIMIT_DEFAULT)),
  }),
];

/** Arrays of bytes as arrays. */
function plain(value: unknown): unknown {
  return JSON.parse(
    JSON.stringify(value, (_key, inner: unknown) => (inner instanceof Uint8Array ? [...inner] : inner)),
  );
}
