import assert from "node:assert/strict";
import { test } from "node:test";
import { ADDRESS, DIRECTORY, PROGRAMS, ROLE, Site } from "./support/site.ts";

const OLD = "/var/lib/postgresql/old";
const AS_POSTGRES = "cd /; runuser -u postgres --";

/** A server as Debian's package makes it, with its configuration in /etc; with other programs, as initdb does. */
async function makeServer(site: Site): Promise<{ readonly stop: RegExp; readonly stopScript: string }> {
  const version = /^\/usr\/lib\/postgresql\/(\d+)\//.exec(PROGRAMS)?.[1];
  const files = version === undefined ? OLD : `/etc/postgresql/${version}/old`;
  const control =
    version === undefined
      ? `${AS_POSTGRES} ${PROGRAMS}/pg_ctl -D ${OLD} -l ${OLD}/log`
      : `pg_ctlcluster ${version} old`;
  const create =
    version === undefined
      ? `${AS_POSTGRES} ${PROGRAMS}/initdb ${OLD}`
      : `pg_createcluster -p 5432 -d ${OLD} ${version} old`;
  await site.sh(
    "n1",
    `${create}
    printf '%s\\n' "max_connections = 150" "synchronous_commit = off" >> ${files}/postgresql.conf
    echo "listen_addresses = '*'" >> ${files}/postgresql.conf
    echo "search_path = '\\"\\$user\\", public, shop'" >> ${files}/postgresql.conf
    echo 'host all all 10.77.0.0/24 scram-sha-256 # the office' >> ${files}/pg_hba.conf
    install -d -o postgres /run/postgresql; ${control} start
    ${AS_POSTGRES} ${PROGRAMS}/psql -c "create table kept as select 42 as id; grant select on kept to public" \\
      -c "alter system set work_mem = '9MB'"`,
  );
  return {
    stop: version === undefined ? /kill -INT \d+/ : /pg_ctlcluster \d+ old stop/,
    stopScript: `${control} stop`,
  };
}

test("an existing server is adopted, and bad input is refused before anything changes", async () => {
  await Site.with({ nodes: 2 }, async (site) => {
    const create = `role create ${ROLE} --address ${ADDRESS} ${await site.template()}`;
    const isRefused = async (more: string, message: RegExp): Promise<void> => {
      assert.match(await site.refused(`${create} ${more}`), message);
      assert.doesNotMatch(await site.muster("role list"), new RegExp(ROLE));
    };
    await isRefused("--replicas 2", /need 3 nodes/);
    await isRefused("--replicas 1 Settings=work_mem=much", /invalid value for parameter "work_mem"/);
    await isRefused("--replicas 1 Settings=shared_preload_libraries=absent", /library absent is not installed/);
    await isRefused("--replicas 1 MinimumCopies=3", /MinimumCopies/);
    await site.sh("n2", `mkdir -p ${DIRECTORY}; echo precious > ${DIRECTORY}/notes`);
    await isRefused("--replicas 1", /On n2: .* has files that Muster did not create/);
    assert.equal(await site.sh("n2", `cat ${DIRECTORY}/notes; rm -r ${DIRECTORY}`), "precious");
    await site.sh(
      "n2",
      `printf '#!/bin/sh\\necho "postgres (PostgreSQL) 16.4"' > /run/other; chmod +x /run/other
      mount --bind /run/other ${PROGRAMS}/postgres`,
    );
    await isRefused("--replicas 1", /On n2: .* has PostgreSQL 16, and the role needs/);
    await site.sh("n2", `umount ${PROGRAMS}/postgres`);

    const { stop, stopScript } = await makeServer(site);
    await isRefused(`--replicas 1 --adopt ${OLD}`, stop);
    await site.sh("n1", `ip address add ${ADDRESS}/24 dev eth0`);
    assert.match(await site.output(`${create} --replicas 1 --adopt ${OLD} --dry-run`), /is in use by the node n1/);
    await site.sh("n1", `${stopScript}; ip address delete ${ADDRESS}/24 dev eth0`);
    await site.sh("n1", `test -f ${OLD}/PG_VERSION; test ! -e ${DIRECTORY}`);
    const { code, stdout, stderr } = await site.try(`${create} --replicas 1 --adopt ${OLD}`);
    assert.equal(code, 0, stderr);
    assert.match(stdout + stderr, /synchronous_commit is left out/);
    assert.match(stdout + stderr, new RegExp(`postgresql://${ADDRESS}:5432/`));
    await site.sh("n1", `${AS_POSTGRES} ${PROGRAMS}/pg_dump -h /run/postgresql postgres | grep -q kept`);
    await site.startWriter();
    await site.untilComplete();
    await site.muster(`role move ${ROLE} --to n2`);
    const settings = ["max_connections", "work_mem", "search_path"].map((name) => `current_setting('${name}')`);
    assert.equal(
      (await site.ask(ADDRESS, `select id, ${settings} from kept`)).stdout.trim(),
      '42|150|9MB|"$user", public, shop',
    );
    await site.untilWriting();
    await site.checkWrites();
    const key = "$(grep -A2 'BEGIN.*KEY' /run/muster-postgresql/5432/credential.pem | tail -1)";
    assert.equal(
      await site.sh("n1", `grep -rlF -D skip -e "${key}" /var/lib/muster || true`),
      "",
      "the key is stored encrypted",
    );

    await site.muster(`role stop ${ROLE}`);
    await site.muster(`role delete ${ROLE} --force`);
    await isRefused("--replicas 1", /has the data of another role/);
    for (const node of site.nodes) await site.sh(node, `mv ${DIRECTORY} ${DIRECTORY}.old`);
    await site.muster(`${create} --replicas 1 --adopt ${DIRECTORY}.old/data`);
    await site.untilComplete();
    assert.equal(await site.sql("n2", "select id from kept"), "42");
  });
});
