import { mkdtemp } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { installAdvice } from "../../model/metapackages.ts";
import { OPERATION_STEP_LIMIT_MS } from "../../model/operations.ts";
import { MOVED_DISKS } from "../../model/vms/requests.ts";
import type { VmFiles, VmOrder } from "../../model/vms/requests.ts";
import { rbdDiskOf, savedStatePath, STATE_FILES, VM_USER_IDS } from "../../model/vms/spec.ts";
import type { VmDisk } from "../../model/vms/spec.ts";
import { hangSignal } from "../../platform/clock.ts";
import { isInstalled, runTool } from "../../platform/run.ts";
import type { RunOptions } from "../../platform/run.ts";
import { removeTree } from "../../platform/safe-files.ts";
import { removeImage } from "../storage/ceph/image-removal.ts";
import { requirePrograms, run as runCeph } from "../storage/ceph/programs.ts";
import { HEADER_BYTES, readImageHeader } from "./image-header.ts";
import type { ImageHeader } from "./image-header.ts";
import { Pins } from "./pins.ts";

/**
 * Examines and removes the disks of VMs. Every function throws an Error that is a clause with the next step.
 *
 * Shared storage is touched only by child processes, because a call waits for as long as a volume is paused. Only root
 * can reach the files: QEMU opens them before it gives up its rights, and so cannot open those of another VM later.
 */

const SHORT_MS = 45_000;
/** For copying a whole disk. */
export const LONG_MS = OPERATION_STEP_LIMIT_MS;
const PACKAGES = new Map([
  ["qemu-img", "qemu-utils"],
  ["genisoimage", "genisoimage"],
]);
/** The id of programs that parse images. No account or guest has it. */
export const IMAGE_USER = VM_USER_IDS.first - 2;

export function requireProgram(program: string): void {
  if (!isInstalled(program))
    throw new Error(`there is no program '${program}'. ${installAdvice(PACKAGES.get(program) ?? program)}`);
}

/** Runs a program. @returns its output */
export async function run(
  [program, ...args]: readonly string[],
  limitMs = SHORT_MS,
  options?: RunOptions,
): Promise<string> {
  requireProgram(program!);
  const { code, output, errors } = await runTool(program!, args, limitMs, options);
  if (code !== 0) throw new Error(errors || `${program} exited with ${code}`);
  return output;
}

/** Runs `rbd` with the disk's Ceph user. @returns its output */
export function runRbd(
  disk: VmDisk,
  args: readonly string[],
  limitMs = SHORT_MS,
  options?: RunOptions,
): Promise<string> {
  requirePrograms();
  return runCeph(rbdDiskOf(disk), "rbd", args, limitMs, options);
}

export async function exists(path: string): Promise<boolean> {
  const { code, errors } = await runTool("test", ["-e", path, "-o", "-L", path], SHORT_MS);
  if (code === null) throw new Error(`${path} cannot be read: ${errors}`);
  return code === 0;
}

/** For a file or an RBD image. */
export async function diskExists(disk: VmDisk): Promise<boolean> {
  if (disk.kind !== "rbd") return exists(disk.source);
  const { pool, name } = rbdDiskOf(disk);
  return (JSON.parse(await runRbd(disk, ["list", "--format=json", pool])) as string[]).includes(name);
}

/** Runs `work` with pinned files, which stay pinned for `limitMs`. */
export function withPins<Result>(work: (pins: Pins) => Promise<Result>, limitMs = SHORT_MS): Promise<Result> {
  return Pins.with(hangSignal(limitMs, "its storage"), work);
}

async function headerOf(path: string): Promise<ImageHeader & { readonly sizeBytes: number }> {
  const file = await withPins((pins) => pins.file(path, { headBytes: HEADER_BYTES }));
  const header = readImageHeader(path, file.head);
  return { ...header, sizeBytes: header.sizeBytes ?? file.sizeBytes };
}

/** Runs `work` with the pinned directory, unless that does not exist. `work` must follow no link inside it. */
export function inDirectory(path: string, work: (pinned: string) => Promise<unknown>): Promise<void> {
  return withPins(async (pins) => {
    const found = await pins.find({ path, isDirectory: true });
    if (found !== null) await work(found.path);
  }, LONG_MS);
}

/** Refuses qcow2 images that refer to other files, and files that do not have their declared format. */
export async function checkDisks(disks: readonly VmDisk[]): Promise<void> {
  for (const { source, format, kind } of disks) {
    const found = kind === "file" ? (await headerOf(source)).format : format;
    if (found !== format)
      throw new Error(
        `${source} looks like a ${found} image, not a ${format} one. If it is: ${source},format=${found}`,
      );
  }
}

