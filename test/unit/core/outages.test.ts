import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { Hypothesis } from "../../../src/model/explanations.ts";
import type { RoutesReport } from "../../../src/model/networks/routes.ts";
import { newRole } from "../../../src/model/roles/new-role.ts";
import type { LedgerChange } from "../../../src/model/storage/disk-ledger.ts";
import { refuseInnerWitness } from "../../../src/service/admission/route-discovery.ts";
import { Driver } from "./driver.ts";

const COPIES = ["node1:a", "node2:b"];
const PORTALS = [0, 1].map((at) => ({ address: `10.${at}.0.200`, adapter: `eth${at}` }));

/** Nodes with two links. Clients are on eth0. */
function hosts(count: number): Driver {
  const driver = Driver.started(count, true);
  driver.state.failoverWaits = {
    tokenMs: 500,
    detectionMs: 1_100,
    leaseMs: 900,
    freezeMs: 2_200,
    physicalFreezeMs: 1_250,
    permitMs: 7_200,
  };
  for (const node of driver.up) {
    const interfaces = [0, 1].map((at) => {
      return {
        adapter: `eth${at}`,
        hardwareAddress: "",
        addresses: [`10.${at}.0.${node}/24`],
        defaultGateway: at === 0,
      };
    });
    driver.do({ verb: "network.discover", node: `node${node}`, interfaces });
  }
  driver.do({ verb: "network.link", network: "Network 2" });
  for (const node of driver.up) {
    const interfaces = [0, 1].map((at) => ({ interface: `${node}/eth${at}`, linkUp: true, hears: [...driver.up] }));
    driver.step({ kind: "connectivity", from: driver.member(node), interfaces });
  }
  driver.followVotes();
  return driver;
}

function addRole(driver: Driver, name: string, CommandLine: string): void {
  const privateProperties = { CommandLine, HealthCheckCommand: "true" };
  const part = { word: "program", type: "Generic Application", privateProperties } as const;
  for (const command of newRole({ name, addresses: ["10.0.0.70"], part, port: null })) driver.do(command);
}

function setWitness(driver: Driver, Address: string): void {
  driver.do({ verb: "quorum.set", witness: { kind: "daemon", properties: { Address } } });
  const witness = core.configuredWitness(driver.state)!.id;
  driver.step({ kind: "witness", from: driver.member(1), witness, state: "online", reason: "" });
  driver.followVotes();
}

function setRoutes(driver: Driver, targets: RoutesReport["targets"], cables: RoutesReport["cables"] = {}): void {
  for (const node of driver.up) driver.step({ kind: "routes", from: driver.member(node), targets, cables });
}

function record(driver: Driver, node: string, change: LedgerChange): void {
  driver.do({ verb: "disk.ledger", id: core.replicatedDisks(driver.state)[0]!.disk.id, node, lineage: 0, change });
}

function setComplete(driver: Driver, complete: readonly string[]): void {
  record(driver, "node1", {
    kind: "observed",
    version: core.replicatedDisks(driver.state)[0]!.ledger.version,
    complete,
  });
}

/** Two nodes and a witness. `db` is on node2, on a replicated disk. */
function replicated(network?: string): Driver {
  const driver = hosts(2);
  setWitness(driver, "nas:3345");
  addRole(driver, "db", "database");
  driver.do({ verb: "disk.create", name: "data", copies: COPIES, network });
  driver.do({ verb: "resource.move", resource: "data", group: "db" });
  for (const node of ["node1", "node2"]) record(driver, node, { kind: "initialized", version: 0 });
  setComplete(driver, COPIES);
  driver.do({ verb: "group.online", group: "db", node: "node2" });
  setRoutes(driver, { witness: [PORTALS[0]!] });
  assert.equal(driver.groupState("db"), "Online node2");
  return driver;
}

