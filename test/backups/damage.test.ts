import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { findDamage, repairRepository } from "../../src/drivers/backups/damage.ts";
import { RepositoryDamaged } from "../../src/drivers/backups/repository.ts";
import { manifestTags, partTags } from "../../src/model/backups/catalogue.ts";
import { defaultRetention } from "../../src/model/backups/times.ts";
import { pruneOnServer } from "../../src/service/backups/server-prune.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { Bench } from "./support/bench.ts";

/** Damage to a repository, with the installed restic. Version 0.14 needs 45 s for each file that it cannot read. */

const ALL = { skip: IS_SAMPLE };
const SOUND = { backups: [], problem: null };
const LARGEST = "file=$(ls -S repo/data/*/* | head -1)";
const OVERWRITE = "printf damage | dd of=$file bs=1 seek=50 conv=notrunc status=none";
const FAULTS = { changed: OVERWRITE, "cut short": "truncate -s 100K $file", deleted: "rm $file" };

/** The largest data file has only the contents of a file with two names, which only the second backup has. */
async function withTwoBackups(t: TestContext) {
  const bench = await Bench.open(t);
  await bench.sh("mkdir disk/docs disk/old; echo sound > disk/docs/a; echo old > disk/old/file");
  const first = await bench.backUp();
  await bench.sh("cd disk/docs; head -c 300K /dev/urandom > 'a: [big]'; ln 'a: [big]' $'link\\xff'");
  const second = await bench.backUp();
  return { bench, first, second, parts: await bench.partsOf(second) };
}

