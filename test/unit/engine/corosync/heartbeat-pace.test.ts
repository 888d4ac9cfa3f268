import assert from "node:assert/strict";
import { test } from "node:test";
import { HeartbeatPace } from "../../../../src/consensus/engine/corosync/heartbeat-pace.ts";

const NODES = [1, 2, 3];
const PERIOD_MS = 250;
const FAULT_MS = 10_000;
const END_MS = 20_000;

interface World {
  /** From the fault on. */
  readonly loses?: (what: "datagram" | "heartbeat", from: number, to: number) => boolean;
  /** A node of an earlier release. */
  readonly earlier?: number;
}

/** @returns heartbeats a second of each node in the last five seconds, and the longest silence of node 1 at node 2 */
function run({ loses = () => false, earlier }: World): { rates: number[]; silentMs: number } {
  const paces = new Map(NODES.map((node) => [node, new HeartbeatPace()]));
  const sent = NODES.map(() => 0);
  let silentMs = 0;
  for (let nowMs = 0; nowMs < END_MS; nowMs += PERIOD_MS) {
    if (nowMs > 0) silentMs = Math.max(silentMs, nowMs - paces.get(2)!.heardAtMs(1));
    for (const [from, pace] of paces) {
      const others = NODES.filter((node) => node !== from);
      const beat = from === earlier ? { isCalm: false } : pace.next(others, nowMs);
      if (beat !== null && nowMs >= END_MS - 5_000) sent[from - 1]!++;
      for (const to of others) {
        if (nowMs < FAULT_MS || !loses("datagram", from, to)) paces.get(to)!.onDatagram(from, nowMs);
        if (beat !== null && (nowMs < FAULT_MS || !loses("heartbeat", from, to)))
          paces.get(to)!.onHeartbeat(from, beat.isCalm, nowMs);
      }
    }
  }
  return { rates: sent.map((count) => count / 5), silentMs };
}

test("while ticks arrive everywhere there is one heartbeat a second", () => {
  assert.deepEqual(run({}), { rates: [1, 1, 1], silentMs: PERIOD_MS });
});

test("when ticks stop, everywhere or in one direction, heartbeats are back before any node counts as silent", () => {
  for (const isCut of [() => true, (from: number, to: number) => from === 1 && to === 2]) {
    const { rates, silentMs } = run({ loses: (what, from, to) => what === "datagram" && isCut(from, to) });
    assert.deepEqual(rates, [4, 4, 4]);
    assert.ok(silentMs < 4 * PERIOD_MS, `${silentMs} ms`);
  }
});

test("a node that reaches both sides of a cut relays their heartbeats at the full rate", () => {
  assert.deepEqual(run({ loses: (_, from, to) => from !== 3 && to !== 3 }).rates, [4, 4, 4]);
});

test("a node of an earlier release gets every heartbeat", () => {
  assert.deepEqual(run({ earlier: 3 }).rates, [4, 4, 4]);
});
