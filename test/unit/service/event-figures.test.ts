import assert from "node:assert/strict";
import { test } from "node:test";
import type { StepResult } from "../../../src/core/index.ts";
import { EventFigures } from "../../../src/service/events/event-figures.ts";
import { Driver } from "../core/driver.ts";

test("a role is away from when the cluster knew until it is online; one that was stopped is not away", () => {
  const driver = Driver.started(3);
  driver.role("web", { preferred: ["node1", "node2"] });
  const web = driver.state.groupIdNamed("web")!;
  const figures = new EventFigures();
  const seen = (result: StepResult): void => {
    for (const event of result.events) figures.onEvent(event, driver.state);
  };
  /** Answers each order half a second later. */
  const settleSlowly = (): void => {
    for (let order = driver.orders.shift(); order !== undefined; order = driver.orders.shift()) {
      driver.now += 500;
      seen(driver.answer(order));
    }
  };
  driver.now += 10_000;
  seen(driver.down(1));
  seen(driver.inventory(2, []));
  seen(driver.inventory(3, []));
  settleSlowly();
  assert.deepEqual(figures.outagesOf(web), { count: 1, totalMs: 500, lastMs: 500 });
  assert.equal(figures.levels.get("critical"), 1);

  // Stopping counts, too.
  driver.now += 10_000;
  seen(driver.command({ verb: "group.move", group: "web", node: "node3" }));
  settleSlowly();
  assert.deepEqual(figures.outagesOf(web), { count: 2, totalMs: 1_500, lastMs: 1_000 });

  for (const verb of ["group.offline", "group.online"] as const) {
    driver.now += 10_000;
    seen(driver.command({ verb, group: "web" }));
    settleSlowly();
  }
  assert.equal(figures.outagesOf(web).count, 2);
  assert.deepEqual(figures.outagesOf("other"), { count: 0, totalMs: 0, lastMs: 0 });
});