for (const [name, fault] of Object.entries(FAULTS))
  test(
    `a data file was ${name}: its files are named, the others restored, and the target repaired`,
    { skip: IS_SAMPLE && name !== "changed" },
    async (t) => {
      const { bench, second, parts } = await withTwoBackups(t);
      const restoreTheRest = async (only: string | null): Promise<void> => {
        const notes = await bench.restore(second, { parts, skipsDamage: true }, only);
        assert.equal(notes, "Not restored in /srv/data: 2 damaged paths (docs/a: [big], docs/link\uFFFD).");
        assert.equal(await bench.sh("cd out/disk/docs; ls; cat a"), "a\nsound");
      };
      await bench.sh(`${LARGEST}; ${fault}`);
      const { backups, problem } = await bench.damage(name === "changed");
      assert.deepEqual(
        backups.map(({ id, files }) => [id, ...files]),
        [[second.id, "docs/a: [big]", "docs/link\uFFFD"]],
      );
      assert.equal(problem, "it has 1 damaged or missing file");
      if (name !== "changed") await assert.rejects(bench.repository.prune([]), RepositoryDamaged);
      if (!IS_SAMPLE) await restoreTheRest(null);

      await repairRepository(bench.repository);
      await restoreTheRest("/disk/docs");
      if (!IS_SAMPLE && name === "changed") {
        assert.deepEqual(await bench.damage(false), { backups, problem: null });
        await assert.rejects(bench.restore(second, { parts }), /backup 00000002 is damaged: .* \(docs\/a: \[big\], /);
        await assert.rejects(bench.repository.prune([]), RepositoryDamaged);
      }
      // restic reports an error for each file that it stores again. Version 0.14 leaves that of the link in doubt.
      const sources = [bench.files({ excluded: ["lost+found", "docs/link\uFFFD"] })];
      assert.equal((await bench.backUp({ sources })).isPartial, undefined);
      assert.deepEqual(await bench.damage(false), SOUND);
    },
  );

test("a part that is shorter than its manifest states is damaged, and is not read", ALL, async (t) => {
  const { bench, second, parts } = await withTwoBackups(t);
  const { repository, top } = bench;
  const options = { host: "office", tags: partTags({ id: second.id, clusterId: "c1", role: "files" }, 0) };
  if (await repository.hasVersion(17)) {
    await bench.sh(`${LARGEST}; rm $file`);
    await repository.restic(["repair", "index"]);
    await repository.restic(["repair", "snapshots"]);
  } else {
    await bench.sh(": > 'disk/docs/a: [big]'");
    await repository.storePath(`${top}/disk`, options);
  }
  await repository.forget([second.snapshots[0]!]);
  await assert.rejects(bench.restore(second, { parts }), /no longer in its target/);
  const replaced = (await repository.catalogue()).find(({ id }) => id === second.id)!.snapshots.slice(0, -1);
  const byTags = { parts, snapshots: replaced, skipsDamage: true };
  await assert.rejects(bench.restore(second, byTags), /is damaged: \/srv\/data lacks 600 KiB of its/);
  const { backups } = await bench.damage(!(await repository.hasVersion(17)));
  assert.match(
    backups.map(({ id, problem }) => `${id} ${problem}`).join(),
    /^00000002 \/srv\/data lacks 600 KiB[^,]*$/,
  );

  const { snapshot } = await repository.storeStream(
    { command: ["head", "-c1M", "/dev/urandom"] },
    "disk0.raw",
    options,
  );
  const snapshots = (await repository.snapshots(snapshot)).map(({ id }) => id);
  const dump = async (sizeBytes: number): Promise<void> => {
    const disk = { kind: "disk", resource: "vm", name: "disk0.raw", sizeBytes } as const;
    await (await bench.reader(second, { snapshots, parts: [disk] })).dump(0, { command: ["wc"] });
  };
  await dump(1024 ** 2);
  await assert.rejects(dump(3 * 1024 ** 2), /is damaged: disk0.raw lacks 2\S* MiB of its 3/);
  await bench.sh(`${LARGEST}; ${OVERWRITE}`);
  await assert.rejects(dump(1024 ** 2), /is damaged: the target has lost data of disk0.raw/);
});

test("a tree that restic has staged without an error is counted all the same", ALL, async (t) => {
  const bench = await Bench.open(t);
  await bench.sh("touch disk/{a,b} disk/$'new\\nline%' disk/$'a\\xe2\\x80\\xa8b'; ln disk/new* disk/link");
  const made = await bench.backUp();
  await bench.restore(made);
  const restore = bench.repository.restore.bind(bench.repository);
  bench.repository.restore = (...args) => restore(...args).then(async () => void (await bench.sh("rm out/disk/a")));
  await assert.rejects(bench.restore(made), /is damaged: .* lacks 1 of its 5 files/);
});

test("a lost directory damages all backups that share it, although the node's cache has it", ALL, async (t) => {
  const { bench, first, second, parts } = await withTwoBackups(t);
  const { repository } = bench;
  const { tree } = JSON.parse(await repository.restic(["cat", "snapshot", first.snapshots[0]!]));
  for (const index of await repository.idsOf("index"))
    for (const { id, blobs } of JSON.parse(await repository.restic(["cat", "index", index])).packs)
      if (JSON.stringify(blobs).includes(tree)) await bench.sh(`shred -xn1 repo/data/*/${id}`);
  const { backups } = await bench.damage();
  assert.deepEqual(
    backups.map(({ problem }) => problem),
    Array(2).fill("the target has lost data of whole directories"),
  );
  // A newer restic would salvage them from there.
  await bench.sh("rm -r cache");
  await repairRepository(repository);
  await assert.rejects(bench.restore(second, { parts }), /is damaged: the target has lost directories/);
  assert.match(await bench.restore(second, { parts, skipsDamage: true }), /1 damaged path \(old\)/);
  await bench.sh("diff -r disk/docs out/disk/docs");
  assert.equal((await bench.backUp()).isPartial, undefined);
  await repository.prune(first.snapshots);
  assert.deepEqual(await bench.damage(false), SOUND);
});

for (const kind of ["index", "snapshots"])
  test(`a damaged file in ${kind} is repaired`, ALL, async (t) => {
    const bench = await Bench.open(t);
    await bench.backUp();
    await bench.sh(`file=$(ls repo/${kind}/* | head -1); ${OVERWRITE}`);
    assert.match((await bench.damage()).problem!, /damaged/);
    await repairRepository(bench.repository);
    assert.deepEqual(await bench.damage(), SOUND);
    await bench.sh("mv repo gone");
    await assert.rejects(findDamage(bench.repository, [], { readsData: false }), /restic failed/);
  });

test("a cleanup fails if the target keeps a snapshot", ALL, async (t) => {
  const bench = await Bench.open(t, "chattr -i repo/snapshots");
  const { snapshots } = await bench.backUp();
  await bench.sh("chattr +i repo/snapshots");
  await assert.rejects(bench.repository.prune(snapshots.slice(1)), /refused to delete 1 snapshot|restic failed/);
});

test(
  "an entry with an unknown manifest is reported, and does not stop a verification",
  { skip: IS_SAMPLE },
  async (t) => {
    const bench = await Bench.open(t);
    await bench.sh(`echo '{"format": 99}' > manifest.json`);
    const backup = { id: "000000aa", clusterId: "other", job: "n", role: "f", atWallMs: 1, sizeBytes: 1 };
    for (const tags of [partTags(backup, 0), manifestTags({ ...backup, consistency: "crash" }, 1)])
      await bench.repository.storePath(`${bench.top}/manifest.json`, { host: "other", tags });
    assert.match(JSON.stringify(await bench.damage()), /000000aa.*manifest cannot be read/);
  },
);

test("the server reads all data before it prunes", { skip: IS_SAMPLE }, async (t) => {
  const bench = await Bench.open(t);
  await bench.sh("head -c 100K /dev/urandom > disk/plan");
  await bench.backUp();
  await bench.sh("printf rot | dd of=$(find repo/data -type f -size +50k) bs=1 seek=1000 conv=notrunc status=none");
  const request = {
    directory: `${bench.top}/repo`,
    password: "secret",
    retention: defaultRetention([]),
    job: undefined,
  };
  await assert.rejects(pruneOnServer({ ...request, deletions: [], repairs: false, dryRun: false }), /is damaged/);
});

test("a restore continues when a cleanup takes the lock between two of its reads", async (t) => {
  const bench = await Bench.open(t, '[ ! -f holder ] || kill -KILL "$(cat holder)"');
  await bench.sh("echo sound > disk/a; head -c 1M /dev/urandom > disk/big");
  const made = await bench.backUp();
  await bench.restore(made);
  await bench.sh(`export RESTIC_PASSWORD=secret
    restic --no-cache -r repo check --read-data --limit-download 10 > /dev/null 2>&1 &
    echo $! > holder
    until [ -n "$(ls repo/locks)" ]; do sleep 0.1; done`);
  await bench.restore(made);
  assert.equal(await bench.sh("cat out/*/a"), "sound");
});
