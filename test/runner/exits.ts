import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

/** run-suite.test.ts and attempts.test.ts start it. It waits until the earlier tests are reported. */
test("exits", async () => {
  await sleep(500);
  process.exit(0);
});
