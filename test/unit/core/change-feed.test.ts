import assert from "node:assert/strict";
import { test } from "node:test";
import { changesOf } from "../../../src/core/answers/changes.ts";
import { FacadeOfCore } from "../api/facade.ts";

test("watchers hear when a node has caught up, is about to stop, or has finished its drain", () => {
  const state = new FacadeOfCore().state();
  const after = state.tables.nodeRuntime.get("1")!;
  for (const earlier of [{ inventoryKnown: false }, { leaving: true }, { drainStatus: "InProgress" }])
    assert.deepEqual(
      changesOf(state, [{ table: "nodeRuntime", key: "1", before: { ...after, ...earlier }, after }]),
      [{ object: "node", id: "1", name: "n1", what: "state", value: "Up" }],
      JSON.stringify(earlier),
    );
});
