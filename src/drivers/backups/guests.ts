import { imageNameOf, savedDisksOf } from "../../model/backups/contents.ts";
import type { GuestSource } from "../../model/backups/contents.ts";
import { SNAPSHOT_PREFIX, snapshotNameOf } from "../../model/backups/records.ts";
import { rbdDiskOf, stateFilesOf } from "../../model/vms/spec.ts";
import type { VmDisk } from "../../model/vms/spec.ts";
import { changeSnapshot, listSnapshots, sizeInUse } from "../qemu/disk-changes.ts";
import { whileGuestFrozen } from "../qemu/freeze.ts";
import { hasSavedMemory } from "../qemu/images.ts";
import { Pins } from "../qemu/pins.ts";
import { pinDisk } from "../qemu/vm-files.ts";
import { identityOf } from "../storage/ceph/programs.ts";
import { countedPaths } from "./path-lists.ts";
import { requirePrograms, run, script } from "./programs.ts";
import type { Program } from "./programs.ts";
import type { Capture, Reading } from "./reading.ts";
import { usedBytesOf } from "./space.ts";

/**
 * Backs up a virtual machine. Another process reads a snapshot of its disks, so the target is never in the guest's
 * path, as it would be with QEMU's own backup jobs. Errors are clauses.
 */

/** A snapshot is never cancelled. */
const CONTROL = { signal: new AbortController().signal, progress: () => undefined };

/** Nothing writes to the files of a guest that is off, and the lock for a snapshot could make its start fail. */
function disksWithSnapshot({ spec, isRunning }: GuestSource): VmDisk[] {
  return savedDisksOf(spec).filter(
    ({ media, kind, format }) => media === "disk" && (kind === "rbd" || (isRunning && format === "qcow2")),
  );
}

export async function captureGuest(source: GuestSource, reading: Reading): Promise<Capture> {
  const { spec, isRunning } = source;
  const disks = disksWithSnapshot(source);
  const saved = savedDisksOf(spec);
  const name = snapshotNameOf(reading.id);
  const raw = isRunning ? saved.find((disk) => disk.media === "disk" && !disks.includes(disk)) : undefined;
  if (raw !== undefined)
    throw new Error(`${raw.source} is a raw file, which has no snapshots. Convert it to qcow2, or stop the guest`);
  if (saved.some(({ kind, format }) => kind === "file" && format === "qcow2")) requirePrograms("nbdcopy", "qemu-nbd");
  for (const disk of spec.disks.filter(({ kind }) => kind === "iscsi"))
    reading.note(`The shared disk '${disk.name}' is not included.`);
  await noteDetachedDisks(source, reading);
  const vm = { uuid: spec.uuid, isRunning, disks, directory: spec.stateDirectory };
  const takeSnapshot = async (): Promise<void> => {
    if (disks.length > 0) await changeSnapshot({ ...vm, action: "create", name }, CONTROL);
  };
  reading.signal.throwIfAborted();
  reading.defer(() => removeSnapshotsOfGuest(source));
  const whyNotFrozen = isRunning ? await whileGuestFrozen(spec.uuid, takeSnapshot) : await takeSnapshot();
  const isSaved = !isRunning && (await hasSavedMemory(vm));
  if (typeof whyNotFrozen === "string") reading.note(`The guest's file systems were not frozen: ${whyNotFrozen}.`);
  if (isSaved) reading.note("The guest's saved memory is not included.");
  const store = async (): Promise<void> => {
    for (const file of stateFilesOf(spec)) await storeStateFile(source, file, reading);
    for (const disk of saved) await storeDisk(source, disk, disks.includes(disk) ? name : null, reading);
    // qemu-nbd reads on without an error if its snapshot is deleted.
    const left = (await listSnapshots(vm)).find((one) => one.name === name)?.disks ?? [];
    if (left.length < disks.length) throw new Error(`the snapshot ${name} was deleted meanwhile`);
  };
  return { consistency: typeof whyNotFrozen === "string" || isSaved ? "crash" : "application", isFixed: true, store };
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

/** @param snapshot null = the disk itself is read, and must not change meanwhile */
function storeDisk(source: GuestSource, disk: VmDisk, snapshot: string | null, reading: Reading): Promise<void> {
  const { signal, repository } = reading;
  return Pins.with(signal, async (pins) => {
    const file = disk.kind === "file" ? await pinDisk(pins, disk) : null;
    const version = async (): Promise<string> =>
      snapshot === null ? run({ command: ["stat", "--dereference", "--format=%i %s %y", file!.path] }, signal) : "";
    const before = await version();
    const wantedBytes = await sizeInUse({ uuid: source.spec.uuid, isRunning: source.isRunning, disks: [] }, disk);
    const name = imageNameOf(disk);
    const producer = file === null ? exportImage(disk, snapshot!) : exportFile(disk, file, snapshot);
    const used = file?.isDevice === false && { usedBytes: await usedBytesOf(file.path, signal) };
    const readBytes = await reading.store({ kind: "disk", resource: source.resource, name, ...used }, (options) =>
      repository.storeStream(producer, name, options),
    );
    // The size of a block device is not known here.
    if (readBytes !== wantedBytes && !(file?.isDevice === true && disk.format === "raw"))
      throw new Error(`${readBytes} bytes were read from '${disk.name}', which has ${wantedBytes}`);
    if ((await version()) !== before) throw new Error(`${disk.source} was changed meanwhile`);
  });
}

function exportImage(disk: VmDisk, snapshot: string): Program {
  const image = rbdDiskOf(disk);
  return { command: ["rbd", ...identityOf(image), "export", "--no-progress", `${image.path}@${snapshot}`, "-"] };
}

function exportFile(
  disk: VmDisk,
  file: { path: string; isDevice: boolean; isDirect: boolean },
  snapshot: string | null,
): Program {
  if (disk.format === "raw") return { command: ["cat", file.path] };
  const driver = file.isDevice ? "host_device" : "file";
  const server = [
    "qemu-nbd",
    "--read-only",
    // The cache of a shared volume may be out of date.
    ...(file.isDirect ? ["--cache=none"] : []),
    ...(snapshot === null ? [] : [`--load-snapshot=snapshot.name=${snapshot}`]),
    "--image-opts",
    `driver=qcow2,backing=,force-share=on,file.driver=${driver},file.filename=${file.path}`,
  ];
  return { command: ["nbdcopy", "--", "[", ...server, "]", "-"] };
}

/** Removes the snapshots of all backups, which have a reserved name. */
export async function removeSnapshotsOfGuest({ spec, isRunning }: GuestSource): Promise<void> {
  const all = savedDisksOf(spec).filter(
    ({ media, kind, format }) => media === "disk" && (kind === "rbd" || format === "qcow2"),
  );
  const vm = { uuid: spec.uuid, isRunning, directory: spec.stateDirectory };
  for (const { name, disks: names } of await listSnapshots({ ...vm, disks: all })) {
    const disks = all.filter((disk) => names.includes(disk.name));
    if (name.startsWith(SNAPSHOT_PREFIX)) await changeSnapshot({ ...vm, disks, action: "delete", name }, CONTROL);
  }
}
