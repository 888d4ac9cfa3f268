import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";

test("muster status keeps its compiled code, never runs that of another build, and needs no cache", (context) => {
  const root = mkdtempSync(join(tmpdir(), "muster-status-"));
  context.after(() => rmSync(root, { recursive: true }));
  const [command, built] = [join(root, "bin/status.cjs"), join(root, "dist/src/cli/status-main.cjs")];
  const cache = join(root, "node_modules/.cache/muster/status");
  cpSync(new URL("../../../bin/status.cjs", import.meta.url), command);
  mkdirSync(dirname(built), { recursive: true });
  // npm gives all files of all releases the same time.
  const install = (word: string): void => {
    writeFileSync(built, `process.stdout.write("${word}");`);
    utimesSync(built, 1, 1);
  };
  const run = (): string => execFileSync(process.execPath, [command, "status"], { encoding: "utf8" });

  install("old");
  assert.equal(run(), "old");
  const { ino } = statSync(cache);
  assert.deepEqual([run(), statSync(cache).ino], ["old", ino]);
  install("new");
  assert.equal(run(), "new");
  rmSync(dirname(cache), { recursive: true });
  writeFileSync(dirname(cache), "");
  assert.equal(run(), "new");
});
