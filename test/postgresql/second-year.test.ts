import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../support/until.ts";
import { ADDRESS, DIRECTORY, PROGRAMS, ROLE, Site } from "./support/site.ts";

/** What administrators and clients do to a role that has run for a while. */

const ARCHIVE = "/var/lib/postgresql/archive";
const SETTINGS = [
  "hot_standby_feedback=on",
  "autovacuum_freeze_max_age=100000",
  "archive_mode=always",
  `archive_command=cp %p ${ARCHIVE}/%f`,
];

const slowly = { everyMs: 1_000, limitMs: 180_000 };

function untilRisk(site: Site, pattern: RegExp, isShown = true): Promise<unknown> {
  const holds = async (): Promise<boolean> => pattern.test((await site.try("status")).stdout) === isShown;
  return until(`status ${isShown ? "shows" : "no longer shows"} ${pattern}`, holds, slowly);
}

async function newDatabase(site: Site): Promise<void> {
  const [url] = /postgresql:\/\/shop:\S+/.exec(await site.output(`postgresql create-database ${ROLE} shop`))!;
  const psql = (target: string) => site.lab.client.run([`${PROGRAMS}/psql`, "-XAtqc", "create table t ()", target]);
  assert.match((await psql(url.replaceAll("require", "disable"))).stderr, /no pg_hba.conf entry/);
  assert.equal((await psql(url)).code, 0);
  assert.match(await site.refused(`postgresql create-database ${ROLE} shop`), /exists already/);
  const [, password = ""] = /shop:(\w+)@/.exec(url)!;
  assert.equal(await site.sh("n1", `grep -rls ${password} /var/lib/muster || :`), "");
  const query = "select current_user, pg_is_in_recovery(), to_regclass('t')";
  for (const node of site.nodes)
    assert.equal(
      await site.sh(node, `echo "${query}" | muster postgresql psql ${ROLE} -- -At -d shop`),
      "postgres|f|t",
    );
  assert.equal((await site.try(`postgresql psql ${ROLE} -- -c nonsense`)).code, 1);
}

async function vacuumAfterSwitchover(site: Site): Promise<void> {
  await site.muster(`role move ${ROLE} --to n2`);
  await site.untilComplete();
  await site.sql("n2", "create table churn as select generate_series(1, 1000)");
  await site.sql("n2", "delete from churn");
  await until(
    "VACUUM removes the rows",
    async () => {
      await site.sql("n2", "vacuum churn");
      return (await site.sql("n2", "select pg_relation_size('churn')")) === "0";
    },
    slowly,
  );
}

async function restoredDump(site: Site): Promise<void> {
  const roles = "pg_dumpall --clean --if-exists --roles-only -h /run/muster-postgresql/5432/socket";
  const restore = `runuser -u postgres -- ${PROGRAMS}/${roles} | muster postgresql psql ${ROLE} -- -q`;
  const oid = (): Promise<string> => site.sql("n2", "select to_regrole('muster_replication')::oid");
  const before = await oid();
  await site.sh("n2", `cd /; ${restore}`);
  assert.notEqual(await oid(), before);
  for (const change of [
    "select",
    "drop role muster_replication",
    "alter role muster_replication nosuperuser nologin",
  ]) {
    await site.sql("n2", change);
    const isWhole = "select rolsuper and rolcanlogin from pg_roles where rolname = 'muster_replication'";
    await until("the role is repaired", async () => (await site.sql("n2", isWhole)) === "t");
    await until("no rule of the repair is left", async () => {
      return (await site.sql("n2", "select count(*) from pg_hba_file_rules where user_name = '{postgres}'")) === "0";
    });
  }
  await site.untilComplete();
  await site.muster(`role move ${ROLE} --to n1`);
  await site.untilComplete();
}

/** Ordinary users can write any line to the log. */
async function misleadingLog(site: Site): Promise<void> {
  const before = (await site.steps("n2")).length;
  for (const text of ["item 7 has already been removed", "new timeline 9 forked off current database system timeline"])
    await site.sql("n2", `do $$ begin raise warning '${text}'; end $$`);
  const stranger = "postgresql://has%20already%20been%20removed@10.77.0.2/postgres";
  await site.lab.client.run([`${PROGRAMS}/psql`, "-Xwc", "select", stranger]);
  for (let round = 0; round < 40; round++)
    await site.sql("n1", "select pg_terminate_backend(pid), pg_sleep(0.1) from pg_stat_replication");
  await site.untilComplete();
  assert.doesNotMatch((await site.steps("n2")).slice(before).join("\n"), /fresh copy|is rewound/);
}

/** A user's transaction can keep a lock on a catalog. Muster's queries then wait, and must not pile up. */
async function lockedCatalog(site: Site): Promise<void> {
  const holder = site.sql("n1", "begin; lock pg_catalog.pg_settings; select pg_sleep(14); commit");
  const waiting =
    "select count(*) from pg_stat_activity where application_name = 'muster' and wait_event_type = 'Lock'";
  const counts: number[] = [];
  let isOver = false;
  void holder.finally(() => (isOver = true));
  await until("the lock is released", async () => (counts.push(Number(await site.sql("n1", waiting))), isOver));
  assert.equal(Math.max(...counts), 1);
}

async function oldTransaction(site: Site): Promise<void> {
  const session = site.sql("n1", "select pg_current_xact_id(), pg_sleep(50)").catch(String);
  const loop = "for i in 1..6000 loop perform pg_current_xact_id(); commit; end loop";
  await site.sql("n1", `do $$ begin perform set_config('synchronous_commit', 'off', false); ${loop}; end $$`);
  await untilRisk(site, /holds an old xmin/);
  await site.sql("n1", "select pg_cancel_backend(pid) from pg_stat_activity where wait_event = 'PgSleep'");
  await session;
  await untilRisk(site, /holds an old xmin/, false);
}

