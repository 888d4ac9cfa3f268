import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { noteIncarnation, readLifecycle, writeLifecycle } from "../../../src/nlb/host/files.ts";

test("the state of a host is saved for its next start; where that fails, the host continues and reports it", () => {
  const directory = mkdtempSync(join(tmpdir(), "muster-nlb-"));
  const gone = join(directory, "none");
  const logged: string[] = [];
  try {
    noteIncarnation(directory, { incarnation: 7, mode: "stopped" }, (line) => logged.push(line));
    assert.deepEqual(readLifecycle(directory), { incarnation: 7, mode: "stopped" });
    assert.equal(logged.length, 0);
    noteIncarnation(gone, { incarnation: 7, mode: "started" }, (line) => logged.push(line));
    assert.match(logged[0]!, /ENOENT/);
    // A life that begins must be on the disk.
    assert.throws(() => writeLifecycle(gone, { incarnation: 8, mode: null }), { code: "ENOENT" });
  } finally {
    rmSync(directory, { recursive: true });
  }
});
