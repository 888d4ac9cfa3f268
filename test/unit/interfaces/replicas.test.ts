import assert from "node:assert/strict";
import { test } from "node:test";
import { findReplicaSet } from "../../../src/core/index.ts";
import { replicaSets } from "../../../src/core/state/replicas.ts";
import type { Hypothesis } from "../../../src/model/explanations.ts";
import { PROMOTION_MS } from "../../../src/model/fault-times.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { resumeReplayCommand } from "../../../src/model/replicas/postgresql.ts";
import { addReplicatedRole, CERTIFICATE, changeLedger, reportAll, ROLE } from "./replicated-role.ts";
import { openSite, TOKEN } from "./site.ts";

/** What administrators see of a replicated role. */

const WAITS = {
  tokenMs: 500,
  detectionMs: 1_100,
  leaseMs: 1_300,
  freezeMs: 2_200,
  physicalFreezeMs: 1_250,
  permitMs: 7_200,
};

async function open(members: readonly string[], values: PropertyBag = {}) {
  const site = openSite();
  await addReplicatedRole(site.facade, members, values);
  const lines = async (kind: "broken" | "risks"): Promise<string> =>
    (await site.client.ask("cluster show")).health[kind].map(({ text, command }) => `${text} > ${command}`).join("\n");
  return { ...site, lines, run: (line: string) => site.muster(line.split(" ")) };
}

test("the list, why, status and the metrics show each member, and who would be promoted", async () => {
  const site = await open(["n1", "n2"]);
  assert.equal((await site.lines("broken")) + (await site.lines("risks")), "");
  for (const line of ["replica list", `replica list ${ROLE}`, `why ${ROLE}`, "status"]) {
    const text = await site.run(line);
    assert.match(text, /^n1 +primary +primary +yes +0\/1000 +-$/m, line);
    assert.match(text, /^n2 +synchronous, next +following +yes +0\/800 +2 KiB, 2 s$/m, line);
  }
  assert.match(await site.run("replica list"), /postgresql:\/\/192\.0\.2\.70:5432\/[^]*psql -h/);
  assert.match(await site.run(`why ${ROLE}`), /^n3 +no +has no replica of it$/m);
  const { state, nodes } = await site.client.ask("resource show", "orders database");
  assert.deepEqual([state, nodes, (await site.client.ask("node show", "n3")).groups], ["Online", ["n1", "n2"], []]);
  const metrics = async (): Promise<string> =>
    (await fetch(`${site.url}/metrics`, { headers: { authorization: `Bearer ${TOKEN}` } })).text();
  assert.match(
    await metrics(),
    /^muster_replica_next{.*member="n2"} 1$[^]*^muster_replica_lag_seconds{.*"n2"} 2.048$/m,
  );
  delete site.facade.answers.replicaFigures;
  assert.match(await site.run("replica list"), /^n2 .* yes +unknown +unknown$/m);
  assert.doesNotMatch(await metrics(), /^muster_replica_(lag|position)/m);
});

test("status names each member that does not do its part", async () => {
  const { facade, lines, run } = await open(["n1", "n2", "n3"], { AsynchronousReplicas: ["n3"] });
  assert.equal(await lines("broken"), "");
  reportAll(facade, { n2: { fitness: "impaired", problem: "its disk is full" }, n3: { activity: "waiting" } });
  assert.match(await lines("broken"), /on n2 is not healthy: its disk is full.*\n.* n3 .*does not follow the primary/);
  await changeLedger(facade, "n1", { kind: "drop", generation: 1, copies: ["n2:a"] });
  reportAll(facade, { n2: { activity: "rewinding" }, n3: { restartFor: ["max_connections"] } });
  assert.match(await lines("broken"), /^.* on n2 has not been complete since 1970.* UTC: it is being rewound.*$/);
  assert.match(await lines("risks"), /^Role 'orders' has only one complete copy. If n1 .*list orders$/);
  assert.match(await run("status"), /Restart pending: max_connections on n3/);
  await run(`role set ${ROLE} AcceptedRisk=yes`);
  assert.equal(await lines("risks"), "");
});

test("status shows the command that a member gives for its problem", async () => {
  const { facade, lines } = await open(["n1", "n2"]);
  const command = resumeReplayCommand("n2", { Port: 5433 });
  reportAll(facade, { n2: { fitness: "impaired", problem: "its replay is paused", command } });
  assert.match(await lines("broken"), /paused\. > ssh n2 'runuser .* -p 5433 .*"select pg_wal_replay_resume\(\)"'$/);
});

test("the list has what impairs a member before the condition that follows from it", async () => {
  const { facade, run } = await open(["n1", "n2"]);
  const conditions = [{ kind: "degraded", text: "it does not follow the primary on n1" }] as const;
  reportAll(facade, { n2: { fitness: "impaired", problem: "its disk is full", conditions } });
  assert.match(await run("replica list"), /its disk is full, and it does not follow the primary/);
});

