import assert from "node:assert/strict";
import { test } from "node:test";
import { storageRisks } from "../../../src/core/answers/storage-risks.ts";
import * as core from "../../../src/core/index.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { EventCatalogue } from "../../../src/model/events.ts";
import type { Hypothesis } from "../../../src/model/explanations.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { labelOf } from "../../../src/model/pools/orders.ts";
import type { CopyFault, CopyWait, LedgerChange } from "../../../src/model/storage/disk-ledger.ts";
import { nodeOfCopy } from "../../../src/model/storage/ledger.ts";
import { Random } from "../../simulation/random.ts";
import { DEVICE_BYTES, MIB, PoolNodes } from "../../support/pool-nodes.ts";
import { checkSafety } from "../../support/safety.ts";
import { caseCount } from "../../support/sample.ts";
import { SEED } from "../../support/seed.ts";
import { Driver } from "./driver.ts";

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

const label = (number: number): string => labelOf(String(number).padStart(26, "0"));
const memberOn = (node: number, id = node) =>
  ({ id: String(id).padStart(8, "0"), node: `node${node}`, devices: [label(id)], isNew: true }) as const;

/** A cluster with the pool `main`, to which its first nodes have given a device of 4 GiB each. */
class Rig {
  readonly driver: Driver;
  readonly nodes: PoolNodes;

  constructor(members = 3, driver = Driver.started(Math.max(3, members))) {
    this.driver = driver;
    this.nodes = new PoolNodes(
      () => driver.state,
      (command) => this.refusal(command),
    );
    if (members === 0) return;
    driver.do({
      verb: "pool.create",
      name: "main",
      members: Array.from({ length: members }, (_, at) => memberOn(at + 1)),
    });
    this.nodes.follow();
  }

  get pool() {
    return core.describePool(this.driver.state, "main");
  }

  get contents(): core.PoolContents {
    return core.contentsOf(this.driver.state, core.findPool(this.driver.state, "main"));
  }

  get problems(): string {
    const { broken, maintenance = [] } = core.describeHealth(this.driver.state, null);
    return [...broken, ...maintenance].map(({ text }) => text).join(" ");
  }

  countOf(event: keyof typeof EventCatalogue): number {
    const { events } = this.driver.state.tables;
    return events.keys().filter((key) => events.get(key)!.code === EventCatalogue[event].code).length;
  }

  refusal(command: Command): string {
    const { outcome } = this.driver.command(command);
    this.driver.settle();
    return outcome!.error?.message ?? "accepted";
  }

  place(sizeMib: number, preferred?: string[]) {
    return core.placeCopies(this.driver.state, this.contents, sizeMib * MIB, preferred);
  }

  /** A disk, in a role of the same name that runs on the first of the nodes. */
  add(name: string, sizeMib: number, nodes = ["node1", "node2"]): void {
    const { driver } = this;
    driver.do({ verb: "disk.allocate", name: `${name}-data`, pool: "main", sizeBytes: sizeMib * MIB, nodes });
    this.nodes.follow();
    driver.role(name, { online: false });
    driver.do({ verb: "resource.move", resource: `${name}-data`, group: name });
    driver.do({ verb: "group.online", group: name, node: nodes[0]! });
  }

  copies(name = "db"): string {
    return this.pool.disks
      .find((one) => one.name === `${name}-data`)!
      .copies.map(({ node, state }) => `${node}:${state}`)
      .join(" ");
  }

  /** Lets time pass, and has the nodes and the orderer do their work before and after. */
  pass(ms: number, runsSinceMs = 0): void {
    for (const waitMs of [0, 0, ms, 0, 0, 0, 0]) {
      this.driver.wait(waitMs);
      this.nodes.follow();
      for (const duty of core.poolDuties(this.driver.state, this.driver.now, runsSinceMs)) this.refusal(duty);
      for (const duty of core.operationDuties(this.driver.state)) this.refusal(duty);
    }
    this.nodes.follow();
  }

  /** A node reports its copy of the first disk. */
  report(node: number, awaits: CopyWait | null, fault: CopyFault | null = awaits && "disconnected"): void {
    const { disk, ledger } = this.contents.disks[0]!;
    const start = { incarnation: this.driver.member(node).incarnation, awaits };
    const change = { kind: "report", version: ledger.version, content: null, percent: null, fault, start } as const;
    this.driver.do({ verb: "disk.ledger", id: disk.id, node: `node${node}`, lineage: 0, change });
  }

