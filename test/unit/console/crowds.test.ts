import assert from "node:assert/strict";
import { test } from "node:test";
import { crowdsOf } from "../../../src/console/pages/map/crowds.ts";

test("many equal roles of a node are counted; those that failed or would move are not among them", () => {
  const some = (length: number, state: string, isMoved = false) => Array.from({ length }, () => ({ state, isMoved }));
  const roles = [...some(1, "Failed"), ...some(100, "Online"), ...some(2, "Online", true)];
  assert.deepEqual(crowdsOf(roles), [{ state: "Online", isMoved: false, size: 100 }]);
});
