import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { timeLimits } from "../../../src/model/time-limits.ts";
import { noteRemainder } from "../../../src/monitor/processes/remainders.ts";
import { until } from "../../support/until.ts";
import { Workbench } from "./helpers.ts";

/** A monitor that starts slowly, and one that is cleaned up slowly. */

/** A monitor preloads what its service has preloaded. */
function start(context: TestContext, preloaded: string, startMs: number): Promise<unknown> {
  const bench = new Workbench();
  writeFileSync(bench.path("preloaded.mjs"), preloaded);
  process.execArgv.push(`--import=${bench.path("preloaded.mjs")}`);
  context.after(() => (process.execArgv.pop(), bench.close()));
  return bench.host(1, { limits: () => ({ ...timeLimits(), startMs }) }).start();
}

/** For 8 s, it shares one processor with seven other processes. */
const STARVED = `
import { execFileSync, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { setPriority } from "node:os";
const [, processor] = /Cpus_allowed_list:\\s*(\\d+)/.exec(readFileSync("/proc/self/status", "utf8"));
setPriority(19);
execFileSync("taskset", ["-pc", processor, String(process.pid)]);
const loop = ["--pdeathsig", "KILL", "sh", "-c", "while :; do :; done"];
const others = Array.from({ length: 7 }, () => spawn("setpriv", loop, { stdio: "ignore" }));
for (const endMs = performance.now() + 8_000; performance.now() < endMs; );
for (const one of others) one.kill("SIGKILL");`;

test("the time in which a starting monitor waits for a processor does not count", async (context) => {
  await assert.doesNotReject(start(context, STARVED, 7_000));
});

for (const [what, preloaded] of Object.entries({
  computes: "for (;;);",
  waits: "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);",
}))
  test(`a start that ${what} for ever fails`, async (context) => {
    await assert.rejects(start(context, preloaded, 300), /was not ready within 300 ms/);
  });

test("the resources of a dead monitor are not healthy while their cleanup lasts", async (context) => {
  const bench = new Workbench();
  const busy = bench.path("busy");
  context.after(() => (rmSync(busy, { force: true }), bench.close()));
  const node = await bench.host(1).start();
  await node.bringOnline(bench.online(bench.application("a", "sleep 1000")));
  writeFileSync(busy, "");
  noteRemainder(
    { directory: bench.directory, clusterId: bench.clusterId, node: 1, resource: "a" },
    { command: "/usr/bin/test", words: ["!", "-e", busy], environment: {}, limitMs: 60_000, goodCodes: [0] },
  );
  process.kill(node.monitorProcessId, "SIGKILL");
  const { state, status } = await until("a report", () => node.reports.find((one) => one.status?.checkFailed));
  // Any other state would let the role start elsewhere.
  assert.equal(state, "online");
  assert.match(status!.warning!.text, /its resource monitor has died/);
  assert.deepEqual(node.deaths, []);
  rmSync(busy);
  await until("the death is reported", () => node.deaths.length > 0);
});