/** Three nodes. The volume is on node1, on a disk with two paths or on CephFS, and `web` uses it on node2. */
function shared(cephfs?: string): Driver {
  const driver = hosts(3);
  if (cephfs === undefined) driver.do({ verb: "disk.add", name: "data", id: "lun", driver: "scsi" });
  driver.do({ verb: "volume.add", ...(cephfs === undefined ? { disk: "data" } : { cephfs, name: "data" }) });
  driver.do({ verb: "group.move", group: "data volume", node: "node1" });
  addRole(driver, "web", "tail /ClusterStorage/data/x");
  driver.do({ verb: "group.online", group: "web", node: "node2" });
  for (let round = 0; round < 5; round++)
    for (const node of driver.up) {
      driver.step({ kind: "volumes", from: driver.member(node), ...core.expectedVolumesReport(driver.state, node) });
      driver.settle();
    }
  setRoutes(driver, { lun: PORTALS });
  assert.equal(driver.groupState("web"), "Online node2");
  return driver;
}

/** Three nodes, and a guest on node1 with a disk on Ceph and a bridge on eth2. */
function guest(): Driver {
  const driver = hosts(3);
  const privateProperties = {
    Uuid: "0b5c0b5c-0b5c-0b5c-0b5c-0b5c0b5c0b5c",
    MachineType: "pc-q35-7.2",
    CpuModel: "qemu64",
    Disks: ["disk0 source=rbd:pool/vm format=raw slot=8"],
    Networks: ["net0 bridge=br0 mac=52:54:00:12:34:56 slot=9"],
  };
  driver.do({ verb: "group.create", name: "vm" });
  driver.do({ verb: "resource.create", name: "vm machine", group: "vm", type: "Virtual Machine", privateProperties });
  driver.do({ verb: "group.online", group: "vm", node: "node1" });
  setRoutes(driver, { "ceph:/etc/ceph/ceph.conf": [PORTALS[1]!] }, { br0: ["eth2"] });
  return driver;
}

function risksOf({ state }: Pick<Driver, "state">): string {
  const outcomes = core.lossesOf(state).map((loss) => core.checkLoss(state, loss));
  return core
    .risksOf(state, outcomes)
    .risks.map(({ text }) => text)
    .join("\n");
}

const down = (node: string): Hypothesis => ({ what: "nodeDown", node });
const cable = (node: string, network: string): Hypothesis => ({ what: "cableCut", node, network });
const storage = (name: string, node?: string): Hypothesis => ({ what: "storageLost", storage: name, node });

/** @param cases each with the outage of the role; null = it has none */
function expectOutages(
  { state }: Driver,
  role: string,
  cases: readonly (readonly [Hypothesis, RegExp | null])[],
): void {
  const hash = core.stateHash(state);
  for (const [step, expected] of cases) {
    const { outages, quiet } = core.whatIf(state, [step]);
    const text = outages.find(({ group }) => group === role)?.text ?? "";
    assert.match(text, expected ?? /^$/, `${JSON.stringify(step)}: ${text}`);
    assert.ok(quiet);
  }
  assert.equal(core.stateHash(state), hash);
}

test("outages of a role on a replicated disk", () => {
  expectOutages(replicated(), "db", [
    [down("node2"), /7\.2 s: it fails over to node1/],
    [down("node1"), /3\.0 s: its writes wait/],
    [{ what: "networkCut", nodes: ["node1"] }, /3\.0 s: its writes wait/],
    [{ what: "witness", state: "lost" }, null],
    [{ what: "resourceFails", resource: "db program" }, /26\.5 s: it restarts on node2/],
    [cable("node2", "eth1"), null],
    [storage("data", "node1"), /3\.0 s/],
    [storage("data", "node2"), /if the device hangs/],
    [storage("data"), /Until the repair/],
    [cable("node2", "eth0"), /11\.0 s: it fails over to node1/],
    [cable("node1", "Network 1"), /on another network/],
  ]);
});

