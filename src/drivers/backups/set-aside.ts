import { dirname } from "node:path";
import type { BackupOrder } from "../../model/backups/contents.ts";
import { asidePlaceOf, placeOf } from "../../model/backups/former-data.ts";
import type { Measure, Replacement } from "../../model/backups/replacements.ts";
import { rbdDiskOf } from "../../model/vms/spec.ts";
import type { VmDisk } from "../../model/vms/spec.ts";
import { runRbd } from "../qemu/images.ts";
import { spaceOfPool } from "../storage/ceph/programs.ts";
import { run, script } from "./programs.ts";
import { spaceAt } from "./space.ts";

/** The sizes of the data that a restore has set aside, and the space beside them. Errors are clauses. */

/** The links of a file share its blocks. It prints nothing if the path does not exist. */
const MEASURE = String.raw`set -o pipefail; [ -e "$1" ] || exit 0
find "$1" -xdev -printf '%y %s %b %n\n' | awk '
  $1 == "d" { blocks += $3; next } { files++; bytes += $2; blocks += $3 / ($4 > 0 ? $4 : 1) }
  END { printf "%.0f %.0f %.0f", files, bytes, 512 * blocks }'`;

/** As the order "measure". */
export async function measureSetAside({ replacements, token }: BackupOrder<"measure">, signal: AbortSignal) {
  const measures: (Measure | null)[] = [];
  for (const one of replacements) {
    const source = asidePlaceOf(one, token);
    const isImage = one.kind === "disk" && one.disk.kind === "rbd";
    measures.push(await (isImage ? measureImage({ ...one.disk, source }) : measurePath(source, signal)));
  }
  return measures;
}

async function measurePath(path: string, signal: AbortSignal): Promise<Measure | null> {
  const text = await run({ command: script(MEASURE, path) }, signal);
  const [files = 0, sizeBytes = 0, usedBytes = 0] = text.split(" ").map(Number);
  return text === "" ? null : { files, sizeBytes, usedBytes };
}

async function measureImage(disk: VmDisk): Promise<Measure | null> {
  const { pool, name, path } = rbdDiskOf(disk);
  if (!(JSON.parse(await runRbd(disk, ["list", "--format=json", pool])) as string[]).includes(name)) return null;
  type Usage = { images: { provisioned_size: number; used_size: number }[] };
  // `rbd du` lists the image's snapshots first, and the image itself last.
  const { images } = JSON.parse(await runRbd(disk, ["du", "--format=json", path])) as Usage;
  const usedBytes = images.reduce((sum, one) => sum + one.used_size, 0);
  return { files: 1, sizeBytes: images.at(-1)!.provisioned_size, usedBytes };
}

/** Of each file system or Ceph pool that has some of the data. Those without figures are left out. */
export async function spacesBeside(replacements: readonly Replacement[], signal: AbortSignal) {
  const storageOf = (one: Replacement): string => (one.kind === "files" ? one.directory : dirname(placeOf(one)));
  const storages = new Map(
    replacements.flatMap((one) => (one.kind === "file" ? [] : [[storageOf(one), one] as const])),
  );
  const spaces = [...storages].map(([directory, one]) =>
    one.kind === "disk" && one.disk.kind === "rbd" ? spaceOfPool(rbdDiskOf(one.disk)) : spaceIfThere(directory, signal),
  );
  return (await Promise.all(spaces)).filter((one) => one !== null);
}

/** Former data outlive their role, and an administrator may remove the directory of a deleted role. */
async function spaceIfThere(directory: string, signal: AbortSignal) {
  const found = await run({ command: script(`[ ! -e "$1" ] || echo found`, directory) }, signal);
  return found === "" ? null : spaceAt(directory, signal);
}
