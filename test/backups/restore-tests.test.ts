import assert from "node:assert/strict";
import { test } from "node:test";
import type { BackupTestOutcome } from "../../src/model/procedures/backups.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { bootableGuest } from "../vms/support/guest.ts";
import { VmSite } from "../vms/support/site.ts";
import { Backups } from "./support/backups.ts";
import { startTarget } from "./support/targets.ts";

/** `muster backup test` in a cluster. proofs.test.ts has what each kind of data proves. */

const LIMIT = { timeout: 1_800_000 };
const POLL = { everyMs: 200 };
const COPY = "pgrep -f '^[^ ]*qemu-system.*guest=backup-test' || :";
const LEFT = `ls -A /var/lib/muster-backup 2> /dev/null; cat /run/muster-backup-test.pid 2> /dev/null; ${COPY}`;

async function backupsOf(site: VmSite): Promise<Backups> {
  const backups = new Backups(site.cluster, await startTarget("directory", site.lab, site.shared), "n3");
  await backups.addTarget("--verify-days 0");
  return backups;
}

async function requireNothingLeft(site: VmSite): Promise<void> {
  for (const host of site.lab.hosts) assert.equal(await sh(host, LEFT), "", host.name);
}

/** Starts a test, and waits for its QEMU. @returns its node */
async function startLongTest(site: VmSite, backups: Backups): Promise<string> {
  await backups.muster("backup test web --no-wait");
  let node: string | null = null;
  const isBooting = async (): Promise<boolean> => {
    node = (await backups.status()).restores![0]!.node;
    return node !== null && (await sh(site.lab.host(node), COPY)) !== "";
  };
  await until("the copy boots", isBooting, POLL);
  return node!;
}

test("a guest's test passes, yields to a role, fails without a boot loader, and leaves nothing", LIMIT, async () => {
  const image = await bootableGuest("10.77.0.80");
  await VmSite.with({ hasCeph: false }, async (site) => {
    const backups = await backupsOf(site);
    const { source } = await site.createVm("web", {
      disk: "directory",
      values: { Kernel: "", Initrd: "", KernelArguments: "" },
    });
    const write = (command: string) => sh(site.lab.host("n1"), `qemu-io -c '${command}' ${source}`);
    await sh(site.lab.host("n1"), `cp ${image} ${source}`);
    await backups.muster("backup job add nightly --at none --roles web");
    await backups.refused("backup test web", /has made no backup of role 'web'/);
    await backups.muster("backup run");
    // The backup of a guest that does not run is consistent, but does not show that it has an agent.
    assert.doesNotMatch(await backups.restic("dump --no-lock --tag complete latest /manifest.json"), /"wasFrozen"/);
    assert.match(await backups.muster("backup test web"), /its agent has answered/);
    assert.match(await backups.muster("backup status"), /web +on request +Succeeded +20.* s +[\da-f]{8} +test: booted/);
    await requireNothingLeft(site);

    await write("write -z 0 512");
    await backups.muster("backup run");
    await backups.refused("backup test web", /has failed: on n\d, .* it has no bootable disk/);
    assert.match(await backups.problems(), /test of the backup of role 'web' has failed/);
    await requireNothingLeft(site);

    // With a damaged kernel the guest hangs, and its test lasts for minutes.
    await sh(site.lab.host("n1"), `cp ${image} ${source}`);
    await write("write -z 2M 2M");
    await backups.muster("backup run");
    const first = await startLongTest(site, backups);
    await backups.muster(`role create app --preferred-owners ${first} -- /bin/sleep 100000`);
    const log = () => sh(site.lab.host(first), "cat /var/lib/muster/nodes/*/service.log");
    await until(
      "the test has yielded",
      async () => /interrupted: the roles of its node take precedence over a test/.test(await log()),
      POLL,
    );
    await backups.muster("backup cancel");
    for (const host of site.lab.hosts) await until("it is cancelled", async () => (await sh(host, LEFT)) === "", POLL);

    const lost = await startLongTest(site, backups);
    await site.lab.powerOff(lost);
    backups.node = site.witness;
    await site.cluster.untilUp(backups.node, 2);
    // The node must also tidy up in a cluster that no longer has backups.
    await backups.muster("backup job remove nightly");
    await backups.muster("backup target remove nas");
    await site.boot(lost);
    assert.match(await sh(site.lab.host(lost), "find /var/lib/muster-backup"), /disk0\.image/);
    await site.cluster.muster(lost, "node", "start");
    for (const host of site.lab.hosts) await until("nothing is left", async () => (await sh(host, LEFT)) === "", POLL);
  });
});