test("outages of a role on a shared volume", () => {
  expectOutages(shared(), "web", [
    [down("node1"), /About .* waits for 'data volume'/],
    [down("node2"), /fails over/],
    [down("node3"), null],
    [{ what: "nodesDown", nodes: ["node1", "node3"] }, /the cluster has stopped/],
    [{ what: "pathLost", node: "node1", disk: "data" }, /15\.0 s/],
    [{ what: "pathLost", node: "node2", disk: "data" }, null],
    [cable("node1", "eth1"), /15\.0 s/],
    [cable("node3", "eth0"), null],
    [storage("data"), /Until the repair/],
    [storage("data", "node1"), /About .* waits for 'data volume'/],
    [storage("data", "node2"), null],
    [{ what: "resourceFails", resource: "web volume data" }, /restarts on node2.* 60\.0 s to notice a hang/],
  ]);
});

test("a role whose node loses CephFS also waits until its mount is barred", () => {
  expectOutages(shared("tank"), "web", [
    [storage("Ceph", "node2"), /70\.0 s/],
    [storage("Ceph", "node3"), null],
  ]);
});

test("a failed service does not take the witness on its machine with it", () => {
  const driver = replicated();
  setWitness(driver, "10.0.0.2:3345");
  expectOutages(driver, "db", [
    [down("node2"), /the cluster has stopped/],
    [{ what: "serviceFails", node: "node2" }, /7\.2 s: it fails over to node1/],
  ]);
});

test("outages of a guest on Ceph", () => {
  expectOutages(guest(), "vm", [
    [cable("node1", "br0"), /migrate to node[23], because .*bridge br0/],
    [cable("node1", "eth2"), /bridge br0/],
    [cable("node2", "br0"), null],
    [cable("node1", "eth0"), null],
    [cable("node1", "eth1"), /fails over .* does not reach Ceph/],
    [storage("Ceph"), /Until the repair: it waits for Ceph/],
  ]);
  assert.throws(() => core.whatIf(guest().state, [cable("node1", "eth9")]), /It has: br0, eth0, eth1, eth2/);
});

test("storage that exists once is named, and is not a risk", () => {
  const pointsOf = ({ state }: Driver) =>
    core.describeHealth(state, null).singlePoints?.map((one) => [one.storage, one.roles]);
  assert.deepEqual(pointsOf(shared()), [["data", ["data volume", "web"]]]);
  assert.deepEqual(pointsOf(guest()), [["Ceph", ["vm"]]]);
  assert.equal(pointsOf(replicated()), undefined);
  assert.deepEqual([shared(), guest(), replicated()].map(risksOf), ["", "", ""]);
});

test("a witness on a node or a role is refused", async () => {
  const { state } = shared();
  const daemon = (Address: string) => refuseInnerWitness(state, { kind: "daemon", properties: { Address } });
  await assert.rejects(daemon("10.1.0.2:3345"), /on node node2/);
  await assert.rejects(daemon("Node3:3345"), /on node node3/);
  await assert.rejects(
    refuseInnerWitness(state, { kind: "cloud", properties: { EndpointInfo: "https://10.0.0.70" } }),
    /on role 'web'/,
  );
  await assert.rejects(
    refuseInnerWitness(state, { kind: "fileShare", properties: { SharePath: "/ClusterStorage/data/w" } }),
    /on role 'data volume'/,
  );
  await daemon("127.0.0.1:3345");
  assert.equal(core.innerHostAt(guest().state, { address: "10.0.0.9", mac: "52:54:00:12:34:56" })?.text, "role 'vm'");
});

test("a witness that has come to be on a node is lost with it", () => {
  const driver = replicated();
  setRoutes(driver, { witness: [{ address: "10.0.0.1", adapter: "eth0" }] });
  assert.match(risksOf(driver), /^If node1 is lost, the cluster stops: the witness is on node node1/);
  assert.deepEqual(core.describeQuorum(driver.state).survives!.notNodes, ["node1"]);
  expectOutages(driver, "db", [
    [down("node1"), /the cluster has stopped/],
    [down("node2"), /fails over/],
  ]);
});

