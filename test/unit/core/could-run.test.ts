import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { callsPerson } from "../../../src/model/events.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { Driver } from "./driver.ts";

/** With default settings, a role that could run does not stay down. */

const SECOND = 1_000;
const MINUTE = 60 * SECOND;

/** Lets time pass while each start of a program fails on these nodes. @returns when each of those starts failed */
function waitBroken(driver: Driver, ms: number, nodes: readonly number[], name = "web-program"): number[] {
  const until = driver.now + ms;
  const times: number[] = [];
  for (;;) {
    for (let order = driver.orders.shift(); order !== undefined; order = driver.orders.shift()) {
      const fails = order.action === "online" && order.resource.name === name && nodes.includes(order.node);
      if (fails) times.push(driver.now);
      driver.answer(order, fails ? "failed" : undefined, fails ? "exit code 1" : "");
    }
    const deadline = core.nextDeadline(driver.state);
    if (deadline === null || deadline > until) break;
    driver.now = Math.max(driver.now, deadline);
    driver.step({ kind: "due" });
  }
  driver.now = until;
  return times;
}

function withWeb(nodes: number, properties: Record<string, number> = {}): Driver {
  const driver = Driver.started(nodes);
  driver.role("web", { preferred: ["node1"], properties });
  return driver;
}

function quarantine(driver: Driver, node: number): void {
  for (let count = 0; count < 3; count++) {
    driver.down(node);
    driver.settle();
    driver.up.add(node);
    const running = core.describeResources(driver.state).filter(({ state }) => state === "Online");
    driver.view({ inventories: false });
    for (const id of driver.up) {
      const own = running.filter(({ ownerNode }) => ownerNode === `node${id}`);
      const generationOf = (group: string): number => core.describeGroup(driver.state, group).generation;
      const item = { effect: null, state: "online", processId: null } as const;
      driver.inventory(
        id,
        own.map(({ id: resource, group }) => ({ ...item, resource, generation: generationOf(group) })),
      );
    }
    driver.settle();
    driver.followVotes();
  }
  assert.notEqual(core.describeNode(driver.state, `node${node}`).quarantinedUntil, null);
}

for (const nodes of [1, 2, 3])
  test(`after a fault of ten seconds on ${nodes} nodes, the role is back within ten more`, () => {
    const driver = withWeb(nodes);
    driver.fails("web-program");
    waitBroken(driver, 10 * SECOND, [1, 2, 3]);
    assert.match(driver.groupState("web"), /^Failed/);
    driver.wait(10 * SECOND);
    assert.match(driver.groupState("web"), /^Online/);
  });

for (const [nodes, properties] of [
  [1, {}],
  [3, {}],
  [3, { RestartAction: 1 }],
] as const)
  test(`attempts are at most five minutes apart: ${nodes} nodes, ${JSON.stringify(properties)}`, () => {
    const driver = withWeb(nodes, properties);
    driver.fails("web-program");
    const times = [...waitBroken(driver, 8 * 60 * MINUTE, [1, 2, 3]), driver.now];
    const longest = Math.max(...times.slice(1).map((time, index) => time - times[index]!));
    assert.ok(longest <= 5 * MINUTE && longest >= 4 * MINUTE, `${longest} ms`);
  });

test("a role that keeps failing calls a person once an hour, and again after a start by hand", () => {
  const driver = withWeb(3);
  let calls = 0;
  const step = driver.step.bind(driver);
  driver.step = (input) => {
    const result = step(input);
    calls += result.events.filter(({ code }) => callsPerson(code)).length;
    return result;
  };
  driver.fails("web-program");
  waitBroken(driver, 150 * MINUTE, [1, 2, 3]);
  assert.equal(calls, 3);
  driver.command({ verb: "group.online", group: "web" });
  waitBroken(driver, MINUTE, [1, 2, 3]);
  assert.equal(calls, 4);
});

/** A short fault has used up the failover, and has left the role on a node where it can never start. */
function strandedOnBrokenNode(prepare: (driver: Driver) => void = () => {}): Driver {
  const driver = withWeb(2);
  prepare(driver);
  driver.fails("web-program");
  waitBroken(driver, 10 * SECOND, [1, 2]);
  assert.equal(driver.groupState("web"), "Failed node2");
  waitBroken(driver, 10 * MINUTE, [2]);
  return driver;
}

test("a role that keeps failing on its last node is tried on the next one", () => {
  assert.equal(strandedOnBrokenNode().groupState("web"), "Online node1");
});

test("it stays if a FailoverThreshold was set, or if a part of it serves", () => {
  const limited = strandedOnBrokenNode((driver) =>
    driver.do({ verb: "group.set", group: "web", properties: { FailoverThreshold: 1 } }),
  );
  assert.equal(limited.groupState("web"), "Failed node2");
  const partial = strandedOnBrokenNode((driver) => {
    driver.program("other", "web");
    driver.do({ verb: "resource.online", resource: "other" });
  });
  assert.equal(partial.groupState("web"), "Failed node2");
  assert.equal(partial.resourceState("other"), "Online");
});

