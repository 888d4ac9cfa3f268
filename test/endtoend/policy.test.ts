import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { EventCatalogue } from "../../src/model/events.ts";
import type { ClusterEvent } from "../../src/model/events.ts";
import type { Explanation } from "../../src/model/explanations.ts";
import type { ClusterView, GroupView, NodeView, ResourceView } from "../../src/model/views.ts";
import { Appender } from "./support/appender.ts";
import { Launcher } from "./support/launcher.ts";
import { isAlive, kill } from "./support/processes.ts";
import { Sandbox } from "./support/sandbox.ts";
import { until } from "./support/until.ts";

/** Failure policy: a restart, then another node, and finally Failed with advice. */

const ADDRESS = "127.0.13.1";
const URL = `http://${ADDRESS}:18131/`;
const sandbox = new Sandbox(ADDRESS);
let launcher: Launcher;

before(async () => {
  launcher = await Launcher.start(sandbox, { options: ["--address", ADDRESS, "--port", "18131"] });
});
after(() => sandbox.dispose());

interface Status {
  readonly cluster: ClusterView;
  readonly nodes: readonly NodeView[];
  readonly groups: readonly GroupView[];
}

/** A role of one program. */
async function create(group: string, args: readonly string[], ...properties: readonly string[]): Promise<void> {
  await launcher.json("group", "create", group);
  await launcher.json(
    "resource",
    "create",
    `${group} program`,
    "--group",
    group,
    "--type",
    "Generic Application",
    `CommandLine=${args.map((word) => `"${word}"`).join(" ")}`,
    ...properties,
  );
}

test("a role that hangs is found by its health check and started again on the same node", async () => {
  const ask = (path: string): Promise<{ node: string; processId: number }> =>
    fetch(`${URL}${path}`, { signal: AbortSignal.timeout(1_000) }).then(
      (response) => response.json() as Promise<{ node: string; processId: number }>,
    );
  const before = await until("it answers", () => ask(""));
  await assert.rejects(ask("hang"), "it was asked to hang");
  const after = await until("it answers again", async () => {
    const answer = await ask("");
    return answer.processId !== before.processId ? answer : null;
  });
  assert.equal(after.node, before.node);
  assert.ok(!isAlive(before.processId));
  const events = await launcher.json<ClusterEvent[]>("events", "--group", "web");
  assert.ok(events.some(({ code, text }) => code === EventCatalogue.ResourceFailed.code && text.includes("2000 ms")));
  assert.match((await launcher.muster("group", "log", "web")).stdout, /hangs on request/);
});

test(
  "restart on the same node, then the other nodes, then Failed: the reason and the next step in status, why and " +
    "group show",
  async () => {
    const appender = new Appender(sandbox, "policy");
    appender.watch();
    // A retry after a second would succeed, before anything has shown the failed role.
    await create("short", appender.program, "RetryPeriodOnFailure=never");
    const online = await launcher.muster("group", "online", "short");
    assert.equal(online.exitCode, 0, online.stderr);

    const places: string[] = [];
    for (let kills = 0; kills < 6; kills++) {
      const processId = await appender.writes();
      places.push((await launcher.group("short")).ownerNode!);
      kill(processId, "SIGKILL");
      await until("it is gone", () => !isAlive(processId));
    }
    assert.equal(places[0], places[1], "restarted on its node first");
    assert.equal(places[2], places[3]);
    assert.equal(places[4], places[5]);
    assert.equal(new Set(places).size, 3, `each node was tried: ${places.join(", ")}`);

    await until("it is left failed", async () => (await launcher.group("short")).state === "Failed");
    assert.deepEqual(appender.copies(), []);
    appender.unwatch();
    appender.assertSingle();

    const shown = await launcher.json<GroupView>("group", "show", "short");
    assert.equal(shown.state, "Failed");
    assert.equal(shown.ownerNode, places[5]);
    assert.match(shown.reason.text, /'short program' .*SIGKILL.*FailoverThreshold 2/);
    assert.equal(shown.reason.command, "muster role start short");
    const status = await launcher.muster("status", "--check");
    assert.equal(status.exitCode, 1);
    assert.match(status.stdout, /short/);
    assert.match(status.stdout, /^short +Failed/m);
    const plugin = await launcher.muster("status", "--check=nagios");
    assert.match(plugin.stdout, /^MUSTER CRITICAL - Role short is Failed: .* Next: muster role log short \| .*\n$/);
    assert.equal(plugin.exitCode, 2);
    const why = await launcher.muster("why", "short");
    assert.match(why.stdout, /muster role start short/);
    const explained = await launcher.json<Explanation>("why", "short");
    assert.deepEqual(
      [explained.state, explained.failovers.count, explained.command],
      ["Failed", 2, "muster role start short"],
    );
    assert.equal((await launcher.json<ResourceView>("resource", "show", "short program")).failures.count, 2);
    assert.ok((await launcher.json<Status>("status")).cluster.problems.some((problem) => problem.includes("short")));

    // The one command that is shown helps.
    const again = await launcher.muster("group", "online", "short");
    assert.equal(again.exitCode, 0, again.stderr);
    const processId = await appender.writes();
    assert.equal((await launcher.json<GroupView>("group", "show", "short")).failovers.count, 0, "counted from zero");
    const gone = await launcher.muster("group", "delete", "short", "--force");
    assert.equal(gone.exitCode, 0, gone.stderr);
    await until("a deleted role has no process", () => !isAlive(processId));
  },
);

