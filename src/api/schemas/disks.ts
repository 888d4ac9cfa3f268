import * as Type from "typebox";
import type { Static } from "typebox";
import { choice, component, orNull, text } from "../../http/schemas.ts";
import { DISK_DRIVER_NAMES } from "../../model/disks.ts";
import type { DisksOfNode, DiskView } from "../../model/disks.ts";
import type { Same } from "./common.ts";

/** Disks as they cross the API. */

export const DiskSchema = component(
  "Disk",
  Type.Object({
    name: Type.String(),
    id: Type.String(),
    driver: Type.String(),
    role: Type.String(),
    state: Type.String(),
    ownerNode: orNull(Type.String()),
    fileSystem: Type.String(),
    mountPoint: Type.String(),
    reachedBy: Type.Array(text("A node that has checked within the last minute that it reaches the disk.")),
    copies: Type.Array(Type.Object({ node: Type.String(), device: Type.String(), isComplete: Type.Boolean() }), {
      description: "The copies of a replicated disk; otherwise empty.",
    }),
    reason: Type.String(),
  }),
);

const ContentSchema = Type.Union([
  Type.Object({ kind: Type.Literal("empty") }),
  Type.Object({ kind: Type.Literal("unknown") }),
  Type.Object({ kind: Type.Literal("signature"), type: Type.String(), uuid: Type.String() }),
]);

const PathSchema = Type.Object({
  device: Type.String(),
  isUsable: Type.Boolean(),
  state: text("active or failed as multipath has it, or what is wrong with the device: offline, blocked, …"),
});

export const SeenDiskSchema = Type.Object({
  id: Type.String(),
  device: Type.String(),
  sizeBytes: Type.Number(),
  drivers: Type.Array(choice(DISK_DRIVER_NAMES), { description: "The drivers that could use it, the safest first." }),
  links: Type.Optional(Type.Array(Type.String(), { description: "Its other names, in /dev/mapper and /dev/disk." })),
  initiators: Type.Optional(Type.Array(Type.String(), { description: "The iSCSI names of the node for it." })),
  paths: Type.Optional(Type.Array(PathSchema, { description: "The members of a dm-multipath device." })),
  content: ContentSchema,
  problem: orNull(text("Why this node could not use it now.")),
});

export const DisksOfNodeSchema = Type.Object({
  node: Type.String(),
  disks: orNull(Type.Array(SeenDiskSchema)),
});

true satisfies Same<DiskView, Static<typeof DiskSchema>>;
true satisfies Same<DisksOfNode, Static<typeof DisksOfNodeSchema>>;
