import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { StepResult } from "../../../src/core/index.ts";
import { EventCatalogue } from "../../../src/model/events.ts";
import type { ReportedStatus } from "../../../src/model/inputs.ts";
import { Driver, ordersOf } from "./driver.ts";

/** The role "db" on node1: "server" depends on "db-program". */
function cluster(): Driver {
  const driver = Driver.started(2);
  driver.role("db", { preferred: ["node1"], online: false });
  driver.program("server", "db", { RestartThreshold: 0 }, undefined, "[db-program]");
  driver.do({ verb: "group.online", group: "db" });
  return driver;
}

function report(driver: Driver, status: ReportedStatus): StepResult {
  return driver.step({
    kind: "report",
    from: driver.member(1),
    resource: core.describeResource(driver.state, "server").id,
    generation: core.describeGroup(driver.state, "db").generation,
    effect: null,
    state: "online",
    reason: "",
    processId: null,
    status,
  });
}

const codesOf = ({ events }: StepResult): number[] => events.map(({ code }) => code);

test("each failed check is one warning, and status shows it until the check passes", () => {
  const driver = cluster();
  const problems = (): string => core.describeCluster(driver.state).problems.join();
  const warning = { number: 1, source: "check", text: "no answer (1 of 3)" } as const;
  assert.deepEqual(codesOf(report(driver, { checkFailed: true, warning })), [EventCatalogue.HealthCheckFailed.code]);
  assert.deepEqual(codesOf(report(driver, { checkFailed: true, warning })), []);
  assert.match(problems(), /'server' of role db: .*no answer/);
  assert.deepEqual(codesOf(report(driver, { checkFailed: false, warning })), [EventCatalogue.HealthCheckPassed.code]);
  assert.equal(problems(), "");
  driver.do({ verb: "group.restart", group: "db" });
  assert.equal(report(driver, { checkFailed: true, warning }).events.length, 1, "a new monitor counts from 1");
});

test("what depends on a failed resource, or is deleted, is stopped in order", () => {
  assert.deepEqual(ordersOf(cluster().fails("db-program")), ["1 offline server"]);
  const deleted = cluster().command({ verb: "group.delete", group: "db", force: true });
  assert.deepEqual(ordersOf(deleted).sort(), ["1 offline db-program", "1 offline server"]);
});

test("a failure inside a resource waits for the release of a hold, and its provider waits for its stop", () => {
  const driver = cluster();
  driver.do({ verb: "group.hold", group: "db", isOnHold: true });
  assert.equal(core.heldResourcesOn(driver.state, 1).length, 2);
  assert.deepEqual(ordersOf(report(driver, { embeddedFailure: true })), []);
  assert.deepEqual(ordersOf(driver.command({ verb: "group.hold", group: "db", isOnHold: false })), [
    "1 offline server",
  ]);
  assert.deepEqual(core.heldResourcesOn(driver.state, 1), []);
  driver.settle();
  assert.equal(driver.groupState("db"), "Online node2");
});

test("a failure that an inventory reports first keeps its reason", () => {
  for (const found of [{ state: "failed" }, { state: "online", status: { embeddedFailure: true } }] as const) {
    const driver = cluster();
    const { generation } = core.describeGroup(driver.state, "db");
    const itemOf = (name: string) =>
      ({ resource: core.describeResource(driver.state, name).id, generation, effect: null, processId: null }) as const;
    const { events } = driver.inventory(1, [
      { ...itemOf("db-program"), state: "online" },
      { ...itemOf("server"), ...found, reason: "its port is closed." },
    ]);
    assert.match(events[0]!.text, /'server' failed.*: its port is closed\.$/);
  }
});

test("the memo of a resource is stored durably, and goes with the resource", () => {
  const driver = cluster();
  report(driver, { memo: "until noon" });
  assert.match(driver.configuration(), /until noon/);
  assert.deepEqual(report(driver, { memo: "until noon" }).requests, []);
  driver.do({ verb: "group.delete", group: "db", force: true });
  assert.doesNotMatch(driver.configuration(), /until noon/);
});

test("after a failed start, the next one looks for another holder again", () => {
  const driver = cluster();
  driver.do({ verb: "group.offline", group: "db" });
  const [first] = driver.command({ verb: "group.online", group: "db" }).effects;
  assert.equal(first?.handover, true);
  driver.answer(driver.orders.pop()!, "failed", "the address is in use");
  driver.now += 1_000;
  assert.deepEqual(
    driver.step({ kind: "due" }).effects.map(({ action, handover }) => [action, handover]),
    [["online", undefined]],
  );
  const { effects } = driver.answer(driver.orders.pop()!, "failed", "the address is in use");
  assert.deepEqual(
    effects.map(({ node, handover }) => [node, handover]),
    [[2, undefined]],
  );
});
