import { methodOf } from "../../model/backups/chains.ts";
import { savedDisksOf } from "../../model/backups/contents.ts";
import type { GuestSource } from "../../model/backups/contents.ts";
import { snapshotNameOf } from "../../model/backups/records.ts";
import { stateFilesOf } from "../../model/vms/spec.ts";
import { changeSnapshot, listSnapshots } from "../qemu/disk-changes.ts";
import { whileGuestFrozen } from "../qemu/freeze.ts";
import { LOCK_REFUSED } from "../qemu/image-lock.ts";
import { hasSavedMemory } from "../qemu/images.ts";
import { Pins } from "../qemu/pins.ts";
import { storeDisk } from "./guest-disks.ts";
import type { StoredDisk } from "./guest-disks.ts";
import { changeableDisksOf, removeSnapshotsOfGuest, UNCANCELLED } from "./guest-snapshots.ts";
import { countedPaths } from "./path-lists.ts";
import { requirePrograms, run, script } from "./programs.ts";
import type { Capture, Reading } from "./reading.ts";

/**
 * Backs up a virtual machine. Another process reads a snapshot of its disks, so the target is never in the guest's
 * path, as it would be with QEMU's own backup jobs. Errors are clauses.
 */

export async function captureGuest(source: GuestSource, reading: Reading): Promise<Capture> {
  const { spec, isRunning } = source;
  const { keepsSnapshot } = reading.chains;
  // Nothing writes to the files of a guest that is off, so they need a snapshot only for the next backup.
  const wanted = changeableDisksOf(source).filter(({ kind }) => isRunning || keepsSnapshot || kind === "rbd");
  const saved = savedDisksOf(spec);
  const name = snapshotNameOf(reading.id);
  const raw = isRunning ? saved.find((disk) => disk.media === "disk" && !wanted.includes(disk)) : undefined;
  if (raw !== undefined)
    throw new Error(`${raw.source} is a raw file, which has no snapshots. Convert it to qcow2, or stop the guest`);
  if (saved.some(({ kind, format }) => kind === "file" && format === "qcow2")) requirePrograms("nbdcopy", "qemu-nbd");
  for (const disk of spec.disks.filter(({ kind }) => kind === "iscsi"))
    reading.note(`The shared disk '${disk.name}' is not included.`);
  await noteDetachedDisks(source, reading);
  const vm = { uuid: spec.uuid, isRunning, disks: wanted, directory: spec.stateDirectory };
  const takeSnapshot = async (): Promise<void> => {
    if (vm.disks.length > 0) await changeSnapshot({ ...vm, action: "create", name }, UNCANCELLED);
  };
  // The fallback if no snapshot can be taken, as when the files' storage is full or read-only. It is not used after a
  // refused lock, which means that another program writes to one of the files.
  const readFilesAsTheyAre = (error: Error): Promise<void> => {
    if (wanted.every(({ kind }) => kind === "rbd") || LOCK_REFUSED.test(error.message)) throw error;
    reading.note(`No snapshot could be taken: ${error.message}.`);
    vm.disks = wanted.filter(({ kind }) => kind === "rbd");
    return takeSnapshot();
  };
  reading.signal.throwIfAborted();
  const stored: StoredDisk[] = [];
  reading.conclude(async (isComplete) => {
    // The guest may have been started. A sweep follows, which knows that.
    if (!isRunning) reading.signal.throwIfAborted();
    const isKept = (disk: string): boolean => isComplete && stored.some(({ chain }) => chain?.disk === disk);
    return removeSnapshotsOfGuest(source, (one, disk) => one === name && !isKept(disk));
  });
  const whyNotFrozen = isRunning
    ? await whileGuestFrozen(spec.uuid, takeSnapshot)
    : await takeSnapshot().catch(readFilesAsTheyAre);
  const { disks } = vm;
  const isSaved = !isRunning && (await hasSavedMemory(vm));
  if (typeof whyNotFrozen === "string") reading.note(`The guest's file systems were not frozen: ${whyNotFrozen}.`);
  if (isSaved) reading.note("The guest's saved memory is not included.");
  const store = async (): Promise<void> => {
    for (const file of stateFilesOf(spec)) await storeStateFile(source, file, reading);
    for (const disk of saved) {
      const outcome = await storeDisk(source, disk, disks.includes(disk) ? name : null, reading);
      const hasFailed = wanted.includes(disk) && !disks.includes(disk);
      if (disk.media === "disk") stored.push(hasFailed ? { whyFull: "failed" } : outcome);
    }
    describe(stored, reading);
    // qemu-nbd reads on without an error if its snapshot is deleted.
    const left = (await listSnapshots(vm)).find((one) => one.name === name)?.disks ?? [];
    if (left.length < disks.length) throw new Error(`the snapshot ${name} was deleted meanwhile`);
  };
  return { consistency: typeof whyNotFrozen === "string" || isSaved ? "crash" : "application", isFixed: true, store };
}

function describe(disks: readonly StoredDisk[], reading: Reading): void {
  const increments = Math.max(0, ...disks.map((one) => one.increments ?? 0));
  const method = methodOf({ increments, whyFull: disks.find(({ whyFull }) => whyFull)?.whyFull });
  const chains = disks.flatMap(({ chain }) => chain ?? []);
  reading.describeGuest(method, chains.length === 0 ? undefined : { backup: reading.id, disks: chains });
}

/** The backup of its disk or volume leaves the guest's whole directory out. */
async function noteDetachedDisks({ spec: { stateDirectory, disks } }: GuestSource, reading: Reading): Promise<void> {
  if (stateDirectory === null) return;
  const command = script(String.raw`shopt -s nullglob; printf '%s\n' "$1"/*.{qcow2,raw,img}`, stateDirectory);
  const files = (await run({ command }, reading.signal)).split("\n");
  const detached = files.filter((path) => path !== "" && !disks.some(({ source }) => source === path));
  if (detached.length > 0) reading.note(`Not included from its directory: ${countedPaths("detached disk", detached)}.`);
}

function storeStateFile({ resource, spec }: GuestSource, name: string, reading: Reading): Promise<void> {
  return Pins.with(reading.signal, async (pins) => {
    // The first start creates it.
    const file = await pins.find({ path: `${spec.stateDirectory}/${name}` });
    if (file === null) return;
    await reading.store({ kind: "variables", resource, name }, (options) =>
      reading.repository.storeStream({ command: ["cat", file.path] }, name, options),
    );
  });
}
