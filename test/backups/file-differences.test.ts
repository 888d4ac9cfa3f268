import assert from "node:assert/strict";
import { readdirSync, watch } from "node:fs";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { MadeBackup } from "../../src/drivers/backups/attempt.ts";
import { CHANGES_MAX } from "../../src/drivers/backups/tree-changes.ts";
import { sh } from "../../src/model/text/quote.ts";
import { Random } from "../simulation/random.ts";
import { checkSafety } from "../support/safety.ts";
import { caseCount } from "../support/sample.ts";
import { SEED } from "../support/seed.ts";
import { Bench } from "./support/bench.ts";
import { loseContents, Standby } from "./support/standby.ts";

/** Restores of only the changes of a tree, with real restic. Each result is compared with a full restore. As root. */

/** Every restore changes the time of the top directory. The last lines have the names of each inode. */
const DESCRIBE = String.raw`all() { find . -mindepth 1 -path ./.muster-restore -prune -o "$@" | sort -z; }
{ stat -c '%a %u:%g' .
  all -type d -printf '%p %m %U:%G %T@\0' -o -printf '%p %y %m %U:%G %T@ %s %l\0' | tr '\0' '\n'
  all -type f -print0 | xargs -0r md5sum
  all -print0 | xargs -0 getfattr -h -d -m - -e hex .
  all -type f -printf '%i %p\0' |
    awk -v 'RS=\0' '{ inode = $1; $1 = ""; names[inode] = names[inode] $0 } END { for (i in names) print names[i] }' |
    sort
} | cat -v`;

class Site {
  readonly bench: Bench;
  readonly standby: Standby;

  constructor(bench: Bench) {
    this.bench = bench;
    this.standby = new Standby(bench, []);
    this.keep();
  }

  /** The standby's `live` has the first backup of `disk`, which the script fills. */
  static async open(t: TestContext, fill: string): Promise<Site> {
    const site = new Site(await Bench.open(t, "chattr -R -i live"));
    await site.bench.useCheapKey();
    await site.bench.sh("mkdir live; mount --bind --make-private live live");
    assert.equal(await site.standby.restore(await site.change(fill)), "full");
    return site;
  }

  keep(...kept: string[]): void {
    this.standby.replacements = [{ kind: "files", part: 0, directory: `${this.bench.top}/live`, kept }];
  }

  /** Runs a script in `disk`, and makes a backup. */
  async change(script: string): Promise<MadeBackup> {
    await this.bench.sh(`cd disk\n${script}`);
    return this.bench.backUp();
  }

  describe(directory = "live"): Promise<string> {
    return this.bench.sh(`cd ${directory}\n${DESCRIBE}`);
  }

  async requireEqual(made: MadeBackup): Promise<void> {
    await this.bench.restore(made);
    const [found, wanted] = [await this.describe(), await this.describe("out/disk")];
    checkSafety("lost write", () => assert.equal(found, wanted));
    assert.equal(await this.bench.sh("ls -A live | grep muster || :"), "");
  }

  /** @returns how the backup after the script was restored */
  async check(script: string): Promise<string> {
    const made = await this.change(script);
    const method = await this.standby.restore(made);
    await this.requireEqual(made);
    return method;
  }
}

const FILL = `mkdir -p a/sub b/sub empty; for name in a/1 a/2 a/sub/3 b/1 b/sub/3 top; do echo $name > $name; done
  ln a/2 b/linked; ln -s a/1 link; mkfifo pipe; setfattr -n user.old -v 1 a top; setfacl -m u:7:rx,d:u:7:rx b`;

test("each kind of change gives the result of a full restore", async (t) => {
  const site = await Site.open(t, FILL);
  for (const script of [
    "echo more >> a/1; rm b/1; mkdir -p b/new/deep; echo 4 > b/new/deep/4; mknod null c 1 3; ln -sfT b link",
    "touch -r top time; echo TOP > top; touch -r time top; chown -h 7:8 link a/sub; chmod 4750 a/1",
    "setfattr -x user.old a top; setfattr -n user.new -v 2 empty .; setfacl -b b; setfacl -m d:g:9:rwx a/sub .",
    "touch -d @5.25 empty",
    "setfacl -k .; mkdir plain; setfacl -m d:g:9:rwx .; touch -d @5.5 empty",
    "mv a c",
    "mv b a; mv c b",
    "echo both >> a/linked; ln top a/sub/top",
    "rm -r a/sub top link pipe; echo file > a/sub; mkdir top link; touch top/in; rmdir empty; ln -s b empty",
    String.raw`mkdir '**' 'x[1]' $'n\nl\n'; touch ./-rf '!a' 'a\b' 'a, ' '**/?' 'x[1]/$HOME' $'n\nl\n/ü\r' x1`,
    String.raw`chmod 700 '**' $'n\nl\n'; rm ./-rf 'x[1]/$HOME'; echo 1 | tee '!a' 'a\b' 'a, ' $'n\nl\n/ü\r'`,
    String.raw`mkdir raw; touch raw/$'\xff'; ln -s $'\xfe' raw-link`,
    "rm -r ./*",
  ])
    assert.equal(await site.check(script), "difference", script);
});

