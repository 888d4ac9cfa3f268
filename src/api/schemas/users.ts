import * as Type from "typebox";
import { closed } from "../../http/schemas.ts";

/** Schemas for users. */

const MINUTE_MS = 60_000;
const YEAR_MS = 366 * 24 * 60 * MINUTE_MS;

export const UserTokenWishSchema = Type.Object(
  {
    validMs: Type.Optional(
      Type.Integer({ minimum: MINUTE_MS, maximum: YEAR_MS, description: "How long it is valid; default 90 days." }),
    ),
  },
  closed,
);
