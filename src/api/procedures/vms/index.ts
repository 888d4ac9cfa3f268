import type { imageProcedures } from "../../../model/procedures/images.ts";
import type { vmProcedures } from "../../../model/procedures/vms.ts";
import type { Handlers } from "../handlers.ts";
import { changeVm } from "./change.ts";
import { cloneVm } from "./clone.ts";
import { createVm } from "./create.ts";
import { deleteVm } from "./delete.ts";
import { changeSnapshot, resizeDisk } from "./disks.ts";
import { addImage, removeImage, withImagePaths } from "./images.ts";
import { importVm } from "./libvirt.ts";
import { moveDisk } from "./move-disk.ts";
import { renameVm } from "./rename.ts";
import { wakeVm } from "./wake.ts";

export const vmHandlers: Handlers<keyof typeof vmProcedures | keyof typeof imageProcedures> = {
  "image add": addImage,
  "image remove": removeImage,
  "vm create": createVm,
  "vm clone": cloneVm,
  "vm import": importVm,
  "vm set": async (work, input) => changeVm(work, await withImagePaths(work, input)),
  "vm move-disk": moveDisk,
  "vm rename": renameVm,
  "vm wake": (work, { group }) => wakeVm(work, group),
  "vm resize": (work, { group, sizeBytes, disk }) => resizeDisk(work, group, sizeBytes, disk),
  "vm snapshot create": (work, { group, snapshot }) => changeSnapshot(work, group, "create", snapshot),
  "vm snapshot revert": (work, { group, snapshot }) => changeSnapshot(work, group, "revert", snapshot),
  "vm snapshot delete": (work, { group, snapshot }) => changeSnapshot(work, group, "delete", snapshot),
  "vm delete": (work, { group, deleteFiles }) => deleteVm(work, group, deleteFiles === true),
};
