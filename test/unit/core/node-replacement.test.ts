import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { CommandOf } from "../../../src/model/commands/index.ts";
import type { Command } from "../../../src/model/inputs.ts";
import type { LedgerChange } from "../../../src/model/storage/disk-ledger.ts";
import { membersOf } from "../../../src/service/peers/members.ts";
import { Driver } from "./driver.ts";
import { Replicated } from "./replicated.ts";

const keyOf = (digit: number): string => String(digit).repeat(64);
const REPLACE = { verb: "node.replace", node: "node3" } as const;
const JOIN = { verb: "node.add", name: "node3", addresses: ["10.0.0.9"], machine: keyOf(9) } as const;

function hosts(): Driver {
  const driver = Driver.started(3, true);
  for (const node of [1, 2, 3])
    driver.do({ verb: "keys.record", step: { kind: "identify", node, machine: keyOf(node) } });
  return driver;
}

function finishRotation(driver: Driver): void {
  const { number, generation } = core.keyRotation(driver.state)!;
  const id = keyOf(7);
  driver.do({ verb: "keys.record", step: { kind: "propose", number, id, generation: generation + 1 } });
  for (const phase of ["distributing", "switching", "retiring"] as const)
    driver.do({ verb: "keys.record", step: { kind: "advance", id, phase } });
}

/** The command is refused with this text, and changes nothing. */
function refuses(driver: Driver, command: Command, text: RegExp): void {
  const before = driver.configuration();
  const { error } = driver.refused(command, "MUSTER_NODE_NOT_REPLACEABLE").outcome!;
  assert.match(JSON.stringify(error), text);
  assert.equal(driver.configuration(), before);
}

/** node1 and node3 have the copies of the disk `data`; only that of `first` is complete. */
function withCopies(first: "node1:a" | "node3:b") {
  const driver = hosts();
  const copies = first === "node1:a" ? [first, "node3:b"] : [first, "node1:a"];
  driver.do({ verb: "disk.create", name: "data", copies, force: true });
  const disk = () => core.replicatedDisks(driver.state)[0]!;
  const ask = (node: string, change: LedgerChange) =>
    driver.do({ verb: "disk.ledger", id: disk().disk.id, node, lineage: 0, change });
  const inStep = () => ask("node1", { kind: "observed", version: disk().ledger.version, complete: disk().copies });
  ask("node1", { kind: "initialized", version: 0 });
  return { driver, disk, ask, inStep };
}

test("the node keeps its id, settings, site and places in lists of owners, at the same or other addresses", () => {
  for (const addresses of [["10.0.0.3"], ["10.0.0.9"]]) {
    const driver = hosts();
    driver.do({ verb: "faultdomain.create", name: "west", type: "Site" });
    driver.do({ verb: "node.set", node: "node3", properties: { NodeWeight: 0 }, faultDomain: "west" });
    driver.role("web", { preferred: ["node3", "node1"], possible: ["node3"], online: false });
    const { nodes } = driver.state.tables;
    const lists = () => core.durableRows(driver.state).filter(({ table }) => ["groups", "resources"].includes(table));
    const [node, before] = [nodes.get("3"), lists()];
    driver.down(3);
    driver.do(REPLACE);
    assert.deepEqual(
      membersOf(driver.state).map(({ id }) => id),
      [1, 2],
    );
    finishRotation(driver);
    assert.deepEqual(core.describeKeys(driver.state).behind, []);
    driver.do({ ...JOIN, addresses });
    assert.deepEqual(nodes.get("3"), { ...node, addresses, machine: keyOf(9) });
    assert.deepEqual(lists(), before);
    driver.refused({ ...JOIN, addresses: ["10.0.0.8"], machine: keyOf(8) }, "MUSTER_NAME_IN_USE");
  }
});

