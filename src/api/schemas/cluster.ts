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
    survivedMs: number("One that is shorter changes nothing."),
    endedMs: number("When it lasts, the node has ended its roles so long after it began, at the latest."),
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
        { description: "The same of the token in force; another one while the change is on its way." },
      ),
    },
    { description: "What the heartbeat properties come to." },
  ),
);

export const HoldSchema = component(
  "Hold",
  Type.Object(
    {
      sinceWallMs: Type.Number(),
      why: text("In the words of who began it."),
      phase: Type.Unsafe<HoldView["phase"]>({ type: "string", enum: ["beginning", "lasting", "over"] }),
      leftMs: orNull(number("Until it ends by itself; null = somebody must end it.")),
      unheard: Type.Array(Type.String(), {
        description: "Nodes that nobody hears: what they had may still be running there, and starts nowhere else.",
      }),
    },
    { description: "The cluster changes nothing by itself, or not every node has heard yet that it does again." },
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
      risks: Type.Array(Type.Object({ ...healthLine, accept: text("The command that accepts the risk.") })),
      accepted: number("Further risks, which an administrator has accepted."),
      isChecked: Type.Boolean({ description: "Whether the risks are those of the cluster as it is now." }),
    },
    { description: "How the cluster is, in one word and in lines with commands that help." },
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
  problems: Type.Array(text("A whole sentence about what is not as it should be.")),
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

// The compiler checks that schemas and types say the same.
true satisfies Same<ClusterView, Static<typeof ClusterSchema>>;
true satisfies Same<ClusterAnswer, Static<typeof ClusterAnswerSchema>>;
