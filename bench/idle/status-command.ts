import { existsSync } from "node:fs";
import { join } from "node:path";
import type { LabHost } from "../../src/lab/lab.ts";
import type { Build } from "../support/builds.ts";
import { succeed } from "../support/run.ts";
import { spreadOf } from "../support/statistics.ts";

const ROUNDS = 25;
const LIMIT_MS = 60_000;
const SCRIPT = `set -e; TIMEFORMAT='%3U %3S'; : >/run/empty.cjs
for _ in $(seq ${ROUNDS}); do
  time MUSTER_BUILT=1 sh -c 'exec "$@"' sh "$1" "$2" status >/dev/null
  time "$1" /run/empty.cjs
done 2>&1`;

/** Medians of the processor time of `muster status` on a node, and of an empty Node process, in turns. */
export async function statusTimes(
  host: LabHost,
  { root }: Build,
): Promise<{ readonly statusMs: number; readonly emptyMs: number }> {
  // What packaging/debian/muster runs. Earlier builds have a separate program for this command.
  const program = ["status.cjs", "muster.js"].map((name) => join(root, "bin", name)).find((path) => existsSync(path))!;
  const text = await succeed(host, ["bash", "-c", SCRIPT, "bash", process.execPath, program], LIMIT_MS);
  const all = [...text.matchAll(/^([\d.]+) ([\d.]+)$/gm)].map(
    ([, user, kernel]) => (Number(user) + Number(kernel)) * 1_000,
  );
  const median = (turn: number): number => spreadOf(all.filter((_, place) => place % 2 === turn)).median;
  return { statusMs: median(0), emptyMs: median(1) };
}
