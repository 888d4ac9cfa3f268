import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { FindingsReport } from "../../../src/consensus/node/findings-report.ts";
import { describeGroup, describeHealth } from "../../../src/core/index.ts";
import { monotonicMs } from "../../../src/platform/clock.ts";
import { KeptTable } from "../../../src/platform/network/kept-table.ts";
import { createControllers } from "../../../src/service/background-tasks.ts";
import { nextTimeOf } from "../../../src/service/backups/schedule.ts";
import type { Controller } from "../../../src/service/controllers/contract.ts";
import { HUNG_MS } from "../../../src/service/controllers/runner.ts";
import { DomainKeeper } from "../../../src/service/domain/keeper.ts";
import { Downtimes } from "../../../src/service/events/downtimes.ts";
import { UpdateKeeper } from "../../../src/service/updates/keeper.ts";
import { Sampler } from "../../../src/service/usage/sampler.ts";
import { until } from "../../support/until.ts";
import { ControllerBench } from "./controller-bench.ts";

/** Every controller of a node, with the real runner, report and core. The lab has a test with real roles. */

const FAULTS: Readonly<Record<string, (repaired: Promise<void>) => Promise<void>>> = {
  throws: () => assert.fail("planted"),
  rejects: () => Promise.reject(new Error("planted")),
  hangs: (repaired) => repaired,
};

const RECORD_DIRECTORY = mkdtempSync(join(tmpdir(), "muster-controllers-"));
after(() => rmSync(RECORD_DIRECTORY, { recursive: true }));

/** Those of a node on its own machine, where nothing runs and reports get lost. */
function controllersOf({ node, driver, tasks, log, replica }: ControllerBench): readonly Controller[] {
  const directory = "/nonexistent";
  const configuration = { clusterId: "test" };
  const service = { directory, configuration, nodeName: "node1", status: replica.status, state: () => driver.state };
  const ignore = (): void => undefined;
  const options = {
    ...service,
    node: { id: 1, name: "node1" },
    engines: { ports: { heartbeats: 3343, datagrams: 3344 } },
    types: () => null,
    alerts: { findings: () => [] },
    history: { findings: () => [], downtimes: new Downtimes(RECORD_DIRECTORY, { askOthers: async () => [] }) },
    tasks,
    log,
    lasting: [
      new DomainKeeper(service as never),
      new UpdateKeeper({ service: service as never, self: () => 1, incarnation: () => null, log }),
      new Sampler({ node: "node1", ...configuration, directory, running: () => null }),
    ],
  };
  const incarnation = {
    member: driver.member(1),
    node: { ...node, reportReadiness: ignore, reportCopies: ignore, reportRoutes: ignore, clusterNowMs: () => 0 },
    engine: {},
    monitor: { inventory: () => [], examine: async () => null },
    lease: { failoverWaits: { tokenMs: 500, detectionMs: 1_000 } },
  };
  return createControllers(options as never, incarnation as never, { paths: [], pairs: () => [] } as never).all;
}

const NAMES = controllersOf(new ControllerBench()).map(({ name }) => name);

test("each controller has a name of its own", () => assert.equal(new Set(NAMES).size, NAMES.length));

for (const name of NAMES)
  test(`status names '${name}' while it throws, rejects or hangs, and no role is restarted`, async (t) => {
    const bench = new ControllerBench();
    const { driver } = bench;
    // A fraction is rounded when the sum passes a power of two, so that a step of HUNG_MS can be too short.
    bench.nowMs = Math.ceil(monotonicMs());
    driver.role("web");
    // The nftables of this machine need root, and are not the test's.
    t.mock.method(KeptTable.prototype, "set", () => undefined);
    const controller = controllersOf(bench).find((one) => one.name === name)!;
    bench.restart([controller]);
    t.after(() => bench.controllers.close());
    const report = new FindingsReport({
      self: driver.member(1),
      status: () => bench.replica.status,
      state: () => driver.state,
      found: () => bench.findings(),
      submit: (input) => driver.step(input),
    });
    const isNamed = async (): Promise<boolean> => {
      for (const ms of [controller.everyMs + HUNG_MS, HUNG_MS]) await bench.after(ms);
      for (const ms of [0, 20_000]) report.tick((bench.nowMs += ms));
      return JSON.stringify(describeHealth(driver.state, null)).includes(`'${name}' does not work on node1`);
    };
    const passEnded = () => until("the pass has ended", () => bench.tasks.runningPasses.size === 0);
    for (const [fault, does] of Object.entries(FAULTS)) {
      const repair = Promise.withResolvers<void>();
      const { mock } = t.mock.method(controller, "reconcile", () => does(repair.promise));
      assert.ok(await isNamed(), `it ${fault}`);
      mock.restore();
      repair.resolve();
      await passEnded();
      await bench.after(HUNG_MS);
      await passEnded();
      for (const ms of [0, 20_000]) report.tick((bench.nowMs += ms));
      assert.doesNotMatch(JSON.stringify(describeHealth(driver.state, null)), /background task/);
      assert.deepEqual([driver.orders, describeGroup(driver.state, "web").state], [[], "Online"]);
    }
  });

test("a backup is due once on each day on which the clocks change", () => {
  const after = (time: string): string =>
    new Date(nextTimeOf({ at: ["02:30"] }, Date.parse(time), "Europe/Berlin")).toISOString().slice(0, 16);
  assert.deepEqual(["2027-03-27T23:00Z", "2027-03-28T01:00Z", "2027-10-30T23:00Z", "2027-10-31T00:30Z"].map(after), [
    "2027-03-28T01:00",
    "2027-03-29T00:30",
    "2027-10-31T00:30",
    "2027-11-01T01:30",
  ]);
});
