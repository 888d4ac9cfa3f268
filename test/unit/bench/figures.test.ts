import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { failoverGoals } from "../../../bench/failover/goals.ts";
import { outageMs } from "../../../bench/failover/outage.ts";
import type { Reply } from "../../../bench/failover/outage.ts";
import { Results } from "../../../bench/failover/results.ts";
import { stepsOf } from "../../../bench/failover/steps.ts";
import { chosen } from "../../../bench/support/options.ts";
import { BASELINE_COMMIT, withBaseline } from "../../../bench/support/regression.ts";
import { quantile, spreadOf } from "../../../bench/support/statistics.ts";
import { goalLines, isMet } from "../../../bench/support/table.ts";

/** What the benchmarks work out of what they measure. */

const reply = (receivedMs: number, node = "n1"): Reply => ({
  begunMs: receivedMs - 1,
  receivedMs,
  node,
  processId: 1,
  startMs: 0,
});

describe("outage", () => {
  test("is divided by the history and by corosync's log", () => {
    const fromMs = new Date(2026, 11, 5, 1, 2, 3).getTime();
    const steps = [
      { what: "address", resource: "a", fromMs: fromMs + 475, untilMs: null },
      { what: "start", resource: "b", fromMs: fromMs + 500, untilMs: null },
    ] as const;
    const at = (time: string): unknown =>
      stepsOf(
        { fromMs, untilMs: fromMs + 600 },
        { steps, decidedMs: fromMs + 470 },
        `Dec 05 ${time} [7] n1 corosync notice  [MAIN  ] Completed service synchronization`,
      );
    assert.deepEqual(at("01:02:03.450"), [450, 20, 5, 25, 100]);
    assert.deepEqual(at("01:01:00.000"), [0, 470, 5, 25, 100]);
  });

  test("begins with the last answer before the fault", () => {
    assert.equal(outageMs([reply(80), reply(95), reply(600, "n2"), reply(610, "n2")], 100, 620), 505);
  });

  test("is the longest time, not the last one", () => {
    assert.equal(outageMs([reply(95), reply(400), reply(410), reply(500)], 100, 510), 305);
  });

  test("without an answer afterwards lasts until now", () => {
    assert.equal(outageMs([reply(95)], 100, 900), 805);
  });

  test("ignores what comes before the fault", () => {
    assert.equal(outageMs([reply(10), reply(95), reply(105)], 100, 110), 10);
  });

  test("takes answers in the order in which they came", () => {
    assert.equal(outageMs([reply(95), reply(130), reply(110)], 100, 135), 20);
  });
});

describe("statistics", () => {
  test("quantiles between two values are interpolated", () => {
    assert.equal(quantile([1, 2, 3, 4], 0.5), 2.5);
    assert.deepEqual(spreadOf([5]), { count: 1, min: 5, quarter: 5, median: 5, threeQuarters: 5, max: 5 });
    assert.equal(spreadOf([9, 1, 5]).median, 5);
  });
});

describe("goals", () => {
  test("what was not measured is neither met nor missed", () => {
    const goal = { name: "x", value: null, unit: " ms", limit: 5 };
    assert.equal(isMet(goal), null);
    assert.match(goalLines([goal]), /^NOT MEASURED/);
  });

  test("at most and at least", () => {
    assert.equal(isMet({ name: "x", value: 5, unit: "", limit: 5 }), true);
    assert.equal(isMet({ name: "x", value: 6, unit: "", limit: 5 }), false);
    assert.equal(isMet({ name: "x", value: 6, unit: "", limit: 5, isAtLeast: true }), true);
  });
});

describe("regression limits", () => {
  function memoryVerdict(megabytes: number, earlier: string | null): boolean | null {
    const results = new Results();
    results.cost("muster fast", [megabytes], []);
    if (earlier !== null) results.cost(`${earlier} fast`, [100], []);
    return isMet(failoverGoals(results, earlier).find(({ name }) => name.startsWith("muster fast, memory"))!);
  }

  test("allow 15 % more than the earlier build of the same run", () => {
    assert.equal(memoryVerdict(115, "muster@1"), true);
    assert.equal(memoryVerdict(116, "muster@1"), false);
  });

  test("are not measured without an earlier build", () => {
    assert.equal(memoryVerdict(1, null), null);
  });

  test("--against without a value means the recorded commit", () => {
    assert.deepEqual(withBaseline(["--against"]), ["--against", BASELINE_COMMIT]);
    assert.deepEqual(withBaseline(["--against", "--json"]), ["--against", BASELINE_COMMIT, "--json"]);
    assert.deepEqual(withBaseline(["--against", "HEAD"]), ["--against", "HEAD"]);
  });
});

describe("--only", () => {
  test("words that speak of something else leave everything", () => {
    assert.deepEqual(chosen(["link cut", "node killed"], ["muster"]), ["link cut", "node killed"]);
    assert.deepEqual(chosen(["link cut", "node killed"], ["muster", "link"]), ["link cut"]);
  });
});
