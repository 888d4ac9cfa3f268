import assert from "node:assert/strict";
import { renameSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import type { GroupView, NodeView, ResourceView } from "../../src/model/views.ts";
import { Launcher } from "./support/launcher.ts";
import { kill } from "./support/processes.ts";
import { Sandbox } from "./support/sandbox.ts";
import { until } from "./support/until.ts";

/**
 * A role on all nodes: a web server on each, and one more that only the primary has. Each server has a port of its own,
 * because the nodes share this machine.
 */

const ADDRESS = "127.0.21.1";
const ADDRESS_OF_PRIMARY = "127.0.21.2";
const PORT = 18_210;
const sandbox = new Sandbox(ADDRESS, ADDRESS_OF_PRIMARY);
let launcher: Launcher;

interface Answer {
  readonly node: string;
  readonly role: string;
  readonly resource: string;
  readonly instance: string;
  readonly primary: string;
}

/** The response of the server; null = there is none. */
async function ask(port: number): Promise<Answer | null> {
  try {
    const answer = await fetch(`http://127.0.0.1:${port}/`, { signal: AbortSignal.timeout(1_000) });
    return (await answer.json()) as Answer;
  } catch {
    return null;
  }
}

/** All instances that answer. */
async function instances(): Promise<readonly Answer[]> {
  const answers = await Promise.all([1, 2, 3, 4].map((number) => ask(PORT + number)));
  return answers.filter((answer) => answer !== null);
}

async function run(...args: readonly string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await launcher.muster(...args);
  assert.equal(exitCode, 0, `muster ${args.join(" ")}: ${stderr}`);
  return `${stdout}${stderr}`;
}

const farm = (): Promise<GroupView> => launcher.json<GroupView>("role", "show", "farm");

before(async () => {
  const server = sandbox.path("server.mjs");
  writeFileSync(
    server,
    `import { createServer } from "node:http";
const { MUSTER_NODE: node, MUSTER_GROUP: role, MUSTER_RESOURCE: resource } = process.env;
const { MUSTER_INSTANCE: instance, MUSTER_PRIMARY: primary } = process.env;
const port = ${PORT} + (process.argv[2] === "leads" ? 0 : Number(instance));
createServer((_request, response) => response.end(JSON.stringify({ node, role, resource, instance, primary })))
  .listen(port, "127.0.0.1", () => console.log(\`serves on \${node}\`));
`,
  );
  launcher = await Launcher.start(sandbox, { options: ["--address", ADDRESS, "--port", "18219"] });
  await run("cluster", "set", "QuarantineThreshold=0");
  const several = ["--instances", "all", "--address", ADDRESS_OF_PRIMARY];
  await run("role", "create", "farm", ...several, "--", process.execPath, server);
  const leads = `CommandLine="${process.execPath}" "${server}" leads`;
  const type = ["--type", "Generic Application"];
  await run("resource", "create", "leader", "--role", "farm", "--primary", ...type, leads);
  await run("resource", "start", "leader");
});
after(() => sandbox.dispose());

test("a server runs on each node, one of them is the primary, and people see one role", async () => {
  const servers = await until("all answer", async () => {
    const found = await instances();
    return found.length === 3 && found;
  });
  assert.deepEqual(servers.map(({ node }) => node).sort(), launcher.nodeNames.toSorted());
  assert.deepEqual(
    servers.map(({ role, resource, instance }) => [role, resource, instance]),
    ["1", "2", "3"].map((instance) => ["farm", "farm program", instance]),
  );
  const leader = await until("the primary answers", () => ask(PORT));
  assert.equal(leader.primary, "1");

  const view = await farm();
  assert.equal(view.state, "Online");
  assert.deepEqual(
    view.instances.filter(({ isPrimary }) => isPrimary).map(({ node }) => node),
    [leader.node],
  );
  const roles = await launcher.json<GroupView[]>("role", "list");
  assert.deepEqual(roles.map(({ name }) => name).sort(), ["farm", "web"]);
  const resources = await launcher.json<ResourceView[]>("resource", "list", "--role", "farm");
  assert.deepEqual(
    resources.map(({ name, nodes }) => [name, nodes.length]),
    [
      ["farm address", 1],
      ["farm program", 3],
      ["leader", 1],
    ],
  );
  assert.match(await run("status"), new RegExp(`farm +Online +.*${leader.node} \\(primary\\)`));
  assert.match(await run("role", "log", "farm"), /serves on/);
});

test("the node of the primary dies: another instance, which runs already, takes its place", async () => {
  const before = (await until("the primary answers", () => ask(PORT)))!;
  const others = (await instances()).filter(({ node }) => node !== before.node);
  const { information } = await launcher.node(before.node);
  kill(information!.processId, "SIGKILL");
  const after = await until("another one is the primary", async () => {
    const answer = await ask(PORT);
    return answer !== null && answer.node !== before.node && answer;
  });
  assert.ok(others.some(({ node }) => node === after.node));
  await until("the node is back, and has its instance", async () => (await instances()).length === 3);
  await launcher.healthy();
});

test("a drained node has no instance, and gets it back", async () => {
  const { node } = (await until("the primary answers", () => ask(PORT)))!;
  await run("node", "drain", node);
  assert.equal((await launcher.json<NodeView>("node", "show", node)).drainStatus, "Completed");
  assert.ok((await instances()).every((one) => one.node !== node));
  assert.equal((await farm()).state, "Online");
  await until("another node is the primary", async () => {
    const answer = await ask(PORT);
    return answer !== null && answer.node !== node;
  });
  await run("node", "resume", node);
  await until("it has its instance again", async () => (await instances()).some((one) => one.node === node));
});

test("the primary goes where the program reports the best score, and nowhere while all decline", async () => {
  const { node: first } = (await until("the primary answers", () => ask(PORT)))!;
  const [second = "", third = ""] = launcher.nodeNames.filter((name) => name !== first);
  const answer = (node: string, script: string): void => {
    writeFileSync(sandbox.path("next"), script);
    renameSync(sandbox.path("next"), sandbox.path(`score-${node}`));
  };
  const isPrimary = (node: string): Promise<unknown> =>
    until(`${node} is the primary`, async () => (await ask(PORT))?.node === node);
  const why = (pattern: RegExp): Promise<unknown> =>
    until(`why says ${pattern}`, async () =>
      pattern.test((await launcher.muster("why", "farm")).stdout.replaceAll(/\s+/g, " ")),
    );
  answer(first, "echo 30");
  answer(second, "echo 10");
  answer(third, "echo 20");
  const command = `ScoreCommand=sh -c '. ${sandbox.path("score-")}$MUSTER_NODE'`;
  await run("resource", "set", "farm program", command, "ScoreInterval=200ms");
  await why(/the primary, which is online and reports score 30/);

  answer(first, "echo demoted; exit 1");
  await isPrimary(third);

  answer(second, "echo 40 s behind; exit 1");
  await why(/declines to be the primary \(40 s behind\)/);
  answer(third, "echo ready");
  await why(/declines to be the primary \(ScoreCommand failed: its last line is not a whole number/);
  await until("there is no primary", async () => (await farm()).state === "PartialOnline");
  assert.equal(await ask(PORT), null);
  assert.equal((await instances()).length, 3);

  answer(second, "true");
  await isPrimary(second);
  await run("role", "stop", "farm");
  answer(first, "echo 1");
  await run("role", "start", "farm");
  await isPrimary(first);
  assert.ok(
    (await instances()).every(({ primary }) => primary === "0"),
    "no instance is told that it is the primary before the choice",
  );
  await run("resource", "set", "farm program", "ScoreCommand=");
});

test("a ScoreCommand whose program is missing is refused", async () => {
  const { stderr } = await launcher.muster("resource", "set", "farm program", "ScoreCommand=/srv/no-such-score");
  assert.match(stderr.replaceAll(/\s+/g, " "), /ScoreCommand: there is no program/);
});

test("a restart returns when the last instance has restarted, also if another role follows them", async () => {
  const processIds = async (): Promise<(number | null)[]> => {
    const names = ["farm program#1", "farm program#2", "farm program#3"];
    const views = await Promise.all(names.map((name) => run("resource", "show", name, "--json")));
    return views.map((text) => (JSON.parse(text) as ResourceView).processId);
  };
  // It takes a second to leave, during which all instances are online.
  await run("role", "create", "follower", "--", "sh", "-c", "trap 'sleep 1; exit' TERM; while :; do sleep 1; done");
  await run("rule", "create", "follows", "--type", "same-node", "--roles", "follower,farm");
  const before = await processIds();
  await run("role", "restart", "farm");
  assert.deepEqual(
    (await processIds()).filter((id) => id === null || before.includes(id)),
    [],
  );
  await run("rule", "delete", "follows");
  await run("role", "delete", "follower", "--force");
});

test("with fewer instances some end; those that stay are not interrupted", async () => {
  const processOf = async (): Promise<number | null> =>
    (await launcher.json<ResourceView>("resource", "show", "farm program#1")).processId;
  const before = await processOf();
  await run("role", "set", "farm", "--instances", "2");
  await until("one has ended", async () => (await instances()).length === 2);
  assert.equal(await processOf(), before);
  await run("role", "stop", "farm");
  assert.equal((await instances()).length, 0);
  await run("role", "delete", "farm");
  assert.deepEqual((await launcher.json<ResourceView[]>("resource", "list", "--role", "farm")).length, 0);
});
