import * as Type from "typebox";
import type { Static } from "typebox";
import { component, names, number, orNull, ref, text } from "../../http/schemas.ts";
import type { OverviewView } from "../../model/overview.ts";
import { GroupState, NodeDrainStatus, NodeState } from "../../model/states.ts";
import { HealthSchema, HoldSchema } from "./cluster.ts";
import type { Same } from "./common.ts";

/** Schemas for the console's overview and session. */

const Wanted = Type.Unsafe<"Online" | "Offline">({ type: "string", enum: ["Online", "Offline"] });

const glance = {
  id: Type.String(),
  name: Type.String(),
  lastState: orNull(text("The last known state; null = the current state is known.")),
  reason: text("The reason for its state, in a sentence."),
  command: orNull(text("The one command that helps.")),
  sinceMs: number("Cluster time."),
};

export const OverviewSchema = component(
  "Overview",
  Type.Object({
    at: text("The place in the log that it shows."),
    nowMs: number("Cluster time now."),
    wallTimeMs: Type.Number(),
    answeredBy: Type.Object({
      node: Type.String(),
      phase: text("starting, forming, waiting, active or left: where the answering node stands."),
      reason: orNull(Type.String()),
    }),
    cluster: Type.Object({ id: Type.String(), name: Type.String(), hold: orNull(ref(HoldSchema)) }),
    health: ref(HealthSchema),
    askAgainMs: orNull(number("The health is that of a moment ago: ask again after this time.")),
    isWhole: Type.Boolean({ description: "False: nodes and roles are only those that have changed." }),
    nodes: Type.Array(
      Type.Object({
        ...glance,
        state: names(NodeState),
        drainStatus: names(NodeDrainStatus),
        stopping: Type.Boolean(),
        faultDomain: Type.Array(Type.String()),
      }),
    ),
    roles: Type.Array(
      Type.Object({
        ...glance,
        state: names(GroupState),
        wantedState: Wanted,
        node: orNull(Type.String()),
        movingTo: orNull(Type.String()),
        isOnHold: Type.Boolean({ description: "It is neither restarted nor moved." }),
        instances: Type.Array(
          Type.Object({ node: orNull(Type.String()), state: names(GroupState), isPrimary: Type.Boolean() }),
        ),
      }),
    ),
    gone: Type.Array(text("Ids of nodes and roles that are no longer there.")),
  }),
);

// The compiler checks that schemas and types match.
true satisfies Same<OverviewView, Static<typeof OverviewSchema>>;
