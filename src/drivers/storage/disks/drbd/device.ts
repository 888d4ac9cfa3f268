import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { DEVICE_HUNG_MS } from "../../../../model/fault-times.ts";
import { installAdvice } from "../../../../model/metapackages.ts";
import { METADATA_SUFFIX, volumeOfDevice } from "../../../../model/pools/records.ts";
import type { FreshCopy } from "../../../../model/storage/disk-ledger.ts";
import { describeContent } from "../../../../model/storage/disks.ts";
import { isAttached } from "../../../../model/storage/drbd.ts";
import { PollLimit, sleepMs } from "../../../../platform/clock.ts";
import { isInstalled, runTool } from "../../../../platform/run.ts";
import { contentOf } from "../../content.ts";
import { findDevice, findWritableDevice, withPartitions } from "../../devices.ts";
import { isInUse, numberOf } from "../../mounts.ts";
import { followContent } from "../../renamed-devices.ts";
import { killUsers } from "../../users.ts";
import { silenceServersOn } from "../../volumes/nfs/server.ts";
import { forgetDevice, installHandler } from "./handler.ts";
import { readProcDrbd, RESOURCE_PREFIX, statusOf } from "./status.ts";
import type { DrbdNames } from "./status.ts";

/** Sets DRBD devices up with drbdsetup and drbdmeta. There is no configuration file. Errors are clauses. */

const LIMIT_MS = 30_000;
/** A device that answers no request for this long is given up. */
export const HUNG_MS = DEVICE_HUNG_MS;
const POLL_MS = 50;
/** The time limit for creating metadata. It zeroes a bitmap of 32 MiB for each TiB. */
const METADATA_LIMIT_MS = 600_000;

const DISK_OPTIONS = ["--fencing=resource-and-stonith", "--on-io-error=detach", "--c-fill-target=2M"];
const SECTOR_BYTES = 512;
/** MDF_CONSISTENT and MDF_WAS_UP_TO_DATE of linux/drbd.h. */
const UP_TO_DATE_FLAGS = "0x00000011";

/** The devices of a copy. */
export interface Backing {
  readonly data: string;
  /** The device for the metadata; null = DRBD's metadata are at the end of the data. */
  readonly metadata: string | null;
}

/** Each as `ipv4:ADDRESS:PORT` or `ipv6:[ADDRESS]:PORT`. */
export interface Endpoints {
  readonly local: string;
  readonly remote: string;
}

/** The kernel's configuration of a resource. */
export interface Configured {
  /** The path of the device that holds the copy; null = none is attached. */
  readonly backing: string | null;
  readonly endpoints: Endpoints | null;
}

export function endpointOf(address: string, port: string): string {
  return address.includes(":") ? `ipv6:[${address}]:${port}` : `ipv4:${address}:${port}`;
}

export async function drbdsetup(...args: string[]): Promise<string> {
  const { code, output, errors } = await runTool("drbdsetup", args, LIMIT_MS);
  if (code !== 0) throw new Error(`drbdsetup ${args[0]} failed: ${errors}`);
  return output;
}

/** Loads the module. @returns why this node cannot keep a copy, as a clause; null = it can */
export async function whyNoDrbd(): Promise<string | null> {
  if (!isInstalled("drbdsetup")) return `there is no program 'drbdsetup'. ${installAdvice("drbd-utils")}`;
  if (readProcDrbd() === null) await runTool("modprobe", ["drbd"], LIMIT_MS).catch(() => undefined);
  const version = /^version: (\S+)/.exec(readProcDrbd() ?? "")?.[1];
  if (version === undefined) return "the kernel module drbd cannot be loaded. Try: modprobe drbd";
  return version.startsWith("8.4.") ? null : `DRBD ${version} is loaded, and Muster needs 8.4, which comes with Linux`;
}

/** @returns null = there is no such resource with this minor number */
export async function configured({ resource, minor }: DrbdNames): Promise<Configured | null> {
  if (readProcDrbd() === null) return null;
  const { code, output, errors } = await runTool("drbdsetup", ["show", resource], LIMIT_MS);
  if (code === null) throw new Error(`drbdsetup show failed: ${errors}`);
  if (/\bminor (\d+);/.exec(output)?.[1] !== minor) return null;
  const addressIn = (section: string): string | undefined =>
    new RegExp(`${section} \\{\\s*address\\s+(ipv[46]) (\\S+);`).exec(output)?.slice(1).join(":");
  const local = addressIn("_this_host");
  const remote = addressIn("_remote_host");
  return {
    backing: /\sdisk\s+"([^"]+)";/.exec(output)?.[1] ?? null,
    endpoints: local === undefined || remote === undefined ? null : { local, remote },
  };
}

