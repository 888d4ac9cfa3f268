import { constants, existsSync, readdirSync, readFileSync, readlinkSync, realpathSync } from "node:fs";
import { open } from "node:fs/promises";
import { basename } from "node:path";
import { FILE_SYSTEMS } from "../model/disks.ts";
import { sleepMs, withinMs } from "../platform/clock.ts";
import { ownLineage } from "../platform/process-table.ts";
import { runTool } from "../platform/run.ts";
import { attributeOf } from "./devices.ts";

/** Where a device is mounted, and taking it away from everywhere. */

const UNMOUNT_LIMIT_MS = 60_000;
const OPEN_LIMIT_MS = 10_000;
const PROBES_MAX = 5;
const PROBE_PAUSE_MS = 10;
/** Processes that keep a mount busy get this long after SIGTERM. */
const EXIT_MS = 2_000;

export interface Mount {
  /** "major:minor" of the device. */
  readonly number: string;
  readonly path: string;
  /** Of the file system: "ext4". */
  readonly type: string;
  /** The device, or what stands for it. */
  readonly source: string;
  /** The file system's options. */
  readonly options: string;
}

/**
 * The options of a mount. Clients and other nodes write to the cluster's storage, so its set-id programs and device
 * files must not give a local account any rights.
 *
 * @param own the property MountOptions. Its `suid` and `dev` take precedence
 */
export function withSafeOptions(own = ""): string {
  return own === "" ? "nosuid,nodev" : `nosuid,nodev,${own}`;
}

/** The mounts that a process sees, oldest first. */
export function mountsOf(processId: number | "self"): Mount[] {
  return parseMounts(attempt(() => readFileSync(`/proc/${processId}/mountinfo`, "utf8"), ""));
}

/** @param table as in /proc/self/mountinfo, where blanks are written \040 */
export function parseMounts(table: string): Mount[] {
  const unescaped = (path: string): string =>
    path.replace(/\\([0-7]{3})/g, (_, code: string) => String.fromCodePoint(Number.parseInt(code, 8)));
  return table.split("\n").flatMap((line) => {
    const [ofMount = "", ofFileSystem = ""] = line.split(" - ");
    const [, , number, , path] = ofMount.split(" ");
    const [type = "", source = "", options = ""] = ofFileSystem.split(" ");
    return number === undefined || path === undefined ? [] : [{ number, path: unescaped(path), type, source, options }];
  });
}

/** "major:minor" of a whole block device. */
export function numberOf(device: string): string {
  return attributeOf(basename(realpathSync(device)), "dev");
}

/**
 * Whether a file system or another exclusive user has the device, in any mount namespace. `umount` exits with 0 and the
 * mount table is clean while a container or a service with PrivateTmp still has it mounted.
 */
export function isInUse(device: string): Promise<boolean> {
  return withinMs(staysBusy(device), OPEN_LIMIT_MS, true);
}

/** A probe is an exclusive user itself for a moment, so one refusal may only mean that another probe ran. */
async function staysBusy(device: string): Promise<boolean> {
  for (let probe = 1; ; probe++) {
    const isBusy = await open(device, constants.O_RDONLY | constants.O_EXCL).then(
      (file) => file.close().then(() => false),
      (error: NodeJS.ErrnoException) => error.code === "EBUSY",
    );
    if (!isBusy || probe === PROBES_MAX) return isBusy;
    await sleepMs(probe * PROBE_PAUSE_MS);
  }
}

/** Whether the device is mounted in any mount namespace. Unlike {@link isInUse}, this cannot make a mount fail. */
export function hasFileSystemMounted(name: string): boolean {
  return FILE_SYSTEMS.some((type) => existsSync(`/sys/fs/${type}/${name}`));
}

/**
 * Unmounts a device everywhere on this machine, and stops the processes that keep it busy.
 *
 * @param number of the device, which may have lost its node in /dev
 * @param device null = it has vanished
 * @returns what still has it, as a clause with what helps; null = nothing does
 */
