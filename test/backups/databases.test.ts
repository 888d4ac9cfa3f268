import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import type { LabHost } from "../../src/lab/lab.ts";
import type { ResourceView } from "../../src/model/views.ts";
import { sleepMs } from "../../src/platform/clock.ts";
import { Site } from "../lab/support/site.ts";
import { checkSafety } from "../support/safety.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { Backups } from "./support/backups.ts";
import { startTarget } from "./support/targets.ts";
import type { TargetKind } from "./support/targets.ts";

/** Each kind of database is backed up under load, to another kind of target. */

const ADDRESS = "10.77.0.70";
const PLACE = "/var/lib/data";
const PSQL = "psql -XAt -v ON_ERROR_STOP=1";
const PAD = "create table pad as select md5(n::text) || md5((-n)::text) from generate_series(1, 600000) n";

interface Kind {
  readonly target: TargetKind;
  readonly create: string;
  /** Runs SQL as the administrator, on the owner. */
  local(role: string): string;
  /** Runs SQL from anywhere. */
  readonly remote: string;
  readonly setUp: string;
}

const SHOP = `create user shop password 'secret'; create table orders (n int); grant all on orders to shop; ${PAD}`;
const KINDS: Readonly<Record<string, Kind>> = {
  PostgreSQL: {
    target: "directory",
    create: `--template postgresql --disk data:${PLACE}`,
    local: (role) => `cd /; runuser -u postgres -- ${PSQL} -h ${role === "db" ? PLACE : "/var/lib/old"}/postgresql -c`,
    remote: `PGPASSWORD=secret PGCONNECT_TIMEOUT=2 ${PSQL} -h ${ADDRESS} -U shop postgres -c`,
    setUp: SHOP,
  },
  "replicated PostgreSQL": {
    target: "s3",
    create: "--template postgresql --replicas 2",
    local: (role) => {
      const port = role === "db" ? 5432 : 5433;
      return `cd /; runuser -u postgres -- ${PSQL} -h /run/muster-postgresql/${port}/socket -p ${port} -c`;
    },
    remote: `PGPASSWORD=secret PGCONNECT_TIMEOUT=2 ${PSQL} -h ${ADDRESS} -U shop postgres -c`,
    setUp: SHOP,
  },
  MariaDB: {
    target: "sftp",
    create: `--template mariadb --disk data:${PLACE}`,
    local: (role) =>
      `mariadb --no-defaults --socket=${role === "db" ? PLACE : "/var/lib/old"}/mariadb/mariadb.sock mysql -Ne`,
    remote: `mariadb --no-defaults --connect-timeout=2 -h ${ADDRESS} -u shop -psecret mysql -Ne`,
    setUp: `create table orders (n int); grant all on mysql.* to shop identified by 'secret';
      create table pad select sha2(seq, 512) from seq_1_to_250000`,
  },
};

/** Inserts numbers from 1 on, and repeats one until it is acknowledged. */
function startWriter(host: LabHost, { remote }: Kind) {
  const loop = `n=1; while [ ! -e /run/stop ]; do
    ${remote} "insert into orders values ($n)" > /dev/null && echo $n && n=$((n + 1)); sleep 0.05; done`;
  const child = host.spawn(["sh", "-c", loop], { stdio: ["ignore", "pipe", "ignore"] });
  const writer = {
    count: 0,
    async untilMore(): Promise<void> {
      const wanted = writer.count + 5;
      await until("more rows are acknowledged", () => writer.count >= wanted);
    },
    async stop(): Promise<void> {
      await sh(host, "touch /run/stop");
      await until("the writer has stopped", () => child.exitCode !== null);
    },
  };
  createInterface(child.stdout!).on("line", (line) => (writer.count = Number(line)));
  return writer;
}

async function addDisk(site: Site, backups: Backups, name: string): Promise<void> {
  truncateSync(site.disk(name).file, 1024 ** 3);
  for (const host of site.cluster.lab.hosts) await site.disk(name).attach(host);
  await backups.muster(`disk add ${name} ${site.disk(name).id}`);
}

async function failToRestore(backups: Backups, owner: LabHost, data: string): Promise<void> {
  const { cluster } = backups;
  await sh(owner, `fallocate -l $(($(df --output=avail -m ${PLACE} | tail -1) - 50))M ${PLACE}/filler`);
  await backups.refused("backup restore db --in-place", /needs \d+ MiB beside the present data/);
  // From now on it starts only with a file that the backup lacks.
  await sh(owner, `rm ${PLACE}/filler`);
  const { privateProperties } = await cluster.json<ResourceView>("n3", "resource", "show", "db database");
  const line = String(privateProperties["CommandLine"]);
  const set = (text: string) => cluster.muster("n3", "resource", "set", "db database", `CommandLine=${text}`);
  const newer = `${data}/newer.conf`;
  await set(
    line.includes("mariadbd") ? `${line} --secure-file-priv=${newer}` : line.replace(" ", ` -c hba_file=${newer} `),
  );
  await sh(owner, `cd ${data}; cp -p my.cnf newer.conf || cp -p pg_hba.conf newer.conf`);
  await backups.refused("backup restore db --in-place", /'db' has its former data/);
  await set(line);
}

