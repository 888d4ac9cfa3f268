import assert from "node:assert/strict";
import { test } from "node:test";
import { LossWatch } from "../../../src/service/checks/loss-watch.ts";
import { Driver } from "../core/driver.ts";
import { ControllerBench } from "./controller-bench.ts";

/** What the next loss would do is known a moment after a change, and is never taken from before it. */

class Watching {
  readonly driver = Driver.started(3);
  isActive = true;
  #pollMs = 0;
  readonly #watch: LossWatch = new LossWatch(
    () => (this.isActive ? this.driver.state : null),
    () => (this.#bench.nowMs += this.#pollMs),
  );
  readonly #bench = new ControllerBench([this.#watch], this.driver);

  constructor() {
    this.driver.followVotes();
  }

  /** @param pollMs how long each clock read takes */
  pass(ms: number, pollMs = 0): void {
    const bench = this.#bench;
    this.#pollMs = pollMs;
    for (const untilMs = bench.nowMs + ms; bench.nowMs < untilMs; bench.nowMs += 50)
      bench.controllers.tick(bench.nowMs);
    assert.deepEqual(bench.logged, []);
  }

  get risks(): number | null {
    return this.#watch.risks?.risks.length ?? null;
  }
}

test("after a change it is not known, and then of the cluster as it is now", () => {
  const one = new Watching();
  one.pass(1_000);
  assert.equal(one.risks, 0);
  one.driver.role("db", { possible: ["node2"] });
  assert.equal(one.risks, null);
  one.pass(1_000);
  assert.equal(one.risks, 1);
  one.isActive = false;
  assert.equal(one.risks, null);
});

test("no forecast is made while roles fail over, unless that takes long", () => {
  const one = new Watching();
  const { driver } = one;
  driver.role("db", { preferred: ["node3"] });
  driver.epoch++;
  const holds = [{ node: 3, incarnation: 1, leaseMs: 900, permitMs: 900 }];
  driver.step({ kind: "view", members: [1, 2].map((node) => driver.member(node)), learners: [], orderer: 1, holds });
  one.pass(1_000);
  assert.equal(one.risks, null);
  driver.now += 900;
  driver.step({ kind: "due" });
  one.pass(1_000);
  assert.deepEqual([driver.resourceState("db-program"), one.risks], ["OnlinePending", null]);
  one.pass(60_000);
  assert.notEqual(one.risks, null);
});

test("what users write changes nothing", () => {
  const one = new Watching();
  one.pass(1_000);
  const value = { type: "number", value: 1 } as const;
  one.driver.do({ verb: "database.batch", operations: [{ operation: "set", key: "k", value }] });
  assert.equal(one.risks, 0);
});

test("while each loss takes long, most of the time is left to other work", () => {
  const one = new Watching();
  one.pass(600);
  one.driver.role("web");
  one.pass(600, 20);
  assert.equal(one.risks, null);
  one.pass(5_000, 20);
  assert.equal(one.risks, 0);
});
