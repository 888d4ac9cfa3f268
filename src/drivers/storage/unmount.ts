import { sectorsWritten } from "../../platform/progress.ts";
import { runTool } from "../../platform/run.ts";
import { isInUse, oneInEachNamespace, pathsOf } from "./mounts.ts";
import { describeProcesses, stopUsers, usersOf } from "./users.ts";

/** An unmount first writes what is in the cache. It does so in the kernel, so only the device shows its progress. */
const STALL_MS = 60_000;

/**
 * Unmounts a device everywhere on this machine, and stops the processes that keep it busy.
 *
 * @param number of the device, which may have lost its node in /dev
 * @param device null = it has vanished
 * @param onProgress called while the device is being written
 * @returns what still has it, as a clause with what helps; null = nothing does
 */
export async function unmountEverywhere(
  number: string,
  device: string | null,
  log: (text: string) => void,
  onProgress?: () => void,
): Promise<string | null> {
  const limit = { stallMs: STALL_MS, figure: () => sectorsWritten(number), onProgress };
  // The unmount decides. If users remain, it fails and names them.
  const stop = (): Promise<boolean> => stopUsers(number, log).catch(() => true);
  for (const path of pathsOf(number, "self")) {
    // The unmount of a frozen file system succeeds and leaves the device busy.
    await runTool("fsfreeze", ["--unfreeze", path], limit);
    let result = await runTool("umount", ["--recursive", path], limit);
    if (result.code !== 0 && (await stop())) result = await runTool("umount", ["--recursive", path], limit);
    if (result.code !== 0 && pathsOf(number, "self").includes(path))
      return (
        (await remainingUsers(number, path)) ??
        `${path} cannot be unmounted (${result.errors}), although no process uses it. ` +
          "Check for a loop device, a swap file or an NFS export on it"
      );
  }
  if (device === null || !(await isInUse(device))) return null;
  await stop();
  for (const processId of oneInEachNamespace())
    for (const path of pathsOf(number, processId)) {
      log(`${device} is also mounted at ${path} in the mount namespace of process ${processId}: it is unmounted there`);
      await runTool("nsenter", [`--mount=/proc/${processId}/ns/mnt`, "umount", path], limit);
    }
  if (!(await isInUse(device))) return null;
  const remaining = await remainingUsers(number, device);
  if (remaining !== null) return remaining;
  const holder = oneInEachNamespace().find((processId) => pathsOf(number, processId).length > 0);
  if (holder !== undefined)
    return `${device} is still mounted in the namespace of ${await describeProcesses([holder])}. Stop that process`;
  const openers = await usersOf(number, device);
  return openers.length > 0
    ? `${device} is still open in ${await describeProcesses(openers)}. Stop that process`
    : `${device} is still open: a device on top of it, or a lazily unmounted file system. See: lsblk ${device}`;
}

async function remainingUsers(number: string, name: string): Promise<string | null> {
  const users = await usersOf(number);
  if (users.length === 0) return null;
  return (
    `${await describeProcesses(users)} keeps ${name} busy, and does not exit after SIGKILL. ` +
    `It waits in the kernel: see /proc/${users[0]}/stack. If that lasts, reboot the node`
  );
}