test("swapped directories are restored although their entries have the same times", async (t) => {
  // One process writes all within a clock tick, but newer kernels give the first write after a `stat` a finer time.
  const site = await Site.open(
    t,
    `mkdir a b; touch a/f b/f; ln a/f x; ln b/f y; ln -s 1 a/l; ln -s 2 b/l; setfattr -n user.a -v 1 a/f
    until touch -h -d @1 {a,b}/{f,l} {a,b}/{f,l}; [ $(stat -c %z {a,b}/{f,l} | uniq | wc -l) = 1 ]; do :; done`,
  );
  assert.equal(await site.check("mv a c; mv b a; mv c b"), "difference");
  assert.equal(await site.bench.sh("readlink live/a/l; [ live/a/f -ef live/y ]"), "2");
});

const NAMES = ["a", "b", "c", "d e", "*", "[a]", "n\nl"];

function randomChange(random: Random, top: string): string {
  const entries = readdirSync(top, { recursive: true, withFileTypes: true }).filter(({ name }) => NAMES.includes(name));
  const pathsOf = (some: typeof entries): string[] =>
    some.map(({ parentPath, name }) => `${parentPath}/${name}`).sort();
  const directories = [top, ...pathsOf(entries.filter((one) => one.isDirectory()))];
  const fresh = sh`${`${random.pick(directories)}/${random.pick(NAMES)}`}`;
  const pick = (paths: readonly string[]): string => (paths.length === 0 ? fresh : sh`${random.pick(paths)}`);
  const [one, other] = [pick(pathsOf(entries)), pick(pathsOf(entries))];
  const file = pick(pathsOf(entries.filter((entry) => entry.isFile())));
  const number = random.integer(1, 99);
  return random.pick([
    `mkdir ${fresh}`,
    `mkdir ${fresh}`,
    `echo ${number} > ${fresh}`,
    `echo ${number} >> ${file}`,
    `ln -T ${file} ${fresh}`,
    `ln -sfT missing${number} ${fresh}`,
    `rm -r ${one}`,
    `rm -r ${one}; ${random.pick(["mkdir", "touch"])} ${one}`,
    `mv -T ${one} ${fresh}`,
    `mv -T ${one} swap; mv -T ${other} ${one}; mv -T swap ${other}; rm -rf swap`,
    `cp -aT ${one} ${fresh}`,
    `chown -h ${number}:${number} ${one}; chmod ${random.pick(["600", "2775", "1777"])} ${other}`,
    `touch -h -d @${number}.${number} ${one}`,
    `setfattr -n user.x -v ${number} ${one}; setfattr -x user.x ${other}`,
    `setfacl -m ${random.pick(["u", "d:u"])}:${number}:rw ${one}; setfacl -b ${other}`,
  ]);
}

test(`random changes give the result of a full restore (SEED=${SEED})`, async (t) => {
  const random = new Random(SEED);
  const site = await Site.open(t, "mkdir -p {a,b}/{a,b}; for name in {a,b}/{a,b}/{a,c}; do echo 1 > $name; done");
  for (let round = 0; round < caseCount(20); round++) {
    // Some of the changes are impossible, such as a move of a directory into itself.
    for (let count = random.integer(1, 12); count > 0; count--)
      await site.bench.sh(`cd disk; { ${randomChange(random, `${site.bench.top}/disk`)}; } || :`);
    assert.equal(await site.check(""), "difference", `round ${round}`);
  }
});

test("unchanged files are neither read nor written, and staging touches nothing", async (t) => {
  const { bench, standby } = await Site.open(t, FILL);
  const inodes = () => bench.sh(String.raw`find live/* -printf '%p %i %C@\n' | sort`).then((text) => text.split("\n"));
  const before = await inodes();
  await loseContents(bench);
  await bench.sh("echo changed > disk/a/1; setfacl -m u:7:r disk/a/1; chmod 700 disk/b");
  await standby.stage(await bench.backUp());
  assert.deepEqual(await inodes(), before);
  await standby.take("commit");
  assert.equal(await bench.sh("stat -c %h live/a/1"), "2", "the staged file is linked, and not copied");
  assert.deepEqual(await standby.finish(), ["difference"]);
  const written = (await inodes()).filter((line) => !before.includes(line)).map((line) => line.split(" ")[0]);
  assert.deepEqual(written, ["live/a", "live/a/1", "live/b"]);
  assert.equal(await bench.sh("cat live/a/1"), "changed");

  const after = await inodes();
  const unchanged = await bench.backUp();
  const calls = t.mock.method(bench.repository, "restic");
  assert.equal(await standby.restore(unchanged), "difference");
  assert.deepEqual(await inodes(), after);
  // `dump` reads the manifest.
  assert.deepEqual(
    calls.mock.calls.map((call) => call.arguments[0][0]),
    ["dump", "list", "snapshots"],
  );
});

