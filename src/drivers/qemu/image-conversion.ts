import { appendFile, chown, writeFile } from "node:fs/promises";
import type { VmDisk } from "../../model/vms/spec.ts";
import { runTool } from "../../platform/run.ts";
import type { CopyProgress } from "./copy-progress.ts";
import { diskIn, formatOf, truncated } from "./image-formats.ts";
import type { ImageFile, ImageFormat } from "./image-formats.ts";
import { HEADER_BYTES, otherFileError, readImageHeader } from "./image-header.ts";
import { unprivileged, LONG_MS, IMAGE_USER, run, withPins } from "./images.ts";
import type { Pins } from "./pins.ts";

/**
 * Converts untrusted images. One is checked as a private copy, and parsed by a process that has no rights but to that
 * and the result. Every function throws an Error that is a clause.
 */

/** Of qcow2, which has the largest. */
const CLUSTER_BYTES_MAX = 2 * 1024 ** 2;
/** The exit codes of `qemu-img check` for no errors, only leaks, and a format without checks. */
const INTACT = [0, 3, 63];

async function openImage(pins: Pins, path: string): Promise<ImageFile & { readonly pinned: string }> {
  const file = await pins.file(path, { mayBeLink: true });
  const read = async (offset: number, headBytes: number) =>
    (await pins.file(path, { mayBeLink: true, offset, headBytes })).head;
  const sizeBytes = file.isDevice ? Number(await run(["blockdev", "--getsize64", file.path])) : file.sizeBytes;
  return { path, pinned: file.path, sizeBytes, read };
}

/** The size that a guest would see in a copy of this image, in bytes. */
export function sizeOfImage(path: string): Promise<number> {
  return withPins(async (pins) => (await formatOf(await diskIn(await openImage(pins, path)))).sizeBytes);
}

/**
 * Takes two passes of `progress`.
 *
 * @param files `copy` and `target` are in a directory that only this process uses
 */
export async function convertImage(
  { path, copy, target }: Record<"path" | "copy" | "target", string>,
  format: VmDisk["format"],
  progress: CopyProgress,
): Promise<void> {
  const { signal } = progress;
  const disk = await withPins(async (pins) => {
    const file = await openImage(pins, path);
    const part = await diskIn(file);
    const range = [`skip=${part.offset}`, `count=${part.sizeBytes}`, "iflag=skip_bytes,count_bytes"];
    const command =
      part.offset === 0
        ? ["cp", "--reflink=auto", "--no-preserve=mode", file.pinned, copy]
        : ["dd", `if=${file.pinned}`, `of=${copy}`, ...range, "bs=1M", "conv=sparse", "status=none"];
    await progress.pass(part.sizeBytes, (options) => run(command, LONG_MS, options));
    return part;
  }, LONG_MS);
  const { checksum } = disk;
  if (
    checksum &&
    !(await run([`${checksum.algorithm}sum`, copy], LONG_MS, { signal, isBulk: true })).startsWith(
      `${checksum.digest} `,
    )
  )
    throw truncated(disk.path, "it does not match the manifest");
  // The original may have changed since it was examined.
  const found = await withPins(async (pins) => formatOf({ ...(await openImage(pins, copy)), path: disk.path }));
  await writeFile(target, "");
  for (const file of [copy, target]) await chown(file, IMAGE_USER, IMAGE_USER);
  const tool = (...args: string[]): string[] => unprivileged(["qemu-img", ...args], copy, target);
  const source = optionsOf(found.driver, 3);
  const [program, ...args] = tool("check", source);
  const check = await runTool(program!, args, LONG_MS, { signal, isBulk: true, excessOutput: "drop" });
  if (!INTACT.includes(check.code!)) throw truncated(disk.path, check.errors.replaceAll(source, "it").slice(-200));
  const info = JSON.parse(await run(tool("info", "--output=json", source))) as Record<string, unknown>;
  if (info["backing-filename"] !== undefined) throw otherFileError(disk.path, false);
  if (Number(info["virtual-size"]) < found.sizeBytes)
    throw new Error(`${disk.path} has ${found.sizeBytes} bytes, and QEMU would copy only ${info["virtual-size"]}`);
  await progress
    .pass(disk.sizeBytes, (options) => run(tool("convert", "-O", format, source, "/proc/self/fd/4"), LONG_MS, options))
    .catch((error: Error) => {
      throw new Error(`${disk.path} cannot be converted: ${error.message}`);
    });
  if (format === "qcow2")
    readImageHeader(target, (await withPins((pins) => pins.file(target, { headBytes: HEADER_BYTES }))).head);
  if (found.mayEndEarly !== true) return;
  // The content of a complete image does not depend on what follows its end.
  await appendFile(copy, Buffer.alloc(CLUSTER_BYTES_MAX, 0xff));
  await run(tool("compare", source, optionsOf(format, 4)), LONG_MS, { signal, isBulk: true }).catch(() => {
    throw truncated(disk.path, "a part of its last cluster is missing");
  });
}

/**
 * Without `backing: null`, QEMU would open the parent that an image names. Before 10.0, it takes the size of a VHD from
 * the geometry, which is rounded down, unless it knows the creator.
 */
function optionsOf(driver: ImageFormat["driver"], descriptor: number): string {
  const file = { driver: "file", filename: `/proc/self/fd/${descriptor}` };
  const size = driver === "vpc" && { force_size_calc: "current_size" };
  return `json:${JSON.stringify({ driver, file, backing: null, ...size })}`;
}
