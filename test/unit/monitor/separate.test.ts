import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { killProcess } from "../../../src/monitor/processes/role-processes.ts";
import { monotonicMs, sleepMs } from "../../../src/platform/clock.ts";
import { readProcess } from "../../../src/platform/process-table.ts";
import { until } from "../../support/until.ts";
import type { TestHost } from "./helpers.ts";
import { Workbench, runs, untilGone } from "./helpers.ts";
import { ServiceProcess } from "./service.ts";

/** Beside its program, a type that breaks its monitor when a file specifies how. */
const BRITTLE = (name: string): string => `
import { existsSync } from "node:fs";
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
export default {
  name: "${name}",
  properties: { LooksAlivePollInterval: 50, IsAlivePollInterval: 3_600_000 },
  privateProperties: [{ name: "Trouble", type: "string", default: "/nowhere", description: "Path." }],
  online(context) { context.spawn("sleep", ["1000"]); },
  async looksAlive({ values }) {
    await sleep(5);
    if (existsSync(values.Trouble + ".exit")) process.exit(3);
    if (existsSync(values.Trouble + ".loop")) for (;;);
    if (existsSync(values.Trouble + ".throw")) setTimeout(() => { throw new Error("a timer of mine"); });
    return true;
  },
};`;

describe("separate monitors", () => {
  let bench: Workbench;
  let node: TestHost;
  before(async () => {
    bench = new Workbench();
    const types = bench.path("types");
    mkdirSync(types);
    for (const name of ["Brittle", "Sound"]) writeFileSync(`${types}/${name}.mjs`, BRITTLE(name));
    node = await bench.host(1, { resourceTypeDirectory: types, hangTimeoutMs: 1_500, idleMs: 250 }).start();
  });
  after(() => bench.close());

  const resource = (id: string, type: string, properties: PropertyBag = {}): ResourceRecord => ({
    ...bench.application(id, "", {}, properties),
    type,
    privateProperties: { Trouble: bench.path(id) },
  });

  for (const trouble of ["exit", "loop", "throw"])
    test(`a type that breaks (${trouble}) stops no other resource, and is identified as the cause`, async () => {
      const healthy = await Promise.all([
        node.bringOnline(bench.online(bench.application(`h-${trouble}`, "sleep 1000"))),
        node.bringOnline(bench.online(resource(`s-${trouble}`, "Sound"))),
      ]);
      // Never in a call when the other one breaks: then they could not be distinguished.
      const quiet = resource(`c-${trouble}`, "Brittle", { LooksAlivePollInterval: 3_600_000 });
      const companion = await node.bringOnline(bench.online(quiet));
      const broken = await node.bringOnline(bench.online(resource(`b-${trouble}`, "Brittle")));
      const deaths = node.deaths.length;
      const common = node.monitorProcessId;
      writeFileSync(bench.path(`b-${trouble}.${trouble}`), "");
      await until("the death", () => node.deaths.length > deaths);
      assert.ok(!runs(broken.processId ?? 0) && !runs(companion.processId ?? 0));
      assert.deepEqual(node.losses.at(-1)?.blamed, [
        { resource: `b-${trouble}`, what: `looksAlive of 'Application b-${trouble}'` },
      ]);
      for (const { processId, resource: id } of healthy) {
        assert.ok(runs(processId ?? 0), `${id} runs on`);
        assert.equal(node.reports.filter((report) => report.resource === id && report.state === "online").length, 1);
        assert.equal(node.host.inventory().find((item) => item.resource === id)?.state, "online");
      }
      assert.equal(node.monitorProcessId, common);
    });

  test("SeparateMonitor: from its next start on, a resource has a monitor of its own, while it needs one", async () => {
    const together = await node.bringOnline(bench.online(bench.application("p1", "sleep 1000")));
    const record = bench.application("p1", "sleep 1000", {}, { SeparateMonitor: 1 });
    node.host.send({ kind: "update", resource: record });
    const still = await node.bringOnline(bench.online(record));
    assert.equal(still.processId, together.processId, "what runs is left alone");
    node.host.send({ kind: "offline", effect: bench.effect(), generation: 1, resource: "p1", reason: "test" });
    await node.reaches("p1", "offline");
    const own = await node.bringOnline(bench.online(record));
    const monitor = readProcess(own.processId!)!.parent;
    const before = node.host.processIds();
    assert.notEqual(monitor, node.monitorProcessId);
    assert.ok(node.host.processIds().includes(monitor));
    const bystander = await node.bringOnline(bench.online(bench.application("p2", "sleep 1000")));
    killProcess(monitor);
    await untilGone(own.processId!);
    await until("the death", () => node.losses.at(-1)?.lost.some((item) => item.resource === "p1"));
    assert.deepEqual(node.losses.at(-1)?.blamed, [], "it has its own already");
    assert.ok(runs(bystander.processId ?? 0));
    const next = await until("its next monitor", () => node.host.processIds().find((id) => !before.includes(id)));
    await untilGone(next);
    await node.bringOnline(bench.online(record, 2));
  });

  test("without a permit the programs of all monitors end", async () => {
    const all = await Promise.all([
      node.bringOnline(bench.online(bench.application("e1", "sleep 1000"), 3)),
      node.bringOnline(bench.online(bench.application("e2", "sleep 1000", {}, { SeparateMonitor: 1 }), 3)),
      node.bringOnline(bench.online(resource("e3", "Sound"), 3)),
    ]);
    node.host.send({ kind: "permit", untilMs: monotonicMs() + 300 });
    await sleepMs(200);
    assert.ok(all.every(({ processId }) => runs(processId ?? 0)));
    await Promise.all(all.map(({ processId }) => untilGone(processId ?? 0)));
    // One that is started afterwards knows it, too.
    const late = bench.online(bench.application("e4", "sleep 1000", {}, { SeparateMonitor: 1 }), 3);
    node.host.send(late);
    assert.match((await node.reaches("e4", "failed", late.effect)).reason, /no valid permit/);
    node.host.send({ kind: "offline", effect: bench.effect(), generation: 3, resource: "e4", reason: "test" });
  });

  test("calls are counted, also those of monitors that are gone", async () => {
    const figures = (type: string, entry: string): number[] | undefined => {
      const found = node.host.callFigures().find((one) => one.type === type && one.entry === entry);
      return found && [found.calls, found.failed, found.late];
    };
    await until("the common one to tell", () => figures("Generic Application", "online"));
    node.host.send({ kind: "permit", untilMs: monotonicMs() + 3_600_000 });
    // Its monitor is no longer needed before it would have reported by itself.
    await node.bringOnline(bench.online(resource("f1", "Sound", { SeparateMonitor: 1 }), 4));
    node.host.send({ kind: "offline", effect: bench.effect(), generation: 4, resource: "f1", reason: "test" });
    await until("the others to end", () => node.host.processIds().length === 1);
    // A monitor leaves that list when it is asked to exit, which is before its last message.
    await until("its last word", () => (figures("Sound", "online")?.[0] ?? 0) >= 5);
    assert.deepEqual(figures("Sound", "online"), [5, 0, 0]);
  });
});

test("kill -9 of the service: every monitor stops what it runs, and no record of them remains", async () => {
  const bench = new Workbench();
  const service = await new ServiceProcess(bench.hostOptions(1)).started();
  try {
    const properties = { SeparateMonitor: 1 };
    const one = await service.online(bench.online(bench.application("k1", "sleep 1000")));
    const two = await service.online(bench.online(bench.application("k2", "sleep 1000", {}, properties)));
    assert.equal(readdirSync(bench.path("monitors")).length, 1);
    killProcess(service.processId);
    await Promise.all([untilGone(one), untilGone(two)]);
    await until("all to be gone", () => bench.processes().length === 0);
    assert.deepEqual(existsSync(bench.path("monitors")) ? readdirSync(bench.path("monitors")) : [], []);
  } finally {
    await service.end();
    await bench.close();
  }
});
