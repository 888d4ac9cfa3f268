import type { SeenPath } from "../../../../model/storage/disks.ts";
import { runTool } from "../../../../platform/run.ts";
import { attributeOf, isMultipath } from "../../devices.ts";
import type { BlockDevice } from "../../devices.ts";

/** The paths of a SCSI disk, and the dm-multipath device on top of them. A disk without multipath is its only path. */

const LIMIT_MS = 30_000;

export interface Paths {
  /** The paths that carry I/O. */
  readonly usable: readonly string[];
  /** The paths that accept commands. This includes a path that is back, before multipathd reinstates it. */
  readonly connected: readonly string[];
}

/** The names of the devices through which the disk is reached. */
export function allPathsOf({ name, paths }: BlockDevice): readonly string[] {
  return isMultipath(name) ? paths : [name];
}

export function isScsi(path: string): boolean {
  return attributeOf(path, "device/scsi_level") !== "";
}

/** Asks the kernel, not the disk: with no path left, I/O is queued and does not return. */
export async function pathsOf(device: BlockDevice): Promise<Paths> {
  const status = isMultipath(device.name) ? await dmsetup(device, "status", "--noflush") : "";
  const connected = allPathsOf(device).filter((path) => attributeOf(path, "device/state") === "running");
  return { connected, usable: connected.filter((path) => !status.includes(` ${attributeOf(path, "dev")} F `)) };
}

/** The members of a multipath device, as people see them; null = it is another kind of device. */
export async function seenPathsOf(device: BlockDevice): Promise<SeenPath[] | null> {
  if (!isMultipath(device.name)) return null;
  const status = await dmsetup(device, "status", "--noflush").catch(() => "");
  return device.paths.map((name) =>
    judgePath({ name, number: attributeOf(name, "dev"), state: attributeOf(name, "device/state") }, status),
  );
}

/**
 * @param path with its "major:minor", and the state of its device; "" = that kind has none
 * @param status what `dmsetup status` prints for the map; "" = not known
 */
export function judgePath(path: { name: string; number: string; state: string }, status: string): SeenPath {
  const device = `/dev/${path.name}`;
  // Multipath notices a dead device only at its next I/O or check. NVMe reports "live".
  if (!["running", "live", ""].includes(path.state)) return { device, isUsable: false, state: path.state };
  if (status.includes(` ${path.number} F `)) return { device, isUsable: false, state: "failed" };
  if (status.includes(` ${path.number} A `)) return { device, isUsable: true, state: "active" };
  return { device, isUsable: path.state !== "", state: path.state || "unknown" };
}

function mapOf({ name }: BlockDevice): string {
  return attributeOf(name, "dm/name");
}

async function dmsetup(device: BlockDevice, verb: string, ...args: string[]): Promise<string> {
  const result = await runTool("dmsetup", ["--noudevsync", verb, mapOf(device), ...args], LIMIT_MS);
  if (result.code !== 0) throw new Error(`dmsetup ${verb} failed for ${device.path} (${result.errors})`);
  return result.output;
}

export function isSuspended({ name }: BlockDevice): boolean {
  return attributeOf(name, "dm/suspended") === "1";
}

/** Holds back all I/O of a multipath device, and returns when none is under way. */
export async function suspend(device: BlockDevice): Promise<void> {
  await dmsetup(device, "suspend", "--noflush", "--nolockfs");
}

export async function resume(device: BlockDevice): Promise<void> {
  await dmsetup(device, "resume", "--noflush", "--nolockfs");
}

/** Makes I/O fail that a multipath device has queued for lack of a path. */
export async function stopQueueing(device: BlockDevice): Promise<void> {
  await askMultipathd(device, "disablequeueing");
  await dmsetup(device, "message", "0", "fail_if_no_path");
}

/** Reverts to the configuration of multipathd. */
export async function restoreQueueing(device: BlockDevice): Promise<void> {
  await askMultipathd(device, "restorequeueing");
}

/** A map that was made with dmsetup has no multipathd. */
async function askMultipathd(device: BlockDevice, verb: string): Promise<void> {
  await runTool("multipathd", [verb, "map", mapOf(device)], LIMIT_MS).catch(() => undefined);
}

/**
 * A kernel that first sees a disk while another node has it reserved may be refused its cache mode. It then assumes
 * "write through" and never flushes the disk's cache, so fsync does not protect against a power loss of the storage.
 *
 * @throws Error unless the device now flushes if the disk needs it
 */
export async function refreshCacheMode(device: BlockDevice, paths: readonly string[]): Promise<void> {
  for (const path of paths) await rescanPath(path);
  const flushes = (name: string): boolean => attributeOf(name, "queue/write_cache") === "write back";
  if (flushes(device.name) || !paths.some(flushes)) return;
  // A multipath device takes the mode from its paths only when its table is loaded.
  await dmsetup(device, "reload", "--table", (await dmsetup(device, "table")).trim());
  await resume(device);
  if (!flushes(device.name))
    throw new Error(`the disk has a write cache, but ${device.path} does not flush it. Run: multipath -r`);
}

/** Has the kernel ask for the cache mode again: see {@link refreshCacheMode}. */
export async function rescanPath(path: string): Promise<void> {
  // The write waits for the disk, so another process makes it.
  const { code, errors } = await runTool("sh", ["-c", 'echo 1 > "$0"', `/sys/block/${path}/device/rescan`], LIMIT_MS);
  if (code === null) throw new Error(`/dev/${path} does not answer. Check the path`);
  if (code !== 0) throw new Error(`/dev/${path} cannot be rescanned: ${errors}`);
}

/** In sectors of 512 bytes. */
const BLOCK_SECTORS_MAX = 8;

/**
 * A rescan while the storage returns errors can leave a path with the size of one block. The kernel then refuses all
 * I/O on it, also after the repair, until it is rescanned again.
 */
export async function rescanShrunkPaths(device: BlockDevice): Promise<void> {
  const isShrunk = (path: string): boolean =>
    attributeOf(path, "device/state") === "running" && Number(attributeOf(path, "size")) <= BLOCK_SECTORS_MAX;
  for (const path of allPathsOf(device).filter(isShrunk)) await rescanPath(path).catch(() => undefined);
}
