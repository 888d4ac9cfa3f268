import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { run } from "../../src/drivers/backups/programs.ts";
import { POSTGRESQL_ROOT } from "../../src/model/properties/database.ts";
import { socketOf } from "../../src/model/replicas/postgresql-sessions.ts";
import { configurationTestsOf } from "../../src/model/roles/program-control.ts";
import { admitBackups } from "../../src/resources/data-directory.ts";
import { Bench } from "./support/bench.ts";

/** The sessions of Muster with a real PostgreSQL on a disk. databases.test.ts checks those of whole roles. */

const programs = `${POSTGRESQL_ROOT}/${readdirSync(POSTGRESQL_ROOT).at(-1)}/bin`;
const AS_USER = `runuser -u postgres -- ${programs}`;
/** A session with the database's own search_path or role fails on these. */
const SHADOWS = `create view pg_tablespace as select 1 shadow; create view pg_hba_file_rules as select 1 shadow;
  alter database postgres set search_path = public, pg_catalog; revoke connect on database postgres from public;
  create role app; alter database postgres set role app`;

test("a backup ignores users' objects and postmaster.pid, and needs no superuser after a restart", async (t) => {
  const bench = await Bench.open(t, `${AS_USER}/pg_ctl -D "the data" -m immediate stop`);
  const directory = `${bench.top}/the data`;
  const options = "-h '' -k $PWD/socket -p 5544 -c log_connections=on";
  const control = `${AS_USER}/pg_ctl -D "the data" -l socket/log -o "${options}"`;
  const sql = (text: string) => bench.sh(`${AS_USER}/psql -XAt -h $PWD/socket -p 5544 -c "${text}"`);
  await bench.sh(`install -d -o postgres "the data" socket
    ${AS_USER}/initdb --no-sync --auth-local=peer "the data"; ${control} start`);
  await sql(SHADOWS);
  const CommandLine = `${programs}/postgres -D "%DATA%" -k ${bench.top}/socket -p %PORT%`;
  const values = { CommandLine, DataDirectory: directory, Port: 5544, DatabaseServer: "postgresql" };
  const place = { directory, programs, user: "postgres", socket: socketOf("Generic Application", values) };
  const backUp = () =>
    bench.backUp({ sources: [{ kind: "postgresql", resource: "db", isReplicated: false, ...place }] });
  assert.match((await backUp()).note, /read as a superuser.*muster resource restart db$/);

  const asUser = ([program, ...args]: readonly string[]) =>
    run({ command: [program!, ...args], user: "postgres" }, t.signal);
  for (let start = 0; start < 2; start++) await asUser(admitBackups(directory, "postgres"));
  assert.equal(await bench.sh('grep -c muster_backup "the data/pg_hba.conf"'), "1");
  assert.equal(await asUser(configurationTestsOf("Generic Application", values)[1]!.command), "");
  await bench.sh(`${control} restart; : > socket/log; sed -i '5s|.*|/nowhere|' "the data/postmaster.pid"`);
  assert.equal((await backUp()).note, "");
  assert.equal(
    await bench.sh("grep -o 'authorized: user=[a-z_]*' socket/log | sort -u"),
    "authorized: user=muster_backup",
  );
  assert.equal(await sql("select rolsuper from pg_roles where rolname = 'muster_backup'"), "f");
});
