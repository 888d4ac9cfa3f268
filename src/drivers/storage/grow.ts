import { existsSync } from "node:fs";
import type { DiskSpec, FileSystem } from "../../model/storage/disks.ts";
import { pollUntil } from "../../platform/clock.ts";
import { sectorsWritten } from "../../platform/progress.ts";
import { runTool } from "../../platform/run.ts";
import { attributeOf, devicesWithId, findDevice, isMultipath, withPartitions } from "./devices.ts";
import { drbdsetup } from "./disks/drbd/device.ts";
import { namesOf } from "./disks/drbd/status.ts";
import { rescanPath } from "./disks/scsi/paths.ts";

/** Using the space that the storage has added to a disk. */

const LIMIT_MS = 20_000;
const POLL_MS = 100;
/** The kernel does the work, so only the device shows its progress. */
const GROW_STALL_MS = 110_000;

/**
 * Has the kernel ask the disk for its size again.
 *
 * @returns its size in bytes; null = this node does not have the disk
 */
export async function rescanDisk(id: string): Promise<number | null> {
  const [device] = devicesWithId(id, withPartitions());
  if (device === undefined) return null;
  const { name, path, paths } = device;
  // A path that does not answer leaves the size as it was, which the caller sees.
  for (const one of [name, ...paths])
    if (existsSync(`/sys/block/${one}/device/rescan`)) await rescanPath(one).catch(() => undefined);
  const resize = ["resize", "map", attributeOf(name, "dm/name")];
  if (isMultipath(name)) await runTool("multipathd", resize, LIMIT_MS).catch(() => undefined);
  if (name.startsWith("loop")) await runTool("losetup", ["--set-capacity", path], LIMIT_MS);
  return findDevice(id, withPartitions()).sizeBytes;
}

/** Rescans a disk. @returns whether it is larger than the kernel knew */
export async function findsNewSize(id: string): Promise<boolean> {
  const [known] = devicesWithId(id);
  return known !== undefined && ((await rescanDisk(id)) ?? 0) > known.sizeBytes;
}

export interface GrowOrder {
  readonly disk: DiskSpec;
  readonly fileSystem: FileSystem;
  readonly mountPoint: string;
  /** For a disk of a pool: its new size. What was added holds only zeros in both copies, and is not synchronized. */
  readonly zeroedUpToBytes?: number;
}

export interface Grown {
  /** The error, as a clause; null = none. */
  readonly problem: string | null;
  /** The file system filled its disk already. */
  readonly isUnchanged?: boolean;
}

/** Grows the mounted file system to the size of its disk. */
export async function growFileSystem({ disk, fileSystem, mountPoint, zeroedUpToBytes }: GrowOrder): Promise<Grown> {
  const replicated = disk.driver === "drbd" ? namesOf(disk) : null;
  const options = zeroedUpToBytes === undefined ? [] : ["--assume-clean"];
  const problem =
    replicated && (await drbdsetup("resize", replicated.minor, ...options).catch((error: Error) => error));
  if (problem instanceof Error) return { problem: problem.message };
  const device = () => findDevice(replicated?.device ?? disk.id);
  // DRBD takes the size when its peer has answered.
  const hasGrown = await pollUntil(() => device().sizeBytes >= (zeroedUpToBytes ?? 0), {
    everyMs: POLL_MS,
    limitMs: LIMIT_MS,
  });
  if (!hasGrown) return { problem: "DRBD has not taken the new size. See: dmesg" };
  const { path, number } = device();
  const command = fileSystem === "ext4" ? ["resize2fs", path] : ["xfs_growfs", "."];
  // If the role had just moved, resize2fs would write to the device itself. The working directory holds the mount.
  const script = `cd "$1" && [ "$(mountpoint -d .)" = "$2" ] || { echo "it is not mounted" >&2; exit 1; }
    shift 2; exec "$@"`;
  const args = ["-c", script, "sh", mountPoint, number, ...command];
  const { code, output, errors } = await runTool("sh", args, {
    stallMs: GROW_STALL_MS,
    figure: () => sectorsWritten(number),
  });
  const isUnchanged = fileSystem === "ext4" ? errors.includes("Nothing to do") : !output.includes("blocks changed");
  return code === 0 ? { problem: null, isUnchanged } : { problem: errors };
}