  get role(): string {
    const { state, ownerNode } = core.describeGroup(this.driver.state, "db");
    return `${state} ${ownerNode}`;
  }

  up(node: number): void {
    this.driver.up.add(node);
    this.driver.view({ inventories: false });
    this.driver.inventory(node, []);
    this.driver.settle();
  }
}

test("copies go to preferred nodes, then to different fault domains, then to the most free space", () => {
  const rig = new Rig(4);
  rig.add("db", 1_000);
  assert.deepEqual(rig.place(100), ["node3", "node4"]);
  assert.deepEqual(rig.place(100, ["node2"]), ["node2", "node3"]);
  rig.driver.do({ verb: "faultdomain.create", name: "a", type: "Rack" });
  for (const node of ["node3", "node4"]) rig.driver.do({ verb: "node.set", node, faultDomain: "a" } as Command);
  assert.deepEqual(rig.place(100), ["node3", "node1"]);
  assert.deepEqual(rig.place(3_000), ["node3", "node4"]);
});

test("a pool promises no more than it has, unless that is allowed, and then warns before it is full", () => {
  const rig = new Rig(2);
  const sizeBytes = rig.pool.availableBytes!;
  assert.ok(sizeBytes < 0.9 * DEVICE_BYTES);
  const allocate = { verb: "disk.allocate", name: "more", pool: "main", nodes: ["node1", "node2"] } as const;
  assert.match(rig.refusal({ ...allocate, sizeBytes: sizeBytes + 4 * MIB }), /can promise only/);
  rig.add("db", sizeBytes / MIB);
  assert.match(
    rig.refusal({ verb: "disk.resize", resource: "db-data", sizeBytes: sizeBytes + 4 * MIB }),
    /can promise only/,
  );
  rig.nodes.lvmOn("node1").usedBytes = sizeBytes;
  rig.pass(0);
  assert.equal(rig.problems, "");
  rig.driver.do({ verb: "pool.set", pool: "main", overcommit: 200 });
  rig.driver.do({ ...allocate, sizeBytes });
  rig.pass(0);
  assert.match(
    rig.problems,
    /Pool 'main' on node1 is 8\d % full, and its disks can grow to 7\.\d GiB, although its capacity is only 3\.9 GiB/,
  );
});

test("a lost copy is rebuilt after the delay, and its old volume is erased only when the new one is complete", () => {
  const rig = new Rig();
  rig.add("db", 100);
  rig.driver.down(2);
  rig.pass(29 * MINUTE_MS);
  assert.match(rig.problems, /The copy of disk 'db-data' on node2 is rebuilt on node3 unless it is back by/);
  rig.nodes.synchronizes = false;
  rig.pass(MINUTE_MS);
  assert.equal(rig.copies(), "node1:Complete node3:PartlyCopied");
  assert.equal(rig.countOf("PoolRebuildStarted"), 1);
  rig.up(2);
  rig.pass(0);
  assert.match(rig.pool.unusedVolumes[0]!.text, /former copy of disk 'db-data'. It is erased when/);
  rig.nodes.synchronizes = true;
  rig.pass(0);
  assert.deepEqual([rig.nodes.lvmOn("node2").volumes.size, rig.problems], [0, ""]);
});

test("a node that has just returned gets no copy until it has seen its devices", () => {
  const rig = new Rig();
  rig.add("db", 100);
  rig.driver.down(3);
  rig.nodes.lvmOn("node2").isMissing = true;
  rig.pass(DAY_MS);
  rig.up(3);
  assert.deepEqual(core.poolDuties(rig.driver.state, rig.driver.now, 0), []);
  rig.pass(0);
  assert.equal(rig.copies(), "node1:Complete node3:Complete");
});

test("the delay counts from the start of the orderer at the earliest", () => {
  const rig = new Rig();
  rig.add("db", 100);
  rig.driver.down(2);
  rig.pass(DAY_MS, DAY_MS);
  assert.equal(rig.copies(), "node1:Complete node2:NodeDown");
});

for (const [why, command] of [
  ["the cluster is on hold", { verb: "cluster.hold" }],
  ["its role is on hold", { verb: "group.set", group: "db", properties: { OnHold: 1 } }],
  ["an update run is in progress", { verb: "update.run" }],
] as const)
  test(`no rebuild starts while ${why}, even if it was decided just before`, () => {
    const rig = new Rig();
    rig.add("db", 100);
    rig.nodes.lvmOn("node2").isMissing = true;
    rig.pass(0);
    const [rebuild] = core.poolDuties(rig.driver.state, rig.driver.now + DAY_MS, 0);
    rig.driver.do(command as Command);
    assert.match(rig.refusal(rebuild!), new RegExp(why));
    assert.deepEqual(core.poolDuties(rig.driver.state, rig.driver.now + DAY_MS, 0), []);
    assert.match(rig.problems, new RegExp(`cannot be rebuilt now, because ${why}`));
  });

