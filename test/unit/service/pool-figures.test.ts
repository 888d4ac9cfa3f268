import assert from "node:assert/strict";
import { test } from "node:test";
import type { Rpc } from "../../../src/service/peers/rpc.ts";
import { poolsWithFigures, poolWithFigures } from "../../../src/service/pool-figures.ts";
import { Driver } from "../core/driver.ts";

test("one pool is shown with the figures of a Ceph that is too slow for the list", async () => {
  const driver = Driver.started(1, true);
  driver.do({ verb: "pool.create", name: "slow", ceph: { pool: "rbd", settings: {} } });
  const answer = Promise.withResolvers<unknown>();
  const rpc = {
    level: () => 7,
    call: async () => ({ result: { kind: "done", result: await answer.promise } }),
  } as unknown as Rpc;
  const shown = poolWithFigures(driver.state, rpc, "node1", "slow");
  const [listed] = await poolsWithFigures(driver.state, rpc, "node1");
  assert.equal(listed!.state, "Unknown");
  answer.resolve({ result: { usedBytes: 1, freeBytes: 2, images: {} } });
  assert.equal((await shown).sizeBytes, 3);
});
