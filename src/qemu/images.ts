import { chown, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import type { MachineFiles, MachineOrder, NewImage } from "../model/machine-requests.ts";
import { rbdDiskOf, savedStatePath, uefiVariablesPath } from "../model/machines.ts";
import type { MachineDisk } from "../model/machines.ts";
import { writeSize } from "../model/sizes.ts";
import { requirePrograms, run as runCeph } from "../storage/ceph/programs.ts";
import { isInstalled, runTool } from "../storage/tools.ts";
import { HEADER_BYTES, readImageHeader } from "./image-header.ts";
import type { ImageHeader } from "./image-header.ts";

/**
 * Creates and removes the disks of machines. Every function throws an Error that is a clause with the next step.
 *
 * Shared storage is touched only by child processes, because a call waits for as long as a volume is paused. The files
 * belong to root: QEMU opens them before it gives up its rights, and so cannot open those of another machine later.
 */

const SHORT_MS = 45_000;
/** For copying a whole disk. */
export const LONG_MS = 800_000;
const PACKAGES = new Map([
  ["qemu-img", "qemu-utils"],
  ["genisoimage", "genisoimage"],
]);
const NOBODY = 65_534;

function requireProgram(program: string): void {
  if (!isInstalled(program))
    throw new Error(`there is no program '${program}'. On Debian: apt install ${PACKAGES.get(program) ?? program}`);
}

/** Runs a program. @returns its output */
export async function run([program, ...words]: readonly string[], limitMs = SHORT_MS): Promise<string> {
  requireProgram(program!);
  const { code, output, errors } = await runTool(program!, words, limitMs);
  if (code !== 0) throw new Error(errors || `${program} exited with ${code}`);
  return output;
}

/** Runs `rbd` with the disk's Ceph user. @returns its output */
export function runRbd(disk: MachineDisk, words: readonly string[], limitMs = SHORT_MS): Promise<string> {
  requirePrograms();
  return runCeph(rbdDiskOf(disk), "rbd", words, limitMs);
}

async function exists(path: string): Promise<boolean> {
  const { code, errors } = await runTool("test", ["-e", path, "-o", "-L", path], SHORT_MS);
  if (code === null) throw new Error(`${path} cannot be read: ${errors}`);
  return code === 0;
}

async function headerOf(path: string): Promise<ImageHeader & { readonly sizeBytes: number }> {
  if (!(await exists(path))) throw new Error(`there is no file ${path}`);
  const hex = await run(["od", "-An", "-v", "-tx1", `-N${HEADER_BYTES}`, path]);
  const header = readImageHeader(path, Buffer.from(hex.replaceAll(/\s/g, ""), "hex"));
  return { ...header, sizeBytes: header.sizeBytes ?? Number(await run(["stat", "-Lc%s", path])) };
}

/** Refuses qcow2 images that refer to other files, and files that do not have their declared format. */
export async function checkDisks(disks: readonly MachineDisk[]): Promise<void> {
  for (const { source, format, kind } of disks) {
    const found = kind === "file" ? (await headerOf(source)).format : format;
    if (found !== format)
      throw new Error(
        `${source} looks like a ${found} image, not a ${format} one. If it is: ${source},format=${found}`,
      );
  }
}

/** The size that the guest sees, in bytes. The disk may be in use. */
export async function sizeOfDisk(disk: MachineDisk): Promise<number> {
  if (disk.kind === "rbd") return JSON.parse(await runRbd(disk, ["info", "--format=json", rbdDiskOf(disk).path])).size;
  return disk.format === "raw"
    ? Number(await run(["stat", "-Lc%s", disk.source]))
    : (await headerOf(disk.source)).sizeBytes;
}

async function checkNew({ disk, content }: NewImage): Promise<void> {
  if (disk.kind === "rbd") {
    const { pool, name, path } = rbdDiskOf(disk);
    const names = JSON.parse(await runRbd(disk, ["list", "--format=json", pool])) as string[];
    if (names.includes(name)) throw new Error(`the image ${path} already exists. Rename it, or attach it as it is`);
  } else if (await exists(disk.source))
    throw new Error(`${disk.source} already exists. Rename it, or attach it as it is`);
  requireProgram(content.kind === "seed" ? "genisoimage" : "qemu-img");
  if (content.kind !== "copy") return;
  const { sizeBytes } = await headerOf(content.path);
  if (content.sizeBytes !== null && content.sizeBytes < sizeBytes)
    throw new Error(`${content.path} needs a disk of at least ${writeSize(sizeBytes)}`);
}

/** Creates the directory and the images, or nothing. Nothing that exists is overwritten. */
export async function createFiles({ directory, images, dryRun }: MachineOrder<"create">): Promise<void> {
  if (directory !== null && (await exists(directory)))
    throw new Error(`${directory} already exists. Rename it, or choose another name`);
  for (const image of images) await checkNew(image);
  if (dryRun) return;
  if (directory !== null) await run(["mkdir", "-m", "700", directory]);
  const created: MachineDisk[] = [];
  try {
    for (const image of images) await createImage(image, () => created.push(image.disk));
    if (directory !== null) await run(["sync", directory, `${directory}/..`]);
  } catch (error) {
    await removeFiles({ directory, disks: created }).catch((second: Error) => {
      const message = `${(error as Error).message}. What was created could not be removed: ${second.message}`;
      throw new Error(message, { cause: error });
    });
    throw error;
  }
}

/** @param onCreated called once the disk exists and is known to be ours, even if it is not complete */
async function createImage({ disk, content }: NewImage, onCreated: () => void): Promise<void> {
  const { kind, source, format } = disk;
  if (kind === "rbd" && content.kind === "empty") {
    await runRbd(disk, ["create", `--size=${content.sizeBytes}B`, rbdDiskOf(disk).path]);
    return onCreated();
  }
  const stage = await mkdtemp("/var/tmp/muster-image-");
  try {
    const staged = `${stage}/image`;
    if (content.kind === "empty") await run(["qemu-img", "create", "-f", format, staged, String(content.sizeBytes)]);
    else if (content.kind === "seed") await writeSeed(content.files, `${stage}/seed`, staged);
    else await convert(content.path, `${stage}/source`, staged, format);
    if (content.kind === "copy" && content.sizeBytes !== null)
      await run(["qemu-img", "resize", "-f", format, staged, String(content.sizeBytes)]);
    // A failed import removes its image.
    if (kind === "rbd") await runRbd(disk, ["import", "--no-progress", staged, rbdDiskOf(disk).path], LONG_MS);
    else await run(["sh", "-Cec", 'umask 077; : > "$1"', "sh", source]);
    onCreated();
    if (kind === "rbd") return;
    await run(["cp", staged, source], LONG_MS);
    await run(["sync", source], LONG_MS);
  } finally {
    await rm(stage, { recursive: true, force: true });
  }
}

async function writeSeed(files: Readonly<Record<string, string>>, directory: string, target: string): Promise<void> {
  await mkdir(directory);
  for (const [name, text] of Object.entries(files)) await writeFile(`${directory}/${name}`, text);
  const options = ["-quiet", "-input-charset", "utf-8", "-volid", "cidata", "-joliet", "-rock"];
  await run(["genisoimage", ...options, "-output", target, directory]);
}

/** An untrusted image is checked as a private copy, and parsed by a process that has no rights but to the two files. */
async function convert(path: string, copy: string, target: string, format: MachineDisk["format"]): Promise<void> {
  await run(["cp", "--reflink=auto", "--no-preserve=mode", path, copy], LONG_MS);
  const found = await headerOf(copy);
  await writeFile(target, "");
  for (const file of [copy, target]) await chown(file, NOBODY, NOBODY);
  const script =
    `exec setpriv --reuid=${NOBODY} --regid=${NOBODY} --clear-groups --no-new-privs ` +
    'qemu-img convert -f "$3" -O "$4" /proc/self/fd/3 /proc/self/fd/4 3<"$1" 4<>"$2"';
  await run(["sh", "-ec", script, "sh", copy, target, found.format, format], LONG_MS).catch((error: Error) => {
    throw new Error(`${path} cannot be converted: ${error.message}`);
  });
  if (format === "qcow2") await headerOf(target);
}

/** Removes the disks with their snapshots, and the directory unless it holds files that Muster did not create. */
export async function removeFiles({ directory, disks }: MachineOrder<"remove">): Promise<void> {
  for (const disk of disks)
    if (disk.kind === "file") await run(["rm", "-f", disk.source], LONG_MS);
    else {
      const { pool, name, path } = rbdDiskOf(disk);
      if (!(JSON.parse(await runRbd(disk, ["list", "--format=json", pool])) as string[]).includes(name)) continue;
      await runRbd(disk, ["snap", "purge", "--no-progress", path], LONG_MS);
      await runRbd(disk, ["remove", "--no-progress", path], LONG_MS);
    }
  if (directory === null || !(await exists(directory))) return;
  await run(["rm", "-rf", savedStatePath(directory), uefiVariablesPath(directory)], LONG_MS);
  await run(["rmdir", "--ignore-fail-on-non-empty", directory]);
}

export async function hasSavedMemory({ directory }: MachineFiles): Promise<boolean> {
  return directory !== null && exists(savedStatePath(directory));
}

/** Durably, because saved memory that outlives a change of the disks would corrupt the guest's file systems. */
export async function discardSavedMemory({ directory }: MachineFiles): Promise<void> {
  if (!(await hasSavedMemory({ directory }))) return;
  await run(["rm", "-r", savedStatePath(directory!)], LONG_MS);
  await run(["sync", directory!]);
}
