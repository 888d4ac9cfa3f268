import assert from "node:assert/strict";
import { test } from "node:test";
import { noteOnOmissions } from "../../src/drivers/backups/omissions.ts";
import { PROBLEM_LENGTH_MAX } from "../../src/model/backups/records.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { Bench } from "./support/bench.ts";

/** Nothing is left out of a backup silently. */

const DEEP = "for n in {1..260}; do mkdir fifteen-letters; cd fifteen-letters; done; echo deep > file";

test("mounts and overlong paths make a partial backup, which names them and can be restored", async (t) => {
  const bench = await Bench.open(t);
  await bench.sh(`cd disk; mkdir -p docs/{archive,same} other .muster-restore; (${DEEP})
    touch .muster-{check,notes} .muster-restore/old docs/{notes.muster-restore-plan.txt,.muster-restore} other/file
    mount -t tmpfs none docs/archive; mount --bind other docs/same`);
  const made = await bench.backUp();
  assert.equal(made.isPartial, true);
  assert.match(
    made.note,
    /^It lacks 2 mounts \(\/srv\/data\/docs\/archive, .*same\) and 1 unreadable path \(\/srv\/data\/fif/,
  );
  const parts = await bench.partsOf(made);
  assert.deepEqual([parts[0]!.omitted!.mounts, parts[0]!.omitted!.unreadCount], [["docs/archive", "docs/same"], 1]);
  assert.match(await bench.restore(made, { parts }), /^Not restored in \/srv\/data: 1 overlong path/);
  assert.equal(
    await bench.sh("find out/disk -type f -printf '%P\\n' | sort | xargs"),
    ".muster-notes docs/.muster-restore docs/notes.muster-restore-plan.txt other/file",
  );
});

test(
  "a mount is missed beside a database and in a snapshot, unless it has a backup",
  { skip: IS_SAMPLE },
  async (t) => {
    const bench = await Bench.open(t);
    await bench.sh(
      `cd disk; mkdir -p db/{log,more} second .snap; mount -t tmpfs none db/log; mount --bind db/more second`,
    );
    const excluded = ["lost+found", "db", ".snap"];
    // On other file systems than CephFS, its snapshot is an empty directory.
    const first = bench.files({ excluded, snapshot: { kind: "cephfs" } });
    assert.equal((await bench.backUp({ sources: [first] })).note, "It lacks 1 mount (/srv/data/second).");
    const sources = [bench.files({ excluded }), bench.files({ directory: `${bench.top}/disk/second` })];
    assert.equal((await bench.backUp({ sources })).isPartial, undefined);
  },
);

test("the note on omissions is short and harmless, whatever the names are", () => {
  const paths = Array.from({ length: 100 }, () => `\u001b]0;\n\u202e${"x".repeat(4_000)}`);
  const omitted = { mounts: paths, unread: paths, unreadCount: 1e6 };
  const part = { kind: "files", resource: "a", name: "a", shownAt: "/a", sizeBytes: 0, omitted } as const;
  const note = noteOnOmissions([part, part])!;
  assert.match(note, /^It lacks 200 mounts \P{C}* 2000000 unreadable paths \P{C}* 1999997 more\)\.$/u);
  assert.ok(note.length < PROBLEM_LENGTH_MAX);
});

test(
  "one path is restored only if it fits, and sparse files that would not get a note",
  { skip: IS_SAMPLE },
  async (t) => {
    const bench = await Bench.open(t);
    await bench.sh(
      "cd disk; truncate -s 100M thin; head -c 40M /dev/zero > large; echo small > small; mkdir stage; sync -f .",
    );
    const made = await bench.backUp();
    assert.equal(/needs restic 0\.15 or later/.test(made.note), !(await bench.repository.restoresHoles()));
    const [reader, stage] = [await bench.reader(made), `${bench.top}/disk/stage`];
    await assert.rejects(reader.restore(0, stage, "/disk/large"), /large needs 40 MiB beside the present data/);
    await reader.restore(0, stage, "/disk/none");
    await reader.restore(0, stage, "/disk/small");
    assert.equal(await bench.sh("ls disk/stage/disk"), "small");
  },
);

test("a user's many overlong paths do not keep the other files from being restored", { skip: IS_SAMPLE }, async (t) => {
  const bench = await Bench.open(t);
  await bench.sh(`cd disk; echo plan > plan; name=$(printf %0250d 0)
    for _ in {1..16}; do mkdir $name; cd $name; done; touch $(seq -f %060g 270)`);
  const made = await bench.backUp();
  await assert.rejects(bench.restore(made), /add --allow-incomplete/);
  assert.match(await bench.restore(made, { skipsDamage: true }), /overlong path/);
  assert.equal(await bench.sh("cat out/disk/plan"), "plan");
});
