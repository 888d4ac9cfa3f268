import assert from "node:assert/strict";
import { describe, test } from "node:test";
import ipaddr from "ipaddr.js";
import * as core from "../../../src/core/index.ts";
import { HEAD_START_MS } from "../../../src/model/fault-times.ts";
import { PRIORITIES } from "../../../src/model/properties/group.ts";
import { startWorkMs } from "../../../src/model/resource-types.ts";
import { newRole } from "../../../src/model/roles/new-role.ts";
import { Driver } from "./driver.ts";
import { Replicated } from "./replicated.ts";

/** A node with many roles is lost: the order of their starts, what `what-if` states, and the account afterwards. */

const DETECTION_MS = 1_100;
const WAIT_MS = 900;

/** Each role has two programs, of which the second needs the first. All run on node3. */
function fullNode(priorities: Readonly<Record<string, number>>, preferred = ["node3", "node1"]): Driver {
  const driver = Driver.started();
  driver.state.failoverWaits = {
    tokenMs: 500,
    detectionMs: 1_100,
    leaseMs: 900,
    freezeMs: 2_200,
    physicalFreezeMs: 1_250,
    permitMs: 7_200,
  };
  for (const [name, Priority] of Object.entries(priorities)) {
    driver.role(name, { preferred, online: false });
    driver.program(`${name}-second`, name, {}, undefined, `[${name}-program]`);
    driver.do({ verb: "group.set", group: name, properties: { Priority } });
    driver.do({ verb: "group.online", group: name });
  }
  return driver;
}

/** Returns when the takeover wait has elapsed. */
function loseOwner(driver: Driver, remarks: { detectionMs?: number } = { detectionMs: DETECTION_MS }): void {
  driver.up.delete(3);
  driver.epoch++;
  driver.index = -1;
  const holds = [{ node: 3, incarnation: 1, leaseMs: WAIT_MS, permitMs: WAIT_MS }];
  const members = [1, 2].map((node) => driver.member(node));
  driver.step({ kind: "view", members, learners: [], orderer: 1, holds, ...remarks });
  pass(driver, WAIT_MS);
}

function pass(driver: Driver, ms: number): void {
  driver.now += ms;
  driver.step({ kind: "due" });
}

function ordered({ orders }: Driver): string[] {
  return orders.map(({ resource }) => resource.name);
}

/** @returns the texts of the events that follow */
function answerAfter(driver: Driver, ms: number): string[] {
  driver.now += ms;
  return driver.orders.splice(0).flatMap((order) => driver.answer(order).events.map(({ text }) => text));
}

describe("the head start of a higher priority", () => {
  const { low, medium, high } = PRIORITIES;

  test("each priority starts when the one before it is online", () => {
    const driver = fullNode({ a: low, b: medium, c: medium, z: high });
    loseOwner(driver);
    const rounds: string[][] = [];
    for (; driver.orders.length > 0; answerAfter(driver, 10)) rounds.push(ordered(driver));
    assert.deepEqual(rounds, [
      ["z-program"],
      ["z-second"],
      ["b-program", "c-program"],
      ["b-second", "c-second"],
      ["a-program"],
      ["a-second"],
    ]);
    assert.ok(
      driver.state.dueDeadlines(Infinity).every(({ kind }) => kind !== "group"),
      "no deadline is left",
    );
  });

  test("a start that hangs delays the others only for the head start", () => {
    const driver = fullNode({ a: medium, z: high });
    loseOwner(driver);
    assert.match(core.describeResource(driver.state, "a-program").reason.text, /higher priority are starting/);
    const restored = driver.copy();
    pass(driver, HEAD_START_MS - 1);
    assert.deepEqual(ordered(driver), ["z-program"]);
    assert.equal(core.nextDeadline(driver.state), driver.now + 1);
    pass(driver, 1);
    assert.deepEqual(ordered(driver), ["z-program", "a-program"]);

    restored.command({ verb: "group.offline", group: "z" });
    assert.ok(ordered(restored).includes("a-program"), "a role that is stopped gives its head start up");
  });

  test("a start that fails passes the turn on", () => {
    const driver = fullNode({ a: medium, z: high });
    loseOwner(driver);
    driver.answer(driver.orders.shift()!, "failed");
    assert.ok(ordered(driver).includes("a-program"));
  });

  test("a replicated role keeps its head start while its replica is chosen, and has that in its account", () => {
    const cluster = Replicated.running(3);
    cluster.do({ verb: "group.set", group: "orders", properties: { Priority: high } });
    cluster.role("web", { preferred: ["node1"] });
    cluster.reports(3, { position: null });
    cluster.powerOff(1);
    assert.equal(cluster.resourceState("web-program"), "Offline");
    cluster.now += 200;
    cluster.reports(3, { position: 200 });
    assert.deepEqual([cluster.primary, cluster.resourceState("web-program")], ["node3", "Online"]);
    assert.deepEqual(core.describeRole(cluster.state, "orders").lastOutage?.phases, [{ phase: "election", ms: 200 }]);
  });

  test("a role with a higher priority that waits for a lower one does not block it", () => {
    const driver = fullNode({ a: low, z: high });
    driver.do({ verb: "group.set", group: "z", startsAfter: ["a"] });
    loseOwner(driver);
    assert.deepEqual(ordered(driver), ["a-program"]);
  });
});

