import { createReadStream } from "node:fs";
import { chown, mkdir, mkdtemp, rm, stat, writeFile } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { buffer } from "node:stream/consumers";
import { OPERATION_STEP_LIMIT_MS } from "../model/operations.ts";
import type { JobControl } from "../model/operations.ts";
import { writeSize } from "../model/sizes.ts";
import { CANCELLED } from "../model/vm-requests.ts";
import type { VmFiles, VmOrder, NewImage } from "../model/vm-requests.ts";
import { rbdDiskOf, savedStatePath, STATE_FILES } from "../model/vms.ts";
import type { VmDisk } from "../model/vms.ts";
import { hangSignal } from "../platform/clock.ts";
import { isInstalled, runTool } from "../platform/run.ts";
import type { RunOptions } from "../platform/run.ts";
import { requirePrograms, run as runCeph } from "../storage/ceph/programs.ts";
import { CopyProgress } from "./copy-progress.ts";
import { HEADER_BYTES, readImageHeader } from "./image-header.ts";
import type { ImageHeader } from "./image-header.ts";
import { Pins } from "./pins.ts";

/**
 * Creates and removes the disks of VMs. Every function throws an Error that is a clause with the next step.
 *
 * Shared storage is touched only by child processes, because a call waits for as long as a volume is paused. The files
 * belong to root: QEMU opens them before it gives up its rights, and so cannot open those of another VM later.
 */

const SHORT_MS = 45_000;
/** For copying a whole disk. */
export const LONG_MS = OPERATION_STEP_LIMIT_MS;
const PACKAGES = new Map([
  ["qemu-img", "qemu-utils"],
  ["genisoimage", "genisoimage"],
]);
export const NOBODY = 65_534;

function requireProgram(program: string): void {
  if (!isInstalled(program))
    throw new Error(`there is no program '${program}'. On Debian: apt install ${PACKAGES.get(program) ?? program}`);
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
  return Pins.with(hangSignal(limitMs), work);
}

