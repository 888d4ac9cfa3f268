import * as Type from "typebox";
import { EVENT_LEVELS } from "../../model/event-levels.ts";
import { choice, component, orNull, ref, text } from "../../platform/http/schemas.ts";
import { HOST_STATES, OUT_REASONS } from "../core/states.ts";
import type { CauseName } from "../core/states.ts";
import { ClusterSchema, HostRuleSchema, RuleSchema } from "./schemas.ts";

/** Response schemas of the load balancing API. The compiler compares them with src/nlb/host/facade.ts. */

const HostId = Type.Integer({ description: "Id of a host." });
const Count = Type.Integer();
const Texts = Type.Array(Type.String());
const Counts = Type.Record(Type.String(), Type.Integer());

export const HostParametersSchema = component(
  "HostParameters",
  Type.Object({
    id: HostId,
    name: Type.String(),
    dedicatedAddresses: Texts,
    initialState: choice(["started", "stopped", "suspended"]),
    retainsSuspended: Type.Boolean(),
    rules: Type.Record(Type.String(), HostRuleSchema, { description: "By rule key." }),
  }),
);

export const ConfigurationSchema = component(
  "Configuration",
  Type.Object({
    format: Type.Literal(1),
    clusterId: Type.String(),
    adapter: Type.String(),
    apiPort: Type.Integer(),
    heartbeatPort: Type.Integer(),
    engine: choice(["auto", "nftables", "xdp"]),
    cluster: ref(ClusterSchema),
    host: ref(HostParametersSchema),
  }),
);

const Why = Type.Object({ text: Type.String(), next: orNull(text("What helps.")) });

const HostSchema = component(
  "Host",
  Type.Object({
    id: HostId,
    name: orNull(Type.String()),
    address: orNull(Type.String()),
    state: choice([...HOST_STATES, "notHeard"]),
    code: orNull(Type.Integer({ description: "The number that Windows has for the state." })),
    reason: choice(OUT_REASONS),
    why: orNull(Why),
    heardAgoMs: orNull(Type.Number()),
    isMember: Type.Boolean(),
  }),
);

const RuleShareSchema = Type.Object({
  host: HostId,
  parts: Type.Integer({ description: "Buckets that the host owns." }),
  of: Count,
  weight: orNull(Type.Integer()),
  handlingPriority: Type.Integer(),
  state: choice(["enabled", "disabled", "draining"]),
  isHealthy: Type.Boolean(),
  capacity: Type.Integer({ description: "0 to 100: how much of its weight the host can carry now." }),
});

const RuleStateSchema = component(
  "RuleState",
  Type.Object({
    key: text("Names the rule in requests."),
    rule: ref(RuleSchema),
    shares: Type.Array(RuleShareSchema),
    health: Type.Object({ isHealthy: Type.Boolean(), capacity: Type.Integer(), reason: orNull(Type.String()) }),
    openConnections: Count,
    taken: Count,
  }),
);

export const StatusSchema = component(
  "Status",
  Type.Object({
    cluster: ref(ClusterSchema),
    self: HostId,
    hosts: Type.Array(ref(HostSchema)),
    rules: Type.Array(ref(RuleStateSchema)),
    map: orNull(Type.String()),
    isConverged: Type.Boolean(),
    convergences: Count,
    engine: text("What filters, and why."),
    counted: text("Which connections count as open."),
    leaseMs: Type.Number(),
    holdMs: Type.Number(),
    isLeaseOpen: Type.Boolean(),
    heartbeats: Type.Object({ sent: Count, accepted: Count, refused: Counts }),
  }),
);

export const WhoAnswerSchema = component(
  "WhoAnswer",
  Type.Object({
    host: orNull(HostId),
    rule: orNull(Type.String()),
    bucket: orNull(Type.Integer()),
    steps: Type.Array(text("One step of the decision.")),
  }),
);

export const ExplanationSchema = component(
  "Explanation",
  Type.Object({ host: HostId, text: Type.String(), next: orNull(text("What helps.")) }),
);