test("the new machine does not inherit a fence agent, which may still control the old one", () => {
  const driver = hosts();
  driver.do({
    verb: "node.set",
    node: "node3",
    properties: { FenceAgent: "fence_ipmilan", FenceParameters: ["ip=10.9.0.3"] },
  });
  driver.down(3);
  driver.wait(600_000);
  driver.do(REPLACE);
  finishRotation(driver);
  driver.do(JOIN);
  const { FenceAgent, FenceParameters } = driver.state.tables.nodes.get("3")!.properties;
  assert.deepEqual([FenceAgent, FenceParameters], [undefined, ["ip=10.9.0.3"]]);
});

test("no machine joins before keys that the old one never had are in use, and never the old one", () => {
  const driver = hosts();
  driver.do({ verb: "cluster.rotateKeys" });
  driver.down(3);
  driver.do(REPLACE);
  assert.equal(core.keyRotation(driver.state)!.number, 2);
  driver.do(REPLACE);
  assert.equal(core.keyRotation(driver.state)!.number, 2, "a repeated command continues");
  refuses(driver, JOIN, /keys of its old machine are still valid/);
  finishRotation(driver);
  refuses(driver, { ...JOIN, machine: keyOf(3) }, /a new machine/);
  driver.do(JOIN);
});

test("a machine that is up, is heard, or may still run its roles is not replaced", () => {
  const driver = hosts();
  const check = (command: CommandOf<"node.replace" | "node.add">, isHeard = false): void =>
    core.refuseLiveHost(driver.state, command, () => isHeard);
  assert.throws(() => check(REPLACE), /it is up/);
  // It came back after the command was admitted.
  driver.do(REPLACE);
  assert.equal(core.describeNode(driver.state, "node3").stopping, true);
  assert.throws(() => check(JOIN), /it is up/);
  [driver.epoch, driver.index] = [driver.epoch + 1, -1];
  const holds = [{ node: 3, incarnation: 1, leaseMs: 1_000, permitMs: 6_000 }];
  driver.step({ kind: "view", members: [1, 2].map((id) => driver.member(id)), learners: [], orderer: 1, holds });
  assert.throws(() => check(JOIN), /may not have stopped yet/);
  driver.wait(6_000);
  assert.throws(() => check(REPLACE, true), /still sends heartbeats/);
  check(JOIN);
});

test("a claim on a disk without a fence is released only when the old host is declared off", () => {
  const driver = hosts();
  driver.do({ verb: "disk.add", name: "data", id: "lun", driver: "plain" });
  driver.do({ verb: "group.create", name: "db", preferredOwners: ["node3"] });
  driver.do({ verb: "resource.move", resource: "data", group: "db" });
  driver.do({ verb: "group.online", group: "db" });
  for (const node of driver.up)
    driver.step({ kind: "copies", from: driver.member(node), units: [], exited: [], checked: Number.MAX_SAFE_INTEGER });
  driver.settle();
  assert.equal(driver.groupState("db"), "Online node3");
  driver.down(3);
  refuses(driver, REPLACE, /disk without a fence.*muster node declare-off node3/);
  driver.do({ verb: "node.declareOff", node: "node3" });
  driver.do(REPLACE);
  finishRotation(driver);
  driver.do({ verb: "disk.await", nodes: ["node3"] });
  refuses(driver, JOIN, /disk without a fence/);
});

test("what the old machine may run on hold is not given away", () => {
  const driver = hosts();
  driver.do({ verb: "cluster.hold" });
  driver.down(3);
  refuses(driver, REPLACE, /muster cluster release/);
  driver.do({ verb: "cluster.release" });
  refuses(driver, REPLACE, /had on hold.*muster node declare-off node3/);
  driver.do({ verb: "node.declareOff", node: "node3" });
  driver.do(REPLACE);
});

