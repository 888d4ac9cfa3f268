import assert from "node:assert/strict";
import { test } from "node:test";
import { describeResource } from "../../../src/core/index.ts";
import type { LoadReport } from "../../../src/model/vms/load.ts";
import { hostUsage, processUsage } from "../../../src/platform/usage.ts";
import { LoadWatch } from "../../../src/service/checks/load-watch.ts";
import { Driver } from "../core/driver.ts";

test("a node reports its load only with machines, apart for guests, and again only when it changes", () => {
  const driver = Driver.started();
  const reports: LoadReport[] = [];
  let [nowMs, resource] = [0, ""];
  const watch = new LoadWatch({
    self: 1,
    inventory: () => [{ resource, generation: 1, state: "online", effect: null, processId: 7 }],
    report: (report) => {
      reports.push(report);
      driver.step({ kind: "load", from: driver.member(1), ...report });
    },
    system: {
      hostSize: () => ({ memoryMib: 8_192, processors: 4 }),
      hostUsage: () => ({ busyMs: 2 * nowMs, memoryMib: 3_000 }),
      processUsage: () => ({ busyMs: 1.5 * nowMs, memoryMib: 1_000 }),
    },
  });
  const pass = (seconds: number): void => {
    for (let second = 0; second < seconds; second++) watch.reconcile({ state: driver.state, nowMs: (nowMs += 1_000) });
  };
  pass(60);
  assert.equal(reports.length, 0);
  driver.do({ verb: "group.create", name: "web" });
  const privateProperties = { Uuid: "00000000-0000-0000-0000-000000000001", MachineType: "pc-q35-7.2" };
  driver.do({ verb: "resource.create", name: "vm", group: "web", type: "Virtual Machine", privateProperties });
  resource = describeResource(driver.state, "vm").id;
  pass(600);
  const size = { memoryMib: 8_192, processors: 4 };
  assert.deepEqual(reports, [
    { ...size, otherMemoryMib: 0, otherMillicores: 0, machines: {} },
    { ...size, otherMemoryMib: 2_000, otherMillicores: 500, machines: { [resource]: 1_500 } },
  ]);
});

test("the usage of a real process is a part of the machine's", () => {
  const [own, all] = [processUsage(process.pid)!, hostUsage()];
  assert.ok(own.busyMs > 0 && own.busyMs <= all.busyMs && own.memoryMib > 10 && own.memoryMib < all.memoryMib);
  assert.equal(processUsage(2 ** 30), null);
});
