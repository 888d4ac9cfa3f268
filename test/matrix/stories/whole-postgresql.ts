import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { THIS_BUILD } from "../../../bench/support/builds.ts";
import { install } from "../../../scripts/testing/packages.ts";
import { WHOLE_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { ADDRESS, PROGRAMS, ROLE } from "../../postgresql/support/site.ts";
import { condaPrograms, installFromConda } from "../../support/conda.ts";
import { issueCertificate, SERVER_NAME } from "../certificate.ts";
import { Client } from "../client.ts";
import { startWitness, witnessCredentials } from "../deployments/witness.ts";
import { gapsOf, seconds } from "../judge.ts";
import { PROFILE } from "../site.ts";
import { report } from "./pool-site.ts";
import { aptInstall, checkWrites, DETECTION_TIME, musterOn, ownerOf, sh, until, untilRecovered } from "./whole-site.ts";

/**
 * Replicated PostgreSQL on two whole machines with Debian 12. Clients that verify its certificate write during an
 * upgrade from version 15 to 17, and while the primary loses power afterwards.
 *
 * Option: `--package FILE`, for another build.
 */

/** Debian's 15 can be a later minor release than conda-forge's 17, and then writes options that this one refuses. */
const OLD_PROGRAMS = condaPrograms("postgresql", "15");
const NEW_PROGRAMS = condaPrograms("postgresql", "17");
/** Each transaction of pgbench adds the same amount to all four. */
const IS_BALANCED = `select count(distinct sum) = 1 from (select sum(abalance) from pgbench_accounts
  union all select sum(tbalance) from pgbench_tellers union all select sum(bbalance) from pgbench_branches
  union all select sum(delta) from pgbench_history) as sums`;

function psql(node: LabHost, query: string): Promise<string> {
  return sh(node, `muster postgresql psql ${ROLE} -- -Atq -v ON_ERROR_STOP=1`, { input: query });
}

/** @returns the connection string of the application's database */
async function createRole({ client }: Lab, [n1, n2]: readonly [LabHost, LabHost], tls: string): Promise<string> {
  const muster = musterOn(n1);
  const witness = `Address=${client.addresses[0]!.ipv4}:3345 ${await witnessCredentials(client)}`;
  await muster(`cluster set DetectionTime=${DETECTION_TIME}`);
  // It has no gateway, by which Muster would recognize the clients' network.
  await muster("network set 'Network 1' Role=both");
  await muster(`witness set daemon ${witness}`);
  const shape = `--replicas 1 --address ${ADDRESS} --preferred-owners n1,n2`;
  // The client has no password, so its rule must come before the usual one.
  const rules = "local all all peer,hostssl postgres ledger samenet trust,hostssl all all samenet scram-sha-256";
  // A server that shares a busy processor has missed the default.
  const settings = `Programs=${OLD_PROGRAMS} HangTimeout=60s 'AccessRules=${rules}'`;
  const create = `role create ${ROLE} --template postgresql ${shape} ${settings}`;
  // A node has 3 s to check the programs, which a host with a shared processor can miss.
  await until("both nodes answer in time", () => muster(`${create} --dry-run`).then(() => true), {
    ignoresErrors: true,
  });
  await muster(create);
  await muster(`postgresql set-certificate ${ROLE} ${tls}`);
  const table = "create table ledger (id bigint primary key); alter table ledger owner to ledger";
  await psql(n2, `create extension pg_trgm; create user ledger; ${table}`);
  return /postgresql:\/\/shop:\S+/.exec(await sh(n2, `muster postgresql create-database ${ROLE} shop 2>&1`))![0];
}

/** pgbench exits when it is disconnected, so it is started again and again. @returns a check that it still commits */
async function startPgbench({ client }: Lab, url: string): Promise<() => Promise<void>> {
  await sh(client, `${PROGRAMS}/pgbench --initialize --quiet '${url}'`);
  const load = `while :; do ${PROGRAMS}/pgbench --no-vacuum --client 2 --rate 10 --time 600 '${url}'; sleep 1; done`;
  client.spawn(["sh", "-c", load], { stdio: "ignore" });
  const ask = (query: string): Promise<string> => sh(client, `${PROGRAMS}/psql -XAtq '${url}' -c '${query}'`);
  const count = async (): Promise<number> => Number(await ask("select count(*) from pgbench_history"));
  return async () => {
    const before = await count();
    await until("pgbench commits", async () => (await count()) > before);
    assert.equal(await ask(IS_BALANCED), "t");
    report(`The balances agree after ${before} transactions of pgbench.`);
  };
}

const { values } = parseArgs({ options: { package: { type: "string" } } });
install([...WHOLE_PROGRAMS, "pg_createcluster"]);
assert.equal(installFromConda("postgresql", "15") || installFromConda("postgresql", "17"), false);
const shared = mkdtempSync(join(tmpdir(), "muster-matrix-"));
const kernel = { whole: { release: "12", packageFile: values.package }, progress: report } as const;
const logs = ["/var/lib/muster/output/*.log"];
const visible = [shared, dirname(OLD_PROGRAMS), dirname(NEW_PROGRAMS)];
await withLab({ hosts: ["n1", "n2"], kernel, visible, logs }, async (lab) => {
  report(`The machines of the lab '${lab.name}' have installed Muster.`);
  const nodes = [lab.host("n1"), lab.host("n2")] as const;
  await startWitness(lab.client, { build: THIS_BUILD });
  await Promise.all(nodes.map((node) => aptInstall(node, "muster-postgresql")));
  await formCluster(lab, PROFILE, nodes);
  const { authority, options } = issueCertificate(shared);
  const url = (await createRole(lab, nodes, options))
    .replace(ADDRESS, SERVER_NAME)
    .replace("=require", `=verify-full&sslrootcert=${authority}&hostaddr=${ADDRESS}&connect_timeout=10`);
  assert.match(url, /verify-full/);
  const checkPgbench = await startPgbench(lab, url);
  const endpoint = { protocol: "postgresql", address: ADDRESS, user: "ledger", authority, isPatient: true } as const;
  const client = new Client(lab.client, endpoint);
  const check = async (node: LabHost, version: number): Promise<void> => {
    await checkWrites(ROLE, client);
    await checkPgbench();
    assert.match(await psql(node, "show server_version"), new RegExp(`^${version}\\.`));
  };
  const reportPause = (fromMs: number): void => {
    const gaps = gapsOf(client.writes, { fromMs, toMs: Date.now() });
    report(`The longest pause was ${seconds(Math.max(0, ...gaps.map((gap) => gap.toMs - gap.fromMs)))}.`);
  };
  await untilRecovered(nodes);
  await check(nodes[1], 15);

  let fromMs = Date.now();
  await musterOn(nodes[1])(`postgresql upgrade ${ROLE} --to 17 --programs ${NEW_PROGRAMS}`);
  await untilRecovered(nodes);
  await check(nodes[1], 17);
  reportPause(fromMs);

  const primary = await ownerOf(lab, ROLE);
  const survivor = nodes.find((node) => node !== primary)!;
  fromMs = Date.now();
  await lab.powerOff(primary.name);
  // An answer that was on its way may still arrive.
  await until("the replica has taken over", () => client.writes.at(-1)!.atMs > fromMs + 5_000);
  await check(survivor, 17);
  reportPause(fromMs);
  await lab.powerOn(primary.name);
  await untilRecovered(nodes);
  await check(primary, 17);
}).finally(() => rmSync(shared, { recursive: true, force: true }));
