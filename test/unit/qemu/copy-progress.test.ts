import assert from "node:assert/strict";
import { test } from "node:test";
import { CopyProgress } from "../../../src/drivers/qemu/copy-progress.ts";
import { sleepMs } from "../../../src/platform/clock.ts";

test("a sample that arrives after its pass has finished is not counted for the next pass", async (context) => {
  context.mock.timers.enable({ apis: ["setInterval"] });
  const fractions: number[] = [];
  const control = { signal: new AbortController().signal, progress: (fraction: number) => fractions.push(fraction) };
  await new CopyProgress(control, 1).pass(1, async ({ onStart }) => {
    onStart!(process.pid);
    context.mock.timers.tick(500);
  });
  await sleepMs(200);
  assert.deepEqual(fractions, [1]);
});
