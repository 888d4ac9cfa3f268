import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  clusterStartOutcome,
  holdOutcome,
  nodeOutcome,
  resourceOutcome,
  roleOutcome,
} from "../../../src/client/outcome.ts";
import type { Asked, Outcome } from "../../../src/client/outcome.ts";
import type { NodeAnswer } from "../../../src/client/queries.ts";
import * as core from "../../../src/core/index.ts";
import type { GroupView, HoldView, ResourceView } from "../../../src/model/views.ts";
import { Driver } from "../core/driver.ts";

/** What came of a command: one table for each kind of thing. */

const NOW_MS = new Date(2026, 4, 4, 16, 2, 0).getTime();
const driver = Driver.started(3);
driver.do({ verb: "group.create", name: "web" });
driver.do({
  verb: "resource.create",
  name: "app",
  group: "web",
  type: "Generic Application",
  privateProperties: { CommandLine: "app", StopTimeout: 30_000 },
});
driver.do({ verb: "group.online", group: "web", node: "node1" });
driver.wait(60_000);
driver.state.lookedAtMs = driver.now;

const web = core.describeRole(driver.state, "web");
const app = core.describeResource(driver.state, "app");
const node1: NodeAnswer = { ...core.describeNode(driver.state, "node1"), information: null };

const because = (rule: GroupView["reason"]["rule"], forMs = 60_000): GroupView["reason"] => ({
  ...web.reason,
  rule,
  forMs,
  text: "Because.",
});

type Row<View> = readonly [what: string, changes: Partial<View>, kind: Outcome["kind"], pattern?: RegExp];

describe("a role", () => {
  const online = { settled: "online", node: null } as const;
  const toNode3 = { settled: "moved", node: "node3" } as const;
  const elsewhere = { settled: "moved", node: null } as const;
  const offline = { settled: "offline", node: null } as const;
  const rows: readonly (readonly [Asked, ...Row<GroupView>])[] = [
    [online, "it runs", {}, "done", /web is online on node1/],
    [online, "it has failed", { state: "Failed", reason: because("failed") }, "failed", /Because/],
    [online, "no node can run it", { state: "Offline", ownerNode: null, reason: because("waiting") }, "pending"],
    [online, "it was stopped meanwhile", { state: "Offline", wantedState: "Offline" }, "instead", /offline/],
    [online, "the node that answers has lost its majority", { state: "StateUnknown" }, "pending"],
    [{ ...online, node: "node1" }, "it runs where it was asked to", {}, "done"],
    [{ ...online, node: "node2" }, "it runs elsewhere", {}, "instead", /not on node2.*online on node1/],
    [toNode3, "it is there", { ownerNode: "node3" }, "done", /online on node3/],
    [{ ...toNode3, node: "NODE3" }, "it is there, whatever the case of its name", { ownerNode: "node3" }, "done"],
    [toNode3, "it came back", {}, "instead", /not on node3.*online on node1/],
    [toNode3, "it goes on to yet another node", { ownerNode: "node3", movingTo: "node2" }, "pending"],
    [toNode3, "it has failed there", { ownerNode: "node3", state: "Failed" }, "failed"],
    [toNode3, "it is offline there, as before", { ownerNode: "node3", state: "Offline" }, "done", /offline on node3/],
    [toNode3, "it waits for a lock", { queuedMoveTo: "node3" }, "done", /queued/],
    [elsewhere, "it is on another node", { ownerNode: "node2" }, "done"],
    [elsewhere, "it is where it was", {}, "instead", /did not move/],
    [offline, "it is stopped", { state: "Offline" }, "done"],
    [offline, "it still ends", { state: "Pending" }, "pending"],
    [offline, "somebody has started it again", {}, "instead", /online again/],
  ];
  for (const [asked, what, changes, kind, pattern = /./] of rows)
    test(`${asked.settled}${asked.node === null ? "" : ` on ${asked.node}`}: ${what}`, () => {
      const outcome = roleOutcome(asked, ["node1"], { role: { ...web, ...changes }, resources: [app] }, NOW_MS);
      assert.equal(outcome.kind, kind, outcome.text);
      assert.match(outcome.text, pattern);
    });

  test("a role on several nodes is where its primary is", () => {
    const instance = { ...web.instances[0], state: "Online", reason: because("online") } as const;
    const instances: GroupView["instances"] = [
      { ...instance, name: "web#1", node: "node1", isPrimary: true },
      { ...instance, name: "web#2", node: "node3", isPrimary: false },
    ];
    const role: GroupView = { ...web, instances };
    assert.equal(roleOutcome(toNode3, ["node1"], { role, resources: [] }).kind, "instead");
    assert.equal(roleOutcome(elsewhere, ["node3"], { role, resources: [] }).kind, "done");
  });

  test("work in progress is reported with the time limit of the attempt", () => {
    const role: GroupView = { ...web, state: "Pending", movingTo: "node3" };
    const ending: ResourceView = { ...app, state: "OfflinePending", reason: because("moving", 20_000) };
    const { kind, text } = roleOutcome(toNode3, ["node1"], { role, resources: [ending] }, NOW_MS);
    assert.equal(kind, "pending");
    assert.match(text, /moving from node1 to node3: it waits for 'app' to stop, at most until 16:02:10/);
  });

  test("a program that nothing asks has to live for a moment before it counts", () => {
    const young: ResourceView = { ...app, processId: 1, reason: because("online", 100) };
    const check = (one: ResourceView): string => roleOutcome(online, [], { role: web, resources: [one] }).kind;
    assert.equal(check(young), "pending");
    assert.equal(check({ ...young, reason: because("online", 2_000) }), "done");
    const asked = { ...young, privateProperties: { ...young.privateProperties, HealthCheckUrl: "http://:80/" } };
    assert.equal(check(asked), "pending", "one answer is not enough");
    const answering = { ...asked, reason: because("online", 600) };
    assert.equal(check(answering), "done");
    assert.equal(check({ ...answering, failures: { ...app.failures, count: 1 } }), "pending");
  });

  test("a start or restart has not succeeded if any instance has failed, although the first one runs", () => {
    const instances: GroupView["instances"] = [
      { name: "web#1", node: "node1", isPrimary: true, state: "Online", reason: because("online") },
      { name: "web#2", node: "node3", isPrimary: false, state: "Failed", reason: because("failed") },
    ];
    const role: GroupView = { ...web, state: "PartialOnline", reason: because("partial"), instances };
    const { kind, text } = roleOutcome({ ...online, isRestart: true }, [], { role, resources: [app] });
    assert.deepEqual([kind, text.includes("'web#2' has failed")], ["instead", true]);
  });

  test("the rest of a role works, and one resource never has", () => {
    const role: GroupView = { ...web, state: "PartialOnline", reason: because("partial") };
    const broken: ResourceView = { ...app, name: "extra", state: "Failed" };
    const { kind, text } = roleOutcome(online, [], { role, resources: [app, broken] });
    assert.deepEqual([kind, text.includes("'extra' has failed")], ["instead", true]);
  });
});