test("the last complete copy is not given up by a rebuild, a move, or the removal of its devices", () => {
  const rig = new Rig();
  rig.add("db", 100);
  rig.driver.down(2);
  rig.pass(0);
  rig.nodes.lvmOn("node1").isMissing = true;
  rig.up(2);
  rig.pass(DAY_MS);
  assert.equal(rig.copies(), "node1:DeviceFailed node2:Outdated");
  assert.match(
    rig.refusal({ verb: "disk.relocate", resource: "db-data", from: "node1", to: "node3" }),
    /this one is needed/,
  );
  assert.match(rig.refusal({ verb: "pool.reduce", pool: "main", node: "node1", isLost: true }), /only complete copy/);
  assert.match(rig.refusal({ verb: "pool.extend", pool: "main", member: memberOn(1, 9) }), /only complete copy/);
});

test("a role leaves the node whose device is lost before its copy does", () => {
  const rig = new Rig();
  rig.add("db", 100);
  rig.nodes.lvmOn("node1").isMissing = true;
  rig.pass(30 * MINUTE_MS);
  assert.equal(rig.copies(), "node3:Complete node2:Complete");
  assert.equal(core.describeGroup(rig.driver.state, "db").ownerNode, "node2");
});

test("a copy on a missing device is rebuilt also if DRBD has not noticed that, because the disk is idle", () => {
  const rig = new Rig();
  rig.add("db", 100);
  const { id: member, report } = rig.contents.pool.members[1]!;
  rig.driver.do({ verb: "pool.report", pool: "main", member, report: { ...report!, fault: "missing" } });
  for (const waitMs of [0, 30 * MINUTE_MS]) {
    rig.driver.wait(waitMs);
    for (const duty of core.poolDuties(rig.driver.state, rig.driver.now, 0)) rig.driver.do(duty);
  }
  assert.equal(rig.copies(), "node1:Complete node3:PartlyCopied");
});

test("a node with new devices gets its copies back, also if another node has more space", () => {
  const rig = new Rig();
  rig.add("db", 100);
  rig.nodes.lvmOn("node2").isMissing = true;
  rig.pass(0);
  assert.match(rig.problems, /was last seen as Muster-/);
  rig.driver.do({ verb: "pool.extend", pool: "main", member: memberOn(2, 9) });
  for (const duty of core.poolDuties(rig.driver.state, rig.driver.now, 0)) rig.driver.do(duty);
  rig.pass(0);
  assert.equal(rig.copies(), "node1:Complete node2:Complete");
});

test("with two nodes, new devices get the copies back at once", () => {
  const rig = new Rig(2);
  rig.add("db", 100);
  rig.nodes.lvmOn("node2").isMissing = true;
  rig.pass(0);
  assert.match(rig.problems, /no other node has space/);
  rig.driver.do({ verb: "pool.extend", pool: "main", member: memberOn(2, 9) });
  rig.pass(0);
  assert.deepEqual([rig.copies(), rig.problems], ["node1:Complete node2:Complete", ""]);
});

test("the disks of one role are rebuilt on the same node, one after the other", () => {
  const rig = new Rig(4);
  rig.add("db", 1_000);
  rig.add("log", 100);
  rig.driver.do({ verb: "group.offline", group: "log" });
  rig.driver.do({ verb: "resource.move", resource: "log-data", group: "db" });
  rig.driver.down(2);
  rig.nodes.synchronizes = false;
  rig.pass(30 * MINUTE_MS);
  assert.match(rig.problems, /because another copy is being synchronized/);
  rig.nodes.synchronizes = true;
  rig.pass(0);
  assert.equal(rig.copies("log"), rig.copies("db"));
});

test("from three nodes on, it is a risk if a lost copy could not be rebuilt", () => {
  const risks = (rig: Rig): string =>
    storageRisks(rig.driver.state)
      .risks.map(({ text }) => text)
      .join();
  const [two, three] = [new Rig(2), new Rig(3)];
  for (const rig of [two, three]) rig.add("db", 2_000);
  assert.deepEqual([risks(two), risks(three)], ["", ""]);
  three.add("web", 1_400, ["node2", "node3"]);
  three.add("mail", 1_000, ["node1", "node3"]);
  assert.match(
    risks(three),
    /If node1 or node2 is lost, pool 'main' has no space to rebuild the copy of disk 'db-data'/,
  );
});

