import assert from "node:assert/strict";
import { test } from "node:test";
import type { DrbdNames } from "../../../src/drivers/storage/disks/drbd/status.ts";
import { LeftoverDevices } from "../../../src/service/storage/leftover-devices.ts";

const named = (resource: string, minor = "7800"): DrbdNames => ({ resource, minor, device: `/dev/drbd${minor}` });

function rig(wanted: readonly DrbdNames[]) {
  const [present, open] = [new Set<DrbdNames>(), new Set<DrbdNames>()];
  const leftovers = new LeftoverDevices({
    list: async () => [...present],
    async takeDown(names) {
      if (open.has(names)) throw new Error("it is open");
      present.delete(names);
    },
  });
  let nowMs = 0;
  const passMinute = async (): Promise<void> => {
    for (let second = 0; second < 60; second++) {
      leftovers.tick(wanted, (nowMs += 1_000));
      await new Promise(setImmediate);
    }
  };
  return { present, open, leftovers, passMinute };
}

test("a device that is attached after its disk was deleted is taken down before its number is used again", async () => {
  const [old, next, attaching] = [named("old"), named("next"), Promise.withResolvers<void>()];
  const { present, leftovers, passMinute } = rig([next]);
  leftovers.add(old, attaching.promise);
  await passMinute();
  assert.equal(leftovers.blocks(next), true);
  present.add(old);
  attaching.resolve();
  await passMinute();
  assert.deepEqual([present.size, leftovers.blocks(next)], [0, false]);
});

test("an open device is reported and tried again, and does not keep others", async () => {
  const [busy, other, kept] = [named("busy"), named("other", "7801"), named("kept", "7802")];
  const { present, open, leftovers, passMinute } = rig([kept]);
  present.add(busy).add(other).add(kept);
  open.add(busy);
  await passMinute();
  assert.deepEqual([[...present], leftovers.problem], [[busy, kept], "it is open"]);
  open.clear();
  await passMinute();
  assert.deepEqual([[...present], leftovers.problem], [[kept], null]);
});
