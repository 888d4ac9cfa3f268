import { dirname } from "node:path";
import type { VmOrder } from "../../model/vms/requests.ts";
import { rbdDiskOf } from "../../model/vms/spec.ts";
import type { VmDisk } from "../../model/vms/spec.ts";
import { spaceOfPool } from "../storage/ceph/programs.ts";
import { sizeOfImage } from "./image-conversion.ts";
import { diskExists, exists, inDirectory, run, sizeOfDisk } from "./images.ts";

/** Questions about the storage of VMs. Every function throws an Error that is a clause. */

/** As the order "capacity". A disk that exists counts with the space that it has taken already. */
export async function capacityOf(disk: VmDisk): Promise<number | null> {
  const isThere = await diskExists(disk);
  if (disk.kind === "rbd") {
    const free = (await spaceOfPool(rbdDiskOf(disk)))?.freeBytes;
    return free === undefined ? null : free + (isThere ? await sizeOfDisk(disk) : 0);
  }
  // The machine's directory may be about to be created.
  const parent = dirname(disk.source);
  const directory = (await exists(parent)) ? parent : dirname(parent);
  // CephFS reports no size while Ceph has no manager.
  if ((await productOf("--file-system", "--format=%b %S", directory)) === 0) return null;
  const free = await productOf("--file-system", "--format=%a %S", directory);
  return free + (isThere ? await productOf("--format=%b %B", disk.source) : 0);
}

/** As the order "sizes". */
export async function sumOfSizes({ disks, image }: VmOrder<"sizes">): Promise<number> {
  let sum = image === undefined ? 0 : await sizeOfImage(image);
  for (const disk of disks) if (await diskExists(disk)) sum += await sizeOfDisk(disk);
  return sum;
}

async function productOf(...args: string[]): Promise<number> {
  const [count, bytes] = (await run(["stat", ...args])).split(" ").map(Number);
  return count! * bytes!;
}

/** As the order "token". */
export async function handleToken({ action, name, directories }: VmOrder<"token">): Promise<string[]> {
  const found: string[] = [];
  for (const directory of directories)
    await inDirectory(directory, async (pinned) => {
      const path = `${pinned}/${name}`;
      if (action === "write") await run(["dd", "if=/dev/null", `of=${path}`, "conv=excl,fsync", "status=none"]);
      if (action === "remove") await run(["rm", "-f", path]);
      if (await exists(path)) found.push(directory);
    });
  return found;
}