describe("a resource", () => {
  const rows: readonly (readonly ["online" | "offline", boolean, ...Row<ResourceView>])[] = [
    ["online", false, "it runs", {}, "done", /online on node1/],
    ["online", false, "it is about to be restarted", { reason: because("restart") }, "pending"],
    ["online", false, "it has failed", { state: "Failed", reason: because("failed") }, "failed"],
    ["online", true, "it has failed, and its role goes to another node", { state: "Failed" }, "pending"],
    ["online", false, "it was stopped meanwhile", { state: "Offline", wantedState: "Offline" }, "instead"],
    ["offline", false, "it is stopped", { state: "Offline" }, "done"],
    ["offline", false, "it still ends", { state: "OfflinePending", reason: because("offline", 0) }, "pending", /until/],
  ];
  for (const [settled, moves, what, changes, kind, pattern = /./] of rows)
    test(`${settled}: ${what}`, () => {
      const outcome = resourceOutcome(settled, { ...app, ...changes }, moves, NOW_MS);
      assert.equal(outcome.kind, kind, outcome.text);
      assert.match(outcome.text, pattern);
    });
});

describe("a node", () => {
  const paused = { state: "Paused", drainStatus: "Completed", groups: [] } as const;
  const rows: readonly (readonly ["drained" | "broughtBack" | "mayStop", ...Row<NodeAnswer>])[] = [
    ["drained", "its roles have left", paused, "done"],
    ["drained", "they are leaving", { ...paused, drainStatus: "InProgress", groups: ["web"] }, "pending", /web/],
    ["drained", "one could not", { ...paused, drainStatus: "Failed", groups: ["web"] }, "instead", /not drained.*web/],
    ["drained", "somebody has resumed it", { drainStatus: "NotInitiated" }, "instead"],
    ["drained", "it went down meanwhile", { state: "Down" }, "done"],
    ["broughtBack", "all are back", { failbackStatus: "Completed" }, "done"],
    ["broughtBack", "they are on their way", { failbackStatus: "InProgress" }, "pending"],
    ["broughtBack", "one did not come", { failbackStatus: "Failed" }, "instead"],
    ["mayStop", "nothing is left", { mayStop: true }, "done"],
    ["mayStop", "it still has a role", { groups: ["web"] }, "pending", /web/],
  ];
  for (const [settled, what, changes, kind, pattern = /^/] of rows)
    test(`${settled}: ${what}`, () => {
      const outcome = nodeOutcome(settled, { ...node1, ...changes }, [], NOW_MS);
      assert.equal(outcome.kind, kind, outcome.text);
      assert.match(outcome.text, pattern);
    });

  test("one period separates the roles that it still has", () => {
    const left = { role: { ...web, reason: because("waiting") }, resources: [] };
    const draining = { ...node1, drainStatus: "InProgress" } as const;
    assert.match(nodeOutcome("drained", draining, [left, left], NOW_MS).text, /Because\. web /);
  });
});

test("the cluster's hold", () => {
  const hold: HoldView = { sinceWallMs: 0, why: "", phase: "lasting", leftMs: null, unheard: [] };
  const kinds = [hold, { ...hold, phase: "beginning" as const }, null].map((one) => holdOutcome({ hold: one }).kind);
  assert.deepEqual(kinds, ["done", "pending", "instead"]);
});

test("cluster start is done when a role is online but for a resource that was stopped on purpose", () => {
  const partial: GroupView = { ...web, state: "PartialOnline", reason: because("partial") };
  assert.equal(clusterStartOutcome([partial]).kind, "done");
  assert.equal(clusterStartOutcome([{ ...web, state: "Failed", reason: because("failed") }]).kind, "instead");
});
