import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { Sight } from "../../../src/core/index.ts";
import type { Plan } from "../../../src/model/explanations.ts";
import { Driver } from "./driver.ts";

/** What a node shows that is in no active view: nothing that it cannot know. */

const LOST_MS = 300_000;

describe("a node without a majority", () => {
  let driver: Driver;
  beforeEach(() => {
    driver = Driver.started(3, true);
    for (const [role, node] of [
      ["web", "node2"],
      ["db", "node1"],
      ["idle", "node3"],
    ] as const) {
      driver.do({ verb: "group.create", name: role });
      driver.do({
        verb: "resource.create",
        name: `${role} app`,
        group: role,
        type: "Generic Application",
        privateProperties: { CommandLine: "sleep 1" },
      });
      driver.do({ verb: "group.online", group: role, node });
    }
    driver.do({ verb: "group.offline", group: "idle" });
  });

  /** What node1 shows after it has lost the two others. */
  function lose(changes: Partial<Sight> = {}): void {
    driver.state.sight = {
      self: 1,
      lostForMs: LOST_MS,
      heard: [1],
      runs: new Map(),
      waitsFor: [],
      isOnHold: false,
      ...changes,
    };
  }
  const role = (name: string) => core.describeRole(driver.state, name);
  const runs = (resource: string): Sight["runs"] =>
    new Map([[core.describeResource(driver.state, resource).id, "online"]]);

  test("in the active view all is the cluster's own knowledge", () => {
    assert.deepEqual([role("web").state, role("web").known], ["Online", null]);
    assert.equal(core.describeNode(driver.state, "node2").known, null);
    assert.equal(core.describeQuorum(driver.state).known, null);
  });

  test("with all nodes on one machine there is no network to check", () => {
    driver = Driver.started(3);
    lose();
    const [, first, ...rest] = core.describeQuorum(driver.state).sentences;
    assert.equal(first, "Start the missing nodes, in any order. Nothing is lost.");
    assert.doesNotMatch(rest.join(" "), /Otherwise|muster node start/);
  });

  test("it does not know how the others are, nor what they run", () => {
    lose();
    const known = (lastState: string) => ({ by: "node1", forMs: LOST_MS, lastState });
    const node = core.describeNode(driver.state, "node2");
    assert.deepEqual([node.state, node.known, node.reason.rule], ["StateUnknown", known("Up"), "no majority"]);
    const web = role("web");
    assert.deepEqual([web.state, web.known, web.ownerNode], ["StateUnknown", known("Online"), "node2"]);
    const app = core.describeResource(driver.state, "web app");
    assert.deepEqual([app.state, app.known, app.processId], ["StateUnknown", known("Online"), null]);
    // The majority partition may have started it.
    assert.deepEqual([role("idle").state, role("idle").known], ["StateUnknown", known("Offline")]);
    assert.equal(core.describeNode(driver.state, "node1").state, "Joining");
  });

  test("what it stopped itself is offline", () => {
    lose();
    assert.deepEqual([role("db").state, role("db").reason.rule], ["Offline", "no majority"]);
    assert.equal(core.describeResource(driver.state, "db app").state, "Offline");
  });

  test("what still runs here is reported by its monitor, even while the cluster is on hold", () => {
    lose({ runs: runs("db app") });
    assert.equal(role("db").state, "Online");
    lose({ runs: runs("db app"), isOnHold: true });
    assert.match(role("db").reason.text, /on hold/);
  });

  test("after a start of its service it knows the configuration alone", () => {
    driver.state = core.loadState(core.durableRows(driver.state));
    lose({ lostForMs: null });
    for (const name of ["web", "db"])
      assert.deepEqual([role(name).state, role(name).known?.lastState], ["StateUnknown", null]);
  });

  test("'why' promises nothing that depends on the others", () => {
    lose();
    const why = core.explainRole(driver.state, "web");
    assert.deepEqual([why.state, why.known?.by], ["StateUnknown", "node1"]);
    assert.deepEqual(new Set(why.nodes.map(({ obstacle }) => obstacle)), new Set(["noMajority"]));
    assert.equal(core.explainNode(driver.state, "node2").state, "StateUnknown");
    assert.equal(core.explainResource(driver.state, "web app").state, "StateUnknown");
  });

  test("votes that have changed since are not taken for a majority", () => {
    // By the votes of then two of three are enough; by those of now no view forms without node3.
    lose({ heard: [1, 2], waitsFor: [3] });
    const why = core.explainQuorum(driver.state);
    assert.equal(why.rule, "noMajority");
    assert.match(why.summary, /node3/);
    lose({ heard: [1, 2] });
    assert.equal(core.explainQuorum(driver.state).rule, "forming");
  });

  test("nodes that came back empty are named as such, and are not to be started", () => {
    lose({ heard: [1, 2, 3], waitsFor: [2, 3] });
    const why = core.explainQuorum(driver.state);
    assert.equal(why.rule, "noMajority");
    assert.match(why.summary, /node2, node3 came back with an empty database/);
    assert.match(why.whatWouldChangeIt.join(" "), /--force-quorum/);
    assert.doesNotMatch(why.whatWouldChangeIt.join(" "), /Nothing is lost|Start /);
    assert.equal(core.describeQuorum(driver.state).held, 1);
  });

  test("the votes: who is missing, and what to do", () => {
    lose();
    const quorum = core.describeQuorum(driver.state);
    assert.deepEqual([quorum.held, quorum.needed, quorum.survives], [1, 2, null]);
    assert.deepEqual(
      quorum.nodes.map(({ present }) => present),
      [true, false, false],
    );
    const why = core.explainQuorum(driver.state);
    assert.deepEqual([why.rule, why.command, why.canBeLost], ["noMajority", "muster node start node2 node3", []]);
    assert.ok(why.whatWouldChangeIt.some((line) => line.includes("--force-quorum --dry-run")));
  });

  test("a role on several nodes is not known as long as one of them is not", () => {
    driver.do({ verb: "group.create", name: "many", instances: 2 });
    driver.do({
      verb: "resource.create",
      name: "many app",
      group: "many",
      type: "Generic Application",
      privateProperties: { CommandLine: "sleep 1" },
    });
    driver.do({ verb: "group.online", group: "many" });
    assert.equal(role("many").state, "Online");
    lose();
    assert.deepEqual([role("many").state, role("many").known?.lastState], ["StateUnknown", "Online"]);
    assert.equal(core.describeRoleResource(driver.state, "many app").state, "StateUnknown");
  });

  test("no decision depends on it: a rehearsal is that of the state", () => {
    driver.do({ verb: "group.create", name: "many", instances: 2 });
    driver.do({ verb: "group.online", group: "many" });
    const lossOf = (): Omit<Plan, "notes"> => {
      const { notes, ...plan } = core.whatIf(driver.state, [{ what: "nodeDown", node: "node2" }]);
      // The answer states what it is based on.
      assert.equal(notes.length, driver.state.sight === null ? 0 : 1);
      return plan;
    };
    const plan = lossOf();
    const hash = core.stateHash(driver.state);
    lose();
    assert.deepEqual(lossOf(), plan);
    const dry = core.dryRun(driver.state, { verb: "group.move", group: "db", node: "node3" });
    assert.deepEqual(
      dry.plan?.moves.map(({ to }) => to),
      ["node3"],
    );
    assert.equal(core.stateHash(driver.state), hash);
    assert.equal(core.snapshot(core.fork(driver.state)), core.snapshot(driver.state));
  });
});
