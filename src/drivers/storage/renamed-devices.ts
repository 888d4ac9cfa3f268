import { existsSync, mkdirSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { basename, dirname } from "node:path";
import { blockDevices, linkOfRenamed } from "./devices.ts";
import { hasFileSystemMounted } from "./mounts.ts";

/** Finds a disk that has no WWID or serial number by its content, because its name can change at any boot. */

/** Memory, optical drives, and what other engines build on top of disks. */
export const NEVER_DISKS = /^(ram|zram|sr|fd|drbd|rbd)\d/;

/**
 * Until the next call or boot, the id names the device with this content, or else the one at its path.
 *
 * @param id nothing is done unless it is a path
 * @param hasContent reads a device. It is asked for each one that has no id
 * @param searches false = only forget a device that no longer has the content
 * @throws Error, as a clause, if several have the content and none of them is at the path
 */
export async function followContent(
  id: string,
  hasContent: (path: string) => Promise<boolean>,
  searches = true,
  candidates = blockDevices,
): Promise<void> {
  if (!id.startsWith("/")) return;
  const link = linkOfRenamed(id);
  const has = async (path: string): Promise<boolean> => existsSync(path) && hasContent(path).catch(() => false);
  const known = existsSync(link) ? link : id;
  if (await has(known)) return;
  // A disk that cannot be read now may still be mounted, and its release must find it.
  if (known === link && hasFileSystemMounted(basename(realpathSync(link)))) return;
  rmSync(link, { force: true });
  if (!searches || (known === link && (await has(id)))) return;
  const found: string[] = [];
  for (const { name, path, id: own } of candidates())
    if (own === null && !NEVER_DISKS.test(name) && (await has(path))) found.push(path);
  if (found.length > 1)
    throw new Error(`${found.join(" and ")} both hold the disk that was at ${id}. Detach the clone`);
  if (found.length === 0) return;
  mkdirSync(dirname(link), { recursive: true });
  rmSync(link, { force: true });
  symlinkSync(found[0]!, link);
}
