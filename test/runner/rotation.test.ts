import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { globSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { dueParts, readPasses, recordPass } from "../../scripts/testing/rotation-record.ts";
import { chosenForCi, inTurn, PARTS } from "../../scripts/testing/rotation.ts";
import { ROOT } from "../../scripts/testing/run-suite.ts";
import { SUITES } from "../../scripts/testing/suites.ts";

const namesOf = (parts: Iterable<{ name: string }>) => [...parts].map(({ name }) => name);
const partsOf = (...names: string[]) => names.map((name) => PARTS.find((part) => part.name === name)!);
const passOf = (name: string, seconds = 100) => ({ name, seconds, commit: "0" });
const [HOLD, QUORUM, DRBD] = ["test/lab/hold.test.ts", "test/lab/quorum.test.ts", "test/storage/drbd.test.ts"];

/** A clone whose first commit is a release. `commit` changes a file, and returns the new commit. */
function repository(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), "muster-rotation-"));
  t.after(() => rmSync(root, { recursive: true }));
  const run = (script: string) => execFileSync("sh", ["-ec", script], { cwd: root, encoding: "utf8" }).trim();
  const commit = (file: string) =>
    run(
      `mkdir -p "$(dirname ${file})"; echo line >>${file}; git add .; ` +
        "git -c user.name=test -c user.email=test@example.com commit -qm test; git rev-parse HEAD",
    );
  run("git init -q");
  writeFileSync(join(root, "releases.json"), JSON.stringify([{ commit: commit("test/rotation.tsv") }]));
  return { root, run, commit, due: () => namesOf(dueParts(readPasses(root), root).keys()) };
}

test("turn after turn reaches every test file and every suite, and then begins again", (t) => {
  const { root } = repository(t);
  const ran = PARTS.map(() => {
    const part = inTurn(PARTS, readPasses(root))[0]!;
    recordPass(passOf(part.name), root);
    return part;
  });
  const files = ran.flatMap(({ suite }) => suite.command.filter((word) => word.endsWith(".test.ts")));
  assert.deepEqual(files.sort(), globSync("test/**/*.test.ts", { cwd: ROOT }).sort());
  assert.deepEqual(new Set(["build", ...ran.map(({ suite }) => suite.name)]), new Set(namesOf(SUITES)));
  assert.deepEqual(inTurn(PARTS, readPasses(root)), ran);
});

test("a part that has not passed keeps its turn", () => {
  const passes = [passOf(HOLD), passOf(DRBD)];
  assert.deepEqual(namesOf(inTurn(partsOf(DRBD, HOLD, QUORUM), passes)), [QUORUM, HOLD, DRBD]);
});

test("a part is due from a change that it covers until its next pass", (t) => {
  const { root, commit, due } = repository(t);
  assert.deepEqual(due(), []);
  const first = commit("src/drivers/storage/disks/drbd/driver.ts");
  assert.ok(due().includes(DRBD) && !due().includes(HOLD));
  recordPass({ name: DRBD, seconds: 1, commit: first }, root);
  commit("README.md");
  assert.ok(!due().includes(DRBD));
  commit(DRBD);
  assert.ok(due().includes(DRBD));
});

test("a pass on a commit that is not in the history does not count", (t) => {
  const { root, run, commit, due } = repository(t);
  commit(HOLD);
  const dropped = commit("README.md");
  run("git reset -q --hard HEAD~1");
  recordPass({ name: HOLD, seconds: 1, commit: dropped }, root);
  assert.deepEqual(due(), [HOLD]);
});

test("in a clone without the last release, every source counts as changed", (t) => {
  const { root, commit, due } = repository(t);
  commit("src/consensus/log/log.ts");
  writeFileSync(join(root, "releases.json"), JSON.stringify([{ commit: "1".repeat(40) }]));
  assert.ok(due().includes(HOLD));
});

test("CI takes edited files first, then each suite in turn, and only what fits", () => {
  const passes = [HOLD, QUORUM, DRBD].map((name) => passOf(name));
  const choose = (edited: string | null, seconds: number, recorded = passes) =>
    namesOf(chosenForCi(partsOf(HOLD, QUORUM, DRBD), ({ name }) => name === edited, recorded, seconds));
  assert.deepEqual(choose(null, 300), [HOLD, DRBD, QUORUM]);
  assert.deepEqual(choose(QUORUM, 250), [QUORUM, HOLD]);
  assert.deepEqual(choose(null, 150, [passOf(HOLD, 200), passOf(QUORUM)]), [QUORUM]);
  assert.deepEqual(choose(DRBD, 1_000, []), [DRBD]);
});
