import assert from "node:assert/strict";
import { describe, test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { EventCatalogue } from "../../../src/model/events.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { caseCount } from "../../support/sample.ts";
import { Dice } from "./driver.ts";
import { Replicated } from "./replicated.ts";
import { Updating } from "./updating.ts";

const READERS = { readAddress: "10.0.0.71" };
const UNFIT = { fitness: "unfit", problem: "its disk does not answer" } as const;
const FULL = { fitness: "impaired", problem: "its disk is full" } as const;

function lag(cluster: Replicated, ...nodes: number[]): void {
  for (const node of nodes) cluster.lagging.add(node);
  cluster.settle();
}

function catchUp(cluster: Replicated): void {
  cluster.lagging.clear();
  cluster.settle();
}

function withWitness(cluster: Replicated): Replicated {
  cluster.do({ verb: "quorum.set", witness: { kind: "fileShare", properties: { SharePath: "/witness" } } });
  const witness = core.configuredWitness(cluster.state)!.id;
  cluster.step({ kind: "witness", from: cluster.member(1), witness, state: "online", reason: "" });
  cluster.followVotes();
  return cluster;
}

function refusal(cluster: Replicated, command: Command): string {
  const before = cluster.configuration();
  const { error } = cluster.command(command).outcome!;
  assert.equal(cluster.configuration(), before);
  return error?.message ?? "not refused";
}

function reasonOf(cluster: Replicated): string {
  return core.describeGroup(cluster.state, "orders#primary").reason.text;
}

function eventsOf(cluster: Replicated, name: keyof typeof EventCatalogue): string[] {
  return cluster.events.filter(({ code }) => code === EventCatalogue[name].code).map(({ text }) => text);
}

function warnings(cluster: Replicated): string[] {
  return cluster.events.filter(({ level }) => level !== "information").map(({ text }) => text);
}

function promotions(cluster: Replicated): string[] {
  return cluster.done.filter((line) => line.endsWith("online primary")).map((line) => line.split(" ")[0]!);
}

function members(...possibleOwners: string[]): Command {
  return { verb: "resource.set", resource: "orders database", possibleOwners };
}

describe("the election", () => {
  test("the member that has received the most is promoted as soon as all have reported", () => {
    const cluster = Replicated.running(3);
    assert.deepEqual([cluster.primary, cluster.complete], ["node1", ["node1", "node2", "node3"]]);
    cluster.reports(3, { position: null });
    cluster.powerOff(1);
    assert.equal(cluster.primary, null);
    assert.match(
      core.describeResource(cluster.state, "orders primary").reason.text,
      /node3 must report a position first/,
    );
    cluster.reports(3, { position: 200 });
    assert.deepEqual(promotions(cluster), ["node1", "node3"]);
  });

  test("a member that reports no position is awaited only briefly", () => {
    const cluster = Replicated.running(3);
    cluster.reports(2, { position: null });
    cluster.powerOff(1);
    cluster.wait(300);
    assert.equal(cluster.primary, "node3");
  });

  test("a requested move waits for no position, and ignores a higher one", () => {
    const cluster = Replicated.running(3);
    cluster.reports(2, { position: null });
    cluster.reports(3, { position: 200 });
    cluster.do({ verb: "group.move", group: "orders", node: "node2" });
    assert.deepEqual([cluster.primary, promotions(cluster)], ["node2", ["node1", "node2"]]);
  });

  test("a copy that is not complete, is asynchronous or was emptied is never promoted", () => {
    const cluster = Replicated.running(5, 4, { values: { AsynchronousReplicas: ["node3"] } });
    lag(cluster, 2);
    assert.match(refusal(cluster, { verb: "group.move", group: "orders", node: "node2" }), /may lack commits/);
    cluster.powerOff(1, 4);
    cluster.reports(4, { copy: "node4:b" });
    cluster.powerOn(4);
    cluster.wait(60_000);
    assert.equal(cluster.primary, null);
    assert.match(reasonOf(cluster), /may lack commits.*only an asynchronous replica.*has lost its data/);
    cluster.powerOn(1);
    assert.deepEqual(promotions(cluster), ["node1", "node1"]);
  });

  for (const order of ["123", "132", "213", "231", "312", "321"])
    test(`after a power cut, nodes that start in the order ${order} wait for the complete copy`, () => {
      const cluster = Replicated.running(3);
      lag(cluster, 2, 3);
      cluster.cutPower();
      const [first, second, third] = [...order].map(Number);
      cluster.up.add(first!);
      cluster.powerOn(second!);
      cluster.wait(600_000);
      assert.equal(cluster.primary, third === 1 ? null : "node1");
      if (third === 1) assert.match(reasonOf(cluster), /node1 is down/);
      cluster.powerOn(third!);
      cluster.wait(10_000);
      assert.deepEqual(promotions(cluster), ["node1", "node1"]);
    });

  test("after a forced start no copy is promoted until one is chosen", () => {
    const cluster = Replicated.running(3);
    cluster.do({ verb: "group.offline", group: "orders" });
    cluster.lineage = 7;
    cluster.record(2, { kind: "lineage" });
    cluster.do({ verb: "group.online", group: "orders" });
    cluster.wait(60_000);
    assert.deepEqual([cluster.primary, eventsOf(cluster, "NoCompleteCopy").length], [null, 1]);
    cluster.do({ verb: "replica.choose", group: "orders", node: "node3" });
    assert.deepEqual([cluster.primary, cluster.set.ledger.abandoned], ["node3", ["node1", "node2"]]);
  });

  test("after a restore the other members get a fresh copy, whatever their own position is", () => {
    const cluster = Replicated.running(3);
    cluster.do({ verb: "group.offline", group: "orders" });
    cluster.do({ verb: "replica.choose", group: "orders", node: "node1", source: "" });
    assert.deepEqual(cluster.set.ledger.rebuilds, ["node2", "node3"]);
  });

  test("the tie-break prefers the primary to a complete replica that serves the readers", () => {
    const cluster = withWitness(Replicated.running(2, 2, READERS));
    assert.equal(core.describeGroup(cluster.state, "orders-read").ownerNode, "node2");
    assert.deepEqual([core.runsRoles(cluster.state, 1), core.runsRoles(cluster.state, 2)], [true, false]);
    assert.deepEqual([core.claimRank(cluster.state, [1]), core.claimRank(cluster.state, [2])], [0, 1]);
  });

  test("the tie-break prefers the side with the complete copy", () => {
    const cluster = withWitness(Replicated.running(2));
    lag(cluster, 2);
    cluster.role("web", { preferred: ["node2"] });
    assert.deepEqual([core.claimRank(cluster.state, [1]), core.claimRank(cluster.state, [2])], [0, 1]);
  });
});

describe("a primary with a problem", () => {
  for (const report of [UNFIT, FULL])
    test(`if ${report.problem}, it moves only to a fitter complete member`, () => {
      const cluster = Replicated.running(3);
      lag(cluster, 2);
      cluster.reports(3, FULL);
      if (report === UNFIT) lag(cluster, 3);
      cluster.reports(1, report);
      cluster.wait(60_000);
      assert.deepEqual([promotions(cluster), cluster.resourceState("orders address")], [["node1"], "Online"]);
      catchUp(cluster);
      assert.deepEqual([cluster.primary, promotions(cluster).length], ["node2", 2]);
    });

  test("a restart of its node's service promotes no other member for 30 s", () => {
    for (const returns of [true, false]) {
      const cluster = Replicated.running(3);
      cluster.do({ verb: "node.shutdown", node: "node1", final: true, keepMachines: true, drain: false });
      cluster.powerOff(1);
      cluster.wait(29_000);
      assert.equal(cluster.primary, null);
      if (returns) cluster.powerOn(1);
      cluster.wait(2_000);
      assert.deepEqual(promotions(cluster), ["node1", returns ? "node1" : "node2"]);
    }
  });

  test("on hold nothing is promoted, but commits can continue without a replica", () => {
    const cluster = Replicated.running(3);
    cluster.do({ verb: "cluster.hold" });
    lag(cluster, 3);
    cluster.reports(1, UNFIT);
    assert.deepEqual([cluster.primary, cluster.complete], ["node1", ["node1", "node2"]]);
    assert.match(refusal(cluster, { verb: "replica.choose", group: "orders", node: "node3" }), /hold/);
    cluster.do({ verb: "cluster.release" });
    assert.equal(cluster.primary, "node2");
  });
});

describe("planned work", () => {
  const drain = (node: string, retry = false): Command => ({ verb: "node.pause", node, drain: true, retry });

  test("a drain switches over before it stops the server", () => {
    const cluster = Replicated.running(3);
    cluster.done.length = 0;
    cluster.do(drain("node1"));
    assert.deepEqual(
      cluster.done.filter((line) => line.startsWith("node1")),
      ["node1 offline primary", "node1 offline member"],
    );
    assert.deepEqual(
      [promotions(cluster).length, core.describeNode(cluster.state, "node1").drainStatus],
      [1, "Completed"],
    );
  });

  for (const [node, MinimumCopies, behind] of [
    ["node1", 1, [2, 3]],
    ["node1", 2, [3]],
    ["node2", 2, [3]],
  ] as const)
    test(`with MinimumCopies=${MinimumCopies}, a drain of ${node} waits until enough copies are complete`, () => {
      const cluster = Replicated.running(3, 3, { values: { MinimumCopies } });
      lag(cluster, ...behind);
      cluster.done.length = 0;
      cluster.do(drain(node, true));
      assert.ok(!cluster.done.includes(`${node} offline member`));
      assert.notEqual(cluster.primary, null);
      assert.notEqual(core.describeNode(cluster.state, node).drainStatus, "Completed");
      catchUp(cluster);
      assert.equal(core.describeNode(cluster.state, node).drainStatus, "Completed");
      assert.ok(cluster.primary !== null && cluster.primary !== node);
    });

  for (const [nodes, count] of [
    [3, 3],
    [3, 2],
    [4, 2],
  ] as const)
    test(`an update run over ${nodes} nodes with ${count} members waits for each replica`, () => {
      const cluster = Replicated.running(nodes, count, READERS);
      const updating = new Updating(nodes, cluster);
      updating.onTask = (node, task) => void (task.kind === "install" && node <= count && cluster.lagging.add(node));
      updating.start();
      for (let turn = 0; turn < count; turn++) {
        updating.until(() => cluster.lagging.size > 0);
        const [installs, untilMs] = [updating.pending.size, cluster.now + 120_000];
        updating.until(() => (assert.notEqual(cluster.primary, null), cluster.now > untilMs));
        assert.deepEqual([cluster.lagging.size, updating.pending.size], [1, installs]);
        catchUp(cluster);
      }
      assert.deepEqual([updating.finish().status, cluster.complete.length], ["succeeded", count]);
    });

  test("a restart takes the replicas first, waits for each, and switches over once", () => {
    const cluster = Replicated.running(3);
    cluster.done.length = 0;
    cluster.command({ verb: "group.restart", group: "orders" });
    const first = cluster.orders[0]!.node;
    lag(cluster, first);
    cluster.wait(5_000);
    assert.deepEqual(cluster.done, [`node${first} offline member`, `node${first} online member`]);
    catchUp(cluster);
    cluster.wait(5_000);
    const stops = cluster.done.filter((line) => line.includes("offline"));
    assert.deepEqual(
      [...stops.slice(0, 2).sort(), ...stops.slice(2)],
      ["node2 offline member", "node3 offline member", "node1 offline primary", "node1 offline member"],
    );
    assert.deepEqual([promotions(cluster).length, cluster.complete.length], [1, 3]);
  });

  test("a restart does not wait for an instance on a node that is no member", () => {
    const cluster = Replicated.running(4, 2);
    assert.deepEqual(
      [3, 4].flatMap((node) => cluster.state.groupIdsOwnedBy(node)),
      [],
    );
    cluster.do({ verb: "group.restart", group: "orders" });
    cluster.wait(5_000);
    assert.equal(cluster.done.filter((line) => line.endsWith("offline member")).length, 2);
  });

  test("a restart finishes although the only other member has a full disk", () => {
    const cluster = Replicated.running(2);
    cluster.reports(2, FULL);
    cluster.do({ verb: "group.restart", group: "orders" });
    cluster.wait(5_000);
    assert.deepEqual([cluster.primary, cluster.done.includes("node1 offline member")], ["node1", true]);
  });

  test("a request for a fresh copy lapses when that member is promoted", () => {
    const cluster = Replicated.running(2);
    assert.match(refusal(cluster, { verb: "replica.rebuild", group: "orders", node: "node1" }), /is the primary/);
    cluster.do({ verb: "replica.rebuild", group: "orders", node: "node2" });
    assert.deepEqual(cluster.set.ledger.rebuilds, ["node2"]);
    cluster.powerOff(1);
    assert.deepEqual([cluster.primary, cluster.set.ledger.rebuilds], ["node2", []]);
  });
});

describe("the read address", () => {
  test("it follows a readable replica, or else the primary", () => {
    const cluster = Replicated.running(4, 2, READERS);
    assert.equal(cluster.groupState("orders-read"), "Online node2");
    lag(cluster, 2);
    assert.equal(cluster.groupState("orders-read"), "Online node1");
    catchUp(cluster);
    assert.equal(cluster.groupState("orders-read"), "Online node2");
    cluster.do({ verb: "group.move", group: "orders", node: "node2" });
    assert.equal(cluster.groupState("orders-read"), "Online node1");
    cluster.powerOff(1);
    assert.equal(cluster.groupState("orders-read"), "Online node2");
  });

  test("it is stopped, started, renamed and deleted with its role", () => {
    const cluster = Replicated.running(2, 2, READERS);
    cluster.do({ verb: "group.offline", group: "orders" });
    assert.match(cluster.groupState("orders-read"), /^Offline/);
    cluster.do({ verb: "group.set", group: "orders", name: "sales" });
    cluster.do({ verb: "group.online", group: "sales" });
    assert.equal(core.describeGroup(cluster.state, "sales-read").properties["ReadsFrom"], "sales");
    assert.doesNotMatch(
      core
        .describeResources(cluster.state)
        .map(({ name }) => name)
        .join(),
      /orders/,
    );
    assert.match(cluster.groupState("sales-read"), /^Online/);
    cluster.do({ verb: "group.delete", group: "sales", force: true });
    assert.deepEqual([core.describeGroups(cluster.state), cluster.state.tables.replicaSets.size], [[], 0]);
  });

  for (const [nodes, count] of [
    [3, 3],
    [5, 2],
  ] as const)
    test(`an ordinary start of ${count} members on ${nodes} nodes keeps the primary and logs no warning`, () => {
      const cluster = Replicated.running(nodes, count, READERS);
      cluster.do({ verb: "group.offline", group: "orders" });
      cluster.do({ verb: "group.online", group: "orders" });
      cluster.wait(60_000);
      assert.deepEqual([cluster.primary, warnings(cluster)], ["node1", []]);
    });
});

describe("the members", () => {
  test("one is added and removed, and the others keep running", () => {
    const cluster = Replicated.running(4, 2);
    cluster.done.length = 0;
    cluster.do(members("node1", "node2", "node4"));
    assert.deepEqual(cluster.complete, ["node1", "node2", "node4"]);
    cluster.do(members("node1", "node4"));
    assert.deepEqual(
      [cluster.complete, cluster.done],
      [
        ["node1", "node4"],
        ["node4 online member", "node2 offline member"],
      ],
    );
  });

  test("the node with the last complete copy is not replaced, and its eviction asks for a choice", () => {
    const cluster = Replicated.running(3);
    lag(cluster, 2, 3);
    cluster.powerOff(1);
    assert.match(refusal(cluster, { verb: "node.replace", node: "node1" }), /the only complete copy of role 'orders'/);
    cluster.do({ verb: "node.evict", node: "node1", force: true });
    assert.deepEqual([cluster.complete, cluster.primary, eventsOf(cluster, "NoCompleteCopy").length], [[], null, 1]);
    cluster.do({ verb: "replica.choose", group: "orders", node: "node2" });
    assert.equal(cluster.primary, "node2");
  });

  test("evicting the node of a replica leaves the other members running", () => {
    const cluster = Replicated.running(4, 3);
    cluster.powerOff(2);
    cluster.done.length = 0;
    cluster.do({ verb: "node.evict", node: "node2", force: true });
    assert.deepEqual([cluster.complete, cluster.primary, cluster.done], [["node1", "node3"], "node1", []]);
  });

  test("changes that would endanger the data are refused", () => {
    const cluster = Replicated.running(3, 2);
    cluster.role("web");
    const set = (privateProperties: object) =>
      ({ verb: "resource.set", resource: "orders database", privateProperties }) as Command;
    const cases: [Command, RegExp][] = [
      [members("node2", "node3"), /node1 has the primary's copy/],
      [set({ AsynchronousReplicas: ["node1"] }), /node1 has the primary's copy/],
      [set({ AsynchronousReplicas: ["node3"] }), /node3 has no replica/],
      [set({ MinimumCopies: 3 }), /only 2 of the members/],
      [{ verb: "resource.set", resource: "orders database", possibleOwners: null }, /so name 1 to 8 nodes/],
      [{ verb: "group.set", group: "orders", instances: 2 }, /one instance for each member/],
      [{ verb: "group.set", group: "web", properties: { ReadsFrom: "web" } }, /not a role with replicas/],
      [{ verb: "replica.choose", group: "orders", node: "node3" }, /copies of 'orders' are on node1, node2/],
    ];
    for (const [command, text] of cases) assert.match(refusal(cluster, command), text);
  });

  test("a document or a backup brings no ledger, so no data are created or promoted without a choice", () => {
    const { state } = Replicated.running(3, 3, READERS);
    const same = Replicated.running(3, 3, READERS);
    assert.deepEqual(core.changesTo(same.state, core.describeDocument(state), true).commands, []);
    const other = new Replicated(3, true);
    other.view();
    for (const command of core.changesTo(other.state, core.describeBackup(state).document, false).commands)
      other.do(command);
    other.wait(60_000);
    assert.deepEqual([other.primary, other.set.ledger.chosen, other.complete], [null, null, []]);
    assert.match(reasonOf(other), /no copy that is known to be complete/);
    other.do({ verb: "replica.choose", group: "orders", node: "node2" });
    assert.deepEqual([other.primary, other.set.ledger.abandoned], ["node2", ["node1", "node3"]]);
    assert.match(other.groupState("orders-read"), /^Online/);
    const empty = { ...core.describeDocument(other.state), roles: {} };
    for (const command of core.changesTo(other.state, empty, true).commands) other.do(command);
    assert.deepEqual(core.describeGroups(other.state), []);
  });
});

/** One fault or command, after which only some of the orders are answered. */
function disturb(cluster: Replicated, dice: Dice, nodes: number): void {
  const id = 1 + dice.below(nodes);
  const node = `node${id}`;
  const others = cluster.set.members.map((one) => one.node).filter((one) => one !== node);
  const commands: Command[] = [
    { verb: "group.move", group: "orders", node },
    { verb: "group.restart", group: "orders" },
    { verb: "group.offline", group: "orders" },
    { verb: "group.online", group: "orders" },
    { verb: "group.online", group: "orders" },
    { verb: "node.pause", node, drain: true, retry: dice.chance(50) },
    { verb: "node.resume", node },
    { verb: "resource.fail", resource: dice.pick(["orders database", "orders database#2", "orders primary"]) },
    members(...others),
    members(...others, node),
  ];
  dice.pick<() => unknown>([
    () => cluster.command(dice.pick(commands)),
    () => cluster.command(dice.pick(commands)),
    () => cluster.reports(id, dice.pick([{}, {}, UNFIT, FULL, { position: null }, { position: 100 + id }])),
    () => cluster.lagging.delete(id) || cluster.lagging.add(id),
    () => (cluster.up.has(id) ? cluster.up.size > 1 && cluster.powerOff(id) : cluster.powerOn(id)),
    () => cluster.wait(dice.pick([100, 2_000, 40_000])),
  ])();
  for (let left = dice.below(6); left > 0 && cluster.orders.length > 0; left--) cluster.answer(cluster.orders.shift()!);
}

test("after any faults and commands, it has a primary, a read address and all its copies again", () => {
  for (let seed = 1; seed <= caseCount(100); seed++) {
    const dice = new Dice(seed);
    const nodes = 2 + dice.below(3);
    const cluster = Replicated.running(nodes, 2 + dice.below(nodes - 1), READERS);
    cluster.do({ verb: "cluster.set", properties: { QuarantineDuration: 0 } });
    for (let turn = 0; turn < 40; turn++) disturb(cluster, dice, nodes);
    catchUp(cluster);
    for (let id = 1; id <= nodes; id++) {
      if (!cluster.up.has(id)) cluster.powerOn(id);
      cluster.reports(id, {});
      cluster.command({ verb: "node.resume", node: `node${id}` });
    }
    cluster.do({ verb: "group.online", group: "orders" });
    cluster.wait(120_000);
    const reasons = core
      .describeGroups(cluster.state)
      .map((one) => `${one.name}, ${one.ownerNode}: ${one.reason.text}`);
    assert.deepEqual(
      [cluster.primary !== null, cluster.resourceState("orders-read address"), cluster.complete],
      [true, "Online", cluster.set.members.map(({ node }) => node).sort()],
      `seed ${seed}: ${reasons.join("\n")}`,
    );
  }
});

test("a role is online while one of its replicas restarts", () => {
  const cluster = Replicated.running(3, 3);
  const replica = core.describeRole(cluster.state, "orders").instances.find(({ isPrimary }) => !isPrimary)!;
  cluster.command({ verb: "group.restart", group: replica.name });
  const { state, instances } = core.describeRole(cluster.state, "orders");
  assert.deepEqual([state, instances.find(({ name }) => name === replica.name)!.state], ["Online", "Pending"]);
});
