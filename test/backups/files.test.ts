import assert from "node:assert/strict";
import { test } from "node:test";
import { expectExit } from "../lab/support/exits.ts";
import { Site } from "../lab/support/site.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { shWith } from "../support/sh.ts";
import { Backups } from "./support/backups.ts";
import { startTarget } from "./support/targets.ts";
import type { TargetKind } from "./support/targets.ts";

/** A file server on a disk without snapshots, on hosts with systemd, and what can go wrong with a repository. */

const sh = shWith({ stopsAtError: true });
const PLACE = "/var/lib/files";
const FILL = `cd ${PLACE}; setfacl -d -m g:70009:r-x .; mkdir -p 'hr/[2026] *' hr/plain; setfacl -b hr/plain
  echo plan > 'hr/[2026] */plan.ods'; echo plain > hr/plain/file; ln hr/plain/file hr/hard; ln -s /etc/passwd hr/link
  setfacl -m u:70001:rw 'hr/[2026] */plan.ods'; setfacl -d -m g:70002:rwx hr; chmod 2770 hr
  setfattr -n security.NTACL -v 0x0102 hr/plain/file; setfattr -n user.DOSATTRIB -v 1 hr; chown -R 70001:70000 hr`;
const describe = (place: string): string => `cd ${place}; getfacl -n .
  find hr -printf '%p %y %U:%G %m %n %l %Ts\\n' | sort; find hr -type f -exec sha256sum {} + | sort
  find hr ! -type l -print0 | sort -z | xargs -0 getfattr -d -m - -e hex`;

async function withFiles(kind: TargetKind, body: (backups: Backups, site: Site) => Promise<void>): Promise<void> {
  await Site.with(3, async (site) => {
    const { cluster } = site;
    const backups = new Backups(cluster, await startTarget(kind, cluster.lab, site.shared), "n3");
    for (const host of cluster.lab.hosts) await site.disk("data").attach(host);
    await backups.muster(`disk add data ${site.disk("data").id}`);
    await backups.muster(
      `role create files --template file-server --disk data:${PLACE} --address 10.77.0.61 --preferred-owners n1,n2`,
    );
    await sh(cluster.host("n1"), FILL);
    await body(backups, site).finally(backups.target.close);
  });
}

test("files return with their owners, ACLs and attributes: in place, as a copy, and singly", () =>
  withFiles("sftp", async (backups, site) => {
    const owner = site.cluster.host("n1");
    await backups.setUp(`--all --before 'echo before $MUSTER_ROLE >> /run/hooks' --after 'echo after >> /run/hooks'`);
    const before = await sh(owner, describe(PLACE));
    const churn = `mkdir ${PLACE}/busy; while [ ! -e /run/stop ]; do
      seq 50 | split -l 1 - ${PLACE}/busy/; rm ${PLACE}/busy/*; sleep 0.1; done`;
    const writing = sh(owner, churn, { limitMs: 300_000 });
    const printed = await backups
      .muster("backup run")
      .finally(() => Promise.all([sh(owner, "touch /run/stop"), writing]));
    assert.match(printed, /read without a snapshot: it is not in a pool/);
    assert.equal(await sh(owner, "cat /run/hooks"), "before files\nafter");
    assert.match(
      await backups.muster("backup list"),
      /\(configuration\)[^]*files .* none |files .* none [^]*\(configuration\)/,
    );

    await sh(owner, `cd ${PLACE}; echo wrong > 'hr/[2026] */plan.ods'; rm -r hr/plain; echo new > new; setfacl -b .`);
    const [id] = await backups.idsOf("files");
    await backups.muster(`backup restore files --path '${PLACE}/hr/[2026] */plan.ods'`);
    await backups.muster(`backup restore files --path ${PLACE}/hr/plain/file`);
    await backups.refused(`backup restore files --path ${PLACE}/hr/none`, /has no .*hr\/none.*--backup ID/);
    const singles = `cd ${PLACE}/hr; cat */plan.ods */plan.restored-${id}.ods plain/file`;
    assert.equal(await sh(owner, singles), "wrong\nplan\nplain");

    await backups.refused("backup restore files", /exists. Give --as/);
    await backups.muster("backup restore files --in-place --dry-run");
    await sh(owner, `test -e ${PLACE}/new`);
    const replaced = await sh(owner, describe(PLACE));
    await backups.muster("backup restore files --in-place");
    assert.equal(await sh(owner, describe(PLACE)), before);
    await backups.muster("backup undo files");
    assert.equal(await sh(owner, `test -e ${PLACE}/new; ${describe(PLACE)}`), replaced);
    await backups.muster("backup undo files");
    await backups.muster("backup discard files");
    assert.equal(await sh(owner, describe(PLACE)), before);
    assert.doesNotMatch(await sh(owner, `ls -A ${PLACE}`), /new|muster-restore/);
    await site.cluster.untilOnline("n3", "files", { on: "n1" });
    if (IS_SAMPLE) return;

    await backups.refused("backup restore files --as old", /needs a disk 'old-data'/);
    for (const host of site.cluster.lab.hosts) await site.disk("spare").attach(host);
    await backups.muster(`disk add old-data ${site.disk("spare").id}`);
    assert.match(await backups.muster("backup restore files --as old"), /does not get 'files address'/);
    const copy = site.cluster.host((await site.cluster.group("n3", "old")).ownerNode!);
    assert.equal(await sh(copy, describe("/var/lib/old")), before);

    // As docs/reference/backups.md shows it.
    await backups.restic(`restore latest --tag backup=${id},part=0 --target /var/lib/alone`, "n1");
    assert.equal(await sh(owner, describe("/var/lib/alone/files")), before);
  }));

