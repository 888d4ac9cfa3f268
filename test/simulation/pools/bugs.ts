import { once } from "node:events";
import { registerHooks } from "node:module";
import { isMainThread, Worker, workerData } from "node:worker_threads";
import { patched } from "../patches.ts";

/** Plants each bug in the sources of one thread, and fails unless the check that is meant for it finds it. */

const BUGS = [
  {
    name: "a former copy is erased before its rebuild is complete",
    file: "core/commands/pool-disks.ts",
    patch: ["isWorthKeeping &&", "false &&"],
    check: "the last complete copy is erased",
  },
  {
    name: "a node never forgets a finished attempt",
    file: "service/backups/keeper.ts",
    patch: ["this.#runs.delete(id)", "continue"],
    check: "a due backup does not run",
  },
  {
    name: "no backup becomes overdue",
    file: "core/backups/duties.ts",
    patch: ["isLate &&", "false &&"],
    check: "a due backup neither runs nor is reported",
  },
  {
    name: "a new volume alone causes no report",
    file: "service/pools/keeper.ts",
    patch: ["capacityBytes), volumes]", "capacityBytes), volumes.filter(({ name }) => !snapshotOfVolume(name))]"],
    check: "a snapshot is left",
  },
] as const;
const SEEDS_MAX = 2_000;

if (isMainThread) {
  for (const bug of BUGS) await once(new Worker(new URL(import.meta.url), { workerData: bug }), "exit");
} else await find(workerData);

async function find({ name, file, patch, check }: (typeof BUGS)[number]): Promise<void> {
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      return url.endsWith(`/src/${file}`) ? { ...loaded, source: patched(String(loaded.source), [patch]) } : loaded;
    },
  });
  const { simulate } = await import("../kinds.ts");
  for (let seed = 1; seed <= SEEDS_MAX; seed++) {
    const { error } = await simulate("pools", seed, false);
    if (error?.message.includes(check)) return void process.stdout.write(`${name}: seed ${seed} finds that ${check}\n`);
  }
  throw new Error(`not found in ${SEEDS_MAX} seeds: ${name}`);
}
