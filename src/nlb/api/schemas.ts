import * as Type from "typebox";
import { choice, closed, component, ref } from "../../platform/http/schemas.ts";

/**
 * Request schemas of the load balancing API. Ranges and consistency are checked at the point of use, which names the
 * field.
 */

const Text = (description: string) => Type.String({ minLength: 1, maxLength: 1_024, description });
const Whole = (minimum: number, maximum: number, description: string) =>
  Type.Integer({ minimum, maximum, description });
const Host = Whole(1, 64, "Id of a host.");

const TimesSchema = {
  intervalMs: Whole(1, 3_600_000, "Interval between checks, ms."),
  timeoutMs: Whole(1, 3_600_000, "How long one may take, ms."),
};

export const ProbeSchema = Type.Union([
  Type.Object(
    { kind: Type.Literal("tcp"), port: Whole(1, 65_535, "The local application's port."), ...TimesSchema },
    closed,
  ),
  Type.Object(
    {
      kind: Type.Literal("http"),
      port: Whole(1, 65_535, "The local application's port."),
      path: Text("Begins with /."),
      expectedStatus: Whole(100, 599, "The HTTP status that means healthy."),
      ...TimesSchema,
    },
    closed,
  ),
  Type.Object(
    { kind: Type.Literal("command"), command: Text("A shell command; exit code 0 means healthy."), ...TimesSchema },
    closed,
  ),
]);

export const MetricSchema = Type.Object(
  { command: Text("For sh; prints 0 to 100: how much of its weight the host can carry now."), ...TimesSchema },
  closed,
);

const ruleFields = {
  virtualAddress: Type.Union([Text("One of the cluster's addresses."), Type.Null()], {
    description: "null = every one for which no rule of its own fits.",
  }),
  startPort: Whole(0, 65_535, "First port."),
  endPort: Whole(0, 65_535, "Last port."),
  protocol: choice(["tcp", "udp", "both"]),
  mode: choice(["multiple", "single", "disabled"]),
  affinity: choice(["none", "single", "network"]),
  affinityScope: Type.Optional(
    choice(
      ["cluster", "rule"],
      "cluster: a client has the same host in all such rules of equal affinity and weights; rule: each by itself.",
    ),
  ),
  timeoutMinutes: Whole(0, 240, "Extended affinity; 0 = off."),
  probe: Type.Union([ProbeSchema, Type.Null()]),
  metric: Type.Union([MetricSchema, Type.Null()]),
};

export const RuleSchema = component("PortRule", Type.Object(ruleFields, closed));

const hostRuleFields = {
  weight: Type.Union([Whole(0, 100, "Load weight."), Type.Null()], { description: "null = an equal share." }),
  handlingPriority: Whole(1, 64, "In the mode single the host with the lowest number takes everything."),
};
export const HostRuleSchema = Type.Object(hostRuleFields, closed);
const HostRuleChangeSchema = Type.Partial(HostRuleSchema, closed);

/**
 * The changeable cluster parameters. The primary address is fixed, because hosts and switches identify the cluster by
 * it.
 */
const changeableFields = {
  subnetMask: Type.Union([Text("The mask of an IPv4 primary address."), Type.Null()]),
  name: Text("The full Internet name."),
  additionalAddresses: Type.Array(Text("A virtual address."), { maxItems: 63 }),
  operationMode: choice(["unicast", "multicast", "igmpMulticast", "windowsUnicast"]),
  heartbeatPeriodMs: Whole(100, 10_000, "From one heartbeat to the next, ms."),
  heartbeatTolerance: Whole(5, 100, "Heartbeats missed before a host counts as lost."),
  filtersIcmp: Type.Boolean({ description: "true = the default host alone answers echo requests." }),
};

export const ClusterSchema = component(
  "ClusterParameters",
  Type.Object(
    {
      primaryAddress: Text("Also one of the virtual addresses."),
      ...changeableFields,
      rules: Type.Array(ref(RuleSchema), { maxItems: 64 }),
    },
    closed,
  ),
);

/** Self-contained schemas by kind of change, so that each change can be validated against its own. */
export const ClusterChangeSchemas = {
  set: Type.Object(
    {
      kind: Type.Literal("set"),
      values: Type.Partial(
        Type.Object({
          ...changeableFields,
          rules: Type.Array(Type.Object(ruleFields, closed), { maxItems: 64, description: "All of them." }),
        }),
        closed,
      ),
    },
    closed,
  ),
  addAddress: Type.Object(
    { kind: Type.Literal("addAddress"), address: Text("A virtual address that is new.") },
    closed,
  ),
  removeAddress: Type.Object(
    { kind: Type.Literal("removeAddress"), address: Text("Additional, and named by no rule.") },
    closed,
  ),
  replaceAddress: Type.Object(
    {
      kind: Type.Literal("replaceAddress"),
      address: Text("An additional one."),
      to: Text("Instead of it, also in rules that name it."),
    },
    closed,
  ),
  addRule: Type.Object(
    { kind: Type.Literal("addRule"), rule: Type.Object(ruleFields, closed), own: HostRuleChangeSchema },
    closed,
  ),
  setRule: Type.Object(
    {
      kind: Type.Literal("setRule"),
      rule: Text("Key of a rule that is there."),
      values: Type.Partial(Type.Object(ruleFields), closed),
    },
    closed,
  ),
  deleteRule: Type.Object({ kind: Type.Literal("deleteRule"), rule: Text("Key of a rule that is there.") }, closed),
} as const;

