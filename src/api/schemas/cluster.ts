import * as Type from "typebox";
import type { Static } from "typebox";
import type { ClusterAnswer } from "../../client/queries.ts";
import { choice, component, number, orNull, ref, text } from "../../http/schemas.ts";
import { healthLevels } from "../../model/health.ts";
import type { ClusterView, HoldView } from "../../model/views.ts";
import type { Same } from "./common.ts";
import { PropertyBagSchema } from "./common.ts";

/** The cluster as a whole, as it crosses the API. */

const Cut = Type.Object(
  {
    survivedMs: number("A shorter outage, or a shorter pause of the machine, has no effect."),
    endedMs: number("In a longer outage, the node has stopped its roles after at most this time."),
  },
  { description: "What a cut of the network does to the roles of a node that hears no majority." },
);

export const HeartbeatSchema = component(
  "Heartbeat",
  Type.Object(
    {
      tokenMs: number("The engine's token as the heartbeat properties ask for it."),
      detectionMs: number(
        "Worst case from the moment a node falls silent until the others have a membership without it.",
      ),
      boundedFromMs: orNull(
        number("The token that the properties would ask for if it were not outside of what is possible."),
      ),
      spansSubnets: Type.Boolean({
        description: "Nodes are in different subnets: CrossSubnetDelay and CrossSubnetThreshold count too.",
      }),
      spansSites: Type.Boolean({
        description: "Nodes are in different sites: CrossSiteDelay and CrossSiteThreshold count too.",
      }),
      cut: Cut,
      inForce: Type.Object(
        { tokenMs: Type.Number(), detectionMs: Type.Number(), cut: Cut },
        { description: "The values for the token in effect, which differ while a change is pending." },
      ),
    },
    { description: "The timing that results from the heartbeat properties." },
  ),
);

export const HoldSchema = component(
  "Hold",
  Type.Object(
    {
      sinceWallMs: Type.Number(),
      why: text("The reason that was given for the hold."),
      phase: Type.Unsafe<HoldView["phase"]>({ type: "string", enum: ["beginning", "lasting", "over"] }),
      leftMs: orNull(number("Time until the hold expires; null = until it is released.")),
      unheard: Type.Array(Type.String(), {
        description: "Unreachable nodes. Their roles may still be running, and are not started elsewhere.",
      }),
    },
    { description: "The cluster is on hold, or not every node has learned of the release yet." },
  ),
);

const healthLine = {
  text: text("What is wrong, or could go wrong."),
  command: orNull(text("The one command that helps.")),
};
export const HealthSchema = component(
  "Health",
  Type.Object(
    {
      level: choice(
        healthLevels,
        "broken = something wanted does not run, or a node is not healthy; atRisk = the next loss would stop the " +
          "cluster or leave a role without a node; checking = not broken, and the losses are still being checked.",
      ),
      broken: Type.Array(Type.Object(healthLine)),
      maintenance: Type.Optional(
        Type.Array(Type.Object(healthLine), {
          description: "Paused or drained nodes, and keys to rotate after a removal.",
        }),
      ),
      singlePoints: Type.Optional(
        Type.Array(Type.Object({ storage: Type.String(), roles: Type.Array(Type.String()), text: Type.String() }), {
          description: "Storage that exists once, and the roles that would wait for it. It does not change the level.",
        }),
      ),
      risks: Type.Array(Type.Object({ ...healthLine, accept: text("The command that accepts the risk.") })),
      accepted: number("Further risks, which an administrator has accepted."),
      isChecked: Type.Boolean({ description: "Whether the risks are those of the cluster as it is now." }),
    },
    { description: "Health level, with problems and suggested commands." },
  ),
);

export const ClusterSchema = Type.Object({
  id: Type.String(),
  name: Type.String(),
  state: Type.Unsafe<"Active" | "Waiting">({ type: "string", enum: ["Active", "Waiting"] }),
  epoch: number("Number of the active view."),
  orderer: orNull(Type.String()),
  members: Type.Array(Type.String()),
  nodes: Type.Number(),
  nodesUp: Type.Number(),
  groups: Type.Number(),
  groupsOnline: Type.Number(),
  problems: Type.Array(text("A description of one problem.")),
  health: ref(HealthSchema),
  hold: orNull(ref(HoldSchema)),
  stop: orNull(Type.Object({ running: Type.Array(text("A role that has not stopped yet.")) })),
  upgrade: orNull(
    Type.Object({
      text: text("Nodes run different builds, or the functional level can be raised."),
      command: orNull(text("The next step.")),
    }),
  ),
  properties: PropertyBagSchema,
  heartbeat: Type.Optional(orNull(ref(HeartbeatSchema))),
  clusterTimeMs: Type.Number(),
  wallTimeMs: Type.Number(),
});

/** The cluster as the answering node sees it. */
export const ClusterAnswerSchema = component(
  "Cluster",
  Type.Intersect([
    ClusterSchema,
    Type.Object({
      answeredBy: Type.Object({
        node: Type.String(),
        phase: text("starting, forming, waiting, active or left: where the answering node stands."),
        reason: orNull(Type.String()),
        version: Type.String(),
      }),
    }),
  ]),
);

// The compiler checks that schemas and types match.
true satisfies Same<ClusterView, Static<typeof ClusterSchema>>;
true satisfies Same<ClusterAnswer, Static<typeof ClusterAnswerSchema>>;
