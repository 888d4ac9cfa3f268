import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import type { TestContext } from "node:test";
import { ClusterClient } from "../../src/client/cluster-client.ts";
import { MusterError } from "../../src/model/errors.ts";
import type { ClusterEvent } from "../../src/model/events.ts";
import type { QuorumExplanation } from "../../src/model/explanations.ts";
import type { DatabaseOperation } from "../../src/model/inputs.ts";
import type { DatabaseValue } from "../../src/model/objects.ts";
import type { GroupView, NodeView, QuorumView } from "../../src/model/views.ts";
import { failsWith } from "../support/errors.ts";
import { checkSafety } from "../support/safety.ts";
import { Launcher } from "./support/launcher.ts";
import type { NodeAnswer } from "./support/launcher.ts";
import { kill } from "./support/processes.ts";
import { Sandbox } from "./support/sandbox.ts";
import { sleep, until } from "./support/until.ts";

/**
 * The Cluster Database through the API: nothing acknowledged is lost, conditions hold, readers see what is newest,
 * events have no gap.
 */

/** More than one detection time, and much less than a command waits for its answer. */
const WITHOUT_MAJORITY_MS = 20_000;

const sandbox = new Sandbox("127.0.14.1", "127.0.14.2");
afterEach(() => sandbox.killAll());
after(() => sandbox.dispose());

function put(
  launcher: Launcher,
  node: string,
  operations: readonly DatabaseOperation[],
): Promise<{ readonly at: { readonly epoch: number; readonly index: number } }> {
  return launcher.client(node).send("POST", "/v1/database/batch", { body: { operations }, timeoutMs: 20_000 });
}

const set = (key: string, value: string): DatabaseOperation => ({
  operation: "set",
  key,
  value: { type: "string", value },
});

async function read(launcher: Launcher, node: string, key: string): Promise<string | null> {
  try {
    const { value } = await launcher
      .client(node)
      .get<DatabaseValue>(`/v1/database/value/${encodeURIComponent(key)}`, { query: { consistent: "true" } });
    return String(value);
  } catch (error) {
    if (error instanceof MusterError && error.code === "MUSTER_KEY_NOT_FOUND") return null;
    throw error;
  }
}

test("kill -9 of the whole cluster in a stream of updates: every acknowledged one is there afterwards", async () => {
  const directory = sandbox.path("home", "durable");
  const start = (): Promise<Launcher> =>
    Launcher.start(sandbox, {
      directory,
      name: "durable",
      options: ["--address", "127.0.14.1"],
      program: ["sleep", "100000"],
    });
  const acknowledged = new Map<string, string>();
  const assertKept = async (launcher: Launcher, node: string): Promise<void> => {
    for (const [key, value] of acknowledged) {
      const found = await read(launcher, node, key);
      checkSafety("lost write", () => assert.equal(found, value, `${key} is ${found}, but ${value} was acknowledged`));
    }
  };
  let total = 0;
  for (let round = 1; round <= 3; round++) {
    const launcher = await start();
    // All nodes agree on what is there, and it is what was promised.
    await assertKept(launcher, ["n1", "n2", "n3"][total % 3]!);
    if (acknowledged.size > 0) {
      const keys = await Promise.all(
        launcher.nodeNames.map(
          async (node) => (await read(launcher, node, "round"), launcher.client(node).get<string[]>("/v1/database")),
        ),
      );
      checkSafety("lost write", () => {
        assert.deepEqual(keys[1], keys[0]);
        assert.deepEqual(keys[2], keys[0]);
      });
    }
    let over = false;
    const writers = Array.from({ length: 18 }, async (_, writer) => {
      const node = launcher.nodeNames[writer % 3]!;
      // These have no key in common, so that their batches are joined.
      const kept = writer < 6 ? null : new ClusterClient(launcher.client(node).endpoint).writer();
      for (let number = 1; !over; number++) {
        const key = `round ${round}/writer ${writer}/${number % 5}`;
        const value = `${number}`;
        try {
          await (kept?.write([set(key, value)]) ?? put(launcher, node, [set(key, value), set("round", String(round))]));
        } catch {
          // Not acknowledged: it may be there or not, so the key's value is now unknown.
          acknowledged.delete(key);
          return;
        }
        acknowledged.set(key, value);
        if (kept === null) acknowledged.set("round", String(round));
        total++;
      }
    });
    const before = total;
    await until("updates are acknowledged", () => total > before + 200 && acknowledged.get("round") === String(round));
    await launcher.killEverything();
    over = true;
    await Promise.all(writers);
  }
  assert.ok(acknowledged.size > 20);
  const last = await start();
  await assertKept(last, "n2");
  assert.equal(await last.interrupt(), 0);
  await sandbox.assertNothingLeft();
});

