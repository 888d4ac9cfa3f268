import * as Type from "typebox";
import type { Static } from "typebox";
import { choice, component, orNull, text } from "../../http/schemas.ts";
import type { AlertTrial, AlertView } from "../../model/alerts.ts";
import { EVENT_LEVELS } from "../../model/events.ts";
import type { Same } from "./common.ts";

/** Where events are sent, as it crosses the API. */

export const SubscriptionSchema = Type.Object(
  {
    filter: text("The name that the tool gave to its filter."),
    listener: text("The name that it gave to its listener."),
    query: text("Which events it wants, in WQL."),
  },
  { additionalProperties: false },
);

export const AlertSchema = component(
  "Alert",
  Type.Object({
    id: Type.String(),
    name: Type.String(),
    to: text("The host or the program; the rest may hold a secret."),
    level: choice(EVENT_LEVELS, "This level and worse."),
    subscription: orNull(SubscriptionSchema),
  }),
);

export const AlertTrialsSchema = Type.Array(
  Type.Object({ node: Type.String(), problem: orNull(text("null = it was sent.")) }),
);

// The compiler checks that schemas and types match.
true satisfies Same<AlertView, Static<typeof AlertSchema>>;
true satisfies Same<readonly AlertTrial[], Static<typeof AlertTrialsSchema>>;