async function headerOf(path: string, mayBeLink = false): Promise<ImageHeader & { readonly sizeBytes: number }> {
  const file = await withPins((pins) => pins.file(path, { headBytes: HEADER_BYTES, mayBeLink }));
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

/** The size that a guest would see in a copy of this image, in bytes. */
export async function sizeOfImage(path: string): Promise<number> {
  return (await headerOf(path, true)).sizeBytes;
}

async function checkNew({ disk, content }: NewImage): Promise<void> {
  if (disk.kind === "rbd") {
    if (await diskExists(disk))
      throw new Error(`the image ${rbdDiskOf(disk).path} already exists. Rename it, or attach it as it is`);
  } else if (await exists(disk.source))
    throw new Error(`${disk.source} already exists. Rename it, or attach it as it is`);
  requireProgram(content.kind === "seed" ? "genisoimage" : "qemu-img");
  if (content.kind !== "copy") return;
  const sizeBytes = await sizeOfImage(content.path);
  if (content.sizeBytes !== null && content.sizeBytes < sizeBytes)
    throw new Error(`${content.path} needs a disk of at least ${writeSize(sizeBytes)}`);
}

/** Creates the directory and the images, or nothing. Nothing that exists is overwritten. */
export async function createFiles(
  { directory, images, dryRun }: VmOrder<"create">,
  control: JobControl,
): Promise<void> {
  if (directory !== null && (await exists(directory)))
    throw new Error(`${directory} already exists. Rename it, or choose another name`);
  // So that a dry run refuses a link in the path too.
  if (directory !== null) await inDirectory(dirname(directory), async () => undefined);
  for (const image of images) await checkNew(image);
  if (dryRun) return;
  if (directory !== null) await createIn(directory, (path) => run(["mkdir", "-m", "700", path]));
  const created: VmDisk[] = [];
  try {
    for (const image of images) await createImage(image, control, () => created.push(image.disk));
    if (directory !== null) await run(["sync", directory, `${directory}/..`]);
  } catch (error) {
    await removeFiles({ directory, disks: created }).catch((second: Error) => {
      const message = `${(error as Error).message}. What was created could not be removed: ${second.message}`;
      throw new Error(message, { cause: error });
    });
    throw control.signal.aborted ? new Error(CANCELLED, { cause: error }) : error;
  }
}

/** @param create gets the path within the pinned parent directory, and must fail if that exists */
function createIn(path: string, create: (path: string) => Promise<unknown>): Promise<unknown> {
  return withPins(async (pins) => {
    const parent = await pins.find({ path: dirname(path), isDirectory: true });
    if (parent === null) throw new Error(`there is no directory ${dirname(path)}`);
    return create(`${parent.path}/${basename(path)}`);
  });
}

/** @param onCreated called once the disk exists and is known to be ours, even if it is not complete */
async function createImage({ disk, content }: NewImage, control: JobControl, onCreated: () => void): Promise<void> {
  const { kind, source, format } = disk;
  if (kind === "rbd" && content.kind === "empty") {
    await runRbd(disk, ["create", `--size=${content.sizeBytes}B`, rbdDiskOf(disk).path]);
    return onCreated();
  }
  const stage = await mkdtemp("/var/tmp/muster-image-");
  try {
    const staged = `${stage}/image`;
    // Other images are small, and would make the progress jump.
    const progress = new CopyProgress(content.kind === "copy" ? control : { ...control, progress: () => undefined }, 3);
    if (content.kind === "empty") await run(["qemu-img", "create", "-f", format, staged, String(content.sizeBytes)]);
    else if (content.kind === "seed") await writeSeed(content.files, `${stage}/seed`, staged);
    else await convert(content.path, `${stage}/source`, staged, format, progress);
    if (content.kind === "copy" && content.sizeBytes !== null)
      await run(["qemu-img", "resize", "-f", format, staged, String(content.sizeBytes)]);
    const { size } = await stat(staged);
    if (kind === "rbd") await importImage(disk, staged, size, progress, onCreated);
    else
      await createIn(source, (path) => run(["sh", "-ec", 'umask 077; dd conv=excl status=none of="$1"', "sh", path]));
    onCreated();
    if (kind === "rbd") return;
    await withPins(async (pins) => {
      const { path } = await pins.file(source);
      await progress.pass(size, (options) => run(["cp", staged, path], LONG_MS, options));
      await run(["sync", path], LONG_MS);
    }, 2 * LONG_MS);
  } finally {
    await rm(stage, { recursive: true, force: true });
  }
}

async function importImage(disk: VmDisk, file: string, size: number, progress: CopyProgress, onKilled: () => void) {
  await progress.pass(size, (options) =>
    runRbd(disk, ["import", "--no-progress", file, rbdDiskOf(disk).path], LONG_MS, options).catch((error: unknown) => {
      // An import that fails removes its image, but one that is killed cannot.
      if (options.signal!.aborted) onKilled();
      throw error;
    }),
  );
}

async function writeSeed(files: Readonly<Record<string, string>>, directory: string, target: string): Promise<void> {
  await mkdir(directory);
  for (const [name, text] of Object.entries(files)) await writeFile(`${directory}/${name}`, text);
  const options = ["-quiet", "-input-charset", "utf-8", "-volid", "cidata", "-joliet", "-rock"];
  await run(["genisoimage", ...options, "-output", target, directory]);
}

/** An untrusted image is checked as a private copy, and parsed by a process that has no rights but to the two files. */
async function convert(
  path: string,
  copy: string,
  target: string,
  format: VmDisk["format"],
  progress: CopyProgress,
): Promise<void> {
  await withPins(async (pins) => {
    const source = await pins.file(path, { mayBeLink: true });
    const command = ["cp", "--reflink=auto", "--no-preserve=mode", source.path, copy];
    await progress.pass(source.sizeBytes, (options) => run(command, LONG_MS, options));
  }, LONG_MS);
  const found = await privateHeaderOf(copy);
  await writeFile(target, "");
  for (const file of [copy, target]) await chown(file, NOBODY, NOBODY);
  const script =
    `exec setpriv --reuid=${NOBODY} --regid=${NOBODY} --clear-groups --no-new-privs ` +
    'qemu-img convert -f "$3" -O "$4" /proc/self/fd/3 /proc/self/fd/4 3<"$1" 4<>"$2"';
  const command = ["sh", "-ec", script, "sh", copy, target, found.format, format];
  await progress
    .pass((await stat(copy)).size, (options) => run(command, LONG_MS, options))
    .catch((error: Error) => {
      throw new Error(`${path} cannot be converted: ${error.message}`);
    });
  if (format === "qcow2") await privateHeaderOf(target);
}

/** For a file in a directory that only this process uses. */
async function privateHeaderOf(path: string): Promise<ImageHeader> {
  return readImageHeader(path, await buffer(createReadStream(path, { end: HEADER_BYTES - 1 })));
}

/** Removes the disks with their snapshots, and the directory unless it holds files that Muster did not create. */
export async function removeFiles({ directory, disks }: VmOrder<"remove">): Promise<void> {
  for (const disk of disks)
    if (disk.kind === "file")
      await inDirectory(dirname(disk.source), (at) => run(["rm", "-f", `${at}/${basename(disk.source)}`], LONG_MS));
    else if (await diskExists(disk)) {
      const { path } = rbdDiskOf(disk);
      await runRbd(disk, ["snap", "purge", "--no-progress", path], LONG_MS);
      await runRbd(disk, ["remove", "--no-progress", path], LONG_MS);
    }
  if (directory === null || !(await exists(directory))) return;
  await inDirectory(directory, (at) => {
    const own = [savedStatePath(at), ...Object.values(STATE_FILES).map((name) => `${at}/${name}`)];
    return run(["rm", "-rf", ...own.flatMap((path) => [path, `${path}.next`, `${path}.used`])], LONG_MS);
  });
  await run(["rmdir", "--ignore-fail-on-non-empty", directory]);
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