test(
  "kept files follow their role, are in no backup, and raise an alert when space is short",
  { skip: IS_SAMPLE },
  () =>
    withFiles("directory", async (backups, { cluster }) => {
      const [first, second] = [cluster.host("n1"), cluster.host("n2")];
      await backups.setUp("--roles files");
      await backups.muster("backup run");
      await backups.muster("role rename files office");
      await backups.muster(`backup restore office --path ${PLACE}/hr/plain/file --to ${PLACE}/found/here`);
      assert.equal(await sh(first, `cat ${PLACE}/found/here/file`), "plain");
      await sh(first, `head -c 5M /dev/urandom > ${PLACE}/later`);
      await backups.muster("backup restore office --in-place --before 1s");
      assert.match((await backups.try("status")).text, /A restore has kept .*\([5-9][.\d]* MiB\)/);
      await backups.muster("backup status");
      await backups.muster("role move office --to n2");
      await backups.muster("backup run");
      assert.doesNotMatch(await backups.restic("ls latest --tag part=0"), /later|muster-restore/);

      await sh(second, `fallocate -l $(($(df --output=avail -m ${PLACE} | tail -1) - 8))M ${PLACE}/filler`);
      await cluster.until("the space is reported", async () =>
        /has kept .* nearly full/.test(await backups.problems()),
      );
      assert.match(await backups.muster("events"), /nearly\s+full/);
      await sh(second, `rm ${PLACE}/filler; truncate -s 1M ${PLACE}/.muster-restore/*/later`);
      await backups.refused("backup undo office", /add --allow-incomplete/);
      await backups.muster("role stop office");
      await backups.muster("backup undo office --allow-incomplete");
      await backups.muster("backup discard office");
      await backups.muster("role start office");
      assert.equal(await sh(second, `cd ${PLACE}; test ! -e .muster-restore; stat --format=%s later`), "1048576");
    }),
);

