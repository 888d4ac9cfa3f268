import assert from "node:assert/strict";
import { test } from "node:test";
import { CONFIRMED_KEY, LAST_ACTIVE_KEY, recover } from "../../../src/consensus/node/recovery.ts";

function confirmedIn(metadata: Readonly<Record<string, string>>): number {
  const counters = { promised: 9, accepted: 9, committed: 0, applied: 0 };
  const durable = { ...counters, storeId: "s1", fresh: false, damage: null, entries: [], rows: [], metadata };
  return recover(durable, { version: 1, votes: [], witness: null }).confirmed;
}

test("a restart does not take the last active view for a confirmed one", () => {
  assert.equal(confirmedIn({ [LAST_ACTIVE_KEY]: "8", [CONFIRMED_KEY]: "0" }), 0);
  assert.equal(confirmedIn({}), 0);
});

test("a store of the previous release can still claim: its last active view counts as confirmed", () => {
  assert.equal(confirmedIn({ [LAST_ACTIVE_KEY]: "8" }), 8);
});
