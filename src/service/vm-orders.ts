import type { JobControl } from "../model/operations.ts";
import type { VmAnswer, VmOrder, VmOrderName, VmResult } from "../model/vm-requests.ts";
import { qemuCapabilities } from "../qemu/capabilities.ts";
import { changeSnapshot, examineDisks, listSnapshots, resizeDisk, wakeGuest } from "../qemu/disk-changes.ts";
import { copyState, readSeed, takeFrozenSnapshot } from "../qemu/disk-copy.ts";
import { listImages, storeImage } from "../qemu/image-library.ts";
import { sizeOfDownload } from "../qemu/image-sources.ts";
import { checkDisks, removeFiles } from "../qemu/images.ts";
import { leaveLibvirt } from "../qemu/libvirt-host.ts";
import { copyImportedFile, whyFileUnusable } from "../qemu/libvirt-state.ts";
import { createFiles } from "../qemu/new-disks.ts";
import { capacityOf, handleToken, sumOfSizes } from "../qemu/storage-checks.ts";
import { whyUnfit } from "../storage/file-servers.ts";
import type { NamedOrder } from "./peers/payloads.ts";

type Handlers = {
  readonly [Name in VmOrderName]: (order: VmOrder<Name>, control: JobControl) => Promise<VmResult<Name> | void>;
};

const handlers: Handlers = {
  async support() {
    const { hasKvm, machineTypes, deprecatedMachineTypes, cpuModels } = await qemuCapabilities();
    const usable = cpuModels.filter(({ missingFeatures }) => missingFeatures.length === 0);
    return { hasKvm, machineTypes, deprecatedMachineTypes, cpuModels: usable.map(({ name }) => name) };
  },
  checkDisks: ({ disks }) => checkDisks(disks),
  create: createFiles,
  remove: removeFiles,
  examineDisks,
  capacity: ({ disk }) => capacityOf(disk),
  sizes: sumOfSizes,
  token: handleToken,
  mounts: async ({ paths }) => whyUnfit(paths),
  wake: ({ uuid }) => wakeGuest(uuid),
  snapshots: listSnapshots,
  snapshot: changeSnapshot,
  resize: resizeDisk,
  frozenSnapshot: takeFrozenSnapshot,
  copyState,
  readSeed,
  listImages,
  sizeOfDownload: ({ url }) => sizeOfDownload(url),
  storeImage,
  leaveLibvirt: ({ domain, dryRun }) => leaveLibvirt(domain, dryRun),
  checkImportedFile: whyFileUnusable,
  copyImportedFile: (order) => copyImportedFile(order, order.directory),
};

/** Does this node's part of a `muster vm` command. Never throws: a failure is the answer's `problem`. */
export async function answerVmOrder<Name extends VmOrderName>(
  { name, order }: NamedOrder<Name>,
  control: JobControl = { signal: new AbortController().signal, progress: () => undefined },
): Promise<VmAnswer<Name>> {
  try {
    const result = await handlers[name](order, control);
    return { result: (result ?? null) as VmResult<Name> };
  } catch (error) {
    return { problem: (error as Error).message };
  }
}
