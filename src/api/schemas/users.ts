import * as Type from "typebox";
import type { Static } from "typebox";
import { closed, component, names, orNull, text } from "../../http/schemas.ts";
import { Access } from "../../model/states.ts";
import type { UserView } from "../../model/users.ts";
import type { Same } from "./common.ts";

/** Schemas for users. */

const MINUTE_MS = 60_000;
const YEAR_MS = 366 * 24 * 60 * MINUTE_MS;

export const UserSchema = component(
  "User",
  Type.Object({
    id: Type.String(),
    name: Type.String(),
    access: names(Access),
    roles: orNull(Type.Array(text("Roles that the user may operate; null = all."))),
    tokenUntilMs: orNull(Type.Number()),
    certificate: orNull(text("SHA-256 of a client certificate that stands for the user.")),
    login: orNull(text("With this login name on a node no token is needed there.")),
  }),
);

export const UserTokenWishSchema = Type.Object(
  {
    validMs: Type.Optional(
      Type.Integer({ minimum: MINUTE_MS, maximum: YEAR_MS, description: "How long it is valid; default 90 days." }),
    ),
  },
  closed,
);
export const UserTokenSchema = Type.Object({
  token: Type.String({ description: "Shown only once. Replaces the user's previous token." }),
  expiresAtWallMs: Type.Number(),
});

// The compiler checks that schemas and types match.
true satisfies Same<UserView, Static<typeof UserSchema>>;