/** The resources that Muster has made on this machine. */
export async function ownResources(): Promise<DrbdNames[]> {
  if (readProcDrbd() === null || !isInstalled("drbdsetup")) return [];
  const devices = (await drbdsetup("events2", "--now", "all")).matchAll(/^exists device name:(\S+) .*minor:(\d+)/gm);
  return [...devices]
    .map(([, resource, minor]) => ({ resource: resource!, minor: minor!, device: `/dev/drbd${minor}` }))
    .filter(({ resource }) => resource.startsWith(RESOURCE_PREFIX));
}

function drbdmeta({ minor }: DrbdNames, { data, metadata }: Backing, ...args: string[]): ReturnType<typeof runTool> {
  const force = args[0] === "create-md" || args[0] === "restore-md" ? ["--force"] : [];
  const place = metadata === null ? [data, "internal"] : [metadata, "flex-external"];
  return runTool("drbdmeta", [...force, minor, "v08", ...place, ...args], METADATA_LIMIT_MS);
}

export async function onMetadata(names: DrbdNames, backing: Backing, ...args: string[]): Promise<string> {
  const { code, output, errors } = await drbdmeta(names, backing, ...args);
  if (code !== 0) throw new Error(`drbdmeta ${args[0]} failed: ${errors}`);
  return output;
}

/**
 * The devices of a copy that is not attached.
 *
 * @param id of its device, as in DiskCopies
 * @param mark as for {@link initialize}
 * @param isFresh it is about to be initialized. Then another device with the mark is the one that it replaces
 */
export async function findBacking(names: DrbdNames, id: string, mark: string, isFresh = false): Promise<Backing> {
  if (((await configured(names))?.backing ?? null) === null)
    await followContent(
      id,
      async (data) => !(await isInUse(data)) && (await markOf(names, { data, metadata: null })).startsWith(mark),
      !isFresh,
      withPartitions,
    );
  const metadata = volumeOfDevice(id) === null ? null : findWritableDevice(id + METADATA_SUFFIX).path;
  return { data: findWritableDevice(id, withPartitions()).path, metadata };
}

/**
 * @param busyRate in MiB/s: a resynchronization slows down to this while the disk is in use, and is otherwise not
 *   limited. null = DRBD's default limit, and no slowing down: its default for that lets one slow writer cut the speed
 *   to a tenth
 */
export function rateOptions(busyRate: number | null): string[] {
  return busyRate === null ? ["--c-min-rate=0"] : [`--c-min-rate=${busyRate}M`, "--c-max-rate=4000M"];
}

/**
 * A copy is known by the device UUID in its metadata: the digits of the disk's id, then the version of the ledger that
 * allowed its initialization.
 */
export async function markOf(names: DrbdNames, backing: Backing): Promise<string> {
  const { code, output } = await drbdmeta(names, backing, "read-dev-uuid");
  return code === 0 ? output.trim().toLowerCase() : "";
}

/**
 * Writes new metadata, which makes the copy empty. May be repeated.
 *
 * @param mark 8 hexadecimal digits
 * @returns false = the device holds a copy of this disk, which may not be erased
 */
export async function initialize(
  names: DrbdNames,
  backing: Backing,
  mark: string,
  { fresh, mayErase }: { readonly fresh: FreshCopy; readonly mayErase: boolean },
): Promise<boolean> {
  const wanted = mark + fresh.version.toString(16).padStart(8, "0");
  const attached = (await configured(names))?.backing ?? null;
  if (attached !== null) await drbdsetup("detach", names.minor);
  const { data } = backing;
  if (await isInUse(data)) throw new Error(`${data} is in use. See: lsblk ${data}`);
  const found = await markOf(names, backing);
  if (found === wanted) return true;
  if (found.startsWith(mark) && !mayErase) return false;
  // A copy of this same disk is what the administrator has asked to rebuild.
  const isOwn = found.startsWith(mark) || backing.metadata !== null;
  const content = fresh.force || isOwn ? null : await contentOf(data);
  if (content !== null && content.kind !== "empty") throw new Error(`${data} holds ${describeContent(content)}`);
  await runTool("wipefs", ["--all", "--quiet", data], LIMIT_MS);
  await onMetadata(names, backing, "create-md");
  if (fresh.isBlank === true) await declareEqual(names, backing, mark);
  await onMetadata(names, backing, "write-dev-uuid", wanted);
  return true;
}

/**
 * Both copies get the same generation, whenever their nodes get to it. The size is recorded too: otherwise DRBD takes
 * all of the device for new space, and marks it as out of sync (findings/drbd-set-gi-leaves-bitmap-dirty.sh).
 */
