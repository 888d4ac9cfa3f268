import assert from "node:assert/strict";
import { test } from "node:test";
import { FindingsReport } from "../../../src/consensus/node/findings-report.ts";
import type { NodeFinding } from "../../../src/model/findings.ts";
import { Driver } from "../core/driver.ts";

/** When a node reports its own problems to the others. */

const finding = (text: string): NodeFinding => ({ code: "disk", text, command: null });

class Reporting {
  readonly driver = Driver.started(2);
  found: readonly NodeFinding[] = [];
  /** Inputs on their way are lost. */
  isLost = false;
  reported = 0;
  #nowMs = 0;
  report = this.begin();

  begin(): FindingsReport {
    return new FindingsReport({
      self: this.driver.member(2),
      status: () => ({ phase: "active" }) as never,
      state: () => this.driver.state,
      found: () => this.found,
      submit: (input) => {
        this.reported++;
        if (!this.isLost) this.driver.step(input);
      },
    });
  }

  pass(ms: number, each: (nowMs: number) => void = () => undefined): void {
    for (const untilMs = this.#nowMs + ms; this.#nowMs < untilMs; this.#nowMs += 100) {
      each(this.#nowMs);
      this.report.tick(this.#nowMs);
    }
  }

  get known(): readonly string[] {
    return this.driver.state.tables.findings.get("2")?.findings.map(({ text }) => text) ?? [];
  }
}

test("a lasting finding is reported once, and once more when it is over", () => {
  const one = new Reporting();
  one.pass(20_000);
  assert.equal(one.reported, 0);
  one.found = [finding("slow")];
  one.pass(5_000);
  assert.deepEqual(one.known, ["slow"]);
  one.pass(60_000);
  assert.equal(one.reported, 1);
  one.found = [];
  one.pass(5_000);
  assert.deepEqual([one.known, one.reported], [[], 2]);
});

test("a finding that comes and goes within moments is not reported", () => {
  const one = new Reporting();
  one.pass(120_000, (nowMs) => (one.found = nowMs % 4_000 < 2_000 ? [finding("slow")] : []));
  assert.equal(one.reported, 0);
});

test("a text that changes all the time does not delay the report, and is not reported each time", () => {
  const one = new Reporting();
  one.pass(60_000, (nowMs) => (one.found = [finding(`${Math.floor(nowMs / 1_000)} s`)]));
  assert.deepEqual([one.known.length, one.reported], [1, 1]);
});

test("a report that was lost is sent again; a new incarnation withdraws the findings of the former one", () => {
  const one = new Reporting();
  one.isLost = true;
  one.found = [finding("slow")];
  one.pass(20_000);
  assert.deepEqual(one.known, []);
  one.isLost = false;
  one.pass(2_000);
  assert.deepEqual(one.known, ["slow"]);
  one.driver.incarnations.set(2, 2);
  one.driver.view();
  one.report = one.begin();
  one.found = [];
  one.pass(9_000);
  assert.deepEqual(one.known, ["slow"]);
  one.pass(3_000);
  assert.deepEqual(one.known, []);
});

test("a node that is removed every few seconds still reports that it has no real-time priority", () => {
  const one = new Reporting();
  one.found = [finding("slow")];
  one.pass(20_000);
  one.found = [{ code: "realTime", text: "refused", command: null }];
  one.report = one.begin();
  one.pass(5_000);
  assert.deepEqual(one.known, ["slow", "refused"], "and withdraws nothing before it has checked everything");
});