const REPAIRS: readonly Command[] = [
  { verb: "resource.set", resource: "web-program", privateProperties: { CommandLine: "repaired" } },
  { verb: "resource.set", resource: "web-program", properties: { PendingTimeout: 600_000 } },
  { verb: "resource.set", resource: "other", privateProperties: { CommandLine: "repaired" } },
  { verb: "resource.depend", resource: "web-program", dependency: "[other]" },
  { verb: "group.set", group: "web", properties: { Priority: 3000 } },
];

for (const command of REPAIRS)
  test(`a failed role is tried at once after ${JSON.stringify(command)}`, () => {
    const driver = withWeb(1);
    driver.program("other", "web");
    driver.do({ verb: "resource.online", resource: "other" });
    driver.fails("web-program");
    waitBroken(driver, 60 * MINUTE, [1]);
    assert.equal(driver.groupState("web"), "Failed node1");
    driver.do(command);
    assert.equal(driver.groupState("web"), "Online node1");
  });

test("a new name, the same value again and RestartAction=none start nothing", () => {
  const driver = withWeb(1);
  driver.fails("web-program");
  waitBroken(driver, 60 * MINUTE, [1]);
  driver.do({ verb: "resource.set", resource: "web-program", privateProperties: { CommandLine: "program" } });
  driver.do({ verb: "resource.set", resource: "web-program", name: "renamed" });
  driver.do({ verb: "resource.set", resource: "renamed", properties: { RestartAction: 0 } });
  assert.equal(driver.groupState("web"), "Failed node1");
});

test("a quarantined node takes a role whose only other node is lost", () => {
  const driver = Driver.started(3);
  quarantine(driver, 2);
  driver.role("web", { preferred: ["node2"], possible: ["node1", "node2"] });
  driver.role("other", { preferred: ["node2", "node1"] });
  assert.deepEqual([driver.groupState("web"), driver.groupState("other")], ["Online node1", "Online node1"]);
  driver.refused({ verb: "group.move", group: "web", node: "node2" }, "MUSTER_NODE_NOT_AVAILABLE");
  driver.down(1);
  driver.wait(MINUTE);
  driver.settle();
  assert.deepEqual([driver.groupState("web"), driver.groupState("other")], ["Online node2", "Online node3"]);
});

test("a quarantined node takes a role that has failed on its only other node", () => {
  const driver = Driver.started(3);
  quarantine(driver, 2);
  driver.role("web", { possible: ["node1", "node2"] });
  driver.fails("web-program");
  waitBroken(driver, 10 * SECOND, [1]);
  assert.equal(driver.groupState("web"), "Online node2");
});

test("a quarantined node that is ready comes before one that could not start the role", () => {
  const driver = Driver.started(3);
  quarantine(driver, 3);
  driver.role("web", { preferred: ["node1", "node2"] });
  const { id: resource } = core.describeResource(driver.state, "web-program");
  const digest = core.readinessDigestOf(driver.state.tables.resources.get(resource)!);
  const problems = [{ resource, digest, text: "it is not installed" }];
  driver.step({ kind: "readiness", from: driver.member(2), checked: driver.state.readinessDigest, problems });
  driver.fails("web-program");
  assert.equal(waitBroken(driver, 10 * SECOND, [1, 2]).length, 1, "only its restart on node1 fails");
  assert.equal(driver.groupState("web"), "Online node3");
});

function withFailback(): Driver {
  const driver = Driver.started(2);
  driver.role("web", { preferred: ["node2", "node1"] });
  driver.do({ verb: "group.set", group: "web", properties: { AutoFailbackType: 1, FailbackDelay: 30 } });
  return driver;
}

test("a follower fails back when the instance on its preferred node has been online for FailbackDelay", () => {
  const driver = withFailback();
  driver.do({ verb: "group.create", name: "proxy", instances: "all", preferredOwners: ["node2", "node1"] });
  driver.program("proxy-program", "proxy");
  driver.do({ verb: "group.online", group: "proxy" });
  driver.do({ verb: "affinity.create", name: "near", type: "SameNode", groups: ["web", "proxy"] });
  assert.equal(driver.groupState("web"), "Online node2");
  driver.fails("proxy-program");
  driver.settle();
  driver.wait(29 * SECOND);
  assert.equal(driver.groupState("web"), "Online node1");
  driver.wait(2 * SECOND);
  assert.equal(driver.groupState("web"), "Online node2");
});

test("a role fails back when its preferred node is ready for it again", () => {
  const driver = withFailback();
  const { id: resource } = core.describeResource(driver.state, "web-program");
  const digest = core.readinessDigestOf(driver.state.tables.resources.get(resource)!);
  const report = (...texts: string[]): void => {
    const problems = texts.map((text) => ({ resource, digest, text }));
    driver.step({ kind: "readiness", from: driver.member(2), checked: driver.state.readinessDigest, problems });
    driver.settle();
  };
  report("its program is missing");
  driver.fails("web-program");
  driver.settle();
  driver.wait(MINUTE);
  assert.equal(driver.groupState("web"), "Online node1");
  report();
  driver.wait(MINUTE);
  assert.equal(driver.groupState("web"), "Online node2");
});
