import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { globSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { changedFiles, COVERED, suitesCovering } from "../../scripts/testing/changed.ts";
import { ROOT } from "../../scripts/testing/run-suite.ts";
import { QUICK, SUITES } from "../../scripts/testing/suites.ts";

const suitesOf = (...files: string[]): string[] => [...suitesCovering(files).keys()];

test("every slow suite names paths that exist, and every source file has a slow suite", () => {
  assert.deepEqual(
    Object.keys(COVERED).sort(),
    SUITES.slice(QUICK.length)
      .map(({ name }) => name)
      .sort(),
  );
  const files = globSync(["{src,scripts,packaging,docs,docs/.vitepress,bin,test/models}/**/*.*", "*.json"], {
    cwd: ROOT,
  });
  const parts = Object.values(COVERED).flatMap((text) => text.split(" "));
  assert.deepEqual(
    parts.filter((part) => !files.some((file) => file.includes(part))),
    [],
  );
  assert.deepEqual(
    files.filter((file) => file.startsWith("src/") && suitesOf(file).length === 0),
    [],
  );
});

test("a change runs the suites of its feature, also those that CI leaves out, and no others", () => {
  assert.deepEqual(suitesOf("src/resources/containers/container.ts"), ["monitor", "containers"]);
  assert.deepEqual(suitesOf("src/drivers/backups/hooks.ts"), ["backups"]);
  assert.deepEqual(suitesOf("test/vms/support/guest.ts"), ["machines"]);
  assert.deepEqual(suitesOf("docs/how-to/backups.md", "test/unit/core/pools.test.ts"), []);
});

test("changed files include both names of a moved one, and those that are not committed", (t) => {
  const root = mkdtempSync(join(tmpdir(), "muster-changed-"));
  t.after(() => rmSync(root, { recursive: true }));
  const commit = "git -c user.name=test -c user.email=test@example.com commit -qm test";
  const script = `git init -q; for f in a b c; do echo $f >$f; done; git add .; ${commit}; git mv a d; ${commit}`;
  execFileSync("sh", ["-ec", `${script}; echo more >>b; touch e`], { cwd: root });
  assert.deepEqual(changedFiles("HEAD~1", root), ["a", "b", "d", "e"]);
  assert.throws(() => changedFiles("nonesuch", root));
});
