import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { replace } from "../../src/drivers/backups/restore.ts";
import type { Replacement, RestoreStep } from "../../src/model/backups/replacements.ts";

/** The renames of a restore on a real file system, from the states that an interruption leaves. As root. */

const CONTROL = { signal: new AbortController().signal, progress: () => undefined };
const [NEW, FORMER] = [".muster-restore/in", ".muster-restore/out"];

/** A mounted directory, whose data are exchanged as by an undo. */
function openDisk(t: TestContext, replacementIn: (directory: string) => Replacement) {
  const directory = mkdtempSync("/var/tmp/muster-exchange-");
  const sh = (script: string): string => execFileSync("bash", ["-ec", script], { cwd: directory, encoding: "utf8" });
  sh(`mount --bind --make-private ${directory} ${directory}`);
  t.after(() => sh(`cd /; umount --recursive --lazy ${directory}; rm -r ${directory}`));
  const order = { replacements: [replacementIn(directory)], token: "out", staged: "new", undoes: "in" };
  return {
    sh,
    take: (step: RestoreStep) => replace(null, { ...order, step }, CONTROL),
    files: (below = "."): string => sh(`cd ${below}; grep -rH . * | sort | xargs`).trim(),
  };
}

const tree = (directory: string): Replacement => ({ kind: "files", part: 0, directory, kept: [] });
const FILL = `mkdir -p ${NEW}; for name in a b.muster-restore-plan; do echo 1 > $name; echo 2 > ${NEW}/$name; done`;
const [OLD_FILES, NEW_FILES] = [1, 2].map((value) => `a:${value} b.muster-restore-plan:${value}`);
const STEPS = [
  `mkdir ${FORMER}`,
  `mv a ${FORMER}`,
  `mv b.* ${FORMER}`,
  `touch ${FORMER}.complete`,
  `mv ${NEW}/a .`,
  `mv ${NEW}/b.* .`,
];

test("an exchange of files is completed or reversed from any point", async (t) => {
  for (const step of ["resume", "revert"] as const)
    for (let done = 0; done <= STEPS.length; done++) {
      const { sh, take, files } = openDisk(t, tree);
      sh([FILL, ...STEPS.slice(0, done)].join(";"));
      await take(step);
      const found = step === "resume" ? [files(FORMER), files()] : [files(), files(NEW)];
      assert.deepEqual(found, [OLD_FILES, NEW_FILES], `${step} after ${done} steps`);
    }
});

test("a file that was written after the interruption overwrites none", async (t) => {
  const { sh, take, files } = openDisk(t, tree);
  sh([FILL, ...STEPS.slice(0, 2), "echo 3 > a"].join(";"));
  await take("resume");
  assert.match(files(FORMER), /^(?=.*a\S*:1)(?=.*a:3)/);
});

test("a mount stays in place, and no deletion reaches into it", async (t) => {
  const { sh, take, files } = openDisk(t, tree);
  sh(`${FILL}; mkdir -p docs/archive ${NEW}/docs/archive; mount -t tmpfs none docs/archive; echo 3 > docs/archive/c`);
  sh(`echo 4 > ${NEW}/docs/archive/d`);
  await assert.rejects(take("stage"), /former data have files where .*archive stays/);
  sh(`rm ${NEW}/docs/archive/d`);
  for (const step of ["stage", "commit", "finish"] as const) await take(step);
  assert.equal(files(), `${NEW_FILES} docs/archive/c:3`);
});

test("a revert leaves a file alone that the exchange has not reached", async (t) => {
  for (const part of [0, null]) {
    const { sh, take, files } = openDisk(t, (directory) => ({ kind: "file", part, path: `${directory}/a` }));
    sh("echo 1 > a");
    if (part !== null) await assert.rejects(take("commit"), /new data of .* are gone/);
    for (const step of ["revert", "finish"] as const) await take(step);
    assert.equal(files(), "a:1");
  }
});
