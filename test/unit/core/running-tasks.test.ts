import assert from "node:assert/strict";
import { test } from "node:test";
import { standing } from "../../../src/client/outcome.ts";
import * as core from "../../../src/core/index.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { Driver, ordersOf } from "./driver.ts";

/** A role with a program, and a task whose run is under way. */
function duringRun(): Driver {
  const driver = Driver.started(2);
  driver.role("db", { preferred: ["node1"], properties: { RestartThreshold: 0 } });
  const privateProperties = { Schedule: "@daily", CommandLine: "vacuum" };
  const type = "Scheduled Task";
  driver.do({ verb: "resource.create", name: "clean", group: "db", type, privateProperties, start: true });
  driver.step({
    kind: "report",
    from: driver.member(1),
    resource: core.describeResource(driver.state, "clean").id,
    generation: core.describeGroup(driver.state, "db").generation,
    effect: null,
    state: "online",
    reason: "",
    processId: null,
    status: { busy: true },
  });
  return driver;
}

function waits(driver: Driver): boolean {
  const { resource } = driver.orders.find((order) => order.resource.name === "clean")!;
  return core.letsRunFinish(driver.state, resource);
}

const PLANNED: readonly Command[] = [
  { verb: "group.move", group: "db", node: "node2" },
  { verb: "node.pause", node: "node1", drain: true },
  { verb: "group.offline", group: "db" },
];

for (const command of PLANNED)
  test(`${command.verb} waits for the run, and the rest of the role serves meanwhile`, () => {
    const driver = duringRun();
    assert.deepEqual(ordersOf(driver.command(command)), ["1 offline clean"]);
    assert.equal(waits(driver), true);
    const seen = { role: core.describeGroup(driver.state, "db"), resources: core.describeResources(driver.state) };
    assert.match(standing(seen, "offline", 0), /the run of 'clean' .* 'muster resource set clean WaitForRun=0' /);
    assert.deepEqual(ordersOf(driver.answer(driver.orders.shift()!)), ["1 offline db-program"]);
  });

test("a failover, a forced stop and the shutdown of a node do not wait", () => {
  const failed = duringRun();
  failed.fails("db-program");
  assert.equal(waits(failed), false);
  for (const command of [
    { verb: "group.offline", group: "db", ignoreLocked: true },
    { verb: "node.shutdown", node: "node1" },
  ] as const) {
    const driver = duringRun();
    assert.deepEqual(ordersOf(driver.command(command)).sort(), ["1 offline clean", "1 offline db-program"]);
    assert.equal(waits(driver), false);
  }
});

const URGENT: Readonly<Record<string, (driver: Driver) => unknown>> = {
  "its program fails": (driver) => driver.fails("db-program"),
  "its node shuts down": (driver) => driver.command({ verb: "node.shutdown", node: "node1" }),
};

for (const [name, happen] of Object.entries(URGENT))
  test(`a role that moves stops waiting for the run when ${name}`, () => {
    const driver = duringRun();
    driver.command({ verb: "group.move", group: "db", node: "node2" });
    // This order is not answered while the run continues.
    driver.orders.shift();
    happen(driver);
    assert.equal(driver.orders.filter(({ resource }) => resource.name === "clean").length, 1);
    assert.equal(waits(driver), false);
    driver.settle();
    assert.equal(driver.groupState("db"), "Online node2");
  });