export async function unmountEverywhere(
  number: string,
  device: string | null,
  log: (text: string) => void,
): Promise<string | null> {
  for (const path of pathsOf(number, "self")) {
    // The unmount of a frozen file system succeeds and leaves the device busy.
    await runTool("fsfreeze", ["--unfreeze", path], UNMOUNT_LIMIT_MS);
    let result = await runTool("umount", ["--recursive", path], UNMOUNT_LIMIT_MS);
    if (result.code !== 0 && (await stopUsers(path, log)))
      result = await runTool("umount", ["--recursive", path], UNMOUNT_LIMIT_MS);
    if (result.code !== 0 && pathsOf(number, "self").includes(path))
      return `${path} cannot be unmounted (${result.errors}). To see what uses it: fuser -vm ${path}`;
  }
  if (device === null || !(await isInUse(device))) return null;
  for (const processId of oneInEachNamespace())
    for (const path of pathsOf(number, processId)) {
      log(`${device} is also mounted at ${path} in the mount namespace of process ${processId}: it is unmounted there`);
      await runTool("nsenter", [`--mount=/proc/${processId}/ns/mnt`, "umount", path], UNMOUNT_LIMIT_MS);
    }
  if (!(await isInUse(device))) return null;
  const holder = oneInEachNamespace().find((processId) => pathsOf(number, processId).length > 0);
  return holder === undefined
    ? `${device} is still open: a device on top of it, or a file system that was unmounted lazily. See: lsblk ${device}`
    : `${device} is still mounted in the mount namespace of process ${holder}. Stop that process`;
}

/** Newest first. */
export function pathsOf(number: string, processId: number | "self"): string[] {
  return mountsOf(processId)
    .filter((mount) => mount.number === number)
    .map(({ path }) => path)
    .toReversed();
}

function processIds(): number[] {
  return readdirSync("/proc").flatMap((name) => (/^\d+$/.test(name) ? [Number(name)] : []));
}

function namespaceOf(processId: number | "self"): string {
  return attempt(() => readlinkSync(`/proc/${processId}/ns/mnt`), "");
}

/** One process of each mount namespace but this one. */
export function oneInEachNamespace(): number[] {
  const first = new Map(processIds().map((processId) => [namespaceOf(processId), processId]));
  return [...first].filter(([name]) => name !== "" && name !== namespaceOf("self")).map(([, processId]) => processId);
}

/**
 * The processes of the role are gone by now. These are others, such as a shell or a backup: the role cannot start
 * elsewhere while they hold on. @returns whether there were any
 */
async function stopUsers(path: string, log: (text: string) => void): Promise<boolean> {
  const own = ownLineage();
  const users = (): number[] => processIds().filter((id) => id !== 1 && !own.has(id) && uses(id, path));
  const found = users();
  for (const processId of found) {
    const name = attempt(() => readFileSync(`/proc/${processId}/comm`, "utf8").trim(), "");
    log(`process ${processId} (${name}) keeps ${path} busy and is stopped`);
    attempt(() => process.kill(processId, "SIGTERM"), false);
  }
  for (let waitedMs = 0; waitedMs < EXIT_MS && users().length > 0; waitedMs += 100) await sleepMs(100);
  for (const processId of users()) attempt(() => process.kill(processId, "SIGKILL"), false);
  await sleepMs(found.length > 0 ? 100 : 0);
  return found.length > 0;
}

/** By the names of its open files, which needs no answer from the disk. Names differ between namespaces. */
function uses(processId: number, path: string): boolean {
  if (namespaceOf(processId) !== namespaceOf("self")) return false;
  const descriptors = attempt(() => readdirSync(`/proc/${processId}/fd`), []).map((name) => `fd/${name}`);
  const isInside = (link: string): boolean =>
    `${attempt(() => readlinkSync(`/proc/${processId}/${link}`), "")}/`.startsWith(`${path}/`);
  return (
    ["cwd", "root", "exe", ...descriptors].some(isInside) ||
    attempt(() => readFileSync(`/proc/${processId}/maps`, "utf8"), "").includes(` ${path}/`)
  );
}

/** Processes come and go. */
function attempt<Value>(action: () => Value, otherwise: Value): Value {
  try {
    return action();
  } catch {
    return otherwise;
  }
}
