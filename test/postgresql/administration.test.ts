import assert from "node:assert/strict";
import { test } from "node:test";
import type { OperationView } from "../../src/model/operations.ts";
import type { PostgresqlView } from "../../src/model/replicas/postgresql.ts";
import type { ReplicaSetView } from "../../src/model/replicas/views.ts";
import { until } from "../support/until.ts";
import { ADDRESS, DIRECTORY, PASSWORD, PROGRAMS, ROLE, Site } from "./support/site.ts";

/** The everyday commands on one lab, while a client writes. Each step builds on the one before. */

const ask = async <Answer>(site: Site, line: string): Promise<Answer> =>
  JSON.parse((await site.try(`${line} --json`)).stdout) as Answer;
const copies = (site: Site) => ask<ReplicaSetView>(site, `replica list ${ROLE}`);
const configuration = (site: Site) => ask<PostgresqlView>(site, `postgresql show ${ROLE}`);

/** @returns all that it prints. It must succeed */
async function run(site: Site, line: string): Promise<string> {
  const { code, stdout, stderr } = await site.try(line);
  assert.equal(code, 0, `${line}: ${stderr}`);
  return stdout + stderr;
}

async function assertOnAll(site: Site, setting: string, value: string): Promise<void> {
  for (const { node } of (await copies(site)).members)
    assert.equal(await site.sql(node, `show ${setting}`), value, node);
}

async function changeSettings(site: Site): Promise<void> {
  await run(site, `postgresql set ${ROLE} search_path=app,public work_mem=8MB`);
  await assertOnAll(site, "search_path", "app,public");
  assert.match(await site.refused(`postgresql set ${ROLE} work_mem=much`), /invalid value for parameter "work_mem"/);
  assert.match(await run(site, `postgresql set ${ROLE} max_connections=150 --reset work_mem`), /Restart pending/);
  assert.match(await run(site, "status"), /Restart pending: max_connections on n1, n2, n3/);
  await run(site, `postgresql set ${ROLE} --restart`);
  await assertOnAll(site, "max_connections", "150");
}

async function lowerSetting(site: Site): Promise<void> {
  await run(site, `postgresql set ${ROLE} max_connections=60 --restart`);
  await assertOnAll(site, "max_connections", "60");
  const { settings, restartPending } = await configuration(site);
  assert.deepEqual([settings, restartPending], [["search_path=app,public", "max_connections=60"], []]);
}

async function changeRules(site: Site): Promise<void> {
  const { accessRules, certificate } = await configuration(site);
  const refusal = await site.refused(`postgresql allow ${ROLE} 'host all all 10.0.0.0/99 trust'`);
  assert.match(refusal, /refuses the change: invalid CIDR mask/);
  assert.deepEqual((await configuration(site)).accessRules, accessRules);
  await run(site, `postgresql allow ${ROLE} 'host all app all reject' --first`);
  assert.match((await site.ask(ADDRESS, "select")).stderr, /pg_hba.conf rejects/);
  await run(site, `postgresql disallow ${ROLE} 'host all app all reject'`);
  const url = `postgresql://app:${PASSWORD}@${ADDRESS}/postgres?sslmode=verify-ca&sslrootcert=/run/ca.pem`;
  const script = `echo '${certificate}' > /run/ca.pem; ${PROGRAMS}/psql '${url}' -c select`;
  assert.equal((await site.lab.client.run(["sh", "-ec", script])).stderr, "");
  assert.doesNotMatch(await run(site, `postgresql show ${ROLE}`), /PRIVATE/);
}

/** @returns the node of the asynchronous replica */
async function changeMembers(site: Site): Promise<string> {
  const { primary, next } = await copies(site);
  assert.match(await site.refused(`replica remove ${ROLE} ${primary}`), /primary's copy/);
  assert.match(await run(site, `replica remove ${ROLE} ${next}`), new RegExp(`stay in ${DIRECTORY} on ${next}`));
  await site.untilComplete(1);
  await until("its server has stopped", async () => (await site.sql(next!, "select").catch(() => null)) === null);
  await site.sh(next!, `test -f ${DIRECTORY}/data/PG_VERSION; rm -r ${DIRECTORY}`);
  // The copy begins with a checkpoint, so it lasts until that can be written.
  await site.lab.kill(primary!, /postgres: .*checkpointer/, "SIGSTOP");
  await run(site, `replica add ${ROLE} ${next} --asynchronous`);
  const hasCopy = (status: string) => async () =>
    (await ask<OperationView[]>(site, "operation list")).findLast(
      ({ kind, node }) => kind === "replica.copy" && node === next,
    )?.status === status;
  await until("the copy is an operation", hasCopy("running"));
  await site.lab.kill(primary!, /postgres: .*checkpointer/, "SIGCONT");
  await until("that has succeeded", hasCopy("succeeded"));
  await run(site, `replica set ${ROLE} ${next} --synchronous`);
  await site.untilComplete();
  await site.sh(next!, `touch ${DIRECTORY}/data/old`);
  await run(site, `replica rebuild ${ROLE} ${next}`);
  await until("it has other data", async () => (await site.sh(next!, `find ${DIRECTORY}/data/old || true`)) === "");
  await site.untilComplete();
  await run(site, `replica set ${ROLE} ${next} --asynchronous`);
  await site.untilComplete(1);
  return next!;
}

async function promoteAfterLoss(site: Site, last: string): Promise<void> {
  const { primary, next } = await copies(site);
  assert.match(await site.refused(`replica promote ${ROLE} ${last} --force`), /has every commit/);
  await run(site, `node drain ${last}`);
  await site.sql(primary!, "create table lost ()");
  await site.lab.powerOff(primary!, next!);
  for (const line of ["node stop", "node start --force-quorum", `node resume ${last}`]) await run(site, line);
  const advice = new RegExp(`No copy is known to have every commit[^]*replica promote ${ROLE} ${last}`);
  await until("status names the command", async () => advice.test((await site.try("status")).stdout));
  await until("its server runs", async () => (await copies(site)).members.some(({ figures }) => figures?.position));
  assert.match(await site.refused(`replica promote ${ROLE} ${last}`), /lacks are lost.*Positions: /);
  await run(site, `replica promote ${ROLE} ${last} --force`);
  assert.equal(await site.sql(last, "select pg_is_in_recovery(), to_regclass('lost')"), "f|");
  await site.untilWriting();
  site.away.add(primary!);
  await site.lab.powerOn(primary!);
  await site.cluster.muster(primary!, "node", "start", "--prevent-quorum");
  await site.untilComplete(1);
  await site.sh(primary!, `test -f ${DIRECTORY}/data.abandoned-*/PG_VERSION`);
}

test("settings, rules and members change under a writer, and an asynchronous replica is promoted", async (t) => {
  await Site.with({ nodes: 3 }, async (site) => {
    const step = async <Result>(body: (site: Site) => Promise<Result>): Promise<Result> => {
      const sinceMs = Date.now();
      const result = await body(site);
      await site.untilWriting();
      t.diagnostic(`${body.name}: ${Date.now() - sinceMs} ms, longest wait ${site.longestGapMs(sinceMs)} ms`);
      await site.checkWrites();
      return result;
    };
    await site.createRole();
    await site.untilComplete();
    await step(changeSettings);
    await step(lowerSetting);
    await step(changeRules);
    await promoteAfterLoss(site, await step(changeMembers));
    assert.match(await run(site, `role delete ${ROLE} --force`), new RegExp(`The data stay in ${DIRECTORY}`));
  });
});
