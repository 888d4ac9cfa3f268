import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import { MountWatch } from "../../../src/service/volumes/mount-watch.ts";

const COVER = "30 1 0:40 / /ClusterStorage/data ro - tmpfs muster-volume ro\n";
const VOLUME = "31 30 0:53 / /ClusterStorage/data rw - nfs4 server:/data rw\n";

test("a volume that is unmounted and put back by hand does not stay unavailable", (context) => {
  let table = COVER;
  context.mock.method(fs, "readFileSync", () => table);
  // A program has its files open, so the file system stays in the kernel.
  context.mock.method(fs, "existsSync", () => true);
  syncBuiltinESMExports();
  context.after(() => (context.mock.restoreAll(), syncBuiltinESMExports()));
  const watch = new MountWatch("data", "0:53", "start", () => undefined);
  context.after(() => watch.close());
  const damageAt = (nowMs: number): string | null => {
    watch.tick("start", false, nowMs);
    return watch.situation(nowMs).damage;
  };
  assert.deepEqual([damageAt(0), watch.isDetached], [null, true]);
  table = COVER + VOLUME;
  assert.equal(damageAt(60_000), "it was unmounted by hand");
});