export const EventSchema = component(
  "Event",
  Type.Object({
    id: Type.Integer(),
    wallTimeMs: Type.Integer(),
    host: HostId,
    name: Type.String(),
    code: Type.Integer(),
    level: choice(EVENT_LEVELS),
    cause: orNull(Type.Unsafe<CauseName>({ type: "string" })),
    text: Type.String(),
    next: orNull(text("What helps.")),
  }),
);

const ConnectionSchema = Type.Object({
  client: Type.String(),
  clientPort: Type.Integer(),
  address: Type.String(),
  port: Type.Integer(),
  forwardedTo: orNull(Type.String()),
  rule: Type.String(),
});

export const HostConnectionsSchema = component(
  "HostConnections",
  Type.Object({
    host: HostId,
    problem: orNull(text("Why the host could not be asked.")),
    list: orNull(
      Type.Object({
        open: Type.Record(Type.String(), Count, { description: "By rule key." }),
        counted: text("Which connections count as open."),
        connections: Type.Array(ConnectionSchema),
        leftOut: Count,
      }),
    ),
  }),
);

const StayingSchema = Type.Object({ rule: Type.String(), client: Type.String(), host: HostId, leftMs: Type.Number() });

export const AffinityListSchema = component(
  "AffinityList",
  Type.Object({
    host: HostId,
    staying: Type.Array(StayingSchema),
    stayingLeftOut: Count,
    away: Type.Array(StayingSchema),
    awayLeftOut: Count,
  }),
);

export const OutcomeSchema = component(
  "Outcome",
  Type.Object({
    host: HostId,
    code: orNull(Type.Integer({ description: "A return code of Windows' tools; 1000 = done." })),
    problem: orNull(text("Why the host could not be asked.")),
  }),
);
const Outcomes = Type.Array(ref(OutcomeSchema));

export const ForecastSchema = component(
  "Forecast",
  Type.Object({
    hosts: Outcomes,
    rules: Type.Array(
      Type.Object({
        key: Type.String(),
        of: Count,
        shares: Type.Array(Type.Object({ host: HostId, before: Count, after: Count })),
        moves: Type.Array(Type.Object({ from: HostId, to: HostId, parts: Type.Array(Type.Integer()) })),
      }),
    ),
    defaultHost: Type.Object({ before: HostId, after: HostId }),
  }),
);

export const ChangeOutcomeSchema = component(
  "ChangeOutcome",
  Type.Object({
    before: ref(ClusterSchema),
    after: ref(ClusterSchema),
    hosts: Outcomes,
    moves: orNull(Type.Record(Type.String(), Count, { description: "Buckets with a new owner, by rule key." })),
  }),
);

export const SyncOutcomeSchema = component(
  "SyncOutcome",
  Type.Object({
    from: HostId,
    mismatches: Type.Array(Type.Object({ field: Type.String(), here: Type.String(), there: Type.String() })),
  }),
);

export const DismissalSchema = component(
  "Dismissal",
  Type.Object({ hosts: Outcomes, silent: Type.Array(Type.Object({ host: HostId, name: Type.String() })) }),
);

export const TokenSchema = component("Token", Type.Object({ token: Type.String(), expiresAtWallMs: Type.Integer() }));

export const AdmissionSchema = component(
  "Admission",
  Type.Object({
    clusterId: Type.String(),
    cluster: ref(ClusterSchema),
    host: HostId,
    apiPort: Type.Integer(),
    heartbeatPort: Type.Integer(),
    key: Type.String(),
    authority: Type.String(),
    authorityKey: Type.String(),
  }),
);

/** Schemas that are used by others, or by routes. */
export const answerComponents = [
  HostParametersSchema,
  ConfigurationSchema,
  HostSchema,
  RuleStateSchema,
  StatusSchema,
  WhoAnswerSchema,
  ExplanationSchema,
  EventSchema,
  HostConnectionsSchema,
  AffinityListSchema,
  OutcomeSchema,
  ForecastSchema,
  ChangeOutcomeSchema,
  SyncOutcomeSchema,
  DismissalSchema,
  TokenSchema,
  AdmissionSchema,
];
