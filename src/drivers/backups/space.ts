import { run } from "./programs.ts";

/** The space on the storage of roles. A child process asks, because that can hang. */

/** Of the file system that has the path; null = not known. */
export async function spaceAt(path: string, signal: AbortSignal) {
  const text = await run({ command: ["stat", "--file-system", "--format=%S %b %f %a", path] }, signal);
  const [blockBytes = 0, all = 0, free = 0, available = 0] = text.split(" ").map(Number);
  // CephFS has no figures while Ceph has no manager.
  if (all === 0) return null;
  return { usedBytes: blockBytes * (all - free), freeBytes: blockBytes * available };
}

/** Without the holes of the file. */
export async function usedBytesOf(path: string, signal: AbortSignal): Promise<number> {
  return 512 * Number(await run({ command: ["stat", "--dereference", "--format=%b", path] }, signal));
}
