import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedDisk } from "./disk.ts";
import { Random } from "./random.ts";
import { Scheduler } from "./scheduler.ts";

// Found by the hunt: a node was suspended while its disk was full, and then crashed.
test("like the real database, the simulated disk writes nothing after a failed write, even in a crash", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const scheduler = new Scheduler();
    const disk = new SimulatedDisk(scheduler, new Random(seed), "store", []);
    const append = (sequence: number): void => disk.write({ append: [{ sequence, epoch: 1, payload: "" }] }, () => {});
    disk.open();
    disk.refuses = "full";
    append(1);
    scheduler.runUntil(100);
    append(2);
    disk.crash();
    assert.deepEqual(disk.open().entries, []);
  }
});
