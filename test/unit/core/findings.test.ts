import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { EventCatalogue } from "../../../src/model/events.ts";
import type { NodeFinding } from "../../../src/model/findings.ts";
import { Driver } from "./driver.ts";

/** What a node finds wrong with itself is known on all. */

const CLOCK: NodeFinding = { code: "clock", text: "The clock of node2 is 40 s ahead.", command: null };
const DISK: NodeFinding = { code: "disk", text: "The disk of node2 does not answer.", command: "muster node drain n2" };

function reports(driver: Driver, node: number, ...findings: readonly NodeFinding[]): readonly number[] {
  return driver.step({ kind: "findings", from: driver.member(node), findings }).events.map(({ code }) => code);
}

function broken(driver: Driver): readonly string[] {
  return core.describeCluster(driver.state).health.broken.map(({ text }) => text);
}

test("each is an event when it comes and when it goes, and a line in between", () => {
  const driver = Driver.started(3);
  assert.deepEqual(reports(driver, 2, CLOCK), [EventCatalogue.NodeProblem.code]);
  assert.deepEqual(broken(driver), [CLOCK.text]);
  assert.equal(core.describeCluster(driver.state).health.level, "broken");
  assert.deepEqual(reports(driver, 2, { ...CLOCK, text: "The clock of node2 is 50 s ahead." }, DISK), [
    EventCatalogue.NodeProblem.code,
  ]);
  assert.deepEqual(reports(driver, 2), [EventCatalogue.NodeProblemOver.code, EventCatalogue.NodeProblemOver.code]);
  assert.deepEqual(broken(driver), []);
});

test("identical findings of several nodes are one line", () => {
  const driver = Driver.started(3);
  reports(driver, 1, DISK);
  reports(driver, 2, DISK);
  assert.deepEqual(broken(driver), [DISK.text]);
});

test("a node that is gone finds nothing; one that was restarted has found it until it reports again", () => {
  const driver = Driver.started(3);
  reports(driver, 2, CLOCK);
  reports(driver, 3, DISK);
  driver.down(3);
  driver.incarnations.set(2, 2);
  driver.view();
  assert.ok(broken(driver).includes(CLOCK.text));
  assert.ok(!broken(driver).includes(DISK.text));
  assert.deepEqual(reports(driver, 2), [EventCatalogue.NodeProblemOver.code]);
});

test("reports of a former incarnation are ignored", () => {
  const driver = Driver.started(2);
  const from = { node: 2, incarnation: 0 };
  assert.deepEqual(driver.step({ kind: "findings", from, findings: [CLOCK] }).events, []);
  assert.deepEqual(broken(driver), []);
});

test("roles leave a node that needs a reboot, unless they have no other node", () => {
  const driver = Driver.started(2);
  driver.role("web", { preferred: ["node1"] });
  driver.role("local", { possible: ["node1"] });
  assert.equal(driver.groupState("web"), "Online node1");
  const findings = [{ code: "reboot", text: "node1 needs a reboot.", command: null }] as const;
  driver.step({ kind: "findings", from: driver.member(1), findings });
  driver.settle();
  assert.deepEqual([driver.groupState("web"), driver.groupState("local")], ["Online node2", "Online node1"]);
});
