import assert from "node:assert/strict";
import { test } from "node:test";
import { Lists } from "../../../src/cim/ws-management/lists.ts";
import type { List } from "../../../src/cim/ws-management/lists.ts";

const listOf = (length: number): List => ({
  objects: Array.from({ length }, () => ({ of: { name: "Thing", about: "", properties: [] }, view: null })),
  mode: "objects",
  wanted: null,
  namespace: null,
});

test("many lists, or long ones, evict the oldest; and each expires in time", () => {
  const lists = new Lists();
  for (let number = 0; number < 40; number++) lists.keep(`short ${number}`, listOf(1), 0);
  assert.deepEqual([lists.has("short 7"), lists.has("short 8")], [false, true]);
  for (const name of ["a", "b", "c"]) lists.keep(name, listOf(9_000), 1_000);
  assert.deepEqual([lists.has("short 39"), lists.has("a"), lists.has("b")], [false, false, true]);
  lists.keep("huge", listOf(30_000), 1_000);
  assert.equal((lists.take("huge", 60_000) as List).objects.length, 30_000);
  assert.throws(() => lists.take("huge", 60_000), /This enumeration is complete/);
  lists.keep("late", listOf(1), 1_000);
  assert.throws(() => lists.take("late", 121_000), /This enumeration is complete/);
});
