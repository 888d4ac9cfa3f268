import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { copiesOnNode, describeGroup } from "../../../src/core/index.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { readProcess } from "../../../src/platform/process-table.ts";
import { overdueCopyChecks, UnitWatch } from "../../../src/service/checks/unit-watch.ts";
import { Driver } from "../core/driver.ts";
import { ControllerBench } from "./controller-bench.ts";

/** A cluster of two nodes, with the watch of node2 on a systemd that the test simulates. */
class Bench {
  readonly driver = Driver.started(2);
  readonly running = new Set<string>();
  readonly asked: [string, boolean][] = [];
  isLosingReports = false;
  isSystemdSilent = false;
  watch = this.newWatch();
  readonly runner = new ControllerBench([this.watch], this.driver);

  newWatch(): UnitWatch {
    const { driver, running } = this;
    return new UnitWatch({
      self: { id: 2, name: "node2" },
      state: () => driver.state,
      sharesHost: false,
      report: (copies) => this.isLosingReports || driver.step({ kind: "copies", from: driver.member(2), ...copies }),
      inspect: async (unit, stops) => {
        if (this.isSystemdSilent) throw new Error("no answer");
        this.asked.push([unit, stops]);
        if (!running.has(unit)) return { units: [unit], running: [], beside: null };
        const stop = [["systemctl", "stop", unit]];
        const beside = { text: `${unit} runs without the cluster`, commands: stop, halves: { disable: [], stop } };
        return { units: [unit], running: [unit], beside };
      },
      run: async (args) => void running.delete(args.at(-1)!),
    });
  }

  service(name: string, more: PropertyBag = {}, possibleOwners?: string[]): void {
    this.driver.do({ verb: "group.create", name, preferredOwners: ["node1"] });
    const privateProperties = { ServiceName: name, ...more };
    const resource = { name: `${name} unit`, group: name, type: "Generic Service", privateProperties };
    this.driver.do({ verb: "resource.create", ...resource, ...(possibleOwners && { possibleOwners }) });
  }

  async tick(nowMs: number): Promise<void> {
    this.runner.controllers.onEntry();
    await this.runner.after(nowMs - this.runner.nowMs);
    this.driver.settle();
  }

  stateOf(role: string): string {
    return describeGroup(this.driver.state, role).state;
  }
}

test("a service that runs without the cluster is named, on nodes that may run it", async () => {
  const bench = new Bench();
  const { watch, asked } = bench;
  bench.service("web");
  bench.service("elsewhere", {}, ["node1"]);
  bench.service("cache", { StopOtherCopies: 1 });
  await bench.tick(0);
  assert.deepEqual(asked.toSorted(), [
    ["cache.service", true],
    ["web.service", false],
  ]);
  bench.running.add("web.service");
  await bench.tick(1_000);
  assert.equal(asked.length, 2, "not more often than needed");
  bench.driver.do({ verb: "group.hold", group: "cache", isOnHold: true });
  await bench.tick(30_000);
  assert.equal(watch.problem, "On node2, web.service runs without the cluster.");
  assert.ok(!asked.slice(2).some(([, stops]) => stops), "nothing is stopped on hold");

  const fixed = { node: "node2", commands: ["systemctl stop web.service"], problems: [] };
  assert.deepEqual(await watch.fix({ units: [], dryRun: true }), fixed);
  assert.equal(bench.running.size, 1, "a dry run changes nothing");
  assert.deepEqual(await watch.fix({ units: ["cache"], dryRun: false }), fixed);
  await bench.tick(30_001);
  assert.equal(watch.problem, "", "it looks again at once");
});

test("a start on another node waits for a new look, and a lost answer is repeated", async () => {
  const bench = new Bench();
  bench.service("web");
  await bench.tick(0);
  bench.running.add("web.service");
  bench.isLosingReports = true;
  bench.driver.do({ verb: "group.online", group: "web" });
  await bench.tick(1);
  assert.match(describeGroup(bench.driver.state, "web").reason.text, /waits for node2 to confirm/);
  bench.isLosingReports = false;
  await bench.tick(2_000);
  assert.match(describeGroup(bench.driver.state, "web").reason.text, /\(web\.service\) runs on node2/);

  bench.watch = bench.newWatch();
  bench.runner.restart([bench.watch]);
  bench.isSystemdSilent = true;
  await bench.tick(3_000);
  assert.equal(copiesOnNode(bench.driver.state, 2).length, 1, "a restarted service that cannot look keeps the copy");
  bench.isSystemdSilent = false;
  bench.running.clear();
  await bench.tick(5_000);
  await bench.tick(5_001);
  assert.equal(bench.stateOf("web"), "Online");
});

for (const hasCopy of [false, true])
  test(`a start goes by the last report of a node whose check is broken (a copy was known: ${hasCopy})`, async () => {
    const bench = new Bench();
    const { driver } = bench;
    bench.service("web");
    if (hasCopy) bench.running.add("web.service");
    await bench.tick(0);
    bench.runner.restart([
      overdueCopyChecks({
        self: { id: 2, name: "node2" },
        report: (copies) => driver.step({ kind: "copies", from: driver.member(2), ...copies }),
      }),
    ]);
    driver.do({ verb: "group.online", group: "web" });
    for (const nowMs of [1, 20_000]) await bench.tick(nowMs);
    assert.equal(bench.stateOf("web"), "Pending");
    await bench.tick(30_000);
    assert.equal(bench.stateOf("web"), hasCopy ? "Pending" : "Online");
  });

test("a process that was reported as a copy is stopped by a fix, and the role starts", async (t) => {
  const bench = new Bench();
  const { driver } = bench;
  const child = spawn("sleep", ["999"]);
  t.after(() => child.kill("SIGKILL"));
  driver.role("web", { preferred: ["node2"], online: false });
  driver.command({ verb: "group.online", group: "web" });
  const { id: effect, resource, generation } = driver.orders.shift()!;
  const copy = { processId: child.pid!, startTicks: readProcess(child.pid!)!.startTicks };
  const failure = { resource: resource.id, generation, effect, reason: "address in use", processId: null, copy };
  driver.step({ kind: "report", from: driver.member(2), state: "failed", ...failure });
  await bench.tick(0);
  assert.equal(bench.stateOf("web"), "Pending");
  const exited = once(child, "exit");
  assert.deepEqual((await bench.watch.fix({ units: [], dryRun: false })).commands, [`kill -s TERM ${child.pid}`]);
  await exited;
  await bench.tick(1);
  assert.equal(bench.stateOf("web"), "Online");
});
