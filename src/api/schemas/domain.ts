import * as Type from "typebox";
import { orNull, text } from "../../http/schemas.ts";
import { AccessPoint } from "../../model/domain.ts";

/** The cluster in Active Directory, as it crosses the API. */
export const DomainSchema = Type.Object({
  accessPoint: Type.String({ enum: Object.keys(AccessPoint) }),
  joined: orNull(
    Type.Object({
      domain: Type.String(),
      workgroup: text("The short name of the domain."),
      account: text("The name of the cluster's computer account."),
      changedAtWallMs: Type.Number({ description: "When its password was last changed." }),
    }),
  ),
  names: Type.Array(
    Type.Object({
      name: Type.String(),
      role: orNull(text("null = it is the name of the cluster.")),
      addresses: Type.Array(Type.String()),
      ttlS: Type.Number({ description: "The time to live of its records, in seconds." }),
    }),
  ),
});
