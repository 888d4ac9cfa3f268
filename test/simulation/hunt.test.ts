import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { ROOT } from "../../scripts/testing/run-suite.ts";
import { PATIENCE_MS } from "../support/patience.ts";
import { LONG } from "../support/sample.ts";
import { hunt } from "./hunter.ts";

const table = new URL("faulty-simulators.ts", import.meta.url);

function command(...args: string[]) {
  return spawnSync(process.execPath, ["test/simulation/hunt.ts", ...args], { cwd: ROOT, encoding: "utf8" });
}

test("the hunt reports seeds that fail or throw, and continues after them", async () => {
  let isDone = false;
  const { tallies, failures } = await hunt({
    table,
    simulators: ["sound", "faulty"],
    from: 10,
    jobs: 1,
    seedLimitMs: PATIENCE_MS,
    shouldStop: () => isDone,
    onFinished: (soFar) => (isDone = soFar.every(({ seeds }) => seeds >= 5)),
  });
  assert.deepEqual(failures, [
    { simulator: "faulty", seed: 11, error: "two owners" },
    { simulator: "faulty", seed: 12, error: "TypeError: a bug in the simulator" },
  ]);
  assert.deepEqual(
    tallies.map(({ failed }) => failed),
    [0, 2],
  );
});

test("a seed that never finishes has failed", async () => {
  const options = { table, simulators: ["endless"], from: 7, jobs: 1, seedLimitMs: 300 };
  const { failures } = await hunt({ ...options, shouldStop: () => true, onFinished() {} });
  assert.deepEqual(failures, [{ simulator: "endless", seed: 7, error: "did not finish within 300 ms" }]);
});

test("the command runs every simulator and counts the seeds", LONG, () => {
  const { status, stdout, stderr } = command("--minutes", "0.00001", "--from", "1", "--jobs", "1", "--json");
  assert.equal(status, 0, stderr);
  const one = { seeds: 1, failed: 0 };
  assert.deepEqual(JSON.parse(stdout).simulators, {
    cluster: one,
    log: one,
    disks: one,
    volumes: one,
    updates: one,
    machines: one,
    pools: one,
    lease: one,
    nlb: one,
    replicas: one,
  });
});

test("the command names a wrong option", () => {
  const { status, stderr } = command("--only", "tapes");
  assert.equal(status, 2);
  assert.match(stderr, /^--only: there is no simulator 'tapes'/);
});