test("a commit is completed after a failure or a kill at any point, also by a revert", async (t) => {
  const site = await Site.open(t, `${FILL}; mkdir many; for name in {1..60}; do echo 0 > many/$name; done`);
  const { bench, standby } = site;
  const stage = async (round: string): Promise<MadeBackup> => {
    const made = await site.change(`for name in many/* a/2 top; do echo ${round} > $name; done; touch empty/${round}`);
    await standby.stage(made);
    return made;
  };
  const complete = async (made: MadeBackup, step: "commit" | "resume" | "revert"): Promise<void> => {
    await standby.take(step);
    await standby.take(step);
    assert.deepEqual(await standby.finish(), ["difference"]);
    await site.requireEqual(made);
  };
  await complete(await stage("untouched"), "revert");
  // The first stops the removals, and the second the links.
  for (const [path, step] of [
    ["many/30", "revert"],
    ["empty", "commit"],
  ] as const) {
    const made = await stage(step);
    await bench.sh(`chattr +i live/${path}`);
    await assert.rejects(standby.take("commit"), /not permitted/);
    await bench.sh(`chattr -i live/${path}`);
    await complete(made, step);
  }
  const made = await stage("killed");
  for (const events of [1, 20, 41, 70, 100]) {
    const stop = new AbortController();
    let seen = 0;
    const watcher = watch(`${bench.top}/live/many`, () => ++seen === events && stop.abort(new Error("killed")));
    await standby.take("commit", stop.signal).catch((error: Error) => assert.equal(error.message, "killed"));
    watcher.close();
  }
  await complete(made, "resume");
  await assert.rejects(standby.take("resume"), /new files of .* are gone/);
});

test("kept paths and mounts stay, also those that come after staging", async (t) => {
  const site = await Site.open(t, String.raw`${FILL}; mkdir 'k[1]' 'k\1'`);
  const { bench, standby } = site;
  await bench.sh("mount -t tmpfs none live/a/sub; echo mine | tee live/a/sub/3 live/b/sub/3 live/top");
  site.keep("b/sub", "k[1]", "k\\1");
  const made = await site.change(String.raw`rm -r a; echo new | tee b/1 b/sub/3 top 'k[1]/f' 'k\1/f' k1`);
  assert.match((await standby.stage(made))!.join(), /live\/b\/sub stays as it is/);
  site.keep("b/sub", "k[1]", "k\\1", "top");
  await standby.take("commit");
  assert.deepEqual(await standby.finish(), ["difference"]);
  const files = await bench.sh("cd live; grep -rH . a b/1 b/sub top k* | sort | xargs");
  assert.equal(files, "a/sub/3:mine b/1:new b/sub/3:mine k1:new top:mine");
});

test("no link is followed out of the tree", async (t) => {
  const site = await Site.open(t, `${FILL}; ln -s $PWD/../outside exit`);
  const { bench, standby } = site;
  await bench.sh("mkdir -p outside/sub; echo mine | tee outside/1 outside/sub/3");
  const before = await site.describe("outside");
  assert.equal(await site.check("rm exit; mv a exit; ln -s $PWD/../outside a"), "difference");
  await bench.sh("rm -r live/b; ln -s ../outside live/b");
  assert.equal(await site.check("echo new > b/1"), "full");
  await standby.stage(await site.change("echo newer > b/1; rm b/sub/3"));
  await bench.sh("rm -r live/b; ln -s ../outside live/b");
  await standby.take("commit");
  assert.equal(await site.describe("outside"), before);
});

test("each doubt leads to a full restore", async (t) => {
  const site = await Site.open(t, String.raw`${FILL}; touch $'\xfe' $'\xff'`);
  const { bench, standby } = site;
  assert.equal(await site.check("echo 1 > top"), "difference");
  assert.equal(await site.check(String.raw`chmod 600 $'\xff'`), "full");
  const { parts, snapshots } = standby.previous!;
  for (const other of [{ resource: "other" }, { excluded: ["a"] }]) {
    standby.previous = { parts: [{ ...parts[0]!, ...other }], snapshots };
    assert.equal(await site.check(""), "full");
  }
  await bench.repository.forget(standby.previous!.snapshots);
  assert.equal(await site.check("echo 2 > top"), "full");
  assert.equal(await site.check(`cd empty; seq ${CHANGES_MAX + 1} | xargs touch`), "full");
  assert.equal(await site.check("mv empty full"), "difference");
});

test("a damaged backup is refused, and the files stay as they are", async (t) => {
  const site = await Site.open(t, FILL);
  const { bench, standby } = site;
  const before = await site.describe();
  const made = await site.change("head -c 1M /dev/urandom > top");
  const [part] = await bench.partsOf(made);
  const parts = [{ ...part!, fileCount: part!.fileCount! + 1 }];
  await assert.rejects(standby.stage(made, { parts }), /is damaged: \/srv\/data lacks 1 of its/);
  await standby.take("finish");
  await bench.sh("dd if=/dev/zero of=$(ls -S repo/data/*/* | head -n 1) bs=1k seek=100 count=1 conv=notrunc");
  await assert.rejects(standby.stage(made), /is damaged: the target has lost data of 1 path \(top\)/);
  await assert.rejects(standby.take("commit"), /new files of .* are gone/);
  await standby.take("finish");
  assert.equal(await site.describe(), before);
});
