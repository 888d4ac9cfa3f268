import * as Type from "typebox";
import type { Static } from "typebox";
import { orNull, ref, text } from "../../http/schemas.ts";
import type { HistoryLine, PastView } from "../../model/history.ts";
import { ClusterSchema } from "./cluster.ts";
import type { Same } from "./common.ts";
import { EventSchema } from "./events.ts";
import { ExplanationSchema, NodeExplanationSchema, ResourceExplanationSchema } from "./explanations.ts";
import { NodeSchema } from "./nodes.ts";
import { QuorumExplanationSchema } from "./quorum.ts";
import { GroupSchema } from "./roles.ts";

/** History as it crosses the API. */

export const HistoryLineSchema = Type.Object({
  id: Type.String(),
  wallTimeMs: Type.Number(),
  kind: Type.String(),
  text: Type.String(),
  events: Type.Number(),
  orders: Type.Number(),
  moves: Type.Number(),
});

export const HistoryEntrySchema = Type.Object({
  id: Type.String(),
  stamp: Type.Object({
    epoch: Type.Number(),
    index: Type.Number(),
    clusterTimeMs: Type.Number(),
    wallTimeMs: Type.Number(),
  }),
  kind: Type.String(),
  input: Type.String({ description: "JSON of what came in; empty when it was too large to keep." }),
  decision: Type.Object({
    events: Type.Array(ref(EventSchema)),
    orders: Type.Array(
      Type.Object({
        node: Type.Number(),
        action: Type.String(),
        group: Type.String(),
        resource: Type.String(),
        type: Type.Optional(text("The type of the resource; absent in old entries.")),
        reason: Type.String(),
      }),
    ),
    moves: Type.Array(Type.Object({ group: Type.String(), from: orNull(Type.Number()), to: orNull(Type.Number()) })),
    request: orNull(Type.Object({ node: Type.Number(), incarnation: Type.Number(), number: Type.Number() })),
    refusal: orNull(Type.String()),
  }),
  names: Type.Optional(Type.Record(Type.String(), Type.String())),
});

export const PastSchema = Type.Object({
  atMs: Type.Number(),
  node: text("The node that remembers it."),
  noMajoritySinceMs: orNull(Type.Number({ description: "Since when that node had no majority; null = it had one." })),
  restartedMs: orNull(
    Type.Number({
      description: "When its service was started again, if nothing is known between that moment and then.",
    }),
  ),
  entryMs: Type.Number({ description: "Wall time of the last entry before that moment." }),
  cluster: ClusterSchema,
  nodes: Type.Array(NodeSchema),
  groups: Type.Array(ref(GroupSchema)),
  why: orNull(
    Type.Union([
      ref(ExplanationSchema),
      ref(ResourceExplanationSchema),
      ref(NodeExplanationSchema),
      ref(QuorumExplanationSchema),
    ]),
  ),
});

true satisfies Same<HistoryLine, Static<typeof HistoryLineSchema>>;
true satisfies Same<PastView, Static<typeof PastSchema>>;
