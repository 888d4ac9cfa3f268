import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { runOutlasting } from "../../platform/outlasting.ts";
import { runTool } from "../../platform/run.ts";
import type { RunResult } from "../../platform/run.ts";

/** Freezes the file system of a cluster disk while a program takes a snapshot. */

/** Well below the limit of the write check, so that the role only pauses. */
export const FREEZE_LIMIT_S = 10;
const THAW_LIMIT_MS = 5_000;
const Exit = { notFrozen: 90, late: 91 } as const;

/**
 * This script thaws, so the service need not live to do it. The program is not killed when its time is up, because it
 * may have suspended the device. The working directory holds the mount, and the marker names it for {@link thaw}.
 */
const SCRIPT = `
trap '' HUP INT TERM
marker=$1 number=$3
cd "$2" && [ "$(mountpoint -d .)" = "$number" ] || { echo "it is not mounted" >&2; exit ${Exit.notFrozen}; }
shift 3
pwd > "$marker"
fsfreeze --freeze . || { rm -f "$marker"; exit ${Exit.notFrozen}; }
(cd / && exec "$@") &
timeout -s KILL ${FREEZE_LIMIT_S} tail --pid=$! --sleep-interval=0.01 --follow /dev/null
late=$?
fsfreeze --unfreeze . || late=1
rm -f "$marker"
cd /
wait $! || exit
[ $late = 0 ] || exit ${Exit.late}`;

function markerOf(diskId: string): string {
  return `/run/muster-frozen/${encodeURIComponent(diskId)}`;
}

/**
 * @param number "major:minor" of the disk's device
 * @returns the program's result. `isLate` = the file system was thawed before the program had finished
 * @throws Error, as a clause, if it could not be frozen
 */
export async function whileFrozen(
  diskId: string,
  { mountPoint, number }: { readonly mountPoint: string; readonly number: string },
  command: readonly string[],
): Promise<RunResult & { readonly isLate: boolean }> {
  const marker = markerOf(diskId);
  if (existsSync(marker)) throw new Error("another snapshot of it is being taken");
  mkdirSync(dirname(marker), { recursive: true, mode: 0o700 });
  const result = await runOutlasting("sh", ["-c", SCRIPT, "sh", marker, mountPoint, number, ...command]);
  // The script was killed.
  if (result.code === null) await thaw(diskId);
  if (result.code === Exit.notFrozen) throw new Error(`its file system cannot be frozen: ${result.errors.trim()}`);
  return result.code === Exit.late ? { ...result, code: 0, isLate: true } : { ...result, isLate: false };
}

/** For the case that the script was killed as well. A process that waits for a frozen file system cannot be stopped. */
export async function thaw(diskId: string): Promise<void> {
  const marker = markerOf(diskId);
  if (!existsSync(marker)) return;
  const { code } = await runTool("fsfreeze", ["--unfreeze", readFileSync(marker, "utf8").slice(0, -1)], THAW_LIMIT_MS);
  if (code !== null) rmSync(marker, { force: true });
}