test("copies are compared monthly, one disk at a time, and a growth postpones that", () => {
  const rig = new Rig();
  for (const name of ["db", "web"]) rig.add(name, 100);
  const running = (): number =>
    core.runningOperations(rig.driver.state).filter(({ kind }) => kind === "disk.verify").length;
  rig.pass(29 * DAY_MS);
  assert.equal(running(), 0);
  rig.pass(DAY_MS);
  assert.equal(running(), 1);
  for (const resource of ["db-data", "web-data"])
    rig.driver.do({ verb: "disk.resize", resource, sizeBytes: 200 * MIB });
  assert.equal(running(), 0);
  rig.pass(0);
  assert.equal(running(), 1);
});

test("a disk with a missing copy does not grow, which is no usage error", () => {
  const rig = new Rig();
  rig.add("db", 100);
  rig.driver.down(2);
  rig.pass(0);
  const { outcome } = rig.driver.command({ verb: "disk.resize", resource: "db-data", sizeBytes: 200 * MIB });
  const { code, sentences } = MusterError.fromBody(outcome!.error!);
  assert.equal(code, "MUSTER_DISK_NOT_GROWN");
  assert.match(sentences, /its copy on node2 is not complete.*muster disk show db-data$/);
});

test("a volume that the log does not know is listed and counted, and erased only on request", () => {
  const rig = new Rig(2);
  rig.add("db", 1_000);
  rig.driver.do({ verb: "group.offline", group: "db" });
  rig.driver.do({ verb: "resource.delete", resource: "db-data" });
  rig.pass(DAY_MS);
  assert.match(rig.problems, /keeps 2 volumes that no disk uses/);
  assert.ok(rig.pool.promisedBytes! > 2_000 * MIB);
  assert.match(rig.refusal({ verb: "pool.delete", pool: "main" }), /unused volume/);
  for (const { volume } of rig.pool.unusedVolumes) rig.driver.do({ verb: "pool.erase", pool: "main", volume });
  rig.pass(0);
  rig.driver.do({ verb: "pool.delete", pool: "main" });
  rig.pass(0);
  assert.deepEqual(core.allPools(rig.driver.state), []);
  assert.ok([...rig.nodes.lvms.values()].every(({ devices }) => devices.size === 0));
});

test("an older backup does not undo a rebuild, and brings the pool into a new cluster", () => {
  const rig = new Rig();
  rig.add("db", 100);
  const backup = JSON.parse(JSON.stringify(core.describeBackup(rig.driver.state)));
  rig.driver.do({ verb: "disk.relocate", resource: "db-data", from: "node2", to: "node3" });
  rig.pass(0);
  assert.deepEqual(core.changesBackTo(rig.driver.state, backup, { deletes: true }).commands, []);
  const DiskCopies = backup.document.roles.db.resources["db-data"].properties.DiskCopies;
  assert.match(
    rig.refusal({ verb: "resource.set", resource: "db-data", privateProperties: { DiskCopies } }),
    /decides where the copies/,
  );

  const next = new Rig(0);
  for (const [id, lvm] of rig.nodes.lvms) next.nodes.lvms.set(id, lvm);
  for (const command of core.changesBackTo(next.driver.state, backup, { deletes: false }).commands)
    next.driver.command(command);
  next.pass(DAY_MS);
  assert.equal(next.copies(), "node1:Unknown node2:DeviceFailed");
  assert.deepEqual(
    next.pool.unusedVolumes.map(({ node }) => node),
    ["node3"],
  );
  assert.equal(next.nodes.lvmOn("node2").volumes.size, 0, "a missing copy must not become an empty one");
});

test("a device leaves only if the others can take its data", () => {
  const rig = new Rig(2);
  const extend = (id: number) =>
    rig.driver.do({ verb: "pool.extend", pool: "main", member: { ...memberOn(1), devices: [label(id)] } });
  rig.driver.do({ verb: "pool.set", pool: "main", overcommit: 300 });
  extend(8);
  rig.add("db", 5_000);
  const reduce = { verb: "pool.reduce", pool: "main", node: "node1", device: label(1) } as const;
  assert.match(rig.refusal(reduce), /cannot shrink/);
  extend(9);
  rig.pass(0);
  rig.driver.do(reduce);
  rig.pass(0);
  assert.deepEqual(
    rig.pool.members[0]!.devices.map(({ uuid }) => uuid),
    [label(8), label(9)],
  );
});

