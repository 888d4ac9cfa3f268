import assert from "node:assert/strict";
import { test } from "node:test";
import { answerVmOrder } from "../../../src/service/vm-orders.ts";

test("an examination that runs out of time does not count as one that found no problem", async () => {
  const answerTo = (found: null | undefined): Promise<unknown> =>
    answerVmOrder({ name: "examine", order: { values: {}, following: [] } }, { examine: async () => found });
  assert.deepEqual(await answerTo(null), { result: null });
  assert.deepEqual(await answerTo(undefined), { result: null, isUnfinished: true });
});
