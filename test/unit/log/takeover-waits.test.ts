import assert from "node:assert/strict";
import { test } from "node:test";
import { longestTakeoverWaits } from "../../../src/consensus/log/takeover-waits.ts";
import type { TakeoverWait } from "../../../src/model/votes.ts";

function wait(node: number, leaseMs: number, permitMs: number, incarnation: number | null = 1): TakeoverWait {
  return { node, incarnation, leaseMs, permitMs, freezeMs: permitMs, physicalFreezeMs: permitMs };
}

test("an ACCEPT of an earlier release counts with its wait for the kill", () => {
  const short = { ...wait(3, 0, 900), freezeMs: 200 };
  const { freezeMs: _, ...earlier } = wait(3, 0, 700);
  const longest = (...waits: TakeoverWait[]): unknown => longestTakeoverWaits(waits)[0]!.freezeMs;
  assert.deepEqual([longest(short), longest(short, earlier), longest(earlier, short)], [200, 700, 700]);
});

test("an ACCEPT of release 0.6 counts with the wait of a virtual machine", () => {
  const short = { ...wait(3, 0, 900), freezeMs: 200, physicalFreezeMs: 50 };
  const { physicalFreezeMs: _, ...earlier } = short;
  const longest = (...waits: TakeoverWait[]): unknown => longestTakeoverWaits(waits)[0]!.physicalFreezeMs;
  assert.deepEqual([longest(short), longest(short, earlier), longest(earlier, short)], [50, 200, 200]);
});

test("the takeover wait of each incarnation is the maximum over the ACCEPTs", () => {
  assert.deepEqual(longestTakeoverWaits([wait(4, 0, 5), wait(3, 100, 900), wait(3, 250, 700)]), [
    wait(3, 250, 900),
    wait(4, 0, 5),
  ]);
  assert.deepEqual(
    longestTakeoverWaits([wait(3, 10, 20, 4), wait(3, 250, 700, null), wait(3, 300, 300, 2)]),
    [wait(3, 250, 700, null), wait(3, 300, 300, 2), wait(3, 10, 20, 4)],
    "incarnations are held one by one: each can be released alone",
  );
  assert.deepEqual(longestTakeoverWaits([wait(3, 0, 0), wait(3, 0, 0, null)]), [], "nothing to wait for");
});