describe("the account of an outage", () => {
  test("the event and the role have each phase, and the slowest starts", () => {
    const driver = fullNode({ a: PRIORITIES.medium, z: PRIORITIES.high });
    loseOwner(driver);
    const events = [100, 200, 300, 2_500].flatMap((ms) => answerAfter(driver, ms));
    const text =
      "The outage lasted about 5.1 s: an estimated 1.1 s to detect the loss of node3, 0.9 s for the takeover wait, " +
      "0.3 s waiting for other roles to start first, 2.8 s to start ('a-second' 2.5 s, 'a-program' 0.3 s).";
    assert.equal(events.at(-1), `Role 'a' is online on node1. ${text}`);
    const { lastOutage } = core.describeRole(driver.state, "a");
    assert.deepEqual([lastOutage?.text, lastOutage?.totalMs, lastOutage?.endedAtMs], [text, 5_100, driver.now]);
    assert.equal(core.describeRole(driver.state, "z").lastOutage?.totalMs, DETECTION_MS + WAIT_MS + 300);
  });

  test("nothing is estimated for a node that had not fallen silent", () => {
    const driver = fullNode({ a: PRIORITIES.medium });
    loseOwner(driver, {});
    driver.settle();
    assert.match(
      core.describeRole(driver.state, "a").lastOutage!.text,
      /^The outage lasted 0\.9 s after node3 had left:/,
    );
  });

  test("after a failed resource it begins with the decision, and includes the stop", () => {
    const driver = fullNode({ a: PRIORITIES.medium });
    driver.do({ verb: "resource.set", resource: "a-second", properties: { RestartThreshold: 0 } });
    driver.fails("a-second");
    while (driver.orders.length > 0) answerAfter(driver, 400);
    assert.match(
      core.describeRole(driver.state, "a").lastOutage!.text,
      /1\.2 s after the decision to fail over: 0\.4 s to stop it, 0\.8 s to start/,
    );
  });

  test("it is complete when all that is set to online is back", () => {
    const driver = fullNode({ a: PRIORITIES.medium });
    driver.do({ verb: "resource.offline", resource: "a-second" });
    driver.do({ verb: "resource.set", resource: "a-program", properties: { RestartThreshold: 0 } });
    driver.fails("a-program");
    while (driver.orders.length > 0) answerAfter(driver, 400);
    assert.equal(driver.groupState("a"), "PartialOnline node1");
    driver.wait(86_400_000);
    driver.do({ verb: "resource.online", resource: "a-second" });
    assert.equal(core.describeRole(driver.state, "a").lastOutage?.totalMs, 400);
  });

  test("a role with a resource that is set to offline has an account and its head start", () => {
    const driver = fullNode({ a: PRIORITIES.medium, z: PRIORITIES.high });
    driver.do({ verb: "resource.offline", resource: "z-second" });
    loseOwner(driver);
    assert.deepEqual(ordered(driver), ["z-program"]);
    answerAfter(driver, 100);
    assert.deepEqual(ordered(driver), ["a-program"]);
    assert.equal(core.describeRole(driver.state, "z").lastOutage?.totalMs, DETECTION_MS + WAIT_MS + 100);
  });

  test("the time on hold is named as such", () => {
    const driver = fullNode({ a: PRIORITIES.medium });
    driver.do({ verb: "group.set", group: "a", properties: { OnHold: 1 } });
    loseOwner(driver);
    driver.wait(600_000);
    driver.do({ verb: "group.set", group: "a", properties: { OnHold: 0 } });
    assert.match(core.describeRole(driver.state, "a").lastOutage!.text, /, 10 min on hold\.$/);
  });

  test("a move has none, and neither has a role that was stopped before it was back", () => {
    const driver = fullNode({ a: PRIORITIES.medium });
    loseOwner(driver);
    driver.do({ verb: "group.offline", group: "a" });
    driver.do({ verb: "group.online", group: "a" });
    driver.do({ verb: "group.move", group: "a", node: "node2" });
    assert.equal(driver.groupState("a"), "Online node2");
    assert.equal(core.describeRole(driver.state, "a").lastOutage, undefined);
  });
});

describe("what-if counts the roles that start together", () => {
  const roleMs = 2 * startWorkMs("Generic Application");
  const many = (count: number) => Object.fromEntries(Array.from({ length: count }, (_, at) => [`r${at}`, 2_000]));
  const outageOf = ({ state }: Driver, role: string) =>
    core.whatIf(state, [{ what: "nodeDown", node: "node3" }]).outages.find(({ group }) => group === role)!;
  const singleMs = outageOf(fullNode(many(1)), "r0").waitMs!;

  test("on each node that takes them", () => {
    const onOne = outageOf(fullNode(many(20)), "r0");
    assert.equal(onOne.waitMs, singleMs + 19 * roleMs);
    assert.match(onOne.text, /for 19 other roles that start before it or at the same time/);
    assert.equal(outageOf(fullNode(many(20), ["node3"]), "r0").waitMs, singleMs + 9 * roleMs);
  });

  test("and its events claim no measured outage", () => {
    const { events } = core.whatIf(fullNode(many(1)).state, [{ what: "nodeDown", node: "node3" }]);
    assert.match(events.at(-1)!.text, /^Role 'r0' is online on node\d\.$/);
  });

  test("and by their priority", () => {
    const driver = fullNode({ ...many(20), urgent: PRIORITIES.high });
    assert.equal(outageOf(driver, "urgent").waitMs, singleMs);
    assert.equal(outageOf(driver, "r0").waitMs, singleMs + 20 * roleMs);
  });
});

test("the report that a role's last resource is online does not check its node's adapters again", (context) => {
  const driver = Driver.started(3, true);
  const part = { word: "program", type: "Generic Application", privateProperties: { CommandLine: "x" } } as const;
  for (const command of newRole({ name: "web", addresses: ["10.0.0.70"], part, port: null })) driver.do(command);
  driver.command({ verb: "group.online", group: "web" });
  answerAfter(driver, 0);
  const parses = context.mock.method(ipaddr.IPv4, "parse");
  answerAfter(driver, 0);
  assert.deepEqual([driver.resourceState("web program"), parses.mock.callCount()], ["Online", 0]);
});