test("conditions, consistent reads, and an event stream that continues at another node", async (context) => {
  const launcher = await Launcher.start(sandbox, {
    options: ["--address", "127.0.14.2"],
    program: ["sleep", "100000"],
  });

  await agreeOnWrites(launcher);
  await followEvents(launcher, context);
  await isolate(launcher);
  assert.equal(await launcher.interrupt(), 0);
  await sandbox.assertNothingLeft();
});

async function agreeOnWrites(launcher: Launcher): Promise<void> {
  // A batch takes effect as a whole or not at all.
  await put(launcher, "n1", [set("a", "1"), set("b", "1")]);
  const tag = (): Promise<string[]> =>
    launcher.get<NodeAnswer[]>("/v1/nodes").then((nodes) => nodes.map((node) => node.information!.tag));
  await assert.rejects(
    put(launcher, "n2", [
      set("a", "2"),
      { operation: "equal", key: "b", value: { type: "string", value: "9" } },
      set("b", "2"),
      { operation: "delete", key: "a" },
    ]),
    failsWith("MUSTER_CONDITION_FAILED", { key: "b" }),
  );
  const refused = [await read(launcher, "n3", "a"), await read(launcher, "n3", "b")];
  checkSafety("non-linearizable history", () => assert.deepEqual(refused, ["1", "1"]));
  await put(launcher, "n3", [
    { operation: "equal", key: "b", value: { type: "string", value: "1" } },
    set("b", "2"),
    { operation: "delete", key: "a" },
  ]);
  const applied = [await read(launcher, "n1", "a"), await read(launcher, "n2", "b")];
  checkSafety("non-linearizable history", () => assert.deepEqual(applied, [null, "2"]));
  const ifEqual = await launcher.muster("database", "set", "b", "3", "--if-equal", "1", "--json");
  assert.equal(ifEqual.exitCode, 113);
  assert.equal(ifEqual.error().code, "MUSTER_CONDITION_FAILED");

  // A consistent read sees what was acknowledged before, at whichever node.
  for (let number = 0; number < 30; number++) {
    await put(launcher, launcher.nodeNames[number % 3]!, [set("number", String(number))]);
    const found = await read(launcher, launcher.nodeNames[(number + 1) % 3]!, "number");
    checkSafety("non-linearizable history", () => assert.equal(found, String(number)));
  }
  // Two who want the same: one gets it.
  const claims = await Promise.allSettled(
    launcher.nodeNames.map((node) =>
      put(launcher, node, [{ operation: "notExists", key: "claim" }, set("claim", node)]),
    ),
  );
  const winners = claims.filter((claim) => claim.status === "fulfilled").length;
  checkSafety("non-linearizable history", () => assert.ok(winners <= 1, `${winners} nodes created the same key`));
  assert.equal(winners, 1);
  await until("all copies are equal", async () => new Set(await tag()).size === 1);
}

/** Kill the node that serves the stream. The next one resumes after the last id. */
async function followEvents(launcher: Launcher, context: TestContext): Promise<void> {
  const collected: ClusterEvent[] = [];
  const first = (await launcher.get<ClusterEvent[]>("/v1/events")).at(-1)!.id;
  const controller = new AbortController();
  context.after(() => controller.abort());
  let reported = "";
  const follower = (async () => {
    while (!controller.signal.aborted) {
      for (const node of ["n3", "n1", "n2"]) {
        try {
          for await (const event of launcher
            .client(node)
            .events({ after: collected.at(-1)?.id ?? first }, controller.signal)) {
            collected.push(event);
            reported = node;
          }
        } catch {
          // It is gone; the next one.
        }
      }
      await sleep(20);
    }
  })();
  for (let number = 0; number < 3; number++)
    await launcher.send("POST", "/v1/groups", { body: { name: `before ${number}` } });
  await until("n3 tells", () => reported === "n3" && collected.length >= 3);
  kill((await launcher.node("n3")).information!.processId, "SIGKILL");
  for (let number = 0; number < 3; number++)
    await launcher.send("POST", "/v1/groups", { body: { name: `meanwhile ${number}` }, timeoutMs: 20_000 });
  await launcher.healthy();
  await launcher.send("POST", "/v1/groups", { body: { name: "at the end" } });
  await until("the last event is told", () => collected.some((event) => event.text.includes("at the end")));
  controller.abort();
  await follower;
  const all = await launcher.client("n1").get<ClusterEvent[]>("/v1/events", { query: { after: first } });
  // What a node wrote down for itself, as that its service was started, has a place of its own, and no stream.
  const isOfAll = ({ id }: ClusterEvent): boolean => !id.startsWith("0.");
  const streamed = collected.filter(isOfAll).map((event) => event.id);
  // The last of its view, which n3 alone had heard of when it was killed, is known when n3 is back, and in no stream.
  const lastOfView = streamed.findLast((id) => id.startsWith(`${viewOf(first)}.`))!;
  const isLate = (id: string): boolean => viewOf(id) === viewOf(first) && placeOf(id) > placeOf(lastOfView);
  const expected = all
    .filter(isOfAll)
    .map((event) => event.id)
    .filter((id) => !isLate(id));
  assert.deepEqual(streamed, expected, "no gap and no repeat");
  assert.ok(collected.some((event) => event.text.includes("n3")));
}

