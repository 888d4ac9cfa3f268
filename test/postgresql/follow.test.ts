import assert from "node:assert/strict";
import { test } from "node:test";
import { grantsFor } from "../../src/model/replicas/postgresql-source.ts";
import { quoteWord } from "../../src/model/text/quote.ts";
import { until } from "../support/until.ts";
import { refuseLeftovers, replicasOf, untilFollowing, untilWaiting } from "./support/following.ts";
import { Patroni } from "./support/patroni.ts";
import { ADDRESS, CREATE_LEDGER, DIRECTORY, PROGRAMS, ROLE, Site } from "./support/site.ts";

const VERSION = /^\/usr\/lib\/postgresql\/(\d+)\//.exec(PROGRAMS)?.[1];
const skip = VERSION === undefined && "it needs Debian's own tools";
const PSQL = "cd /; runuser -u postgres -- psql -XAtq -v ON_ERROR_STOP=1";
const SECRET = "p:a\\ss 'word'";
const OLD = "10.77.0.3";
const CREATE = `role create ${ROLE} --template postgresql --replicas 1 --address ${ADDRESS} --preferred-owners n1,n2`;
const FOLLOW = `${CREATE} --follow postgresql://replicator@${OLD} --password-file /run/password`;

const onOld = (site: Site, sql: string): Promise<string> => site.sh("old", `${PSQL} -c ${quoteWord(sql)}`);
const control = (site: Site, action: string): Promise<string> =>
  site.sh("old", `pg_ctlcluster ${VERSION} main ${action}`);

/** Debian's package has left a server on every host, whose data belong to this machine. */
function createServer(site: Site, host: string): Promise<string> {
  return site.sh(
    host,
    `rm -rf /etc/postgresql/${VERSION}/main /var/lib/postgresql/${VERSION}/main; install -d -o postgres /run/postgresql
    [ ${host} != old ] || pg_createcluster -q -p 5432 -o listen_addresses='*' -o max_connections=150 ${VERSION} main`,
  );
}

/** A server as Debian's package makes it, with a user that may only replicate, and a client that writes. */
async function startOld(site: Site): Promise<void> {
  for (const host of [...site.nodes, "old"]) await createServer(site, host);
  const rules = ["postgres app", "postgres replicator", "replication replicator"].map(
    (who) => `'hostssl ${who} 10.77.0.0/24 scram-sha-256'`,
  );
  await site.sh("old", `printf '%s\\n' ${rules.join(" ")} >> /etc/postgresql/${VERSION}/main/pg_hba.conf`);
  await site.sh(
    "old",
    `cd /var/lib/postgresql/${VERSION}/main
    runuser -u postgres -- openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=old \\
      -keyout server.key -out server.crt
    pg_conftool ${VERSION} main set ssl on`,
  );
  await control(site, "start");
  await onOld(site, `${CREATE_LEDGER}; create role replicator login replication password $$${SECRET}$$`);
  await site.sh("n1", `printf '%s\\r\\n' ${quoteWord(SECRET)} > /run/password`);
  await site.writeTo([OLD, ADDRESS]);
}

