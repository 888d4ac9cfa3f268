import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import * as core from "../../../src/core/index.ts";
import type { Command } from "../../../src/model/inputs.ts";
import type { Examined, Proposal } from "../../../src/monitor/examine.ts";
import { ReadinessWatch } from "../../../src/service/checks/readiness-watch.ts";
import { Driver } from "../core/driver.ts";

/** Node 1 of a cluster with the real core, a clock that the test moves, and a monitor that answers as scripted. */
class Watched {
  readonly driver = Driver.started(1);
  /** By command line; absent = no problem. */
  readonly answers = new Map<string, Examined>();
  readonly asked: Proposal[] = [];
  readonly watch: ReadinessWatch;
  reports = 0;
  isLosingReports = false;
  #nowMs = 0;
  readonly #t: TestContext;

  constructor(t: TestContext) {
    this.#t = t;
    t.mock.timers.enable({ apis: ["setTimeout"] });
    this.watch = new ReadinessWatch({
      guard: (action) => void action(),
      self: this.driver.member(1),
      state: () => this.driver.state,
      examine: async (proposal) => {
        this.asked.push(proposal);
        const line = String(proposal.privateProperties["CommandLine"]);
        return this.answers.has(line) ? this.answers.get(line) : null;
      },
      mayRunHere: () => false,
      valuesOf: (resource) => resource.privateProperties,
      report: (report) => {
        this.reports++;
        if (!this.isLosingReports) this.driver.step({ kind: "readiness", from: this.driver.member(1), ...report });
      },
      nowMs: () => this.#nowMs,
    });
  }

  add(name: string, more: Partial<Extract<Command, { verb: "resource.create" }>> = {}): void {
    if (more.group === undefined) this.driver.do({ verb: "group.create", name });
    const privateProperties = { CommandLine: name };
    this.driver.do({
      verb: "resource.create",
      name,
      group: name,
      type: "Generic Application",
      privateProperties,
      ...more,
    });
  }

  async pass(seconds: number): Promise<void> {
    for (let step = 0; step < 4 * seconds; step++) {
      this.watch.tick(this.#nowMs);
      await nextTurn();
      this.#nowMs += 250;
      this.#t.mock.timers.tick(250);
      await nextTurn();
    }
  }

  get shown(): { readonly isChecked: boolean; readonly problems: readonly string[] } {
    const { isChecked, problems } = core.describeReadiness(this.driver.state)[0]!;
    return { isChecked, problems: problems.map(({ resource, text }) => `${resource}: ${text}`) };
  }
}

test("a problem is reported within a minute, its fix within 15 s, and nothing in between", async (t) => {
  const node = new Watched(t);
  node.add("web");
  await node.pass(1);
  assert.deepEqual(node.shown, { isChecked: true, problems: [] });
  const { reports } = node;
  await node.pass(200);
  assert.equal(node.reports, reports, "an idle node writes nothing to the log");
  assert.ok(node.watch.ageMs! <= 60_000);

  node.answers.set("web", "no program");
  await node.pass(60);
  assert.deepEqual(node.shown.problems, ["web: no program"]);
  node.answers.clear();
  await node.pass(15);
  assert.deepEqual(node.shown.problems, []);
});

test("a change is checked at once, and only for the resource that changed", async (t) => {
  const node = new Watched(t);
  for (const name of ["web", "db"]) node.add(name);
  await node.pass(1);
  node.asked.length = 0;
  node.answers.set("typo", "no program");
  node.driver.do({ verb: "resource.set", resource: "db", privateProperties: { CommandLine: "typo" } });
  assert.deepEqual(core.nodesStillChecking(node.driver.state), [1]);
  await node.pass(1);
  assert.deepEqual(node.shown, { isChecked: true, problems: ["db: no program"] });
  assert.equal(node.asked.length, 1);
  node.driver.do({ verb: "group.online", group: "web" });
  assert.deepEqual(core.nodesStillChecking(node.driver.state), [], "a start changes nothing that is checked");

  node.driver.do({ verb: "resource.set", resource: "db", properties: { CheckReadiness: 0 } });
  await node.pass(1);
  assert.deepEqual(node.shown, { isChecked: true, problems: [] });
});

test("a check that does not finish leaves the last result until it is too old, and then is no success", async (t) => {
  const node = new Watched(t);
  node.add("web");
  await node.pass(1);
  node.answers.set("web", undefined);
  await node.pass(50);
  assert.deepEqual(node.shown.problems, []);
  await node.pass(25);
  assert.deepEqual(node.shown.problems, ["web: the check did not finish in time"]);
  assert.equal(core.explainRole(node.driver.state, "web").nodes[0]!.isChecked, false);
  node.answers.clear();
  await node.pass(15);
  assert.equal(core.explainRole(node.driver.state, "web").nodes[0]!.isChecked, true);
});

test("a lost report is sent again, and a failure has the resource checked at once", async (t) => {
  const node = new Watched(t);
  node.add("web");
  await node.pass(1);
  node.isLosingReports = true;
  node.answers.set("web", "no program");
  node.watch.recheck(node.driver.state.resourceIdNamed("web")!);
  await node.pass(1);
  node.isLosingReports = false;
  await node.pass(2);
  assert.deepEqual(node.shown.problems, ["web: no program"]);
});

test("paths that arrive with the role are not expected on a standby", async (t) => {
  const node = new Watched(t);
  node.add("plain");
  node.add("files", { checkpoints: ["/srv/site"] });
  node.add("mount", { type: "Generic Script", privateProperties: { ScriptFilepath: "/opt/mount.sh" } });
  node.add("behind", { group: "mount", dependency: "[mount]" });
  await node.pass(1);
  const following = (line: string): unknown =>
    node.asked.find(({ privateProperties }) => privateProperties["CommandLine"] === line)?.following;
  assert.deepEqual(["plain", "files", "behind"].map(following), [[], ["/srv/site"], ["/"]]);
});

test("after a failure, checks are marked as such until one passes, and a fix is noticed within 2 s", async (t) => {
  const node = new Watched(t);
  node.add("web");
  await node.pass(3);
  node.answers.set("web", "there is no adapter");
  node.watch.recheck(core.describeResource(node.driver.state, "web").id);
  await node.pass(3);
  assert.deepEqual(node.shown.problems, ["web: there is no adapter"]);
  node.answers.clear();
  await node.pass(2);
  assert.deepEqual(node.shown.problems, []);
  await node.pass(60);
  assert.match(node.asked.map(({ readiness }) => Number(readiness!.isAfterFailure)).join(""), /^0+1{3,}0+$/);
});
