import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { monotonicMs, sleepMs } from "../../../src/platform/clock.ts";
import { DiskWatch } from "../../../src/service/checks/disk-watch.ts";

const LIMIT_MS = 2_000;
const POLL_MS = 50;

/** A disk whose directory is missing refuses every write at once. */
async function watchRefusing(context: {
  readonly others: readonly (number | null)[];
  readonly forMs: number;
  readonly repairAfterMs?: number;
}): Promise<{ readonly deaths: readonly string[]; readonly problem: string | null }> {
  const directory = mkdtempSync(join(tmpdir(), "disk-watch-"));
  const deaths: string[] = [];
  const watch = new DiskWatch({
    node: "n1",
    path: join(directory, "disk", "check"),
    limitMs: () => LIMIT_MS,
    others: async () => context.others,
    onDead: (reason) => deaths.push(reason),
  });
  const fromMs = monotonicMs();
  while (monotonicMs() - fromMs < context.forMs && deaths.length === 0) {
    if (monotonicMs() - fromMs > (context.repairAfterMs ?? Number.POSITIVE_INFINITY))
      mkdirSync(join(directory, "disk"), { recursive: true });
    watch.tick(monotonicMs());
    await sleepMs(POLL_MS);
  }
  const problem = watch.problem(monotonicMs());
  watch.close();
  rmSync(directory, { recursive: true });
  return { deaths, problem };
}

test("a disk that refuses every write costs the node its roles after DiskTimeout, as one that is silent", async () => {
  const { deaths, problem } = await watchRefusing({ others: [0], forMs: 60_000 });
  assert.match(deaths[0] ?? "", /taken no writes \(ENOENT\) for \d+ s \(DiskTimeout\), and others do/);
  assert.match(problem ?? "", /takes no writes: ENOENT/);
});

test("it keeps them when other disks are no better, or writes succeed again in time", async () => {
  assert.deepEqual((await watchRefusing({ others: [LIMIT_MS, null], forMs: 2 * LIMIT_MS })).deaths, []);
  const repaired = await watchRefusing({ others: [0], forMs: 2 * LIMIT_MS, repairAfterMs: LIMIT_MS / 4 });
  assert.deepEqual(repaired, { deaths: [], problem: null });
});

test("a stall of the machine does not count against a write that is under way", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "disk-watch-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const watch = new DiskWatch({
    node: "n1",
    path: join(directory, "disk", "check"),
    limitMs: () => LIMIT_MS,
    others: async () => [0],
    onDead: assert.fail,
  });
  watch.tick(10_000);
  watch.tick(70_000);
  watch.close();
  assert.ok(watch.waitsMs(70_000) < LIMIT_MS);
});