test("the oldest snapshot is deleted before it can fill the pool", () => {
  const rig = new Rig(2);
  rig.add("db", 3_000);
  const lvm = rig.nodes.lvmOn("node1");
  const snapshot = `${rig.contents.disks[0]!.disk.id.slice(-8)}_snap_nightly`;
  lvm.volumes.set(snapshot, 3_000 * MIB);
  lvm.usedBytes = 3_500 * MIB;
  rig.pass(0);
  assert.match(rig.problems, /deletes its snapshots at 95 %/);
  lvm.usedBytes = 3_900 * MIB;
  rig.pass(0);
  assert.equal(lvm.volumes.has(snapshot), false);
  assert.equal(rig.countOf("PoolSnapshotLost"), 1);
});

test("a device that disappears and returns causes one event each", () => {
  const rig = new Rig();
  for (const isMissing of [true, true, false, false]) {
    rig.nodes.lvmOn("node2").isMissing = isMissing;
    rig.pass(0);
    assert.deepEqual([rig.countOf("PoolMemberFailed"), rig.countOf("PoolMemberWorks")], [1, isMissing ? 0 : 1]);
  }
});

/** Both nodes of the role `db` were lost at once. */
function poweredOff(): Rig {
  const rig = new Rig(3, Driver.started(5, true));
  rig.add("db", 100);
  for (const node of [1, 2]) rig.report(node, null);
  rig.driver.down(1, 2);
  return rig;
}

/** They have rebooted, and have not reported their copies yet. */
function rebooted(): Rig {
  const rig = poweredOff();
  for (const node of [1, 2]) rig.up(node);
  return rig;
}

test("what-if expects a role to wait until the nodes of all complete copies are back", () => {
  const stateWith = ({ driver }: Rig, ...nodes: string[]) => {
    const steps = nodes.map((node) => ({ what: "nodeUp", node }) as const);
    return core.whatIf(driver.state, steps).groups[0]!.after;
  };
  assert.equal(stateWith(poweredOff(), "node1"), "Pending");
  assert.equal(stateWith(poweredOff(), "node1", "node2"), "Online");

  const alone = rebooted();
  for (const node of [1, 2]) alone.report(node, null);
  alone.driver.down(2);
  alone.pass(0);
  alone.driver.down(1);
  assert.equal(stateWith(alone, "node1"), "Online");
});

test("what-if knows which copy has continued alone in one of its own steps", () => {
  const rig = rebooted();
  for (const node of [1, 2]) rig.report(node, null);
  const stateAfter = (...steps: Hypothesis[]) =>
    core.whatIf(rig.driver.state, steps).groups.find(({ group }) => group === "db")?.after ?? "Online";
  const down = (...nodes: string[]): Hypothesis => ({ what: "nodesDown", nodes });
  const up = (node: string): Hypothesis => ({ what: "nodeUp", node });
  assert.equal(stateAfter(down("node2"), down("node1"), up("node1")), "Online");
  assert.notEqual(stateAfter(down("node2"), down("node1"), up("node2")), "Online");
  assert.equal(stateAfter(down("node2"), up("node2"), down("node1", "node2"), up("node1")), "Pending");
});

test("after a boot, a role waits for the pools of both nodes, and calls a person if that lasts", () => {
  const rig = rebooted();
  assert.match(rig.problems, /Role db is Pending: It waits: pool 'main' has not yet provided .* on node1/);
  rig.report(1, "peer");
  rig.report(2, "device");
  assert.match(rig.problems, /It waits: pool 'main' .* on node2\. .* muster disk use-copy db-data --node node1/);
  assert.equal(rig.copies(), "node1:Complete node2:NotAttached");
  assert.equal(rig.countOf("GroupAwaitsDisk"), 0);
  rig.driver.wait(20 * MINUTE_MS);
  assert.equal(rig.countOf("GroupAwaitsDisk"), 1);
  rig.report(2, null);
  assert.equal(rig.role, "Pending node1");
  rig.report(1, null);
  assert.equal(rig.role, "Online node1");
});

