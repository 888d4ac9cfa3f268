import * as Type from "typebox";
import type { Static } from "typebox";
import { component, names, number, orNull, ref, text } from "../../http/schemas.ts";
import type { UnitFix } from "../../model/findings.ts";
import type { ReadinessView } from "../../model/readiness.ts";
import { NodeDrainStatus, NodeState } from "../../model/states.ts";
import type { NodeInformation, NodeTypes, NodeView } from "../../model/views.ts";
import type { Same } from "./common.ts";
import { KnownSchema, PropertyBagSchema, ReasonSchema } from "./common.ts";

/** Nodes as they cross the API. */

export const InformationSchema = Type.Object({
  node: Type.String(),
  version: Type.String(),
  build: text("The version and a digest of the sources. All nodes should run the same build."),
  processId: number("The process id of the Cluster Service."),
  monitorProcessIds: Type.Array(Type.Number()),
  tag: text("Version of its copy of the database: promised:epoch:sequence."),
  committed: Type.Number(),
  isOrderer: Type.Boolean(),
  permitLeftMs: number("How much longer its roles may run without new evidence of a majority."),
  diskWaitsMs: number("How long its disk has not answered; a moment is usual."),
  readinessAgeMs: orNull(number("Age of its oldest readiness check.")),
  watchdog: orNull(
    Type.Object({
      device: Type.String(),
      isCounting: Type.Boolean({ description: "It counts while something of a role runs on the node." }),
      timeoutMs: orNull(number("How long after the node has stopped responding it resets it.")),
      problem: orNull(text("Why it does not protect the node as it should.")),
    }),
  ),
  realTimeProblem: orNull(text("Why real-time priority was refused.")),
  outdated: Type.Array(Type.Object({ role: Type.String(), file: text("A file that an update has replaced.") }), {
    description: "Roles here whose programs run code of before an update.",
  }),
  memoryBytes: Type.Number(),
});

export const NodeSchema = Type.Object({
  id: Type.Number(),
  name: Type.String(),
  state: names(NodeState),
  known: orNull(ref(KnownSchema)),
  drainStatus: names(NodeDrainStatus),
  failbackStatus: names(NodeDrainStatus),
  drainTarget: orNull(Type.String()),
  stopping: Type.Boolean(),
  mayStop: Type.Boolean(),
  incarnation: orNull(Type.Number()),
  inventoryKnown: Type.Boolean(),
  faultDomain: Type.Array(text("Site:…, Rack:…, Chassis:…, the outermost first.")),
  quarantinedUntil: Type.Union([Type.Number(), Type.Literal("cleared"), Type.Null()], {
    description:
      "It hosts nothing until this wall time in milliseconds, or until it is cleared; null = it is not quarantined.",
  }),
  addresses: Type.Array(text("Where the other nodes reach it, one address in each link.")),
  groups: Type.Array(Type.String()),
  reason: ref(ReasonSchema),
  properties: PropertyBagSchema,
});

export const NodeTypesSchema = Type.Object({
  node: Type.String(),
  types: Type.Array(text("A resource type that a module of this node defines.")),
  problems: Type.Array(Type.Object({ file: text("The module."), problem: text("Why it was left out.") })),
});

export const UnitFixSchema = Type.Object({
  node: Type.String(),
  commands: Type.Array(text("What was run there, or would be.")),
  problems: Type.Array(Type.String()),
});

export const NodeAnswerSchema = component(
  "Node",
  Type.Intersect([NodeSchema, Type.Object({ information: orNull(InformationSchema) })]),
);

// The compiler checks that schemas and types match.
true satisfies Same<NodeView, Static<typeof NodeSchema>>;
true satisfies Same<NodeTypes, Static<typeof NodeTypesSchema>>;
true satisfies Same<UnitFix, Static<typeof UnitFixSchema>>;
true satisfies Same<NodeInformation, Static<typeof InformationSchema>>;

export const ReadinessSchema = component(
  "Readiness",
  Type.Object({
    node: Type.String(),
    isChecked: Type.Boolean({ description: "It is up, and has checked the current configuration." }),
    ageMs: orNull(Type.Number({ description: "Age of its oldest result." })),
    problems: Type.Array(
      Type.Object({
        role: Type.String(),
        resource: Type.String(),
        text: Type.String(),
        isUnknown: Type.Boolean({ description: "The check did not finish." }),
        forMs: Type.Number(),
      }),
    ),
  }),
);

true satisfies Same<ReadinessView, Static<typeof ReadinessSchema>>;
