import assert from "node:assert/strict";
import { test } from "node:test";
import { changesOf } from "../../../src/core/answers/changes.ts";
import { FacadeOfCore } from "../api/facade.ts";

test("watchers hear when a node has caught up, is about to stop, or has finished its drain", () => {
  const state = new FacadeOfCore().state();
  const after = state.tables.nodeRuntime.get("1")!;
  for (const [earlier, what, value] of [
    [{ inventoryKnown: false }, "state", "Up"],
    [{ leaving: true }, "status", null],
    [{ drainStatus: "InProgress" }, "status", null],
  ] as const)
    assert.deepEqual(
      changesOf(state, [{ table: "nodeRuntime", key: "1", before: { ...after, ...earlier }, after }]),
      [{ object: "node", id: "1", name: "n1", what, value }],
      JSON.stringify(earlier),
    );
});
