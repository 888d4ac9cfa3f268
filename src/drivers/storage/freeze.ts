import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { runOutlasting } from "../../platform/outlasting.ts";
import { runTool } from "../../platform/run.ts";
import type { RunResult } from "../../platform/run.ts";

/** Freezes the file systems of cluster disks while programs take snapshots. */

/** Well below the limit of the write check, so that the role only pauses. */
export const FREEZE_LIMIT_S = 10;
const THAW_LIMIT_MS = 5_000;
const SYNC_LIMIT_MS = 60_000;
const Exit = { notFrozen: 90, late: 91, bySignal: 128 } as const;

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

interface Mount {
  readonly mountPoint: string;
  /** "major:minor" of the disk's device. */
  readonly number: string;
}

interface Request {
  readonly diskId: string;
  readonly mount: Mount;
  readonly command: readonly string[];
}

/** The result of a program. `isLate` = the file system was thawed before the program had finished. */
type Outcome = RunResult & { readonly isLate: boolean };

/** @throws Error, as a clause, if the disk could not be frozen */
export type Freezer = (diskId: string, mount: Mount, command: readonly string[]) => Promise<Outcome>;

export const whileFrozen: Freezer = (diskId, mount, command) => whileAllFrozen([{ diskId, mount }], command);

/** The script of each disk is the program of the one before, so the limit of a disk includes the later freezes. */
async function whileAllFrozen(disks: readonly Omit<Request, "command">[], command: readonly string[]) {
  const scripts = disks.flatMap(({ diskId, mount }) => {
    const marker = markerOf(diskId);
    if (existsSync(marker)) throw new Error("another snapshot of it is being taken");
    mkdirSync(dirname(marker), { recursive: true, mode: 0o700 });
    return ["sh", "-c", SCRIPT, "sh", marker, mount.mountPoint, mount.number];
  });
  const result = await runOutlasting(scripts[0]!, [...scripts.slice(1), ...command]);
  const wasKilled = result.code === null || result.code > Exit.bySignal;
  if (wasKilled) await Promise.all(disks.map(({ diskId }) => thaw(diskId)));
  if (result.code === Exit.notFrozen) throw new Error(`its file system cannot be frozen: ${result.errors.trim()}`);
  return result.code === Exit.late ? { ...result, code: 0, isLate: true } : { ...result, isLate: false };
}

/** Runs commands side by side. Each begins with its length, and its report is one atomic write to the pipe. */
const ALL = String.raw`for ((at = 0; $# > 0; at++)); do
  (errors=$("${"$"}{@:2:$1}" 2>&1 > /dev/null); printf '%s %s %.2000s\0' $at $? "$errors") &
  shift $(($1 + 1))
done; wait`;

async function runTogether(requests: readonly Request[]): Promise<Outcome[]> {
  // A freeze writes its disk's cache first, while the disks before it would be waiting already.
  await runTool("sync", ["--file-system", ...requests.map(({ mount }) => mount.mountPoint)], SYNC_LIMIT_MS);
  const args = requests.flatMap(({ command }) => [String(command.length), ...command]);
  const whole = await whileAllFrozen(requests, ["bash", "-c", ALL, "bash", ...args]);
  const reports = [...whole.output.matchAll(/(\d+) (\d+) ([^\0]*)\0/g)];
  return requests.map((_, at) => {
    const [, , code, errors = whole.errors] = reports.find((one) => one[1] === String(at)) ?? [];
    return {
      ...whole,
      code: code === undefined ? null : Number(code),
      errors,
      isLate: whole.isLate || whole.code !== 0,
    };
  });
}

/**
 * Runs tasks that each freeze one disk at most once. All their programs run while all these disks are frozen.
 *
 * @returns `isJoint`: false if the disks could not all be frozen, or not for long enough
 */
export async function frozenTogether<Result>(tasks: readonly ((freeze: Freezer) => Promise<Result>)[]) {
  const requests: Request[] = [];
  const outcomes = Promise.withResolvers<Outcome[]>();
  const arrivals = tasks.map(() => Promise.withResolvers<void>());
  const running = tasks.map((task, index) => {
    const { resolve: arrive } = arrivals[index]!;
    const freeze: Freezer = async (diskId, mount, command) => {
      const at = requests.push({ diskId, mount, command }) - 1;
      arrive();
      return (await outcomes.promise)[at]!;
    };
    return task(freeze).finally(arrive);
  });
  const results = Promise.allSettled(running);
  await Promise.all(arrivals.map(({ promise }) => promise));
  outcomes.resolve(requests.length === 0 ? [] : runTogether(requests));
  const isJoint = await outcomes.promise.then(
    (all) => !all.some(({ isLate }) => isLate),
    () => false,
  );
  return { results: await results, isJoint };
}

/** For the case that the script was killed as well. A process that waits for a frozen file system cannot be stopped. */
export async function thaw(diskId: string): Promise<void> {
  const marker = markerOf(diskId);
  if (!existsSync(marker)) return;
  const { code } = await runTool("fsfreeze", ["--unfreeze", readFileSync(marker, "utf8").slice(0, -1)], THAW_LIMIT_MS);
  if (code !== null) rmSync(marker, { force: true });
}
