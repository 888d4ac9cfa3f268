import assert from "node:assert/strict";
import { chmodSync, mkdtempSync } from "node:fs";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { programsOf } from "../../src/model/replicas/postgresql.ts";
import { proveBackup } from "../../src/service/backups/restore-test.ts";
import { PlainServer } from "../postgresql/support/plain-server.ts";
import { condaPrograms, installFromConda } from "../support/conda.ts";
import { Driver } from "../unit/core/driver.ts";
import { Bench } from "./support/bench.ts";

/** Sound databases with unusual settings are backed up, and pass the test of their backup. */

const skip = installFromConda("postgresql", "18");
const VERSIONS = { 15: programsOf({ Version: 15 }), 18: condaPrograms("postgresql", "18") };
const { state } = Driver.started(1);

async function backUpAndProve(t: TestContext, { local }: PlainServer): Promise<void> {
  const bench = await Bench.open(t);
  await bench.useCheapKey();
  const { data: directory, programs, user, socket } = local;
  const properties = { CommandLine: `${programs}/postgres`, DataDirectory: directory, DatabaseServer: "postgresql" };
  const document = { online: false as const, resources: { db: { type: "Generic Application", properties } } };
  const made = await bench.backUp({
    sources: [{ kind: "postgresql", resource: "db", isReplicated: false, directory, programs, user, socket }],
    settings: { role: { document, diskBytes: {} } },
  });
  const manifest = await bench.repository.manifest({ ...made, clusterId: "c1", backup: null });
  const backup = { target: bench.target, id: made.id, parts: manifest.parts, snapshots: made.snapshots.slice(0, -1) };
  const spool = mkdtempSync(`${bench.top}/spool-`);
  chmodSync(spool, 0o711);
  const options = { open: () => bench.repository, spool, signal: bench.signal, onProgress: () => undefined };
  const [proof] = await proveBackup(state, { manifest, backup, hasAgent: false }, options);
  assert.match(proof!.text, /has started, and passed .*pg_amcheck/);
}

for (const [version, programs] of Object.entries(VERSIONS))
  test(`a backup of PostgreSQL ${version} does not wait for an archive that is down`, { skip }, async (t) => {
    const server = await PlainServer.create(t, programs, "archive_mode = on\narchive_command = false");
    await backUpAndProve(t, server);
    assert.equal(await server.sql("select archived_count from pg_stat_archiver"), "0");
  });

test("a database with large segments recovers in a test", async (t) => {
  await backUpAndProve(t, await PlainServer.create(t, VERSIONS[15], "", "--wal-segsize=64"));
});

test("a database with many replication origins recovers in a test", { skip }, async (t) => {
  const server = await PlainServer.create(t, VERSIONS[18], "max_active_replication_origins = 20");
  await server.sql(`select pg_replication_origin_create('o' || n), pg_replication_origin_advance('o' || n, '1/0')
    from generate_series(1, 11) n`);
  await backUpAndProve(t, server);
});

for (const name of ["idle_session_timeout", "transaction_timeout"])
  test(`a short ${name} for all users stops neither a backup nor its test`, { skip }, async (t) => {
    const server = await PlainServer.create(t, VERSIONS[18]);
    await server.sql(`create table orders as select generate_series(1, 500000) id; create index on orders (id);
      alter role all set ${name} = '20ms'`);
    await backUpAndProve(t, server);
  });