/** Only n1 has the segments from before the replica's fresh copy, and it is rewound. */
async function unarchivedLog(site: Site): Promise<void> {
  await site.sh("n1", `chmod 500 ${ARCHIVE}`);
  const next = "select pg_logical_emit_message(true, '', ''); select pg_walfile_name(pg_switch_wal())";
  const segment = (await site.sql("n1", next)).split("\n").at(-1)!;
  await untilRisk(site, /archive_command on n1 fails/);
  await site.muster(`replica rebuild ${ROLE} n2`);
  await until("n2 is copied", async () => (await site.steps("n2")).join().includes("gets a fresh copy"));
  await site.untilComplete();
  assert.equal(await site.sh("n2", `find ${DIRECTORY}/data -name ${segment}`), "");
  await site.set("ReplicaTimeout=60s");
  await site.blockReplication("n1");
  await site.sql("n1", "set synchronous_commit = local; create table only_there ()");
  await site.lab.powerOff("n1");
  await site.primary({ notOn: "n1" });
  await site.set("ReplicaTimeout=2s");
  await site.boot("n1");
  await site.untilComplete();
  assert.match((await site.steps("n1")).join(), /is rewound/);
  await site.sh("n1", `chmod 700 ${ARCHIVE}`);
  await until(
    "the archive has the segment",
    async () => {
      await site.sql("n2", next);
      return (await site.sh("n1", `find ${ARCHIVE} -name ${segment} -size 16M`)) !== "";
    },
    { ...slowly, everyMs: 5_000 },
  );
}

const ISSUE = `mkdir -p /run/tls; cd /run/tls; new="openssl req -x509 -newkey rsa:2048 -noenc -days"
[ -e ca.pem ] || $new 90 -subj /CN=authority -keyout ca.key -out ca.pem 2> /dev/null
$new DAYS -subj /CN=orders -CA ca.pem -CAkey ca.key -keyout key.pem -out leaf.pem \
  -addext basicConstraints=CA:false -addext subjectAltName=DNS:orders.example.org,IP:${ADDRESS} 2> /dev/null
cat leaf.pem ca.pem > chain.pem; cat ca.pem`;

async function ownCertificate(site: Site): Promise<void> {
  const set = (file: string) =>
    `postgresql set-certificate ${ROLE} --certificate /run/tls/${file} --key /run/tls/key.pem`;
  const authority = await site.sh("n1", ISSUE.replace("DAYS", "3"));
  await site.lab.client.run(["sh", "-c", `echo '${authority}' > /run/ca.pem`]);
  const isVerified = async (): Promise<boolean> =>
    (await site.ask(ADDRESS, "select", "sslmode=verify-full&sslrootcert=/run/ca.pem")).code === 0;
  const starts = () => Promise.all(site.nodes.map((node) => site.sql(node, "select pg_postmaster_start_time()")));
  const before = await starts();
  assert.equal(await isVerified(), false);
  assert.match(await site.refused(set("leaf.pem")), /lacks the certificate of CN=authority/);
  await site.muster(set("chain.pem"));
  assert.equal(await isVerified(), true);
  await untilRisk(site, /its certificate is valid until/);
  await site.sh("n1", ISSUE.replace("DAYS", "60"));
  await site.muster(set("chain.pem"));
  await untilRisk(site, /its certificate is valid until/, false);
  assert.deepEqual(await starts(), before);
  await site.muster(`postgresql rotate-key ${ROLE}`);
  await site.lab.powerOff("n2");
  await site.primary({ notOn: "n2" });
  await until("a client verifies the new primary", isVerified);
  await site.boot("n2");
  await site.untilComplete();
  await site.muster(`postgresql set-certificate ${ROLE} --remove`);
  assert.equal(await isVerified(), false);
}

/** The server cannot be asked for the name of its first superuser then. */
async function startWithoutOwnRole(site: Site): Promise<void> {
  const node = await site.primary();
  await site.sql(node, "create role renamer superuser");
  const rename = "alter role postgres rename to dba; create role postgres login superuser";
  await site.sql(node, `set session authorization renamer; ${rename}`);
  await until("the name is stored", async () => (await site.sh(node, `cat ${DIRECTORY}/first-* || :`)) === "dba");
  await site.muster(`role stop ${ROLE}`);
  const single = `runuser -u postgres -- ${PROGRAMS}/postgres --single -D ${DIRECTORY}/data postgres`;
  await site.sh(node, `cd /; rm -f ${DIRECTORY}/data/standby.signal; echo "drop role muster_replication" | ${single}`);
  await site.muster(`role start ${ROLE}`);
  await site.untilComplete();
}

test("a role stays healthy through its second year", (t) =>
  Site.with({ nodes: 2 }, async (site) => {
    for (const node of site.nodes) await site.sh(node, `install -d -o postgres -m 700 ${ARCHIVE}`);
    await site.createRole(`'Settings=${SETTINGS}'`);
    await site.untilComplete();
    await site.step(t, "a new database, and psql from each node", () => newDatabase(site));
    await site.step(t, "VACUUM after a switchover", () => vacuumAfterSwitchover(site));
    await site.step(t, "a dump is restored, and Muster's role is dropped", () => restoredDump(site));
    await site.step(t, "misleading lines in the log", () => misleadingLog(site));
    await site.step(t, "a locked catalog", () => lockedCatalog(site));
    await site.step(t, "an old transaction", () => oldTransaction(site));
    await site.step(t, "a rewind of the only copy of unarchived segments", () => unarchivedLog(site));
    await site.step(t, "a certificate of your own", () => ownCertificate(site));
    await site.step(t, "a start without Muster's role", () => startWithoutOwnRole(site));
  }));
