import * as Type from "typebox";
import type { Static } from "typebox";
import { choice, component, orNull, text } from "../../http/schemas.ts";
import { ISCSI_STATES } from "../../model/iscsi.ts";
import type { IscsiTargetView } from "../../model/iscsi.ts";
import type { Same } from "./common.ts";

/** iSCSI targets and their virtual disks as they cross the API. */

const status = { state: choice(ISCSI_STATES), problem: orNull(text("Why it is Failed.")) };

export const IscsiTargetSchema = component(
  "IscsiTarget",
  Type.Object({
    name: Type.String(),
    role: Type.String(),
    resource: text("The iSCSI Target Server."),
    iqn: Type.String(),
    portals: Type.Array(text("ADDRESS:PORT")),
    initiators: Type.Array(text("The iSCSI name of an initiator that may log in.")),
    chapUser: orNull(Type.String()),
    mutualUser: orNull(Type.String()),
    ...status,
    disks: Type.Array(
      Type.Object({
        name: Type.String(),
        lun: Type.Number(),
        sizeBytes: Type.Number(),
        isThin: Type.Boolean(),
        serial: Type.String(),
        wwid: text("Its identity on a Linux initiator."),
        file: orNull(text("On the node that has the role.")),
        ...status,
      }),
    ),
  }),
);

true satisfies Same<IscsiTargetView, Static<typeof IscsiTargetSchema>>;
