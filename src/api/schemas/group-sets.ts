import * as Type from "typebox";
import type { Static } from "typebox";
import { component } from "../../http/schemas.ts";
import type { GroupSetView } from "../../model/views.ts";
import { PropertyBagSchema } from "./common.ts";
import type { Same } from "./common.ts";

/** Group sets as they cross the API. */

export const GroupSetSchema = component(
  "Order",
  Type.Object({
    id: Type.String(),
    name: Type.String(),
    groups: Type.Array(Type.String()),
    startsAfter: Type.Array(Type.String()),
    isReady: Type.Boolean(),
    waiting: Type.Array(Type.String()),
    reason: Type.String(),
    properties: PropertyBagSchema,
  }),
);

true satisfies Same<GroupSetView, Static<typeof GroupSetSchema>>;
