import assert from "node:assert/strict";
import { test } from "node:test";
import { sleepMs } from "../../../src/platform/clock.ts";
import { CopyProgress } from "../../../src/qemu/copy-progress.ts";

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
