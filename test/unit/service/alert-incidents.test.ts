import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { events } from "../../../src/core/index.ts";
import { INCIDENT_KINDS } from "../../../src/model/alerts/incidents.ts";
import { EVENT_LEVELS } from "../../../src/model/event-levels.ts";
import type { EventLevel } from "../../../src/model/event-levels.ts";
import { callsPerson, EventCatalogue } from "../../../src/model/events.ts";
import type { ClusterEvent, EventName } from "../../../src/model/events.ts";
import { reportOfEvents } from "../../../src/service/alerts/incidents.ts";
import { messageOf } from "../../../src/service/alerts/message.ts";
import type { AlertMessage } from "../../../src/service/alerts/message.ts";
import { AlertSender } from "../../../src/service/alerts/sender.ts";
import { selectEvents } from "../../../src/service/history/events.ts";
import { Driver } from "../core/driver.ts";

const MINUTE_MS = 60_000;

/** Three nodes with a sender each, on the real core and on simulated time. */
class Cluster {
  readonly driver = Driver.started(3);
  readonly own: ClusterEvent[] = [];
  readonly #test: TestContext;
  readonly #senders = new Map<number, AlertSender>();
  readonly #seen = new Set<string>();
  #messages: AlertMessage[] = [];

  constructor(context: TestContext, level: EventLevel = "warning") {
    this.#test = context;
    context.mock.timers.enable({ apis: ["Date", "setTimeout"], now: 1_800_000_000_000 });
    this.driver.now = Date.now();
    this.driver.do({ verb: "cluster.set", properties: { QuarantineThreshold: 0 } });
    for (const name of ["db", "web"]) this.driver.role(name, { preferred: ["node3", "node2"] });
    this.driver.do({ verb: "alert.create", name: "ops", to: "https://example.com/", level });
    for (const id of [1, 2, 3]) this.#start(id);
  }

