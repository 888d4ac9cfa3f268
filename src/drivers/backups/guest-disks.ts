import { dirname } from "node:path";
import { whyNewBase } from "../../model/backups/chains.ts";
import type { BackupMethod, DiskChain, FullReason, ParentPart } from "../../model/backups/chains.ts";
import { imageNameOf } from "../../model/backups/contents.ts";
import type { GuestSource } from "../../model/backups/contents.ts";
import { snapshotNameOf } from "../../model/backups/records.ts";
import { rbdDiskOf } from "../../model/vms/spec.ts";
import type { VmDisk } from "../../model/vms/spec.ts";
import { sizeInUse } from "../qemu/disk-changes.ts";
import { Pins } from "../qemu/pins.ts";
import type { DiskChanges } from "../qemu/qcow2-changes.ts";
import { pinDisk } from "../qemu/vm-files.ts";
import { identityOf } from "../storage/ceph/programs.ts";
import { changesOf } from "./changed-extents.ts";
import type { OpenDisk } from "./changed-extents.ts";
import { filesOfParent, nbdServerOf, spoolIncrement } from "./increments.ts";
import type { SpooledChain } from "./increments.ts";
import { run } from "./programs.ts";
import type { Program } from "./programs.ts";
import type { Reading } from "./reading.ts";
import { spaceAt, usedBytesOf } from "./space.ts";

/** Stores one disk of a guest: as an increment if that is certain to be right, or else whole. Errors are clauses. */

export interface StoredDisk extends BackupMethod {
  /** The chain of increments that the next backup can continue. */
  readonly chain?: DiskChain;
}

type Changes = Awaited<ReturnType<typeof changesOf>>;

/** @param snapshot null = the disk itself is read, and must not change meanwhile */
export function storeDisk(source: GuestSource, disk: VmDisk, snapshot: string | null, reading: Reading) {
  return Pins.with(reading.signal, async (pins): Promise<StoredDisk> => {
    const open = { disk, file: disk.kind === "file" ? await pinDisk(pins, disk) : null };
    const whole = (dataBytes?: number) => storeWhole(source, open, { snapshot, dataBytes }, reading);
    const { keepsSnapshot, parent } = reading.chains;
    if (!keepsSnapshot) return whole().then(() => ({ whyFull: "optedOut" }));
    if (open.file?.isDevice === true && disk.format !== "raw") return whole().then(() => ({ whyFull: "device" }));
    if (snapshot === null) return whole().then(() => ({ whyFull: disk.format === "raw" ? "raw" : "unlocked" }));
    // A full backup is possible without what has failed.
    const doubt = (error: Error): null => {
      reading.signal.throwIfAborted();
      reading.note(`No increment of '${disk.name}' could be made: ${pins.withNames(error.message)}.`);
      return null;
    };
    const before = typeof parent === "string" ? undefined : parent.disks.find((one) => one.disk === disk.name);
    const outcome =
      typeof parent === "string" || before === undefined
        ? ((typeof parent === "string" ? parent : "first") satisfies FullReason)
        : await storeIncrement(source, open, { backup: parent.backup, before, snapshot, doubt }, reading);
    if (typeof outcome !== "string") return { increments: outcome.increments, chain: outcome };
    const all = await changesOf(open, { from: null, to: snapshot }, reading.signal).catch(doubt);
    const { position: part, sizeBytes, usedBytes } = await whole(all?.newBytes);
    if (all === null || all.isClone === true) return { whyFull: all === null ? "failed" : "clone" };
    const counts = { increments: 0, sizeBytes, baseBytes: usedBytes, changedBytes: 0 };
    return { whyFull: outcome, chain: { disk: disk.name, part, snapshotId: all.to.id, ...counts } };
  });
}

interface Continuation {
  /** The id of the parent. */
  readonly backup: string;
  readonly before: ParentPart;
  readonly snapshot: string;
  /** Notes a failure that leaves a full backup possible. */
  readonly doubt: (error: Error) => null;
}

