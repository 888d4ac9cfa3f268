import assert from "node:assert/strict";
import { test } from "node:test";
import { Levels } from "../../../src/consensus/node/levels.ts";
import { MonitorOrders } from "../../../src/consensus/node/monitor-orders.ts";
import type { CoreInput, InventoryItem } from "../../../src/model/inputs.ts";
import { newRole, programPart } from "../../../src/model/roles/new-role.ts";
import { Driver } from "../core/driver.ts";

/** A node between the real core and a new monitor, which runs every start that it gets. The first start was lost. */
function afterLostStart() {
  const driver = Driver.started(1);
  const role = { name: "web", addresses: [], port: null, part: programPart(["/srv/web"], "/") };
  for (const command of newRole(role)) driver.do(command);
  driver.command({ verb: "group.online", group: "web" });
  const first = driver.orders.shift()!;
  assert.equal(first.action, "online");
  const sent: CoreInput[] = [];
  const starts: string[] = [];
  const options = { nowMs: () => 0, inventory: () => [] };
  const levels = new Levels(driver.member(1), {
    ...options,
    holdOver: () => null,
    isWithdrawingMount: () => false,
    submit: (input) => sent.push(input),
  });
  const orders = new MonitorOrders(1, {
    ...options,
    state: () => driver.state,
    isReportingStopped: (resource, order) => levels.isReportingStopped(resource, order),
    order: (order) => order.kind === "online" && starts.push(order.effect),
  });
  const { id: effect, generation, resource } = first;
  const item: InventoryItem = { resource: resource.id, generation, effect, state: "onlinePending", processId: null };
  const deliver = (): void => {
    for (const input of sent.splice(0)) {
      levels.seen(input);
      for (const order of driver.step(input).effects) orders.carryOut(order);
    }
  };
  /** The entries that were under way are lost, and the node sends its inventory and its reports again. */
  const changeView = (): void => {
    sent.splice(0);
    driver.view({ inventories: false });
    levels.viewActive();
    levels.sendAgain(true);
    deliver();
  };
  return { levels, orders, item, starts, deliver, changeView };
}

test("a start is repeated if nothing is known about its outcome", () => {
  const { orders, item, starts, changeView } = afterLostStart();
  orders.permit({ untilMs: 1_000 });
  changeView();
  assert.deepEqual(starts, [item.effect]);
});

test("a start is not repeated while the death of its monitor is being reported", () => {
  const { levels, orders, item, starts, changeView } = afterLostStart();
  orders.permit({ untilMs: 1_000 });
  levels.monitorDied("it was killed", [item]);
  changeView();
  assert.deepEqual(starts, []);
});

test("a start is not repeated while its failure is being reported, although its monitor died afterwards", () => {
  const { levels, orders, item, starts, changeView } = afterLostStart();
  orders.permit({ untilMs: 1_000 });
  levels.report({ kind: "state", ...item, state: "failed", reason: "exit code 1" });
  levels.monitorDied("it was killed", [{ ...item, state: "failed" }]);
  changeView();
  assert.deepEqual(starts, []);
});

test("a repeated start that waits for a permit is dropped when the first attempt fails", () => {
  const { levels, orders, item, starts, deliver, changeView } = afterLostStart();
  changeView();
  levels.monitorDied("it was killed", [item]);
  orders.forgetAnsweredStarts();
  deliver();
  orders.permit({ untilMs: 1_000 });
  assert.deepEqual(starts, []);
});
