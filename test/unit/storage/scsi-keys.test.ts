import assert from "node:assert/strict";
import { test } from "node:test";
import { intruders, keyOf, nextStep, whyLost } from "../../../src/drivers/storage/disks/scsi/keys.ts";
import { parseKeys, parseReservation } from "../../../src/drivers/storage/disks/scsi/keys.ts";
import type { Key } from "../../../src/drivers/storage/disks/scsi/keys.ts";
import { generationAt, generationOfEffect, INDEX_MAX } from "../../../src/model/identifiers.ts";

const key = (generation: number): Key => keyOf({ clusterId: "one", generation });
const [older, own, newer] = [key(5), key(6), key(7)];
const stranger = keyOf({ clusterId: "two", generation: 1 });

function step(holder: Key | null, keys: Key[], mayTakeOver = false, isRegistrantsOnly = true) {
  return nextStep({ keys, holder: holder === null ? null : { key: holder, isRegistrantsOnly } }, own, mayTakeOver);
}

test("keys follow the orders to start a disk, across epochs and a forced start", () => {
  const forcedEpoch = 64 * Math.floor((Date.UTC(2082, 0) - Date.UTC(2020, 0)) / 60_000);
  const keys = ["1.9.3", "1.10.0", `1.${INDEX_MAX}.0`, "2.0.0", `${forcedEpoch}.1.0`].map((effect) =>
    key(generationOfEffect(effect)),
  );
  for (const [index, later] of keys.slice(1).entries()) {
    const seen = { keys: [keys[index]!], holder: { key: keys[index]!, isRegistrantsOnly: true } };
    assert.deepEqual(nextStep(seen, later, false), { kind: "preempt", key: keys[index] });
  }
  assert.equal(keys[3], key(generationAt(2, 0)));
});

test("no cluster takes a small key or one of all ones for its own, and every key has 64 bits at most", () => {
  for (let number = 0; number < 10_000; number++) {
    const mine = keyOf({ clusterId: String(number), generation: Number.MAX_SAFE_INTEGER });
    assert.ok(mine < 2n ** 64n - 1n);
    assert.equal(nextStep({ keys: [0xabcd0001n], holder: null }, mine, false).kind, "refuse");
  }
});

test("a free disk is reserved, and it is taken only when no other key is left", () => {
  assert.deepEqual(step(null, [own]), { kind: "reserve" });
  assert.deepEqual(step(null, [older, own]), { kind: "reserve" });
  assert.deepEqual(step(own, [own, older]), { kind: "preempt", key: older });
  assert.deepEqual(step(own, [own, own]), { kind: "done" });
  assert.deepEqual(step(own, [own], false, false), { kind: "preempt", key: own });
});

test("the holder is preempted first", () => {
  assert.deepEqual(step(older, [key(1), older, own]), { kind: "preempt", key: older });
});

test("a newer generation is not preempted, even before it has become the holder", () => {
  for (const holder of [newer, older, own, null])
    assert.deepEqual(step(holder, [older, own, newer]), { kind: "refuse", key: newer, whose: "newer" });
});

test("a stranger's disk is refused, but a stranger's registration does not block a failover", () => {
  assert.deepEqual(step(stranger, [stranger]), { kind: "refuse", key: stranger, whose: "stranger" });
  assert.deepEqual(step(null, [stranger]), { kind: "refuse", key: stranger, whose: "stranger" });
  assert.deepEqual(step(0n, [older], false, false), { kind: "refuse", key: 0n, whose: "stranger" });
  assert.deepEqual(step(older, [older, stranger]), { kind: "preempt", key: older });
  assert.deepEqual(step(own, [own, stranger]), { kind: "preempt", key: stranger });
});

test("an administrator can allow taking the disk from any holder", () => {
  for (const holder of [stranger, newer, 0n])
    assert.deepEqual(step(holder, [holder, own], true), { kind: "preempt", key: holder });
});

test("the owner removes older keys and strangers, and notices a lost reservation", () => {
  assert.deepEqual(intruders([own, older, older, newer, stranger], own), [older, stranger]);
  assert.equal(whyLost({ key: own, isRegistrantsOnly: true }, own), null);
  assert.match(whyLost({ key: newer, isRegistrantsOnly: true }, own)!, /another node/);
  assert.match(whyLost({ key: stranger, isRegistrantsOnly: true }, own)!, /outside this cluster/);
  assert.match(whyLost(null, own)!, /is gone/);
});

test("output that is cut short or unknown is an error, never a free disk", () => {
  const heading = "  PR generation=0x4, 2 registered reservation keys follow:\n";
  assert.deepEqual(parseKeys(`${heading}    0xffe0000000000001\n    0x2\n`), [0xffe0000000000001n, 2n]);
  assert.deepEqual(parseKeys("  PR generation=0x0, there are NO registered reservation keys\n"), []);
  assert.throws(() => parseKeys(`${heading}    0x2\n`), /not understood/);
  assert.throws(() => parseKeys(""), /not understood/);
  assert.throws(() => parseReservation(""), /not understood/);
});