  #start(id: number): void {
    const sender: AlertSender = new AlertSender({
      guard: (action) => void action(),
      self: () => ({ id, name: `node${id}` }),
      cluster: "test",
      state: () => this.driver.state,
      isActive: () => this.driver.up.has(id) && this.#senders.get(id) === sender,
      known: async (query) => selectEvents([...events(this.driver.state), ...this.own], query),
      command: async (command) => this.driver.do(command),
      rpc: { askOthers: async () => [] },
      deliver: async (_to, message) => {
        this.#messages.push(message);
        return null;
      },
    });
    this.#senders.set(id, sender);
  }

  down(node: number): void {
    this.driver.down(node);
    this.driver.settle();
  }

  /** Its service remembers nothing. */
  up(node: number): void {
    this.#start(node);
    this.driver.up.add(node);
    this.driver.view({ inventories: false });
    this.driver.inventory(node, []);
    this.driver.settle();
  }

  /** @returns the messages that were sent meanwhile */
  async wait(ms: number): Promise<AlertMessage[]> {
    for (let passed = 0; passed < ms; passed += 5_000) {
      for (const event of [...events(this.driver.state), ...this.own].filter(({ id }) => !this.#seen.has(id))) {
        this.#seen.add(event.id);
        for (const sender of this.#senders.values()) sender.onEvent(event);
      }
      await turn();
      this.driver.wait(5_000);
      this.#test.mock.timers.tick(5_000);
    }
    await turn();
    return this.#messages.splice(0);
  }
}

const brief = (messages: readonly AlertMessage[]): string[] =>
  messages.map(({ status, event }) => `${status}: ${event}`);
const statuses = (messages: readonly AlertMessage[]): string[] => messages.map(({ status }) => status);

test("a power-off is one message, the return of its roles one, and that of the node one", async (context) => {
  const cluster = new Cluster(context);
  cluster.down(3);
  const [lost, back, ...more] = await cluster.wait(10 * MINUTE_MS);
  assert.equal(
    lost?.text,
    "test, critical: node3 dropped out of the cluster: it stopped responding.\n" +
      "Role 'db' fails over from node3 to node2: node3 is down.\n" +
      "Role 'web' fails over from node3 to node2: node3 is down.\nNext: muster node list",
  );
  assert.equal(
    back?.text,
    "test, information: Role 'db' is online on node2. The outage lasted 0.0 s after node3 had left.\n" +
      "Role 'web' is online on node2. The outage lasted 0.0 s after node3 had left.\n" +
      "Still open: node3 dropped out of the cluster: it stopped responding.",
  );
  assert.deepEqual(more, []);
  cluster.up(3);
  const end = await cluster.wait(60 * MINUTE_MS);
  assert.deepEqual(brief(end), ["resolved: node3 joined the cluster."]);
  assert.deepEqual([lost.incident, back.incident, end[0]!.incident], [lost.id, lost.id, lost.id]);
});

test("another node reports the end of what a lost sender has reported, and does not repeat it", async (context) => {
  const cluster = new Cluster(context);
  cluster.driver.fails("web-program");
  const [failed] = await cluster.wait(5_000);
  assert.equal(failed?.sentBy, "node1");
  cluster.down(1);
  cluster.driver.fails("web-program");
  cluster.driver.settle();
  const messages = await cluster.wait(10 * MINUTE_MS);
  assert.deepEqual(brief(messages), [
    "problem: node1 dropped out of the cluster: it stopped responding.",
    "resolved: Role 'web' is online on node2. The outage lasted 0.0 s after the decision to fail over.",
  ]);
  assert.deepEqual([messages[1]!.sentBy, messages[1]!.incident], ["node2", failed.id]);
});

test("a node that flaps is reported twice at most, and its end when it is steady", async (context) => {
  for (const [upMs, expected] of [
    [10_000, ["problem"]],
    [2 * MINUTE_MS, ["problem", "resolved", "problem"]],
  ] as const) {
    const cluster = new Cluster(context);
    const messages: AlertMessage[] = [];
    for (let round = 0; round < 10; round++) {
      cluster.down(1);
      messages.push(...(await cluster.wait(10_000)));
      cluster.up(1);
      messages.push(...(await cluster.wait(upMs)));
    }
    assert.deepEqual(statuses(messages), expected);
    assert.deepEqual(statuses(await cluster.wait(60 * MINUTE_MS)), ["resolved"]);
    context.mock.timers.reset();
  }
});

test("a role that stays failed is one incident, which is closed when the role is deleted", async (context) => {
  const cluster = new Cluster(context, "error");
  const { driver } = cluster;
  driver.do({ verb: "group.set", group: "web", properties: { FailoverThreshold: 0 } });
  const messages: AlertMessage[] = [];
  // Each attempt comes after an hour, and fails at once.
  const hourly = { RestartThreshold: 0, RestartDelay: 60 * MINUTE_MS, RetryPeriodOnFailure: 60 * MINUTE_MS };
  driver.do({ verb: "resource.set", resource: "web-program", properties: hourly });
  for (let round = 0; round < 3; round++) {
    driver.fails("web-program");
    messages.push(...(await cluster.wait(60 * MINUTE_MS)));
  }
  const givenUp = events(driver.state).filter(({ code }) => callsPerson(code));
  assert.ok(givenUp.length > 1);
  driver.do({ verb: "group.delete", group: "web", force: true });
  messages.push(...(await cluster.wait(20 * MINUTE_MS)));
  assert.deepEqual(statuses(messages), [
    "problem",
    ...Array.from({ length: givenUp.length - 1 }, () => "update"),
    "resolved",
  ]);
  assert.equal(new Set(messages.map(({ incident }) => incident)).size, 1);
});

/** The role db gets a disk without a fence, and runs on node3. */
async function withPlainDisk(cluster: Cluster): Promise<void> {
  const { driver } = cluster;
  driver.do({ verb: "disk.add", name: "data", id: "lun", driver: "plain" });
  driver.do({ verb: "resource.move", resource: "data", group: "db" });
  driver.do({ verb: "group.online", group: "db" });
  for (const node of driver.up)
    driver.step({ kind: "copies", from: driver.member(node), units: [], exited: [], checked: Number.MAX_SAFE_INTEGER });
  await cluster.wait(MINUTE_MS);
  assert.equal(driver.groupState("db"), "Online node3");
}

const calls = (messages: readonly AlertMessage[]): string[] =>
  messages.filter(({ needsPerson }) => needsPerson).map(({ next }) => next!);

test("a failover that waits for a person is reported with the command, also at the level error", async (context) => {
  for (const level of ["warning", "error"] as const) {
    const cluster = new Cluster(context, level);
    await withPlainDisk(cluster);
    cluster.down(3);
    const messages = await cluster.wait(2 * MINUTE_MS);
    assert.match(
      messages.map(({ text }) => text).join("\n"),
      /Disk 'data' has no fence[^]*Next: muster node declare-off/,
    );
    assert.deepEqual(calls(messages), ["muster node declare-off node3"]);
    context.mock.timers.reset();
  }
});

test("a person is called only when the fence agent has had its time", async (context) => {
  const cluster = new Cluster(context);
  cluster.driver.do({ verb: "node.set", node: "node3", properties: { FenceAgent: "fence_ipmilan", FenceDelay: 60 } });
  await withPlainDisk(cluster);
  cluster.down(3);
  assert.deepEqual(calls(await cluster.wait(2 * MINUTE_MS)), []);
  assert.deepEqual(calls(await cluster.wait(60 * MINUTE_MS)), ["muster node declare-off node3"]);
});

test("a role without a node, or on a node that was lost during a hold, calls a person", async (context) => {
  const cluster = new Cluster(context, "error");
  const { driver } = cluster;
  driver.do({ verb: "group.offline", group: "web" });
  driver.do({ verb: "cluster.hold" });
  await cluster.wait(MINUTE_MS);
  cluster.down(3);
  driver.do({ verb: "cluster.release" });
  assert.deepEqual(calls(await cluster.wait(MINUTE_MS)), ["muster node declare-off node3"]);
  for (const node of ["node1", "node2"]) driver.do({ verb: "node.pause", node });
  driver.do({ verb: "node.declareOff", node: "node3" });
  assert.deepEqual(calls(await cluster.wait(MINUTE_MS)), ["muster node resume node1"]);
});

test("no event that needs a person is suppressed, or cut off by others of the same moment", () => {
  const eventOf = (name: EventName, at: number, group: string): ClusterEvent => {
    const { code, level } = EventCatalogue[name];
    const about = { cause: null, wallTimeMs: 0, clusterTimeMs: 0, node: null, resource: null };
    return { ...about, id: `1.1.${at}`, code, level, group, text: `${name}.`, next: `do ${name}` };
  };
  const names = (Object.keys(EventCatalogue) as EventName[]).filter((name) => callsPerson(EventCatalogue[name].code));
  assert.ok(names.includes("OperationFailed") && names.includes("GroupStartsByHand"));
  for (const name of names) {
    const noise = Array.from({ length: 9 }, (_, at) => eventOf("ResourceFailed", at, `role${at}`));
    const first = reportOfEvents([], [...noise, eventOf(name, 9, "db")], "error", 1);
    const again = reportOfEvents(first.changed, [eventOf(name, 10, "db")], "error", 2);
    for (const { report } of [first, again])
      assert.match(messageOf(report!, "test", "node1").text, new RegExp(`${name}\\.[^]*Next: do ${name}$`));
  }
});

test("the end of what a node without a majority has reported itself is reported too", async (context) => {
  const cluster = new Cluster(context);
  const { code, level } = EventCatalogue.QuorumLost;
  const of = { cause: null, clusterTimeMs: 0, node: "node2", group: null, resource: null, next: null };
  cluster.own.push({ ...of, id: `0.2.${Date.now()}`, code, level, wallTimeMs: Date.now(), text: "No majority." });
  assert.deepEqual(brief(await cluster.wait(10 * MINUTE_MS)), [
    "problem: No majority.",
    "resolved: Resolved: No majority.",
  ]);
});

test("two problems of one node are two incidents", async (context) => {
  const cluster = new Cluster(context);
  const find = (...codes: readonly ("witness" | "alerts")[]): Promise<AlertMessage[]> => {
    const findings = codes.map((code) => ({ code, text: `${code}.`, command: null }));
    cluster.driver.step({ kind: "findings", from: cluster.driver.member(2), findings });
    return cluster.wait(MINUTE_MS);
  };
  assert.deepEqual(brief(await find("witness")), ["problem: witness."]);
  assert.deepEqual(brief(await find("witness", "alerts")), ["problem: alerts."]);
  assert.deepEqual(brief(await find("alerts")), ["resolved: Resolved on node2: witness."]);
});

test("an alert of level information gets every event", async (context) => {
  const cluster = new Cluster(context, "information");
  await cluster.wait(5_000);
  const before = events(cluster.driver.state).length;
  cluster.down(3);
  const ids = (await cluster.wait(10 * MINUTE_MS)).map(({ id }) => id);
  assert.deepEqual(
    ids,
    events(cluster.driver.state)
      .slice(before)
      .map(({ id }) => id),
  );
});

test("an event opens one kind of incident at most, and is a warning or worse", () => {
  const opening = Object.values(INCIDENT_KINDS).flatMap(({ opens }) => opens);
  assert.equal(new Set(opening).size, opening.length);
  for (const name of opening)
    assert.ok(EVENT_LEVELS.indexOf(EventCatalogue[name].level) <= EVENT_LEVELS.indexOf("warning"), name);
});