test("a job tests a replicated database, and its copy leaves the original's subscription alone", LIMIT, async () => {
  await VmSite.with({ hasCeph: false }, async (site) => {
    const backups = await backupsOf(site);
    const sql = async (role: string, port: number, text: string): Promise<string> => {
      const host = site.lab.host((await site.cluster.group("n3", role)).ownerNode!);
      return sh(
        host,
        `cd /; runuser -u postgres -- psql -XAtq -h /run/muster-postgresql/${port}/socket -p ${port} -c "${text}"`,
      );
    };
    await backups.muster(
      "role create db --template postgresql --replicas 2 --address 10.77.0.70 --preferred-owners n1,n2",
    );
    const publisher = (text: string) =>
      sh(
        site.lab.client,
        `cd /tmp; PATH=$(echo /usr/lib/postgresql/*/bin | cut -d' ' -f1):$PATH; runuser -u postgres -- ${text}`,
      );
    await publisher("initdb --no-sync --auth=trust publisher");
    await publisher("sh -c 'echo host all all all trust >> publisher/pg_hba.conf'");
    await publisher(`pg_ctl -D publisher -l publisher/log -o "-h '*' -k /tmp -c wal_level=logical" start`);
    const publish = (text: string) => publisher(`psql -h /tmp -c "${text}"`);
    await publish(
      "create table orders (n int); create publication shop for table orders; insert into orders values (1)",
    );
    const address = await sh(site.lab.client, "ip -o -4 address | grep -o '10\\.77\\.0\\.[0-9]*' | head -n 1");
    await sql("db", 5432, "create table orders (n int)");
    await sql("db", 5432, `create subscription shop connection 'host=${address} user=postgres' publication shop`);
    const untilRows = (count: string) =>
      until(
        `the original has ${count} rows`,
        async () => (await sql("db", 5432, "select count(*) from orders")) === count,
      );
    await untilRows("1");
    await backups.muster("backup job add nightly --at none --roles db --test-days 7");
    await backups.muster("backup run");
    const restores = async () => (await backups.status()).restores!.find(({ role }) => role === "db")!;
    await until("the job has tested it", async () => ["Succeeded", "Failed"].includes((await restores()).state), POLL);
    assert.deepEqual(
      (await restores()).last?.proofs.map(({ kind }) => kind),
      ["checked"],
      (await restores()).reason,
    );
    await backups.muster("backup status");
    const { tests } = await site.cluster.json<BackupTestOutcome>("n3", "backup", "test", "db");
    assert.match(tests[0]!.proofs[0]!.text, /pg_amcheck/);
    await requireNothingLeft(site);

    assert.match(await backups.muster("backup restore db --as old"), /without its subscriptions/);
    assert.equal((await restores()).last!.by, "restore");
    await backups.muster("role stop db");
    await publish("insert into orders values (2)");
    await backups.muster("role start old");
    assert.equal(await sql("old", 5433, "select count(*) from pg_stat_activity where backend_type ~ 'logical'"), "0");
    await backups.muster("role start db");
    await untilRows("2");
    assert.equal(await sql("old", 5433, "select count(*) from orders"), "1");
    await publisher("pg_ctl -D publisher -m immediate stop");
  });
});
