import * as Type from "typebox";
import type { Static } from "typebox";
import { choice, closed, component, names, orNull, ref } from "../../http/schemas.ts";
import type { Command } from "../../model/commands/index.ts";
import type { Explanation, Hypothesis, NodeExplanation, Plan, ResourceExplanation } from "../../model/explanations.ts";
import { obstacleCodes } from "../../model/reasons.ts";
import { GroupState, NodeState, ResourceState } from "../../model/states.ts";
import { HeartbeatSchema } from "./cluster.ts";
import type { Same } from "./common.ts";
import { KnownSchema, NameSchema, SettingChangesSchema } from "./common.ts";
import { EventSchema } from "./events.ts";
import { FailuresSchema } from "./roles.ts";

/** "Why" and "what if" as they cross the API. */

export const ExplanationSchema = component(
  "RoleExplanation",
  Type.Object({
    group: Type.String(),
    state: names(GroupState),
    known: orNull(ref(KnownSchema)),
    ownerNode: orNull(Type.String()),
    summary: Type.String(),
    rule: Type.String(),
    sinceMs: Type.Number(),
    forMs: Type.Number(),
    nodes: Type.Array(
      Type.Object({
        node: Type.String(),
        canHost: Type.Boolean(),
        isChecked: Type.Boolean({ description: "It has checked within the last minute that it could start the role." }),
        isOwner: Type.Boolean(),
        obstacle: orNull(choice(obstacleCodes)),
        reason: Type.String(),
      }),
    ),
    resources: Type.Array(
      Type.Object({
        resource: Type.String(),
        state: names(ResourceState),
        reason: Type.String(),
        sinceMs: Type.Number(),
        failures: FailuresSchema,
        nextAttemptMs: orNull(Type.Number()),
      }),
    ),
    failovers: Type.Object({ count: Type.Number(), threshold: Type.Number(), periodHours: Type.Number() }),
    whatWouldChangeIt: Type.Array(Type.String()),
    command: orNull(Type.String()),
  }),
);

const PartExplanation = {
  known: orNull(ref(KnownSchema)),
  summary: Type.String(),
  rule: Type.String(),
  sinceMs: Type.Number(),
  forMs: Type.Number(),
  facts: Type.Array(Type.String()),
  whatWouldChangeIt: Type.Array(Type.String()),
  command: orNull(Type.String()),
};

export const NodeExplanationSchema = component(
  "NodeExplanation",
  Type.Object({ node: Type.String(), state: names(NodeState), ...PartExplanation }),
);

export const ResourceExplanationSchema = component(
  "ResourceExplanation",
  Type.Object({
    resource: Type.String(),
    group: Type.String(),
    state: names(ResourceState),
    ...PartExplanation,
  }),
);

export const PlanSchema = component(
  "Plan",
  Type.Object({
    moves: Type.Array(
      Type.Object({
        group: Type.String(),
        from: orNull(Type.String()),
        to: orNull(Type.String()),
        reason: Type.String(),
      }),
    ),
    groups: Type.Array(
      Type.Object({
        group: Type.String(),
        before: orNull(names(GroupState)),
        after: orNull(names(GroupState)),
        isAnyway: Type.Optional(Type.Boolean({ description: "It would also happen without what was asked." })),
        ownerNode: orNull(Type.String()),
      }),
    ),
    outages: Type.Array(
      Type.Object({
        group: Type.String(),
        waitMs: orNull(Type.Number({ description: "Without the start of its program. null = until the repair." })),
        text: Type.String(),
      }),
      { description: "The roles whose clients would notice an assumed failure." },
    ),
    events: Type.Array(ref(EventSchema)),
    durationMs: Type.Number(),
    stopped: Type.Boolean({ description: "The cluster would lose quorum." }),
    quiet: Type.Boolean(),
    notes: Type.Array(Type.String()),
    unchecked: Type.Optional(
      Type.Array(Type.String(), { description: "Nodes that would start a role that they have not checked." }),
    ),
    heartbeat: Type.Optional(ref(HeartbeatSchema)),
  }),
);

export const HypothesesSchema = component(
  "Hypotheses",
  Type.Object(
    {
      steps: Type.Array(
        Type.Union([
          Type.Object({ what: Type.Literal("nodeDown"), node: NameSchema }, closed),
          Type.Object({ what: Type.Literal("serviceFails"), node: NameSchema }, closed),
          Type.Object({ what: Type.Literal("nodeUp"), node: NameSchema }, closed),
          Type.Object(
            { what: Type.Literal("nodesDown"), nodes: Type.Array(NameSchema, { minItems: 1, maxItems: 64 }) },
            closed,
          ),
          Type.Object(
            { what: Type.Literal("networkCut"), nodes: Type.Array(NameSchema, { minItems: 1, maxItems: 64 }) },
            closed,
          ),
          Type.Object(
            { what: Type.Literal("witness"), state: Type.Union([Type.Literal("lost"), Type.Literal("back")]) },
            closed,
          ),
          Type.Object({ what: Type.Literal("cableCut"), node: NameSchema, network: NameSchema }, closed),
          Type.Object({ what: Type.Literal("pathLost"), node: NameSchema, disk: NameSchema }, closed),
          Type.Object(
            { what: Type.Literal("storageLost"), storage: NameSchema, node: Type.Optional(NameSchema) },
            closed,
          ),
          Type.Object({ what: Type.Literal("resourceFails"), resource: NameSchema }, closed),
          Type.Object(
            {
              what: Type.Literal("command"),
              command: Type.Unsafe<Command>({
                type: "object",
                required: ["verb"],
                properties: { verb: { type: "string" } },
                additionalProperties: true,
                description: "As in the log: a verb with its fields.",
              }),
            },
            closed,
          ),
        ]),
        { minItems: 1, maxItems: 64 },
      ),
    },
    closed,
  ),
);

/** The response to a command: its log position or, with dryRun, its plan. */
export const DoneSchema = component(
  "Done",
  Type.Object({
    done: Type.Boolean({ description: "False for a dry run." }),
    note: orNull(Type.String()),
    at: orNull(Type.Object({ epoch: Type.Number(), index: Type.Number() })),
    plan: orNull(ref(PlanSchema)),
    changes: Type.Optional(SettingChangesSchema),
  }),
);

// The compiler checks that schemas and types match.
true satisfies Same<Explanation, Static<typeof ExplanationSchema>>;
true satisfies Same<NodeExplanation, Static<typeof NodeExplanationSchema>>;
true satisfies Same<ResourceExplanation, Static<typeof ResourceExplanationSchema>>;
true satisfies Same<Plan, Static<typeof PlanSchema>>;
true satisfies Same<Static<typeof HypothesesSchema>["steps"][number], Hypothesis>;
