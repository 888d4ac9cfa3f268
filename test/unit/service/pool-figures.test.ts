import assert from "node:assert/strict";
import { test } from "node:test";
import { ownTurn } from "../../../src/platform/clock.ts";
import type { Rpc } from "../../../src/service/peers/rpc.ts";
import { poolsWithFigures, poolWithFigures } from "../../../src/service/pools/figures.ts";
import { hurry } from "../../support/slow-tools.ts";
import { Driver } from "../core/driver.ts";

test("one pool is shown with the figures of a Ceph that is too slow for the list", async (context) => {
  hurry(context, 5_000);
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

test("a list shows the figures that came too late for the one before, with their age", async (context) => {
  hurry(context, 25_000);
  const driver = Driver.started(1, true);
  driver.do({ verb: "pool.create", name: "late", ceph: { pool: "rbd", settings: {} } });
  let answer = Promise.withResolvers<unknown>();
  const call = async () => ({ result: { kind: "done", result: await answer.promise } });
  const list = async () =>
    (await poolsWithFigures(driver.state, { level: () => 7, call } as unknown as Rpc, "node1"))[0]!;
  assert.notEqual((await list()).sizeBytes, 3);
  answer.resolve({ result: { usedBytes: 1, freeBytes: 2, images: {} } });
  answer = Promise.withResolvers();
  await ownTurn();
  const { state, sizeBytes, reason } = await list();
  assert.deepEqual([state, sizeBytes], ["Unknown", 3]);
  assert.match(reason, /These figures are .* old/);
});