test("a role that fails at once on every node becomes Failed; after a repair, online tries again", async () => {
  const broken = sandbox.path("broken");
  writeFileSync(broken, "");
  await create("mended", ["sh", "-c", `test ! -e ${broken} || { echo the thing is broken; exit 7; }; sleep 1000`]);
  const failed = await launcher.muster("group", "online", "mended", "--json");
  assert.equal(failed.exitCode, 1);
  assert.equal(failed.error().code, "MUSTER_GROUP_FAILED");
  assert.match(failed.error().message, /\b7\b.*the thing is broken/);
  assert.match(failed.error().next, /muster why mended.*muster role log mended/);
  assert.match((await launcher.muster("group", "log", "mended")).stdout, /the thing is broken/);

  rmSync(broken);
  const online = await launcher.muster("group", "online", "mended", "--json");
  assert.equal(online.exitCode, 0, online.stderr);
  assert.equal(online.json<GroupView>().state, "Online");
  const program = await launcher.json<ResourceView>("resource", "show", "mended program");
  assert.ok(isAlive(program.processId!));
  assert.equal((await launcher.muster("group", "offline", "mended")).exitCode, 0);
  assert.ok(!isAlive(program.processId!), "offline says so when it is");
});

test("a program that exits a moment after its start is not reported as online", async () => {
  await create("hasty", ["sh", "-c", "sleep 0.6; echo no configuration; exit 3"]);
  const failed = await launcher.muster("role", "start", "hasty", "--json");
  assert.equal(failed.exitCode, 1, failed.stderr);
  assert.equal(failed.error().code, "MUSTER_GROUP_FAILED");
  assert.match(failed.error().message, /\b3\b.*no configuration/);
});

test("a start that outlasts the timeout prints what it waits for", async () => {
  await create("slow", ["sleep", "1000"]);
  await launcher.json("resource", "set", "slow program", "HealthCheckUrl=tcp://127.0.0.1:1");
  const pending = await launcher.muster("role", "start", "slow", "--timeout", "6s", "--json");
  assert.equal(pending.exitCode, 124, pending.stderr);
  assert.equal(pending.error().code, "MUSTER_GROUP_PENDING");
  assert.match(pending.error().message, /tcp:\/\/127\.0\.0\.1:1 does not answer \(connection refused\)/);
});

test("a role that does not stay where it was moved is no success: where it is now, and why", async () => {
  await create("picky", ["sh", "-c", "test $MUSTER_NODE != n3 || { echo no disk here; exit 4; }; sleep 1000"]);
  const started = await launcher.muster("role", "start", "picky");
  assert.equal(started.exitCode, 0, started.stderr);
  const { ownerNode: before } = await launcher.group("picky");
  const moved = await launcher.muster("role", "move", "picky", "--to", "n3", "--json");
  assert.equal(moved.exitCode, 1, moved.stderr);
  assert.equal(moved.error().code, "MUSTER_NOT_AS_ASKED");
  const { ownerNode: after } = await launcher.group("picky");
  assert.notEqual(after, "n3");
  assert.match(moved.error().message, new RegExp(`not on n3.*online on ${after}.*no disk here`));
  const [there] = ["n1", "n2"].filter((node) => node !== after);
  const healthy = await launcher.muster("role", "move", "picky", "--to", there!);
  assert.deepEqual(
    [healthy.exitCode, healthy.stdout],
    [0, `picky is online on ${there}.\n`],
    `${before}: ${healthy.stderr}`,
  );
  assert.equal((await launcher.muster("role", "delete", "picky", "--force")).exitCode, 0);
});

test("a move that outlasts the timeout prints what it waits for, and until when", async () => {
  await create("tardy", ["sh", "-c", "trap '' TERM; while :; do sleep 1; done"]);
  await launcher.json("resource", "set", "tardy program", "StopTimeout=12s");
  assert.equal((await launcher.muster("role", "start", "tardy")).exitCode, 0);
  const pending = await launcher.muster("role", "move", "tardy", "--timeout", "3s", "--json");
  assert.deepEqual([pending.exitCode, pending.error().code], [124, "MUSTER_GROUP_PENDING"], pending.stderr);
  assert.match(
    pending.error().message,
    /moving from n\d to n\d: it waits for 'tardy program' to stop.* \d\d:\d\d:\d\d/,
  );
  assert.equal((await launcher.muster("role", "delete", "tardy", "--force")).exitCode, 0);
});

test("a role stays failed, or stays on its node, if its properties specify that", async () => {
  await create("stays", ["sh", "-c", "sleep 1000"], "RestartAction=0");
  assert.equal((await launcher.muster("group", "online", "stays")).exitCode, 0);
  const { processId, ownerNode } = await launcher.json<ResourceView>("resource", "show", "stays program");
  kill(processId!, "SIGKILL");
  const failed = await until("it is failed", async () => {
    const group = await launcher.group("stays");
    return group.state === "Failed" ? group : null;
  });
  assert.equal(failed.ownerNode, ownerNode);
  assert.match(failed.reason.text, /RestartAction/);
  assert.equal((await launcher.muster("group", "delete", "stays", "--force")).exitCode, 0);
});

test("Ctrl-C with roles in all states leaves nothing", async () => {
  assert.equal(await launcher.interrupt(), 0);
  await sandbox.assertNothingLeft();
});