test(
  "a role follows a running server, takes over without losing a commit, and is detached again",
  { skip },
  async (t) => {
    await Site.with({ nodes: 2, others: ["old"] }, async (site) => {
      await startOld(site);
      await onOld(site, "alter system set statement_timeout = '7min'");
      await onOld(site, "select pg_reload_conf(); create extension pgcrypto");
      assert.match(await site.refused(`${CREATE} --follow postgresql://replicator@${OLD}`), /password/);
      assert.match(await site.refused(FOLLOW), /replicator may not read the settings and access rules/);
      await onOld(site, grantsFor("replicator"));
      const extensions = `/usr/share/postgresql/${VERSION}/extension`;
      await site.sh("n2", `mount -t tmpfs none ${extensions}; touch ${extensions}/plpgsql.control`);
      assert.match(await site.refused(FOLLOW), /On n2: .* lacks the extension pgcrypto/);
      await site.sh("n2", `umount ${extensions}`);
      assert.match(await site.output(`${FOLLOW} --dry-run`), /Have n1, n2 copy/);
      await site.muster(FOLLOW);
      await untilFollowing(site);
      assert.match((await site.try("status")).stdout, /It follows postgresql:.*role take-over orders/s);
      assert.doesNotMatch(await site.muster("events"), /No node can run it|copy has failed/);
      assert.match(await site.refused(`replica promote ${ROLE} n1 --force`), /follows a source/);
      assert.match(await site.refused(`role take-over ${ROLE} --force`), /has not stopped: .* is the primary/);
      assert.equal(await onOld(site, "select count(*) from pg_replication_slots where not temporary"), "0");

      // A following role is renamed, and its export and its backup change nothing.
      for (const line of [`role rename ${ROLE} other`, `role rename other ${ROLE}`]) await site.muster(line);
      for (const line of ["export /run/file", "apply /run/file", "backup /run/saved", "restore /run/saved"])
        await site.muster(`cluster ${line}`);
      await site.untilWriting();
      await untilFollowing(site);

      // The source removes log that a stopped member needs.
      await site.muster(`role stop ${ROLE}`);
      for (let round = 0; round < 3; round++) await onOld(site, "select pg_switch_wal(); checkpoint");
      await site.try(`role start ${ROLE} --no-wait`);
      await untilFollowing(site);
      assert.equal((await site.steps("n1")).filter((line) => line.startsWith("gets a fresh copy")).length, 2);

      await site.step(t, "takeover", async () => {
        const takeOver = site.output(`role take-over ${ROLE}`);
        await untilWaiting(site, /is the primary/);
        await control(site, "stop");
        assert.match(await takeOver, /has taken over/);
      });
      await site.untilComplete();
      const primary = await site.primary();
      assert.equal((await site.steps("n2")).filter((line) => line.startsWith("gets a fresh copy")).length, 2);
      const settings = "select current_setting('max_connections'), current_setting('statement_timeout')";
      assert.equal((await site.ask(ADDRESS, settings)).stdout.trim(), "150|7min");
      assert.equal(await site.sh(primary, `${PSQL} -c 'select not pg_is_in_recovery()'`), "t", "the usual socket");
      assert.equal(await site.sh(primary, "grep -rl word /run/muster-postgresql/5432/pgpass || true"), "");
      assert.match(await site.refused(`resource set '${ROLE} database' Source=postgresql://a@b`), /data of its own/);
      await site.step(t, "switchover", () => site.muster(`role move ${ROLE}`).then(() => site.untilComplete()));

      const node = await site.primary();
      const other = site.nodes.find((one) => one !== node)!;
      const target = `/var/lib/postgresql/${VERSION}/back`;
      const detach = `postgresql detach ${ROLE} --to ${target}`;
      await site.sh(node, `install -d -o postgres /var/lib/postgresql/${VERSION} ${target}; touch ${target}/precious`);
      assert.match(await site.refused(detach), /is not empty/);
      await site.sh(node, `rm ${target}/precious`);
      // The first attempt fails after the data have been moved.
      await site.sh(node, `mount --bind /bin/false ${PROGRAMS}/psql`);
      assert.notEqual((await site.try(detach)).code, 0);
      await site.sh(node, `umount ${PROGRAMS}/psql; test -e ${target}/PG_VERSION`);
      await site.muster(detach);
      assert.doesNotMatch(await site.muster("role list"), new RegExp(ROLE));
      await site.checkWrites(site.lab.host(node).addresses[0]!.ipv4);
      assert.equal(await site.sh(node, `${PSQL} -c ${quoteWord(settings)}`), "150|7min");
      await site.sh(node, `${PSQL} -c "alter system set work_mem = '9MB'"; pg_ctlcluster ${VERSION} back restart`);
      await refuseLeftovers(site, node, PSQL);
      await site.sh(other, `! ${PROGRAMS}/pg_controldata ${DIRECTORY}/data; test -e ${DIRECTORY}/data/PG_VERSION`);
    });
  },
);

