import * as Type from "typebox";
import { LINKS_MAX } from "../../model/identifiers.ts";
import { closed } from "../../platform/http/schemas.ts";

/** Schemas for joining a cluster. */

export const ReadySchema = Type.Object({ node: Type.String(), epoch: Type.Number() });
export const JoinRequestSchema = Type.Object(
  {
    id: Type.String({ maxLength: 32 }),
    secret: Type.String({ maxLength: 64 }),
    node: Type.String({ minLength: 1, maxLength: 63 }),
    addresses: Type.Array(Type.String({ maxLength: 45 }), { minItems: 1, maxItems: LINKS_MAX }),
    request: Type.String({ maxLength: 8_192, description: "PEM: the request to certify the machine's key." }),
    protocolVersion: Type.Integer({ description: "The highest functional level that the machine supports." }),
    lowestVersion: Type.Optional(Type.Integer({ description: "The lowest; default: the same." })),
    wallTimeMs: Type.Number(),
  },
  closed,
);