async function declareEqual(names: DrbdNames, backing: Backing, mark: string): Promise<void> {
  const none = "0x0000000000000000;";
  const text = [
    'version "v08";',
    `uuid { 0x${mark}00000010; ${none} ${none} ${none} flags ${UP_TO_DATE_FLAGS}; }`,
    `la-size-sect ${findDevice(backing.data).sizeBytes / SECTOR_BYTES};`,
    `bm-byte-per-bit 4096; device-uuid ${none} la-peer-max-bio-size 0; al-stripes 1; al-stripe-size-4k 8;`,
    "bm { }\n",
  ].join("\n");
  const directory = mkdtempSync("/run/muster-metadata-");
  try {
    writeFileSync(`${directory}/dump`, text);
    await onMetadata(names, backing, "restore-md", `${directory}/dump`);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Creates the DRBD device if need be, and attaches the copy. @param mark as for {@link initialize} */
export async function attach(names: DrbdNames, backing: Backing, mark: string, busyRate: number | null): Promise<void> {
  const { data, metadata } = backing;
  const isThere = (await configured(names)) !== null;
  if (!isThere && statusOf(names) !== null) throw new Error(`${names.device} belongs to another DRBD resource`);
  if (await isInUse(data)) throw new Error(`${data} is in use. See: lsblk ${data}`);
  let found = await markOf(names, backing);
  // The metadata are at the end of the device, so they are not found after it has grown while it was detached.
  if (found === "" && (await drbdmeta(names, backing, "check-resize")).code === 0) found = await markOf(names, backing);
  if (!found.startsWith(mark)) throw new Error(`${data} holds no copy of this disk, or cannot be read`);
  installHandler(names);
  if (!isThere) {
    await drbdsetup("new-resource", names.resource);
    await drbdsetup("new-minor", names.resource, names.minor, "0");
  }
  await onMetadata(names, backing, "apply-al");
  const place = metadata === null ? [data, "internal"] : [metadata, "flexible"];
  await drbdsetup("attach", names.minor, data, ...place, ...DISK_OPTIONS, ...rateOptions(busyRate));
}

/** Does not wait for the peer. @param known if the caller has just read them */
export async function disconnect(names: DrbdNames, known: Endpoints | null = null): Promise<void> {
  const endpoints = known ?? (await configured(names))?.endpoints ?? null;
  if (endpoints === null) return;
  await drbdsetup("disconnect", endpoints.local, endpoints.remote, "--force").catch((error: unknown) => {
    // DRBD drops the connection by itself when it refuses a peer.
    if (statusOf(names)?.connection !== "StandAlone") throw error;
  });
}

/**
 * Thaws a frozen Primary that has lost the disk, so that it can be unmounted. After `resume-io` alone, the writes that
 * it holds would succeed on its own copy. The detach prevents that, except for those that had reached the local disk
 * before the cut was noticed: DRBD acknowledges them all the same (findings/drbd-held-write-acknowledged.sh). So every
 * process that could see such an acknowledgement is killed first, and the server of a volume is cut off.
 */
export async function failHeldWrites(names: DrbdNames): Promise<void> {
  await silenceServersOn(numberOf(names.device));
  await killUsers(numberOf(names.device), names.device);
  // A request that completes after a forced detach panics the kernel. A frozen device gets no new ones.
  const limit = new PollLimit(HUNG_MS);
  const isBusy = (now = statusOf(names)): boolean => now !== null && isAttached(now.disk) && now.localRequests > 0;
  while (isBusy() && !limit.isOver) await sleepMs(POLL_MS);
  await drbdsetup("detach", names.minor, "--force");
  // The peer may be back by now, and must not serve what is left of the file system here.
  await disconnect(names);
  // The state decides, not the exit codes: `disconnect` does nothing if it could not read the configuration.
  const now = statusOf(names);
  if (now !== null && (isAttached(now.disk) || !/^(StandAlone|Disconnecting)$/.test(now.connection)))
    throw new Error(`${names.device} still reaches a copy, so its writes stay frozen. See: cat /proc/drbd`);
  await drbdsetup("resume-io", names.minor);
}

/** @throws Error while the device is open */
export async function demote(names: DrbdNames): Promise<void> {
  // The peer may be a frozen former Primary. It must not find a Secondary that listens, and then loses its device.
  if (statusOf(names)?.peerRole === "Unknown") await disconnect(names);
  await drbdsetup("secondary", names.minor);
  // DRBD remembers the data that a Primary has exposed, and would not connect to newer ones.
  if (statusOf(names)?.disk === "Diskless") await takeDown(names);
}

/** @throws Error while the device is open */
export async function takeDown(names: DrbdNames): Promise<void> {
  await drbdsetup("down", names.resource);
  forgetDevice(names);
}
