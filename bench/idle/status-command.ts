import { join } from "node:path";
import type { LabHost } from "../../src/lab/lab.ts";
import { THIS_BUILD } from "../support/builds.ts";
import { succeed } from "../support/run.ts";
import { spreadOf } from "../support/statistics.ts";

const ROUNDS = 25;
const LIMIT_MS = 60_000;
/** What packaging/debian/muster runs for it. */
const STATUS = join(THIS_BUILD.root, "bin", "muster.js");
const SCRIPT = `set -e; TIMEFORMAT='%3U %3S'; : >/run/empty.cjs
for _ in $(seq ${ROUNDS}); do
  time MUSTER_BUILT=1 sh -c 'exec "$@"' sh "$1" "$2" status >/dev/null
  time "$1" /run/empty.cjs
done 2>&1`;

/** Medians of the processor time of `muster status` on a node, and of an empty Node process, in turns. */
export async function statusTimes(host: LabHost): Promise<{ readonly statusMs: number; readonly emptyMs: number }> {
  const text = await succeed(host, ["bash", "-c", SCRIPT, "bash", process.execPath, STATUS], LIMIT_MS);
  const all = [...text.matchAll(/^([\d.]+) ([\d.]+)$/gm)].map(
    ([, user, kernel]) => (Number(user) + Number(kernel)) * 1_000,
  );
  const median = (turn: number): number => spreadOf(all.filter((_, place) => place % 2 === turn)).median;
  return { statusMs: median(0), emptyMs: median(1) };
}
