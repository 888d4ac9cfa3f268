import assert from "node:assert/strict";
import { test } from "node:test";
import { whyWaiting } from "../../../src/service/information.ts";

const nameOf = (node: number): string => `n${node}`;

test("a waiting node names the missing voters", () => {
  assert.equal(
    whyWaiting({ phase: "waiting", reason: null, waitingFor: [2, 3] }, nameOf),
    "not enough nodes for a majority, waiting for n2, n3",
  );
});

test("a waiting node gives only the reason if no voter is missing", () => {
  const reason = "these nodes were started to join only";
  assert.equal(whyWaiting({ phase: "waiting", reason, waitingFor: [] }, nameOf), reason);
});