const viewOf = (id: string): number => Number(id.split(".")[0]);
const placeOf = (id: string): number => Number(id.split(".")[1]);

/** Every command reports what the node cannot see as unknown, also to scripts. */
async function showsWhatItKnows(connect: string): Promise<void> {
  const ask = async <Value>(...args: readonly string[]): Promise<Value> => {
    const answer = await sandbox.muster([...args, "--connect", connect, "--json"]);
    assert.equal(answer.exitCode, 4, `${args.join(" ")}: ${answer.stderr}`);
    assert.equal(answer.stderr.trim().split("\n").length, 1, answer.stderr);
    return answer.json<Value>();
  };
  // Without options, it takes a way of its own.
  assert.equal((await sandbox.muster(["status"], { environment: { MUSTER_CONNECT: connect } })).exitCode, 4);
  const nodes = await ask<NodeView[]>("node", "list");
  assert.deepEqual(
    nodes.map(({ state, known }) => [state, known?.by, known?.lastState]),
    [
      ["Joining", "n1", "Up"],
      ["StateUnknown", "n1", "Up"],
      ["StateUnknown", "n1", "Up"],
    ],
  );
  await until("it has ended what it ran", async () =>
    (await ask<GroupView[]>("role", "list")).every(({ state, ownerNode, known }) => {
      assert.equal(known?.by, "n1");
      return state === (ownerNode === "n1" ? "Offline" : "StateUnknown");
    }),
  );
  const quorum = await ask<QuorumView>("quorum", "show");
  assert.deepEqual([quorum.held, quorum.needed, quorum.survives], [1, 2, null]);
  assert.equal((await ask<QuorumExplanation>("why", "quorum")).rule, "noMajority");
  const begunMs = performance.now();
  const refused = await sandbox.muster(["role", "create", "late", "--connect", connect, "--json"]);
  assert.deepEqual([refused.exitCode, refused.error().code], [106, "MUSTER_NO_QUORUM"]);
  assert.ok(performance.now() - begunMs < WITHOUT_MAJORITY_MS, "it does not wait for nodes that are missing");
}

/** Alone, a node neither writes nor gives an answer that may be old. */
async function isolate(launcher: Launcher): Promise<void> {
  const nodes = await launcher.get<NodeAnswer[]>("/v1/nodes");
  const [n1, ...others] = nodes;
  for (const node of others) kill(node.information!.processId, "SIGSTOP");
  const alone = { connect: `unix:${launcher.directory}/nodes/${n1!.name}/api.sock` };
  const write = await sandbox.muster([
    "database",
    "set",
    "k",
    "v",
    "--timeout",
    "4s",
    "--connect",
    alone.connect,
    "--json",
  ]);
  assert.ok(write.exitCode === 106 || write.exitCode === 124, `${write.exitCode}: ${write.stderr}`);
  await until("it says that it waits", async () => {
    const status = await sandbox.muster(["status", "--check", "--connect", alone.connect]);
    return status.exitCode === 1 && /n2, n3/.test(status.stdout);
  });
  await showsWhatItKnows(alone.connect);
  const plugin = await sandbox.muster(["status", "--check=nagios", "--connect", alone.connect]);
  assert.match(plugin.stdout, /^MUSTER CRITICAL - No quorum: .* quorum=0;;;0;1\n$/);
  assert.equal(plugin.exitCode, 2);
  const late = await sandbox.muster([
    "database",
    "set",
    "k",
    "w",
    "--timeout",
    "2s",
    "--connect",
    alone.connect,
    "--json",
  ]);
  assert.equal(late.exitCode, 106, late.stderr);
  assert.equal(late.error().code, "MUSTER_NO_QUORUM");
  await assert.rejects(
    launcher.client("n1").get("/v1/database/value/b", { query: { consistent: "true", timeoutMs: "1000" } }),
    (error: MusterError) => error.code === "MUSTER_NO_QUORUM",
  );
  for (const node of others) kill(node.information!.processId, "SIGCONT");
  await launcher.healthy();
  assert.equal(await read(launcher, "n2", "b"), "2");
  assert.notEqual(
    await read(launcher, "n2", "k"),
    "w",
    "what was refused without having been sent has changed nothing",
  );
}
