import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { finding } from "../../../src/model/findings.ts";
import type { Controller, Pass, PassResult } from "../../../src/service/controllers/contract.ts";
import { HUNG_MS } from "../../../src/service/controllers/runner.ts";
import { FAILURE_SHOWN_MS } from "../../../src/service/controllers/task-health.ts";
import { ControllerBench } from "./controller-bench.ts";

const FULL = { findings: finding("ceph", "Ceph is full.") };
const boom = (): never => {
  throw new Error("boom");
};

class Bench extends ControllerBench {
  readonly passes: Pass[] = [];
  readonly controller: Controller;
  does: Controller["reconcile"];

  constructor(does: Controller["reconcile"], more: Partial<Controller> = {}) {
    super();
    this.does = does;
    const reconcile = (pass: Pass) => (this.passes.push(pass), this.does(pass));
    this.controller = { name: "test", runsOn: "orderer", everyMs: 1_000, reconcile, ...more };
    this.restart([this.controller]);
  }
}

test("a failed pass keeps its findings, is logged once, and is repeated after growing pauses", async () => {
  const bench = new Bench(() => FULL);
  await bench.after(0);
  bench.does = boom;
  for (let second = 0; second < 100; second++) await bench.after(1_000);
  assert.deepEqual(
    bench.passes.map(({ nowMs }) => nowMs / 1_000),
    [0, 1, 2, 4, 8, 16, 32, 62, 92],
  );
  assert.deepEqual(bench.codes(), ["ceph", "background"]);
  assert.deepEqual(bench.tasks.figures(), [{ name: "test", failures: 8, isFailing: true }]);
  assert.equal(bench.logged.length, 1);
  assert.match(bench.logged[0]!, /'test' failed: Error: boom\n.*controller-runner\.test\.ts/);
});

test("findings outlast a change of the view, but not a change of the orderer", async () => {
  const bench = new Bench(() => FULL);
  await bench.after(0);
  bench.does = () => undefined;
  const seen: number[] = [];
  for (const part of ["node", "orderer", "member", "orderer"] as const) {
    bench.become(part);
    await bench.after(1_000);
    seen.push(bench.findings().length);
  }
  assert.deepEqual(seen, [0, 1, 0, 0]);
  await bench.after(1_000);
  assert.deepEqual(
    bench.passes.map(({ isFirst }) => isFirst),
    [true, true, true, false],
  );
});

test("a pass is hung only without progress, and none starts beside it, not even in the next incarnation", async () => {
  const end = Promise.withResolvers<PassResult>();
  const bench = new Bench(() => end.promise);
  for (let round = 0; round < 5; round++) {
    await bench.after(HUNG_MS - 1);
    bench.passes[0]!.progress();
  }
  assert.deepEqual(bench.codes(), []);
  await bench.after(HUNG_MS);
  assert.deepEqual([bench.codes(), bench.passes[0]!.signal.aborted], [["background"], true]);
  bench.restart([bench.controller]);
  await bench.after(10_000);
  assert.deepEqual([bench.codes(), bench.passes.length], [["background"], 1]);
});

test("the result of a pass that a change of the view has aborted is dropped", async () => {
  const end = Promise.withResolvers<PassResult>();
  const bench = new Bench(() => end.promise);
  for (const part of ["orderer", "node", "orderer"] as const) {
    bench.become(part);
    await bench.after(1);
  }
  end.resolve(FULL);
  await nextTurn();
  assert.deepEqual(bench.codes(), []);
});

test("long work survives a change of the view, and is aborted when no pass observes it", async () => {
  const signals: AbortSignal[] = [];
  const bench = new Bench(({ start }) => void start("copy", (signal) => new Promise(() => signals.push(signal))));
  for (const part of ["orderer", "node", "orderer"] as const) {
    bench.become(part);
    await bench.after(HUNG_MS);
  }
  assert.deepEqual([signals.map(({ aborted }) => aborted), bench.codes()], [[false], []]);
  bench.does = boom;
  await bench.after(1_000);
  assert.ok(signals[0]!.aborted);
});

test("a failure of long work is shown until that work succeeds, although the passes do", async () => {
  let work: () => Promise<void> = boom;
  const bench = new Bench(({ start }) => void start("copy", work));
  for (const ms of [0, 1_000]) await bench.after(ms);
  assert.deepEqual(bench.tasks.figures(), [{ name: "test", failures: 1, isFailing: true }]);
  work = async () => undefined;
  await bench.after(5_000);
  assert.deepEqual(bench.codes(), []);
});

test("a command is sent once while it is on its way, and a refusal is logged once", async () => {
  const command = { verb: "group.create", name: "web" } as const;
  const bench = new Bench(({ send }) => void [send(command), send(command)]);
  for (let second = 0; second < 10; second++) await bench.after(1_000);
  assert.equal(bench.sent.length, 3, "committed, refused, and refused after five seconds");
  assert.equal(bench.logged.length, 1);
  assert.match(bench.logged[0]!, /^test: group\.create was refused/);
});

test("a command can be held back after it was committed, and a full queue is no failure", async () => {
  const bench = new Bench(({ send }) => void send({ verb: "group.create", name: "web" }, { onceInMs: 600_000 }));
  for (const ms of [0, 599_000]) await bench.after(ms);
  assert.equal(bench.sent.length, 1);
  bench.node.command = boom;
  await bench.after(1_000);
  assert.deepEqual([bench.codes(), bench.logged.length], [[], 1]);
});

test("an entry wakes a controller only if it changes its value, and one that wakes itself does not spin", async () => {
  const bench = new Bench(() => undefined, { wakesOn: ({ tables }) => tables.groups.size });
  const afterEntry = async (): Promise<number> => {
    await bench.after(0);
    bench.passes.length = 0;
    bench.controllers.onEntry();
    await nextTurn();
    return bench.passes.length;
  };
  await afterEntry();
  assert.equal(await afterEntry(), 0);
  bench.driver.role("web");
  bench.does = ({ wake }) => wake();
  assert.equal(await afterEntry(), 1);
});

test("callbacks that throw or reject, with any value, make one finding for a minute", async () => {
  const bench = new ControllerBench();
  bench.tasks.guardOf("alerts")(boom);
  bench.tasks.guardOf("history")(() => Promise.reject(Object.create(null)));
  await bench.after(0);
  assert.match(bench.findings()[0]!.text, /'alerts' does not work on node1: boom\. Also failing: 'history'\./);
  await bench.after(FAILURE_SHOWN_MS);
  assert.deepEqual(bench.codes(), []);
});
