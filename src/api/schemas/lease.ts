import * as Type from "typebox";
import { component, orNull } from "../../http/schemas.ts";

const number = (description: string) => Type.Number({ description });

/** The lease of one node (docs/safety.md, "The lease"), as its own service sees it. */
export const LeaseSchema = component(
  "Lease",
  Type.Object({
    node: Type.String(),
    tokenMs: number("corosync's token, from which the others follow."),
    waitingTokenMs: number(
      "The token by which others are waited for: the longer one while the token changes, else the same.",
    ),
    leaseMs: number("L: how long the gate stays open after the tick that was confirmed last was armed."),
    tickMs: number("P: the shortest time from one tick to the next; while all is healthy there is one every two P."),
    granularityMs: number("g: how late the kernel's timers may be; it is part of the hold."),
    holdMs: number("H: how long others wait after they last answered this node."),
    permitMs: number("For processes that are stopped only by their own deadline."),
    permitHoldMs: number("How long others wait for those."),
    detectionMs: number("A member whose ticks stay away that long is treated as lost."),
    gate: orNull(
      Type.Object({
        open: Type.Boolean(),
        leftMs: number("Time left in the deciding slot; 0 = closed."),
        owned: Type.Array(Type.String(), { description: "Addresses that pass while it is open." }),
        clustered: Type.Array(Type.String(), { description: "Addresses the gate is for." }),
        droppedPackets: number("Packets dropped since the service started."),
      }),
    ),
    margin: orNull(
      Type.Object(
        { minimumMs: Type.Number(), medianMs: Type.Number(), renewals: Type.Number() },
        { description: "The remaining lease time at each renewal." },
      ),
    ),
    evidenceAgeMs: orNull(number("Age of the newest tick that a quorum answered.")),
    epoch: orNull(number("The epoch of the view that grants it.")),
    confirmed: Type.Number(),
    reopened: number("Confirmations that came after the lease had run out: the gate had been closed in between."),
    repairs: number("How often another program changed the gate's tables."),
    realTime: Type.Object({ priority: orNull(Type.Number()), problems: Type.Array(Type.String()) }),
    holds: Type.Array(Type.Object({ node: Type.String(), leaseMs: Type.Number(), permitMs: Type.Number() }), {
      description: "Takeover waits that this node still observes for lost nodes.",
    }),
  }),
);
