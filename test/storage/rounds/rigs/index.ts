import type { Rig } from "../rig.ts";
import { drbd } from "./drbd.ts";
import { plain } from "./plain.ts";
import { rbd } from "./rbd.ts";
import { scsi } from "./scsi.ts";

/** By the name of the driver. */
export const RIGS: Readonly<Record<string, Rig>> = { drbd, plain, rbd, scsi };
