import * as Type from "typebox";
import type { Static } from "typebox";
import { component, number, orNull, text } from "../../http/schemas.ts";
import { EVENT_LEVELS } from "../../model/events.ts";
import type { ClusterEvent } from "../../model/events.ts";
import type { Same } from "./common.ts";

/** Events as they cross the API. */

export const EventSchema = component(
  "Event",
  Type.Object({
    id: text("epoch.index.n; grows."),
    code: number("Number in the catalogue of events."),
    level: Type.Unsafe<ClusterEvent["level"]>({
      type: "string",
      enum: EVENT_LEVELS,
    }),
    cause: orNull(Type.String()),
    wallTimeMs: Type.Number(),
    clusterTimeMs: Type.Number(),
    node: orNull(Type.String()),
    group: orNull(Type.String()),
    resource: orNull(Type.String()),
    subject: Type.Optional(text("Which instance, interface, network or problem it is about.")),
    text: Type.String(),
    next: orNull(Type.String()),
    lasted: Type.Optional(
      Type.Object({
        fromMs: number("Start of the measured period (wall time)."),
        untilMs: number("End of the measured period."),
      }),
    ),
  }),
);

// The compiler checks that schemas and types match.
true satisfies Same<ClusterEvent, Static<typeof EventSchema>>;
