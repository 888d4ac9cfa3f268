import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { install } from "../scripts/testing/packages.ts";
import { HOST_PROGRAMS } from "../scripts/testing/suites.ts";
import { PROGRAMS, ROLE, Site } from "../test/postgresql/support/site.ts";
import { condaPrograms, installFromConda } from "../test/support/conda.ts";
import { shWith } from "../test/support/sh.ts";
import { goal, print, summarize } from "./report.ts";
import { cleanUpAfterExit, DISK, diskPrefix } from "./support/cleanup.ts";
import { needRoot, printNote, readOptions } from "./support/options.ts";

/** `sudo npm run bench -- postgresql-upgrade` [--json]. See docs/benchmarks.md. */

/** Of pgbench: 2 GB. */
const SCALE = 130;
const NEW = condaPrograms("postgresql", "17");
const STORAGE = "/var/lib/postgresql/bench";
const OLD_SERVER = "-h /run/muster-postgresql/5432/socket";
const sh = shWith({ stopsAtError: true, limitMs: 1_800_000 });

/** Into an empty server with default settings and no replica, on the same disk. */
const DUMP_AND_RESTORE = `${NEW}/pg_dumpall ${OLD_SERVER} | ${NEW}/psql -Xq -h ${STORAGE}/peer postgres > /dev/null`;

async function measure(site: Site, disk: string) {
  const n1 = site.lab.host("n1");
  const asServer = (input: string): Promise<string> => sh(n1, "cd /; runuser -u postgres -- sh -e", { input });
  for (const host of site.lab.hosts)
    await sh(
      host,
      `install -d -o postgres ${disk}/${host.name} ${STORAGE}; mount --bind ${disk}/${host.name} ${STORAGE}`,
    );
  await site.createRole(`Directory=${STORAGE}/${ROLE} ReplicaTimeout=60s HangTimeout=120s`);
  await asServer(`${PROGRAMS}/pgbench ${OLD_SERVER} --initialize --init-steps=dtGvp --scale ${SCALE} postgres`);
  await site.untilComplete();
  printNote(`the database has ${await site.sql("n1", "select pg_size_pretty(pg_database_size('postgres'))")}`);

  const peer = `${NEW}/pg_ctl -D ${STORAGE}/peer -l ${STORAGE}/peer.log`;
  await asServer(`${NEW}/initdb -k -D ${STORAGE}/peer; ${peer} -o "-k ${STORAGE}/peer -c listen_addresses=" start`);
  const dumpedAtMs = Date.now();
  await asServer(DUMP_AND_RESTORE);
  const dumpMs = Date.now() - dumpedAtMs;
  await asServer(`${peer} -m immediate stop; rm -r ${STORAGE}/peer`);

  const sinceMs = Date.now();
  printNote(await sh(n1, `muster postgresql upgrade ${ROLE} --to 17 --programs ${NEW} 2>&1`));
  await site.untilWriting();
  const pauseMs = site.longestGapMs(sinceMs);
  await site.untilComplete();
  const allMs = Date.now() - sinceMs;
  await site.checkWrites();
  return { dumpMs, pauseMs, allMs };
}

needRoot();
const { json } = readOptions();
install([...HOST_PROGRAMS, "psql"]);
const missing = installFromConda("postgresql", "17");
if (missing !== false) throw new Error(`This benchmark ${missing}.`);
cleanUpAfterExit();
const disk = mkdtempSync(join(DISK, diskPrefix(process.pid)));
chmodSync(disk, 0o755);
await Site.with({ nodes: 2, visible: [disk] }, async (site) => {
  const { dumpMs, pauseMs, allMs } = await measure(site, disk);
  const results = [
    summarize("dump and restore", "ms", [dumpMs]),
    summarize("longest pause of a client", "ms", [pauseMs]),
    summarize("until the replica is complete", "ms", [allMs]),
  ];
  print("postgresql-upgrade", results, [goal("pause / dump and restore", pauseMs / dumpMs, "<= 0.25")], json);
}).finally(() => rmSync(disk, { recursive: true, force: true }));