async function run(site: Site, backups: Backups, kind: Kind): Promise<void> {
  const { cluster } = site;
  const hasDisk = kind.create.includes("--disk");
  const local = async (role: string, sql: string): Promise<string> =>
    sh(cluster.host((await cluster.group("n3", role)).ownerNode!), `${kind.local(role)} "${sql}"`);
  if (hasDisk) await addDisk(site, backups, "data");
  await backups.muster(`role create db ${kind.create} --address ${ADDRESS} --preferred-owners n1,n2`);
  await local("db", kind.setUp);
  const writer = startWriter(cluster.lab.client, kind);
  await backups.setUp("--roles db");

  // Neither the writes nor a move wait for a slow target.
  await backups.startSlowly("db");
  const isPostgresql = kind.remote.includes("psql");
  if (isPostgresql) {
    const roles = `select distinct usename, usesuper from pg_stat_replication join pg_user using (usename)
      where application_name not like 'muster%'`;
    assert.equal(await local("db", roles), "muster_backup|f");
    assert.equal(await sh(cluster.host("n1"), "ps -o user= -C pg_basebackup,pg_receivewal | sort -u"), "postgres");
  }
  await writer.untilMore();
  await backups.muster("role move db --to n2");
  await backups.until("db", "is repeated", ({ state }) => state === "Succeeded");
  assert.equal((await backups.idsOf("db")).length, 1);
  await writer.untilMore();
  const acknowledged = writer.count;
  let isOver = false;
  const recycle = async (): Promise<void> => {
    // Each round removes the log that was written before it.
    while (!isOver)
      await local("db", "insert into pad values ('x'); select pg_switch_wal(); checkpoint").then(() => sleepMs(500));
  };
  await Promise.all([isPostgresql && recycle(), backups.muster("backup run").finally(() => (isOver = true))]);
  if (isPostgresql) assert.equal(await local("db", "select count(*) from pg_replication_slots where temporary"), "0");
  assert.equal((await backups.status()).backups[0]!.last!.consistency, "application");
  await writer.untilMore();
  await writer.stop();
  const checkRows = async (role: string): Promise<void> => {
    const found = await local(role, `select count(distinct n) from orders where n between 1 and ${acknowledged}`);
    checkSafety("lost write", () => assert.equal(Number(found), acknowledged));
    assert.equal(await local(role, `select count(*) from orders where n = ${writer.count}`), "0");
  };

  if (hasDisk) await addDisk(site, backups, "old-data");
  await backups.muster("backup restore db --as old");
  await backups.muster("role start old");
  await checkRows("old");
  await backups.muster("role stop old");

  if (hasDisk) {
    await failToRestore(backups, cluster.host("n2"), `${PLACE}/${kind.create.split(" ")[1]}`);
    assert.notEqual(await local("db", `select count(*) from orders where n = ${writer.count}`), "0");
  }

  await local("db", "drop table orders");
  await local("db", "create table later (n int); insert into later values (7)");
  await backups.muster("backup restore db --in-place");
  await checkRows("db");
  await cluster.until("the cluster is healthy", async () => (await backups.problems()) === "");
  await backups.muster("backup undo db");
  assert.equal(await local("db", "select n from later"), "7");
  await backups.muster("backup undo db");
  await backups.muster("backup discard db");
  await checkRows("db");
  await sh(cluster.lab.client, `${kind.remote} "insert into orders values (0)"`);
  await cluster.until("the cluster is healthy", async () => (await backups.problems()) === "");
  await backups.muster("role move db --to n1");
  await checkRows("db");
  assert.doesNotMatch(
    await sh(cluster.host("n1"), `find ${PLACE} /var/lib/postgresql/muster -maxdepth 2; :`),
    /muster-restore/,
  );
  await backups.muster("backup verify");
}

async function withTarget(kind: Kind, body: (site: Site, backups: Backups) => Promise<unknown>): Promise<void> {
  await Site.with(3, async (site) => {
    const target = await startTarget(kind.target, site.cluster.lab, site.shared);
    await body(site, new Backups(site.cluster, target, "n3")).finally(target.close);
  });
}

for (const [name, kind] of Object.entries(KINDS))
  test(`${name} has every row that was acknowledged before its backup to ${kind.target}`, () =>
    withTarget(kind, (site, backups) => run(site, backups, kind)));

test("MariaDB returns in a new cluster without a pool, and after its role was deleted", async (t) => {
  const [kind, kept] = [KINDS["MariaDB"]!, mkdtempSync(join(tmpdir(), "muster-repository-"))];
  t.after(() => rmSync(kept, { recursive: true }));
  await withTarget(kind, async (site, backups) => {
    await addDisk(site, backups, "data");
    await backups.muster(`role create db ${kind.create} --address ${ADDRESS} --preferred-owners n1`);
    await sh(site.cluster.host("n1"), `${kind.local("db")} "${kind.setUp}; insert into orders values (7)"`);
    await backups.setUp();
    await backups.muster("backup run");
    await backups.untilCleanedUp();
    cpSync(`${site.shared}/repository`, kept, { recursive: true });
  });
  await withTarget(kind, async (site, backups) => {
    const checkRow = async (): Promise<void> => {
      await site.cluster.untilOnline("n3", "db");
      assert.equal(await sh(site.cluster.lab.client, `${kind.remote} "select n from orders"`), "7");
    };
    cpSync(kept, `${site.shared}/repository`, { recursive: true });
    await backups.refused(`backup target add nas ${backups.target.repository}`, /exists already. Give its password/);
    await backups.addTarget();
    await backups.refused("backup restore --all", /Role 'db' is not restored. The role needs a disk 'data'/);
    await addDisk(site, backups, "data");
    await backups.muster("backup restore --all");
    await checkRow();
    await backups.muster("role stop db");
    await backups.muster("role delete db --force");
    await backups.refused("backup restore db", /mariadb exists already.*restore db --in-place/);
    // Data are replaced with a backup of another cluster only if that cluster is named.
    await backups.refused("backup restore db --in-place", /no backup of role 'db' that is certainly its own/);
    await backups.muster("backup restore db --in-place --from-cluster lab");
    await checkRow();
  });
});