test("a source that has crashed, or only cannot be reached, needs --force", { skip }, async () => {
  await Site.with({ nodes: 2, others: ["old"] }, async (site) => {
    await startOld(site);
    assert.match(await site.output(`${FOLLOW} --force`), /access rules of the source.* are not taken over/);
    await untilFollowing(site);
    const isRefused = (reason: RegExp): Promise<unknown> => {
      let seen = "";
      const holds = async () =>
        reason.test((seen = await site.output(`role take-over ${ROLE} --dry-run`).catch(String)));
      return until(() => `the dry run states ${reason}: ${seen}`, holds).then(async () =>
        assert.match(await site.refused(`role take-over ${ROLE}`), reason),
      );
    };
    await control(site, "stop -m immediate");
    await isRefused(/without an orderly shutdown.* Later commits of the source are lost/);
    await control(site, "start");
    await site.untilWriting();
    await untilFollowing(site);

    // Their last record is that of a shutdown, but the source has served its client since.
    await control(site, "stop");
    const rules = `/etc/postgresql/${VERSION}/main/pg_hba.conf`;
    await site.sh("old", `sed -i '/replication replicator/d' ${rules}`);
    await control(site, "start");
    await site.untilWriting();
    await control(site, "stop");
    await isRefused(/was not connected to it then/);

    await site.lab.powerOff("old");
    await isRefused(/does not answer, and may still accept writes/);
    assert.equal((await replicasOf(site)).primary, null);
    assert.match(await site.output(`role take-over ${ROLE} --force`), /Later commits of the source are lost/);
    await site.untilComplete();
  });
});

test("a role follows Patroni through its switchover, and waits for the last of its servers", async (t) => {
  await Site.with({ nodes: 2, others: ["db1", "db2"] }, async (site) => {
    const patroni = new Patroni(site.lab, site.lab.hosts.slice(2));
    await Promise.all(patroni.hosts.map((host) => patroni.boot(host)));
    const first = await patroni.untilPrimary();
    const second = patroni.hosts.find(({ name }) => name !== first.host)!.name;
    const psql = `${PROGRAMS}/psql -XAtq postgresql://postgres@${first.address}/postgres`;
    await site.sh("n1", `${psql} -c ${quoteWord(CREATE_LEDGER)}`);
    await site.writeTo([...patroni.addresses, ADDRESS]);
    const create = `${CREATE.replace("--template postgresql", await site.template())} --follow postgresql://postgres@`;
    assert.match(await site.output(create + first.address), /has standbys that the URL does not name/);
    await untilFollowing(site);
    assert.match(await site.refused(`role take-over ${ROLE}`), /has standbys that the URL does not name/);
    await site.set(`Source=postgresql://postgres@${patroni.addresses}`);

    await patroni.switchOver(first.host, second);
    await patroni.untilPrimary();
    await site.untilWriting();
    await untilFollowing(site);
    // The leader stops first, so Patroni promotes the other server, which must not be left running.
    const takeOver = site.output(`role take-over ${ROLE}`);
    await untilWaiting(site, /is the primary/);
    await patroni.stop(second);
    await untilWaiting(site, new RegExp(`${first.address} is the primary`));
    await site.untilWriting();
    await untilFollowing(site);
    await site.step(t, "takeover", async () => {
      await patroni.stop(first.host);
      assert.match(await takeOver, /has taken over/);
    });
    await site.untilComplete();
    for (const node of site.nodes)
      assert.equal((await site.steps(node)).filter((line) => line.startsWith("gets a fresh copy")).length, 1, node);
  });
});