test("after a clean stop, either node starts the role alone, but not once the disk may have been written", () => {
  for (const isWritten of [false, true])
    for (const node of [1, 2]) {
      const rig = poweredOff();
      const { disk, copies, ledger } = rig.contents.disks[0]!;
      const record = (change: LedgerChange) =>
        rig.driver.do({ verb: "disk.ledger", id: disk.id, node: "node1", lineage: 0, change });
      record({ kind: "rested", version: ledger.version, resting: copies });
      if (isWritten) record({ kind: "take", generation: Number.MAX_SAFE_INTEGER, isPromoted: true });
      const { after } = core.whatIf(rig.driver.state, [{ what: "nodeUp", node: `node${node}` }]).groups[0]!;
      rig.up(node);
      rig.report(node, "peer");
      assert.deepEqual(
        [rig.role, after],
        isWritten ? [`Pending node${node}`, "Pending"] : [`Online node${node}`, "Online"],
      );
      if (isWritten) assert.match(rig.problems, /is down\. DRBD cannot prove that the copy on node. is the newest/);
    }
});

test("a role whose only complete copy has failed waits for the device, and counts no failure", () => {
  const rig = rebooted();
  const { disk, copies, ledger } = rig.contents.disks[0]!;
  const change = { kind: "observed", version: ledger.version, complete: [copies[0]!] } as const;
  rig.driver.do({ verb: "disk.ledger", id: disk.id, node: "node1", lineage: 0, change });
  rig.report(1, "device", "failed");
  assert.deepEqual([rig.role, rig.countOf("GroupAwaitsDisk")], ["Pending node1", 1]);
  assert.match(rig.problems, /the device of the only complete copy of disk 'db-data', on node1, has failed/);
  rig.report(1, null);
  assert.equal(rig.role, "Online node1");
});

test("a start whose copy turns out not to be ready is taken back, and waits without a limit", () => {
  const rig = rebooted();
  const { disk, ledger } = rig.contents.disks[0]!;
  const start = { incarnation: rig.driver.member(1).incarnation, awaits: null };
  const change = { kind: "report", version: ledger.version, content: null, percent: null, fault: null, start } as const;
  rig.driver.command({ verb: "disk.ledger", id: disk.id, node: "node1", lineage: 0, change });
  const diskState = () => core.describeResource(rig.driver.state, "db-data").state;
  for (const order of rig.driver.orders.splice(0)) if (order.resource.name !== "db-data") rig.driver.answer(order);
  assert.equal(diskState(), "OnlinePending");
  rig.report(1, "device");
  rig.driver.wait(DAY_MS);
  assert.deepEqual([rig.role, diskState(), rig.countOf("ResourceFailed")], ["Pending node1", "Offline", 0]);
  rig.report(1, null);
  assert.equal(rig.role, "Online node1");
});

test("roles that start after one that waits for a copy wait as long as it does", () => {
  const rig = rebooted();
  for (const [name, provider] of [
    ["shop", "db"],
    ["cache", "shop"],
  ] as const) {
    rig.driver.role(name);
    rig.driver.do({ verb: "group.offline", group: name });
    rig.driver.do({ verb: "group.set", group: name, startsAfter: [provider] });
    rig.driver.do({ verb: "group.online", group: name });
  }
  const online = () => core.describeGroups(rig.driver.state).filter(({ state }) => state === "Online").length;
  rig.driver.wait(DAY_MS);
  assert.equal(online(), 0);
  for (const node of [1, 2]) rig.report(node, null);
  assert.equal(online(), 3);
});

test("a role leaves a pool that hangs if the other copy can be used, and the copy is rebuilt elsewhere", () => {
  const rig = rebooted();
  rig.report(1, "device");
  rig.report(2, null, "disconnected");
  assert.equal(rig.role, "Online node2");
  const { id: member, report } = rig.contents.pool.members[0]!;
  rig.driver.do({ verb: "pool.report", pool: "main", member, report: { ...report!, fault: "failed" } });
  for (const waitMs of [0, 30 * MINUTE_MS]) {
    rig.driver.wait(waitMs);
    for (const duty of core.poolDuties(rig.driver.state, rig.driver.now, 0)) rig.driver.do(duty);
  }
  assert.equal(rig.copies(), "node3:LinkDown node2:Complete");
});

test("a role that waits for the other copy starts when an administrator chooses one", () => {
  const rig = rebooted();
  rig.report(1, "device");
  rig.report(2, "peer");
  assert.equal(rig.role, "Pending node1");
  assert.match(rig.problems, /muster disk use-copy db-data --node node2/);
  rig.driver.do({ verb: "disk.choose", resource: "db-data", node: "node2" });
  assert.equal(rig.role, "Online node2");
});