/** @returns why nothing was stored, if so @throws ChainBroken */
async function storeIncrement(
  { resource }: GuestSource,
  source: OpenDisk,
  { backup, before, snapshot, doubt }: Continuation,
  reading: Reading,
): Promise<DiskChain | FullReason> {
  const { repository, signal, spool } = reading;
  const { resticId: _id, ...chain } = before;
  const [files, changes, space] = await Promise.all([
    filesOfParent(repository, source.disk, before),
    changesOf(source, { from: snapshotNameOf(backup), to: snapshot }, signal).catch(doubt),
    spaceAt(dirname(spool), signal),
  ]);
  if (changes === null) return "failed";
  const why = whyNoIncrement(before, changes);
  if (why !== null || files === null) return why ?? "parentGone";
  if (files[0]!.sizeBytes !== changes.to.sizeBytes) return "resized";
  if (changes.newBytes > (space?.freeBytes ?? 0) / 2) return "spool";
  const link = { source, snapshot, changes, parent: before, files };
  const spooled: SpooledChain | null = await spoolIncrement(link, reading).catch(doubt);
  if (spooled === null) return "failed";
  const { increments } = spooled;
  const changedBytes = chain.changedBytes + changes.newBytes;
  const usedBytes = await atMostUsed(chain.baseBytes + changedBytes, source.file, signal);
  const sizes = { sizeBytes: changes.to.sizeBytes, usedBytes };
  const { position: part, sizeBytes } = await reading
    .store({ kind: "disk", resource, name: files[0]!.name, ...sizes, increments }, spooled.store)
    .finally(spooled.remove);
  return { ...chain, part, snapshotId: changes.to.id, increments: increments.length, sizeBytes, changedBytes };
}

function whyNoIncrement(before: DiskChain, { from, to, extents, newBytes, isClone }: Changes & DiskChanges) {
  if (from?.id !== before.snapshotId) return "snapshotGone";
  if (from.sizeBytes !== to.sizeBytes) return "resized";
  if (isClone === true) return "clone";
  return extents === null ? "large" : whyNewBase(before, newBytes);
}

/** `dataBytes`: what the snapshot has. The file also has the data of other snapshots. */
async function storeWhole(
  { resource, spec, isRunning }: GuestSource,
  { disk, file }: OpenDisk,
  { snapshot, dataBytes = Infinity }: { readonly snapshot: string | null; readonly dataBytes: number | undefined },
  reading: Reading,
) {
  const { signal, repository } = reading;
  const version = async (): Promise<string> =>
    snapshot === null ? run({ command: ["stat", "--dereference", "--format=%i %s %y", file!.path] }, signal) : "";
  const before = await version();
  const wantedBytes = await sizeInUse({ uuid: spec.uuid, isRunning, disks: [] }, disk);
  const name = imageNameOf(disk);
  const usedBytes = await atMostUsed(dataBytes, file, signal);
  const part = { kind: "disk", resource, name, ...(usedBytes < Infinity && { usedBytes }) } as const;
  const producer = exporterOf({ disk, file }, snapshot);
  const stored = await reading.store(part, (options) => repository.storeStream(producer, name, options));
  // The size of a block device is not known here.
  if (stored.sizeBytes !== wantedBytes && !(file?.isDevice === true && disk.format === "raw"))
    throw new Error(`${stored.sizeBytes} bytes were read from '${disk.name}', which has ${wantedBytes}`);
  if ((await version()) !== before) throw new Error(`${disk.source} was changed meanwhile`);
  return { ...stored, usedBytes };
}

/** The tables of a preallocated image also count its holes as data, and increments overwrite the same data again. */
async function atMostUsed(dataBytes: number, file: OpenDisk["file"], signal: AbortSignal): Promise<number> {
  return Math.min(dataBytes, file?.isDevice === false ? await usedBytesOf(file.path, signal) : Infinity);
}

function exporterOf({ disk, file }: OpenDisk, snapshot: string | null): Program {
  if (file === null) {
    const image = rbdDiskOf(disk);
    return { command: ["rbd", ...identityOf(image), "export", "--no-progress", `${image.path}@${snapshot}`, "-"] };
  }
  if (disk.format === "raw") return { command: ["cat", file.path] };
  return { command: ["nbdcopy", "--", "[", ...nbdServerOf(file, snapshot), "]", "-"] };
}
