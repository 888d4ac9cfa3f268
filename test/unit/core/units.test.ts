import assert from "node:assert/strict";
import { test } from "node:test";
import { Driver } from "./driver.ts";

/** Roles that hard rules keep on one node, at moments that the stories do not have. */

test("a role on its way to join another one goes where that one is sent meanwhile", () => {
  const driver = Driver.started(3);
  driver.role("shop", { preferred: ["node1"] });
  driver.role("stock", { preferred: ["node2"] });
  driver.do({ verb: "affinity.create", name: "together", type: "SameNode", groups: ["shop", "stock"] });
  const targetOf = (name: string): number | null | undefined =>
    driver.state.tables.groupRuntime.get(driver.state.groupIdNamed(name)!)?.movingTo;
  // It is still stopping on its old node when the other one leaves.
  driver.command({ verb: "group.move", group: "stock", node: "node1" });
  assert.equal(targetOf("stock"), 1);
  driver.command({ verb: "group.move", group: "shop", node: "node3" });
  assert.deepEqual([targetOf("shop"), targetOf("stock")], [3, 3]);
});
