import type { VolumeEngineName } from "../../../model/storage/volumes.ts";
import { cephfsEngine } from "./cephfs/engine.ts";
import type { VolumeEngine } from "./contract.ts";
import { nfsEngine } from "./nfs/engine.ts";

export const volumeEngines: Readonly<Record<VolumeEngineName, VolumeEngine>> = { nfs: nfsEngine, cephfs: cephfsEngine };