/** The size that the guest sees, in bytes. The disk may be in use. */
export async function sizeOfDisk(disk: VmDisk): Promise<number> {
  if (disk.kind === "rbd") return JSON.parse(await runRbd(disk, ["info", "--format=json", rbdDiskOf(disk).path])).size;
  return disk.format === "raw"
    ? (await withPins((pins) => pins.file(disk.source))).sizeBytes
    : (await headerOf(disk.source)).sizeBytes;
}

/** Runs `work` with a new directory that only this process uses. */
export async function withStage<Result>(work: (stage: string) => Promise<Result>): Promise<Result> {
  const stage = await mkdtemp("/var/tmp/muster-image-");
  try {
    return await work(stage);
  } finally {
    // The directory may have been given to the user that a tool runs as.
    await removeTree(stage);
  }
}

/**
 * The command line that runs a program as a user without rights, and without a network.
 *
 * @param input a file of that user in a stage, which the program opens as /proc/self/fd/3
 * @param output another, as /proc/self/fd/4
 * @param id of the user and its group
 */
export function unprivileged(
  command: readonly string[],
  input: string,
  output = "/dev/null",
  id = IMAGE_USER,
): string[] {
  const setpriv = `setpriv --reuid=${id} --regid=${id} --clear-groups --no-new-privs`;
  const script = `exec 3<"$1" 4<>"$2"; shift 2; exec unshare --net --ipc ${setpriv} "$@"`;
  return ["sh", "-ec", script, "sh", input, output, ...command];
}

/** Removes the disks with their snapshots, and the directory unless it holds files that Muster did not create. */
export async function removeFiles({ directory, disks }: VmOrder<"remove">): Promise<void> {
  for (const disk of disks)
    if (disk.kind === "file")
      await inDirectory(dirname(disk.source), (at) => run(["rm", "-f", `${at}/${basename(disk.source)}`], LONG_MS));
    else if (await diskExists(disk)) await removeImage(rbdDiskOf(disk));
  for (const parent of new Set(disks.map(({ source }) => dirname(source))))
    if (basename(parent) === MOVED_DISKS) await removeIfEmpty(parent);
  if (directory === null || !(await exists(directory))) return;
  await inDirectory(directory, async (at) => {
    await changeStateSnapshot(at, "deleteAll", "");
    const own = [savedStatePath(at), ...Object.values(STATE_FILES).map((name) => `${at}/${name}`)];
    return run(["rm", "-rf", ...own.flatMap((path) => [path, `${path}.next`, `${path}.used`])], LONG_MS);
  });
  await removeIfEmpty(directory);
}

/** For each of the state files. */
const STATE_SNAPSHOTS = {
  create: 'rm -f "$file@$name"; copy "$file" "$file@$name"',
  revert: 'copy "$file@$name" "$file"',
  delete: 'rm -f "$file@$name"',
  deleteAll: 'rm -f "$file"@*',
} as const;
/** It follows no link, and replaces its target atomically. */
const COPY = `copy() {
  [ -e "$1" ] || return 0
  rm -f "$file.copy"; dd if="$1" iflag=nofollow of="$file.copy" conv=excl,fsync status=none; mv -T "$file.copy" "$2"
}`;

/**
 * The part of a snapshot that is not in the disks. An encrypted disk opens only with the TPM of its time, and the UEFI
 * variables name its loader.
 *
 * @param directory the pinned StateDirectory
 */
export async function changeStateSnapshot(directory: string, action: keyof typeof STATE_SNAPSHOTS, name: string) {
  const each = `for file; do ${STATE_SNAPSHOTS[action]}; rm -f "$file.copy"; done`;
  const script = `umask 077; ${COPY}; cd "$1"; name=$2; shift 2; ${each}; sync .`;
  await run(["sh", "-ec", script, "sh", directory, name, ...Object.values(STATE_FILES)], LONG_MS);
}

export async function removeIfEmpty(directory: string): Promise<void> {
  if (!(await exists(directory))) return;
  await inDirectory(dirname(directory), (at) =>
    run(["rmdir", "--ignore-fail-on-non-empty", `${at}/${basename(directory)}`]),
  );
}

export async function hasSavedMemory({ directory }: VmFiles): Promise<boolean> {
  return directory !== null && exists(savedStatePath(directory));
}

/** Durably, because saved memory that outlives a change of the disks would corrupt the guest's file systems. */
export async function discardSavedMemory({ directory }: VmFiles): Promise<void> {
  if (!(await hasSavedMemory({ directory }))) return;
  await inDirectory(directory!, async (pinned) => {
    await run(["rm", "-r", savedStatePath(pinned)], LONG_MS);
    await run(["sync", pinned]);
  });
}