test(
  "an interrupted backup is repeated and never listed, and faults of the target are reported",
  { skip: IS_SAMPLE },
  () =>
    withFiles("directory", async (backups, { cluster }) => {
      const { repository } = backups.target;
      const grow = (node: string) => sh(cluster.host(node), `head -c 40M /dev/urandom > ${PLACE}/large`);
      await backups.setUp("--roles files --keep-last 2 --after 'echo after >> /run/hooks'");
      await backups.muster("backup run");
      const [first] = await backups.idsOf("files");

      await grow("n1");
      await backups.startSlowly("files");
      await backups.muster("role move files --to n2");
      const second = await backups.until(
        "files",
        "is repeated",
        ({ state, last }) => state === "Succeeded" && last!.id !== first,
      );
      assert.deepEqual(await backups.idsOf("files"), [first, second.last!.id]);

      await grow("n2");
      await sh(cluster.host("n2"), "rm /run/hooks");
      await backups.startSlowly("files");
      expectExit(cluster.host("n2"));
      await sh(cluster.host("n2"), "kill -KILL $(systemctl show --property MainPID --value muster)");
      await cluster.until(
        "the command has run",
        async () => (await cluster.host("n2").run(["test", "-e", "/run/hooks"])).code === 0,
      );
      const third = await backups.until(
        "files",
        "is repeated",
        ({ state, last }) => state === "Succeeded" && last!.id !== second.last!.id,
      );
      await backups.untilCleanedUp();
      assert.deepEqual(await backups.idsOf("files"), [second.last!.id, third.last!.id]);
      assert.deepEqual(await sh(cluster.host("n2"), "ls /var/lib/muster-backup"), "");

      // What restic 0.14 leaves of a stream that was cut short.
      const { id: clusterId } = (await cluster.view("n3"))!;
      await sh(
        cluster.host("n3"),
        `echo half | ${backups.resticCommand} backup --stdin \\
        --tag muster,backup=0000aaaa,cluster=${clusterId},role=files,part=0`,
      );
      await sh(cluster.host("n3"), `echo own | ${backups.resticCommand} backup --stdin --tag foreign`);
      assert.equal((await backups.idsOf("files")).length, 2);
      await backups.muster("backup run");
      await backups.untilCleanedUp();
      assert.match(await backups.restic("snapshots --json"), /^(?!.*0000aaaa).*foreign/);

      const dieWithLock = `${backups.resticCommand} check --read-data --limit-download 100 > /dev/null 2>&1 &
      while [ -z "$(ls ${repository}/locks)" ]; do sleep 0.1; done; sleep 1; kill -KILL $!`;
      await sh(cluster.lab.client, dieWithLock);
      await backups.muster("backup run --no-wait");
      await backups.until(
        "files",
        "waits for the lock",
        ({ state, reason }) => state === "Waiting" && /locked by PID \d+ on client/.test(reason),
      );
      assert.equal(await backups.problems(), "");
      await backups.muster(`backup restore files --path ${PLACE}/hr/hard`);
      await sh(cluster.lab.client, `${backups.resticCommand} unlock`);
      // The lock of a process on its own host is stale at once.
      const { ownerNode } = await cluster.group("n3", "files");
      await sh(cluster.host(ownerNode!), dieWithLock);
      await backups.muster("backup run");
      await backups.untilCleanedUp();

      await sh(cluster.lab.client, `mv ${repository} ${repository}.away`);
      await backups.refused("backup run", /has failed: on n\d, there is no repository in/);
      assert.match(await backups.problems(), /backup of role 'files' \(job nightly\) does not work/);
      await sh(cluster.lab.client, `mv ${repository}.away ${repository}`);
      await backups.muster("backup job set nightly --before 'echo no space >&2; exit 3'");
      await backups.refused("backup run", /--before exited with 3: no space/);
      await backups.muster("backup job set nightly --before ''");
      await backups.muster("backup run");
      await backups.muster("backup verify");
      assert.equal(await backups.problems(), "");

      await backups.untilCleanedUp();
      const kept = await backups.idsOf("files");
      await sh(
        cluster.lab.client,
        `pack=$(ls -S ${repository}/data/*/* | head -1); printf damage | dd of=$pack bs=1 seek=1000 conv=notrunc`,
      );
      await backups.refused("backup verify", /verification of backup target 'nas' has failed/);
      assert.match(await backups.problems(), /Backup target 'nas' is damaged/);
      await backups.refused(`backup restore files --in-place --backup ${kept.at(-1)}`, /is damaged/);
      assert.doesNotMatch(
        await sh(cluster.host(ownerNode!), `test -s ${PLACE}/large; ls -A ${PLACE}`),
        /muster-restore/,
      );
      assert.match(await backups.muster("backup run"), /may share the damaged data/);
      assert.deepEqual((await backups.idsOf("files")).slice(0, kept.length), kept);

      // The file is still on its disk, so the backup after the repair makes the older ones whole again.
      assert.match(await backups.muster("backup target repair nas"), /is sound/);
      await backups.untilCleanedUp();
      assert.equal(await backups.problems(), "");
      await backups.muster("backup restore files --in-place");
    }),
);