test("MinimumCopies is a risk if one loss would undercut it, and a problem afterwards", async () => {
  const { facade, lines } = await open(["n1", "n2"], { MinimumCopies: 2 });
  assert.match(await lines("risks"), /If n1 or n2 is lost, commits of 'orders' wait/);
  await changeLedger(facade, "n1", { kind: "drop", generation: 1, copies: ["n2:a"] });
  assert.match(await lines("broken"), /Commits of role orders wait.*MinimumCopies=1/);
});

test("a role names the node that it waits for, and what to do if that never returns", async () => {
  const { facade, lines } = await open(["n3", "n1"]);
  await changeLedger(facade, "n3", { kind: "drop", generation: 1, copies: ["n1:a"] });
  facade.loseLastNode();
  facade.passTime(20_000);
  const broken = await lines("broken");
  assert.match(broken, /^Role orders .*It waits for n3: .* > muster replica promote orders n1 --dry-run$/m);
  assert.equal(broken.match(/It waits for n3/g)?.length, 1);
});

test("what-if derives from the limits how long commits stop", async () => {
  const down = (node: string): Hypothesis => ({ what: "nodeDown", node });
  const fails = (resource: string): Hypothesis => ({ what: "resourceFails", resource });
  const cases: readonly (readonly [PropertyBag, Hypothesis, readonly (number | null)[]])[] = [
    [{}, down("n1"), [WAITS.leaseMs + PROMOTION_MS]],
    [{}, down("n2"), [WAITS.detectionMs]],
    [{ AsynchronousReplicas: ["n2"] }, down("n2"), []],
    [{ MinimumCopies: 3 }, down("n2"), [null]],
    [{ HangTimeout: 9_000 }, fails("orders database"), [9_000 + PROMOTION_MS]],
    [{ ReplicaTimeout: 700 }, fails("orders database#2"), [700]],
  ];
  for (const [values, step, expected] of cases) {
    const { facade } = await open(["n1", "n2", "n3"], values);
    Object.assign(facade.state(), { failoverWaits: WAITS });
    const { outages = [] } = await facade.whatIf([step]);
    assert.deepEqual(
      outages.map(({ waitMs }) => waitMs),
      expected,
      JSON.stringify([values, step]),
    );
  }
});

test("no member presents a new key before all have confirmed that they accept it", async () => {
  const { facade, client, run } = await open(["n1", "n2"]);
  const send = facade.command.bind(facade);
  facade.command = async (...given) => {
    const outcome = await send(...given);
    if (given[0].verb === "resource.set") reportAll(facade, { n2: { applied: "earlier" } });
    return outcome;
  };
  await assert.rejects(run(`postgresql rotate-key ${ROLE} --timeout 1s`), /has not confirmed/);
  assert.equal((await client.ask("postgresql show", ROLE)).certificate, CERTIFICATE.trim());
});

test("a change that a server refuses is undone", async () => {
  const { facade, client, muster } = await open(["n1", "n2"]);
  const send = facade.command.bind(facade);
  facade.command = async (...given) => {
    const outcome = await send(...given);
    if (given[0].verb === "resource.set") reportAll(facade, { n2: { refused: "it is odd" } });
    return outcome;
  };
  await assert.rejects(muster(["postgresql", "set", ROLE, "work_mem=1MB"]), /the server on n2 refuses .*it is odd/);
  const { settings, certificate } = await client.ask("postgresql show", ROLE);
  assert.deepEqual([settings, certificate], [[], CERTIFICATE.trim()]);
  await assert.rejects(muster(["role", "reload", ROLE]), /muster postgresql set/);
});

test("--empty begins again when no member has data", async () => {
  const { facade, run } = await open(["n1", "n2"]);
  const lost = { copy: null, fitness: "unfit", problem: "it has no data", activity: "waiting" } as const;
  reportAll(facade, { n1: lost, n2: lost });
  await assert.rejects(run(`replica promote ${ROLE} n2 --force`), /it has no data.*--empty/);
  await assert.rejects(run(`replica promote ${ROLE} n2 --empty`), /would begin with an empty database/);
  await run(`replica promote ${ROLE} n2 --empty --force --no-wait`);
  assert.deepEqual(findReplicaSet(facade.state(), ROLE).ledger.chosen, { node: "n2", source: "" });
});

test("two roles that are created at the same time do not get the same port", async () => {
  const site = await open(["n1", "n2", "n3"]);
  // Both have chosen their port when the three nodes have been asked twice.
  const chosen = Promise.withResolvers<void>();
  let asked = 0;
  site.facade.answers.examine = async () => {
    if (++asked === 6) chosen.resolve();
    await chosen.promise;
    return { before: null, after: null };
  };
  const create = (name: string, host: number): Promise<string> =>
    site.run(`role create ${name} --template postgresql-15 --replicas 2 --address 192.0.2.${host} --no-start`);
  const answers = await Promise.all([create("one", 71), create("two", 72)].map((one) => one.catch(String)));
  const ports = replicaSets(site.facade.state()).map(({ resource }) => resource.privateProperties["Port"] ?? 5432);
  assert.deepEqual(ports, [...new Set(ports)]);
  assert.match(answers.join("\n"), /was created at the same time: role '(one|two)' has port 5433 there/);
});
