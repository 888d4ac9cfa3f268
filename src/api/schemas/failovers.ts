import * as Type from "typebox";
import type { Static } from "typebox";
import { choice, component, number, orNull, text } from "../../http/schemas.ts";
import { FAILOVER_STEPS } from "../../model/failovers.ts";
import type { Failover } from "../../model/failovers.ts";
import type { Same } from "./common.ts";

export const FailoverSchema = component(
  "Failover",
  Type.Object({
    id: text("The id of the event that decided it."),
    role: Type.String(),
    kind: choice(["failover", "move"]),
    text: text("Why, in a sentence."),
    from: orNull(text("The node that had it; null = not known.")),
    to: orNull(Type.String()),
    decidedMs: number("Wall time."),
    beganMs: orNull(number("The node was heard last, or the first resource was stopped; null = not known.")),
    onlineMs: orNull(number("When the role was online again; null = it was not, before something else was decided.")),
    steps: Type.Array(
      Type.Object({
        what: choice(FAILOVER_STEPS),
        resource: orNull(Type.String()),
        fromMs: orNull(number("null = not known.")),
        untilMs: orNull(number("null = not known, or it has not finished.")),
      }),
    ),
  }),
);

true satisfies Same<Failover, Static<typeof FailoverSchema>>;