test("the copy of a replicated disk is incomplete until disk.replace has rebuilt it", () => {
  const { driver, disk, ask, inStep } = withCopies("node1:a");
  ask("node3", { kind: "initialized", version: 0 });
  inStep();
  driver.down(3);
  driver.do(REPLACE);
  assert.deepEqual(disk().ledger.complete, ["node1:a"]);
  // DRBD on the old machine is still connected.
  inStep();
  finishRotation(driver);
  driver.do(JOIN);
  assert.deepEqual([disk().ledger.complete, disk().ledger.fresh], [["node1:a"], []]);
  driver.do({ verb: "disk.replace", resource: "data", node: "node3", copy: "node3:c" });
  ask("node1", { kind: "confirm", version: disk().ledger.version });
  inStep();
  assert.deepEqual(disk().ledger.complete, ["node1:a"]);
  ask("node3", { kind: "initialized", version: disk().ledger.fresh[0]!.version });
  inStep();
  assert.deepEqual(disk().ledger.complete, ["node1:a", "node3:c"]);
});

test("a consent to erase a device of the old machine does not pass to the new one", () => {
  const { driver, disk } = withCopies("node1:a");
  assert.equal(disk().ledger.fresh.length, 1);
  driver.down(3);
  driver.do(REPLACE);
  assert.deepEqual(disk().ledger.fresh, []);
});

test("the only complete copy is given up only by disk use-copy", () => {
  const filling = withCopies("node3:b").driver;
  filling.down(3);
  refuses(filling, REPLACE, /only complete copy.*node1 has never been complete.*muster disk remove data/);
  const { driver, disk, ask } = withCopies("node3:b");
  for (const node of ["node1", "node3"]) ask(node, { kind: "initialized", version: 0 });
  for (const complete of [disk().copies, ["node3:b"]])
    ask("node3", { kind: "observed", version: disk().ledger.version, complete });
  driver.down(3);
  refuses(driver, REPLACE, /only complete copy.*muster disk use-copy data --node node1 --force/);
  driver.do({ verb: "disk.choose", resource: "data", node: "node1", force: true });
  driver.do(REPLACE);
});

function withDatabase(nodes: number, members: number): Replicated {
  const cluster = Replicated.running(nodes, members);
  for (const node of cluster.up)
    cluster.do({ verb: "keys.record", step: { kind: "identify", node, machine: keyOf(node) } });
  return cluster;
}

test("a new machine does not inherit the choice of a database's copy", () => {
  const cluster = withDatabase(3, 3);
  cluster.do({ verb: "group.offline", group: "orders" });
  cluster.do({ verb: "replica.choose", group: "orders", node: "node3", source: "" });
  cluster.powerOff(3);
  refuses(cluster, REPLACE, /only complete copy of role 'orders'/);
  cluster.do({ verb: "replica.choose", group: "orders", node: "node1" });
  cluster.do(REPLACE);
});

test("the complete copies of a database are not given up one after the other", () => {
  for (const [first, second] of [
    ["node1", "node2"],
    ["node2", "node1"],
  ] as const) {
    const cluster = withDatabase(5, 2);
    cluster.powerOff(1, 2);
    cluster.do({ verb: "node.replace", node: first });
    refuses(cluster, { verb: "node.replace", node: second }, /only complete copy of role 'orders'/);
    cluster.powerOn(Number(second.at(-1)));
    cluster.wait(60_000);
    assert.equal(cluster.primary, second);
  }
});

test("the former data of a database are forgotten with the machine that has them", () => {
  const cluster = withDatabase(3, 3);
  const place = { directory: "/srv/orders/data", programs: "/bin", user: "postgres", dataId: "1" };
  const replacements = [{ kind: "database", server: "postgresql", ...place, part: 0, log: 1, isCopy: false }] as const;
  for (const node of [2, 3]) {
    const [id, exchange] = [`0000000${node}`, { replacements, hardware: [] }];
    cluster.do({ verb: "formerdata.create", id, group: "orders", node: `node${node}`, operation: node, exchange });
    for (const phase of ["exchanging", "kept"] as const) cluster.do({ verb: "formerdata.set", id, phase });
  }
  cluster.powerOff(3);
  cluster.do(REPLACE);
  assert.deepEqual(
    core.allFormerData(cluster.state).map(({ node }) => node),
    ["node2"],
  );
});
