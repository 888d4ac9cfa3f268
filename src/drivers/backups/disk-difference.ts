import { basename, dirname } from "node:path";
import { asidePlaceOf } from "../../model/backups/former-data.ts";
import type { Replacement } from "../../model/backups/replacements.ts";
import type { VmDisk } from "../../model/vms/spec.ts";
import { readImageHeader } from "../qemu/image-header.ts";
import { Pins } from "../qemu/pins.ts";
import { pinDisk } from "../qemu/vm-files.ts";
import { commitIncrement } from "./chain-restore.ts";
import { run, script } from "./programs.ts";
import type { Restoring } from "./restoring.ts";

/**
 * Restores only the new increments of a guest's disk (docs/proofs/backups.md, "Differences"). They are staged in a
 * directory, which has the name that a whole image would have. Its list of them is written last. Errors are clauses.
 */

type DiskReplacement = Extract<Replacement, { kind: "disk" }>;

/** Users may be able to write beside the image, and QEMU must open no increment of theirs. */
const ENTER_OWN = `cd "$1"; [ -O . ] || { echo "$1 belongs to another user. Remove it" >&2; exit 1; }; shift`;
const CREATE = `cd "$1"; rm -rf --one-file-system "./$2"; mkdir -m 700 "./$2"`;
const SEAL = `${ENTER_OWN}
for name; do echo "$name"; done > list.new
sync --file-system .; mv list.new list; sync --file-system .`;

/** Whether the present image is a file that the increments of such a disk apply to. */
async function fitsImage(pins: Pins, disk: VmDisk, diskBytes: number): Promise<boolean> {
  // The full restore replaces an image that is missing or unusable.
  const file = await pinDisk(pins, disk).catch(() => null);
  if (file === null || file.isDevice) return false;
  return (disk.format === "raw" ? file.sizeBytes : readImageHeader(disk.source, file.head).sizeBytes) === diskBytes;
}

/** @returns false = a difference cannot be used, and nothing is staged */
export async function stageDiskDifference(one: DiskReplacement, { reader, staged, signal }: Restoring) {
  const { part, disk } = one;
  // An image of Ceph has no place beside it where increments would outlast the node.
  if (reader === null || part === null || disk.kind !== "file") return false;
  const increments = await reader.newIncrements(part);
  if (increments === null) return false;
  return Pins.with(signal, async (pins) => {
    if (!(await fitsImage(pins, disk, reader.parts[part]!.sizeBytes))) return false;
    const place = asidePlaceOf(one, staged);
    await run({ command: script(CREATE, await pins.directory(dirname(place)), basename(place)) }, signal);
    const directory = await pins.directory(place);
    await reader.fetchIncrements(part, increments, { directory, shownAs: disk.source }, async (path) => {
      await run({ command: script(`${ENTER_OWN}; cp -- "$1" .`, directory, path) }, signal);
    });
    await run({ command: script(SEAL, directory, ...increments.map(({ name }) => name)) }, signal);
    return true;
  });
}

/** Each increment has the new contents of its clusters, so all can be applied again after an interruption. */
export function applyDiskDifference(one: DiskReplacement, { staged, signal }: Restoring): Promise<void> {
  const { disk } = one;
  return Pins.with(signal, async (pins) => {
    const directory = await pins.find({ path: asidePlaceOf(one, staged), isDirectory: true });
    if (directory === null) throw new Error(`the new data of ${disk.source} are gone`);
    const list = await run({ command: script(`${ENTER_OWN}; cat list`, directory.path) }, signal);
    const { path } = await pinDisk(pins, disk);
    const file = { driver: "file", filename: path };
    const image = { driver: disk.format, file, ...(disk.format === "qcow2" && { backing: null }) };
    for (const name of list.split("\n").slice(0, -1)) await commitIncrement(`${directory.path}/${name}`, image, signal);
    await run({ command: ["sync", path] }, signal);
  });
}