export const ClusterChangeSchema = component(
  "ClusterChange",
  Type.Union([
    ClusterChangeSchemas.set,
    ClusterChangeSchemas.addAddress,
    ClusterChangeSchemas.removeAddress,
    ClusterChangeSchemas.replaceAddress,
    ClusterChangeSchemas.addRule,
    ClusterChangeSchemas.setRule,
    ClusterChangeSchemas.deleteRule,
  ]),
);

export const HostChangeSchema = component(
  "HostChange",
  Type.Partial(
    Type.Object({
      engine: choice(["auto", "nftables", "xdp"], "What filters."),
      id: Host,
      name: Text("The host's name."),
      dedicatedAddresses: Type.Array(Text("Never balanced."), { maxItems: 64 }),
      initialState: choice(["started", "stopped", "suspended"]),
      retainsSuspended: Type.Boolean(),
      rules: Type.Record(Type.String(), HostRuleChangeSchema, { description: "By rule key." }),
    }),
    closed,
  ),
);

export const CommandSchema = component(
  "Command",
  Type.Object(
    {
      verb: choice(["start", "stop", "drainstop", "suspend", "resume", "enable", "disable", "drain"]),
      rule: Type.Union([Text("Key of a rule."), Type.Null()], {
        description: "null = all; for enable, disable and drain.",
      }),
      hosts: Type.Union([Type.Array(Host, { maxItems: 64 }), Type.Literal("all"), Type.Null()], {
        description: "null = the host that is asked.",
      }),
      deadlineMs: Type.Union([Whole(1, 86_400_000, "ms."), Type.Null()], {
        description: "drainstop and drain: when whatever is still open is cut; null = never.",
      }),
    },
    closed,
  ),
);

export const JoinSchema = component(
  "Join",
  Type.Object(
    {
      id: Text("The token's id."),
      secret: Text("The token's secret."),
      name: Text("The machine's name."),
      host: Type.Union([Host, Type.Null()], { description: "null = the first that is free." }),
      version: Text("The machine's Muster version."),
    },
    closed,
  ),
);

const dryRun = Type.Optional(choice(["true", "false"], "true = report what would happen, and change nothing."));
/** The host that is asked passes the request on. */
const host = Type.Optional(
  Type.String({
    pattern: "^[0-9]{1,2}$",
    description: "Id of the host that is meant. Default: the one that is asked.",
  }),
);
export const DryRunSchema = Type.Object({ dryRun }, closed);
export const HostQuerySchema = Type.Object({ host }, closed);
export const HostDryRunSchema = Type.Object({ host, dryRun }, closed);
export const EventsQuerySchema = Type.Object(
  {
    host,
    after: Type.Optional(Type.String({ pattern: "^[0-9]{1,15}$" })),
    limit: Type.Optional(Type.String({ pattern: "^[0-9]{1,5}$" })),
  },
  closed,
);

/** 0 to 10,000. */
const Limit = Type.Optional(
  Type.String({ pattern: "^(?:[0-9]{1,4}|10000)$", description: "Maximum entries per host." }),
);
export const ConnectionsQuerySchema = Type.Object(
  {
    limit: Limit,
    rule: Type.Optional(Text("Key of a rule.")),
    local: Type.Optional(choice(["true", "false"])),
  },
  closed,
);
export const AffinityQuerySchema = Type.Object({ limit: Limit, host }, closed);

const Port = Type.String({ pattern: "^[0-9]{1,5}$" });
export const WhoSchema = Type.Object(
  {
    client: Text("Address of the client."),
    clientPort: Type.Optional(Port),
    address: Text("A virtual address."),
    port: Port,
    protocol: choice(["tcp", "udp"]),
  },
  closed,
);
export const WhySchema = Type.Object(
  { name: Type.Optional(Text("Id or name of a host, or key of a rule; default: the host that is asked.")) },
  closed,
);

export const SyncSchema = Type.Object(
  { from: Type.Union([Host, Type.Null()], { description: "null = one that serves." }) },
  closed,
);
export const DismissalRequestSchema = Type.Object(
  { hosts: Type.Optional(Type.Array(Host, { maxItems: 64, description: "Default: all others." })) },
  closed,
);

/** Schemas that the description of the API knows by name. */
export const requestComponents = [
  RuleSchema,
  ClusterSchema,
  ClusterChangeSchema,
  HostChangeSchema,
  CommandSchema,
  JoinSchema,
];