test("storage that a node serves is lost with it, and Ceph with most of its monitors", () => {
  const [disk, ceph] = [shared(), guest()];
  const on = (...nodes: number[]) => nodes.map((node) => ({ address: `10.0.0.${node}`, adapter: "eth0" }));
  setRoutes(disk, { lun: on(3) });
  assert.match(risksOf(disk), /If node3 is lost, .*'web'.*it serves the storage of 'data'/);
  expectOutages(disk, "web", [[down("node3"), /Until the repair/]]);
  setRoutes(ceph, { "ceph:/etc/ceph/ceph.conf": on(1, 2, 3) });
  assert.equal(risksOf(ceph), "");
  setRoutes(ceph, { "ceph:/etc/ceph/ceph.conf": on(2, 3) });
  assert.match(risksOf(ceph), /If node2 is lost, 'vm'.*it serves Ceph/);
});

test("one path, and paths or links on one cable, are risks", () => {
  const driver = shared();
  setRoutes(driver, { lun: [PORTALS[0]!] });
  assert.match(risksOf(driver), /'data' has only one path on node1, node2, node3/);
  const vlans = { eth0: ["trunk"], eth1: ["trunk"] };
  setRoutes(driver, { lun: PORTALS }, vlans);
  assert.match(risksOf(driver), /'data' has all its paths on one cable/);
  assert.match(risksOf(driver), /All links of node1, node2, node3 use one cable/);
  assert.match(core.whatIf(driver.state, [cable("node2", "eth1")]).notes.join(), /node2 stops/);
});

test("replication with one network is a risk, and keeps its role behind a cut cable", () => {
  const driver = replicated("Network 1");
  assert.match(risksOf(driver), /replication of disk 'data' can use only 'Network 1'/);
  expectOutages(driver, "db", [[cable("node2", "eth0"), /Until the repair: it stays on node2/]]);
});

test("a tie goes to the side that can run the roles, and else to the one that runs them", () => {
  const driver = replicated();
  const ranks = (...unplugged: string[]): number[] =>
    [1, 2].map((node) => core.claimRank(driver.state, [node], unplugged));
  assert.deepEqual(ranks(), [1, 0]);
  assert.deepEqual(ranks("1/eth1", "2/eth1"), [1, 0]);
  assert.deepEqual(ranks("2/eth0"), [1, 2]);
  assert.deepEqual(ranks("1/eth0", "2/eth0"), [3, 2]);
  setComplete(driver, ["node1:a"]);
  assert.deepEqual(ranks(), [0, 1]);
  setComplete(driver, ["node2:b"]);
  assert.deepEqual(ranks("2/eth0"), [1, 0]);
});

test("the users of storage that a role serves wait for its failover", () => {
  const driver = guest();
  addRole(driver, "target", "server");
  driver.do({ verb: "group.online", group: "target", node: "node3" });
  setRoutes(driver, { "ceph:/etc/ceph/ceph.conf": [{ address: "10.0.0.70", adapter: "eth0" }] });
  expectOutages(driver, "vm", [[down("node3"), /About .* waits for 'target'/]]);
});

test("the status names what a role waits for when the remaining side cannot run it", () => {
  const driver = replicated();
  setComplete(driver, ["node2:b"]);
  expectOutages(driver, "db", [[down("node2"), /Until the repair: .*complete copy/]]);
  driver.down(2);
  const line = core.describeHealth(driver.state, null).broken.find(({ text }) => text.startsWith("Role db"));
  assert.match(line!.text, /complete copy/);
});

test("a role whose address names its adapter fails over when that cable is cut", () => {
  const driver = hosts(3);
  addRole(driver, "web", "server");
  driver.do({ verb: "resource.set", resource: "web address", privateProperties: { Adapter: "eth0" } });
  driver.do({ verb: "group.online", group: "web", node: "node2" });
  expectOutages(driver, "web", [
    [cable("node2", "eth0"), /it fails over/],
    [cable("node2", "eth1"), null],
  ]);
});
