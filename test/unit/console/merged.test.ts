import assert from "node:assert/strict";
import { test } from "node:test";
import { merged } from "../../../src/console/data/merged.ts";

test("the list stays in the order of names when roles come, change, are renamed and go", () => {
  const role = (id: string, name: string, state = "Online") => ({ id, name, state });
  const [two, ten] = [role("a", "r2"), role("b", "r10")] as const;
  const known = merged([], [ten, two], []);
  assert.deepEqual(known, [two, ten]);
  assert.deepEqual(merged(known, [role("a", "r2", "Failed")], []), [role("a", "r2", "Failed"), ten]);
  assert.deepEqual(merged(known, [role("a", "z")], []), [ten, role("a", "z")]);
  assert.deepEqual(merged(known, [role("c", "r1")], ["a"]), [role("c", "r1"), ten]);
});
