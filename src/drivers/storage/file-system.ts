import { realpathSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { join } from "node:path";
import { WRITE_LIMIT_MS } from "../../model/fault-times.ts";
import { describeContent, repairCommand } from "../../model/storage/disks.ts";
import type { DiskConsent, DiskContent, DiskSpec, FileSystem } from "../../model/storage/disks.ts";
import { howToChangeInitiator } from "../../model/storage/initiators.ts";
import { muster } from "../../model/text/quote.ts";
import { withinMs } from "../../platform/clock.ts";
import { runTool } from "../../platform/run.ts";
import { makeDirectory } from "../../platform/safe-files.ts";
import { contentOf } from "./content.ts";
import type { Claimant, Fenced, Volume, VolumeWork } from "./contract.ts";
import { devicesWithId } from "./devices.ts";
import { drivers } from "./disks/index.ts";
import { checkFileSystem, DamageError, repairFileSystem } from "./file-system-check.ts";
import { thaw } from "./freeze.ts";
import { findsNewSize } from "./grow.ts";
import { initiatorsOf } from "./initiators.ts";
import { isInUse, mountsOf, numberOf, withSafeOptions } from "./mounts.ts";
import { whyUnreadable } from "./read-probe.ts";
import { unmountEverywhere } from "./unmount.ts";
import { silenceServersOn } from "./volumes/nfs/server.ts";

/** The file system of a cluster disk: fence, check and mount, the same for every driver. */

/** A volume that is online on this node. */
export interface Mounted {
  /** "major:minor" of its device. */
  readonly number: string;
  /** As the mount table has it; "" = it is not mounted. */
  readonly path: string;
}

const TOOL_LIMIT_MS = 30_000;
const UNBLOCK_AGAIN_MS = 5_000;
const FREE_SHARE_MIN = 0.02;
/** 2 % of a large disk is still much. */
const FULL_BELOW_BYTES = 1024 ** 3;
const PROBE_FILE = ".muster-check";

/** The programs that each file system needs, with their Debian packages. */
export const PROGRAMS: Readonly<Record<FileSystem, Readonly<Record<string, string>>>> = {
  ext4: { "mkfs.ext4": "e2fsprogs", e2fsck: "e2fsprogs" },
  xfs: { "mkfs.xfs": "xfsprogs" },
};

/**
 * Takes the disk and mounts it. If this throws, {@link releaseVolume} must follow.
 *
 * @throws Error with a clause that has the next step. Nothing was written unless the disk has the expected file system,
 *   or its formatting was allowed
 */
export async function takeVolume(volume: Volume, claimant: Claimant, work: VolumeWork): Promise<Mounted> {
  if (volume.disk.driver === "scsi") await refuseTwin(volume.disk, claimant, work);
  const proof = await drivers[volume.disk.driver].acquire(volume.disk, claimant, work);
  work.signal.throwIfAborted();
  work.onFenced?.();
  await prepare(proof, volume, claimant.consent, work);
  if (volume.mountPoint !== "") work.progress("it is being mounted");
  const path = volume.mountPoint === "" ? "" : await againIfGrown(volume, () => mount(proof, volume, work));
  return { number: numberOf(proof.device), path };
}

/** The storage takes two nodes with the same initiator name for one, so the fence would not keep them apart. */
async function refuseTwin({ id }: DiskSpec, { consent, diskName }: Claimant, work: VolumeWork): Promise<void> {
  const names = devicesWithId(id).flatMap((device) => initiatorsOf(device));
  if (names.length === 0) return;
  const { refusal } = await work.ledger({ kind: "initiators", names, replaces: consent.takeOver === true });
  if (refusal === null) return;
  throw new Error(
    `${refusal}. Give it its own ${howToChangeInitiator(names[0]!)}. ` +
      `If no other machine has that name now: ${muster`disk take-over ${diskName}`}`,
  );
}

/**
 * A machine that joined after `disk grow` may still know the former size, and then takes the file system for damaged.
 * The size is read only after a failure, because a rescan waits for broken paths.
 */
async function againIfGrown<Result>({ disk }: Volume, attempt: () => Promise<Result>): Promise<Result> {
  try {
    return await attempt();
  } catch (error) {
    if (await findsNewSize(disk.id).catch(() => false)) return attempt();
    throw error;
  }
}

/**
 * What a start does with what it finds. A disk that has its file system is never formatted, whatever was allowed.
 *
 * @throws Error with the reason for refusing the disk
 */
export function planFor(volume: Volume, content: DiskContent, { format }: DiskConsent): "format" | "use" {
  const { name, fileSystem, uuid } = volume;
  if (content.kind === "signature" && content.type === fileSystem && content.uuid === uuid.toLowerCase()) return "use";
  if (format === "force" || (format === "ifEmpty" && content.kind === "empty")) return "format";
  const found = `the disk holds ${describeContent(content)} instead of ${fileSystem} ${uuid}, so it is not mounted`;
  if (content.kind === "signature" && content.uuid === uuid.toLowerCase()) {
    const set = muster`resource set ${name} FileSystem=${content.type}`;
    throw new Error(`${found}. To use the file system that it holds, stop its role and run: ${set} --data-moved`);
  }
  const repair = fileSystem === "ext4" ? repairCommand(name) : "run xfs_repair on it before anything else";
  const first =
    content.kind === "unknown"
      ? `If it is the right disk, its superblock may be damaged: ${repair}`
      : "Check that it is the right disk";
  const force = content.kind === "empty" ? "" : " --force";
  throw new Error(`${found}. ${first}. To erase it and start over: ${muster`disk format ${name}`}${force}`);
}

async function prepare({ device }: Fenced, volume: Volume, consent: DiskConsent, work: VolumeWork): Promise<void> {
  if (await isInUse(device))
    throw new Error(`${device} is in use on this node, and not by the cluster. Unmount it. See: lsblk ${device}`);
  // Blocks that this node cached while another node owned the disk are out of date.
  const flushed = await runTool("blockdev", ["--flushbufs", device], TOOL_LIMIT_MS);
  if (flushed.code !== 0) throw new Error(`the cache of ${device} cannot be dropped (${flushed.errors}). See: dmesg`);
  const content = await contentOf(device);
  if (content.kind === "unknown") await requireReadable(device);
  if (content.kind === "unknown" && consent.repair !== undefined && volume.fileSystem === "ext4")
    return repairFileSystem(device, volume, work, { hasSuperblock: false, isForced: false });
  if (planFor(volume, content, consent) === "format") {
    await format(device, volume, work);
    if (content.kind !== "empty")
      work.warn?.(`${device} held ${describeContent(content)}, and was formatted as allowed`);
    return;
  }
  if (consent.repair === undefined) return againIfGrown(volume, () => checkFileSystem(device, volume, work));
  await repairFileSystem(device, volume, work, { hasSuperblock: true, isForced: consent.repair === "force" });
}

/** A disk that returns errors must not be taken for one with foreign data, for which the advice is to erase it. */
async function requireReadable(device: string): Promise<void> {
  const problem = await whyUnreadable(device, TOOL_LIMIT_MS);
  if (problem !== null) throw new Error(problem);
}

async function format(device: string, { fileSystem, uuid }: Volume, work: VolumeWork): Promise<void> {
  work.progress(`it is being formatted with ${fileSystem}`);
  // No discard: some targets do not apply a reservation to it.
  // Without ea_inode, the permissions and named streams of a shared file must fit into one block together.
  const args =
    fileSystem === "ext4"
      ? ["-F", "-E", "nodiscard", "-O", "ea_inode", "-U", uuid]
      : ["-f", "-K", "-m", `uuid=${uuid}`];
  for (const [program, ...rest] of [
    // A trial that writes nothing: mkfs refuses a device that is too small, for example.
    [`mkfs.${fileSystem}`, "-q", fileSystem === "ext4" ? "-n" : "-N", ...args, device],
    ["wipefs", "--all", "--quiet", device],
    [`mkfs.${fileSystem}`, "-q", ...args, device],
  ]) {
    const { code, output } = await work.run(program!, rest);
    if (code !== 0) throw new Error(`${program} failed: ${output.trim().split("\n")[0]}`);
  }
  work.log(`${device} was formatted with ${fileSystem}`);
}

async function mount({ device }: Fenced, volume: Volume, work: VolumeWork): Promise<string> {
  await makeDirectory(volume.mountPoint);
  const path = realpathSync(volume.mountPoint);
  const hidden = mountsOf("self").find((one) => `${one.path}/`.startsWith(`${path}/`));
  if (hidden !== undefined)
    throw new Error(`another file system is mounted at ${hidden.path}. Unmount it, or change MountPoint`);
  const options = withSafeOptions(volume.mountOptions);
  const { code, output } = await work.run("mount", ["-t", volume.fileSystem, "-o", options, device, path]);
  if (code !== 0 && output.includes("Structure needs cleaning"))
    throw new DamageError(volume, "mount: Structure needs cleaning");
  if (code !== 0) throw new Error(`mount failed: ${output.trim().split("\n")[0]}. See: dmesg`);
  const problem = await whyNotWritable({ number: numberOf(device), path });
  if (problem !== null) throw new Error(problem);
  return path;
}

/** Whether the mount is still there. Needs no answer from the disk. */
export function isMounted({ number, path }: Mounted): boolean {
  return path === "" || mountsOf("self").findLast((one) => one.path === path)?.number === number;
}

/**
 * Writes a block through to the disk. A file system that has lost its disk may still call itself writable, and serves
 * reads from its cache. The block is overwritten in place, so a full file system passes.
 *
 * @returns a clause; null = the disk took the write
 */
export async function whyNotWritable({ path }: Mounted, limitMs = WRITE_LIMIT_MS): Promise<string | null> {
  if (path === "") return null;
  const args = ["if=/dev/zero", `of=${join(path, PROBE_FILE)}`, "bs=4096", "count=1", "conv=notrunc,fsync"];
  const { code, errors } = await runTool("dd", [...args, "oflag=nofollow", "status=none"], limitMs);
  if (code === 0 || errors.includes("No space left")) return null;
  return code === null ? unansweredWrite(limitMs) : `the disk takes no writes (${errors}). See: dmesg`;
}

/** The clause for a write that has waited for this long. */
export function unansweredWrite(waitedMs: number): string {
  return `the disk has not answered a write for ${Math.round(waitedMs / 1_000)} s. Check its paths and the storage`;
}

/** Makes I/O fail that waits for a disk which is gone. Processes that wait for it cannot be killed. */
export async function unblockVolume(
  disk: DiskSpec,
  claimant: Claimant,
  log: (text: string) => void,
  waitedMs = 0,
): Promise<void> {
  await thaw(disk.id).catch((error: Error) => log(`its file system could not be thawed: ${error.message}`));
  await drivers[disk.driver]
    .unblock?.(disk, claimant, waitedMs)
    .catch((error: Error) => log(`I/O that waits for the disk could not be stopped: ${error.message}`));
}

/**
 * @param name of the disk
 * @returns null = it has space, or does not report that. _isFull_ = so little is left that programs fail for it
 */
export async function lackOfSpace({ path }: Mounted, name: string): Promise<{ text: string; isFull: boolean } | null> {
  const space = path === "" ? null : await withinMs(statfs(path), TOOL_LIMIT_MS, null).catch(() => null);
  if (space === null || (space.bavail >= space.blocks * FREE_SHARE_MIN && space.ffree > 0)) return null;
  const what = space.ffree > 0 ? "is more than 98 % full" : "has no free inode";
  return {
    text: `${path} ${what}. Delete files, or enlarge the disk and run: ${muster`disk grow ${name}`}`,
    isFull: space.ffree === 0 || space.bavail * space.bsize < FULL_BELOW_BYTES,
  };
}

/**
 * Unmounts the disk everywhere on this machine, then gives it up. May be repeated.
 *
 * @param number of its device when it was taken; null = not known
 * @returns what still has it open, as a clause; null = nothing does, and the disk is offline
 */
export async function releaseVolume(
  disk: DiskSpec,
  claimant: Claimant,
  number: string | null,
  log: (text: string) => void,
  onProgress?: () => void,
): Promise<string | null> {
  const driver = drivers[disk.driver];
  // The clients of a shared volume must not see the errors that follow.
  if (number !== null) await silenceServersOn(number).catch((error: Error) => log(error.message));
  await unblockVolume(disk, claimant, log);
  const device = await driver.deviceOf(disk);
  const known = number ?? (device === null ? null : numberOf(device));
  const unmounted = known === null ? Promise.resolve(null) : unmountEverywhere(known, device, log, onProgress);
  // The loss of the disk may show only now, when the unmount writes to it.
  while ((await withinMs(unmounted, UNBLOCK_AGAIN_MS, undefined)) === undefined)
    await unblockVolume(disk, claimant, log);
  const left = await unmounted;
  if (left !== null) return left;
  // The next owner takes the disk whether or not it was given up.
  await driver.release(disk, claimant).catch((error: Error) => log(`the disk could not be released: ${error.message}`));
  return null;
}