for (const awaits of ["peer", "device"] as const)
  test(`a late copy is not rebuilt from one that waits for its ${awaits}`, () => {
    const rig = rebooted();
    rig.report(1, "device");
    rig.report(2, awaits);
    const { id: member, report } = rig.contents.pool.members[0]!;
    rig.driver.do({ verb: "pool.report", pool: "main", member, report: { ...report!, fault: "failed" } });
    for (const waitMs of [0, 30 * MINUTE_MS]) {
      rig.driver.wait(waitMs);
      for (const duty of core.poolDuties(rig.driver.state, rig.driver.now, 0)) rig.driver.do(duty);
    }
    assert.match(rig.copies(), /^node1:NotAttached/);
    for (const node of [1, 2]) rig.report(node, null);
    assert.equal(rig.role, "Online node1");
  });

for (const [fault, command] of [
  ["failed", { verb: "node.replace", node: "node2" }],
  ["failed", { verb: "pool.extend", pool: "main", member: memberOn(2, 9) }],
  ["disconnected", { verb: "disk.relocate", resource: "db-data", from: "node2", to: "node3" }],
] as const)
  test(`${command.verb} keeps a complete copy while the other one is not attached, unless that is chosen`, () => {
    const rig = rebooted();
    for (const node of rig.driver.up)
      rig.driver.do({ verb: "keys.record", step: { kind: "identify", node, machine: "1".repeat(64) } });
    rig.report(1, "device", fault);
    const { id: member, report } = rig.contents.pool.members[1]!;
    rig.driver.do({ verb: "pool.report", pool: "main", member, report: { ...report!, fault: "missing" } });
    rig.driver.down(2);
    rig.driver.wait(10 * MINUTE_MS);
    assert.match(rig.refusal(command), /only complete copy|this one is needed/);
    rig.driver.do({ verb: "disk.choose", resource: "db-data", node: "node1" });
    assert.equal(rig.refusal(command), "accepted");
  });

test("a copy whose device is late after a boot does not strike itself", () => {
  const { ledger, copies } = rebooted().contents.disks[0]!;
  const seen = {
    owner: null,
    status: null,
    isAsked: false,
    hasFailed: true,
    holdsCopy: false,
    wasDisconnected: true,
    arePromotionsLogged: true,
  };
  assert.equal(core.nextCopyStep({ ledger, lineage: 0, own: copies[0]!, peer: copies[1]!, ...seen })?.kind, "attach");
});

function randomCommand(rig: Rig, random: Random, number: number): Command {
  const node = (): string => `node${random.integer(1, 4)}`;
  const resource = random.pick([...rig.contents.disks.map((one) => one.resource.name), "none"]);
  const sizeBytes = random.integer(16, 2_500) * MIB;
  const volumes = rig.contents.pool.members.flatMap(({ report }) => report?.volumes ?? []);
  return random.pick<Command>([
    { verb: "disk.allocate", name: `d${number}`, pool: "main", sizeBytes, nodes: [node(), node()] },
    { verb: "disk.resize", resource, sizeBytes },
    { verb: "disk.relocate", resource, from: node(), to: node() },
    { verb: "disk.erase", resource: random.chance(0.3) ? resource : "none" },
    { verb: "pool.erase", pool: "main", volume: random.pick([...volumes.map(({ name }) => name), "none"]) },
    { verb: "pool.extend", pool: "main", member: memberOn(random.integer(1, 4), 100 + number) },
    {
      verb: "pool.reduce",
      pool: rig.pool.members.filter(({ state }) => state !== "Leaving").length > 2 ? "main" : "none",
      node: node(),
      isLost: random.chance(0.5),
    },
  ]);
}

test("under random commands and faults, each disk keeps a complete copy, and every volume is listed", () => {
  for (let seed = SEED * 1_000; seed < SEED * 1_000 + caseCount(10); seed++) {
    const [rig, random] = [new Rig(4), new Random(seed)];
    const started = new Set<string>();
    for (let number = 0; number < 60; number++) {
      rig.refusal(randomCommand(rig, random, number));
      const node = random.integer(2, 4);
      if (!rig.driver.up.has(node) && random.chance(0.5)) rig.up(node);
      else if (rig.driver.up.size === 4 && random.chance(0.2)) rig.driver.down(node);
      if (random.chance(0.1)) for (const lvm of rig.nodes.lvms.values()) lvm.isMissing = random.chance(0.25);
      rig.nodes.synchronizes = random.chance(0.6);
      if (random.chance(0.3)) rig.pass(random.integer(0, 40) * MINUTE_MS);
      else rig.nodes.follow(random.integer(0, 3));
      for (const disk of rig.contents.disks) {
        const isThere = (copy: string): boolean =>
          rig.nodes.lvms.get(core.memberOfCopy(disk.pool, copy)?.id ?? "")?.volumes.has(core.volumeOfCopy(copy)) ===
          true;
        if (disk.ledger.complete.some(isThere)) started.add(disk.disk.id);
        checkSafety("lost write", () =>
          assert.ok(!started.has(disk.disk.id) || disk.ledger.complete.some(isThere), `seed ${seed}`),
        );
      }
    }
    for (const node of [2, 3, 4]) if (!rig.driver.up.has(node)) rig.up(node);
    for (const lvm of rig.nodes.lvms.values()) lvm.isMissing = false;
    rig.nodes.synchronizes = true;
    for (let round = 0; round < 3; round++) rig.pass(30 * MINUTE_MS);
    for (const { id, node } of rig.contents.pool.members) {
      const copies = rig.contents.disks.flatMap((disk) =>
        disk.copies.filter((copy) => nodeOfCopy(copy) === node && core.memberOfCopy(disk.pool, copy)),
      );
      const listed = [
        ...copies.map(core.volumeOfCopy),
        ...rig.pool.unusedVolumes.filter((one) => one.node === node).map(({ volume }) => volume),
      ];
      const found = [...rig.nodes.lvms.get(id)!.volumes.keys()].map((name) => name.replace(/_md$/, ""));
      assert.deepEqual(
        found.filter((name) => !listed.includes(name)),
        [],
        `seed ${seed}`,
      );
    }
    for (const { promisedBytes, sizeBytes } of rig.pool.members)
      assert.ok(promisedBytes <= 0.9 * sizeBytes, `seed ${seed}`);
  }
});

test("an incomplete copy is not given up while DRBD needs it to prove that the other is the newest", () => {
  const rig = new Rig();
  rig.add("db", 100);
  rig.driver.up.delete(2);
  rig.driver.view();
  rig.pass(MINUTE_MS);
  const duties = () => core.poolDuties(rig.driver.state, rig.driver.now + DAY_MS, 0).map(({ verb }) => verb);
  rig.report(1, "peer");
  assert.deepEqual(duties(), []);
  rig.report(1, null);
  assert.deepEqual(duties(), ["disk.relocate"]);
});

test("a copy that may have become complete unnoticed is needed while the other is detached, and is kept", () => {
  const rig = new Rig();
  rig.nodes.synchronizes = false;
  rig.add("db", 100);
  const relocate = { verb: "disk.relocate", resource: "db-data", from: "node2", to: "node3" } as const;
  const { generation } = core.describeGroup(rig.driver.state, "db");
  const change = { kind: "take", generation, isPromoted: true } as const;
  rig.driver.do({ verb: "disk.ledger", id: rig.contents.disks[0]!.disk.id, node: "node1", lineage: 0, change });
  rig.report(1, "device");
  assert.match(rig.refusal(relocate), /is not attached yet/);
  const giveUp = { verb: "pool.reduce", pool: "main", node: "node2", isLost: true } as const;
  assert.match(rig.refusal(giveUp), /only complete copy/);
  rig.report(1, null);
  assert.equal(rig.refusal(relocate), "accepted");
  rig.nodes.follow();
  assert.equal(rig.nodes.lvmOn("node2").volumes.size, 2);
});

test("a member whose devices are missing has not left until its former copies are erased", () => {
  const rig = new Rig();
  rig.add("db", 100);
  rig.driver.do({ verb: "pool.reduce", pool: "main", node: "node2" });
  const lvm = rig.nodes.lvmOn("node2");
  lvm.isMissing = true;
  for (const ms of [0, 3_600_000, 0]) rig.pass(ms);
  assert.equal(rig.copies(), "node1:Complete node3:Complete");
  lvm.isMissing = false;
  rig.pass(0);
  assert.deepEqual([lvm.volumes.size, rig.pool.members.length], [0, 2]);
});

test("a member that is already removing its thin pool leaves although a disk is erased meanwhile", () => {
  const rig = new Rig();
  rig.add("db", 100);
  rig.driver.do({ verb: "group.offline", group: "db" });
  rig.driver.do({ verb: "pool.reduce", pool: "main", node: "node3" });
  rig.nodes.lvmOn("node3").apply({ kind: "removeThinPool" });
  rig.driver.do({ verb: "disk.erase", resource: "db-data" });
  rig.pass(0);
  assert.equal(rig.pool.members.length, 2);
});
