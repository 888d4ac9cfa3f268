import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import * as core from "../../../src/core/index.ts";
import { PHYSICAL_DISK } from "../../../src/model/storage/disks.ts";
import { NO_STORAGE, STORAGE_RETRY_MS } from "../../../src/model/storage/outage.ts";
import type { StorageVerdicts } from "../../../src/model/storage/outage.ts";
import type { Examined } from "../../../src/monitor/examine.ts";
import { OutageWatch } from "../../../src/service/checks/outage-watch.ts";
import { ReadinessWatch } from "../../../src/service/checks/readiness-watch.ts";
import { Driver } from "../core/driver.ts";

/** Two nodes with the real core and watches. The role `db` runs on node1, and its program needs the disk `data`. */
class Cluster extends Driver {
  /** What each node's check of the disk finds. */
  found: Examined[] = [null, null];
  readonly #verdicts: StorageVerdicts[] = [];
  readonly #t: TestContext;
  readonly #watches = [1, 2].map((node) => {
    const readiness = new ReadinessWatch({
      guard: (action) => void action(),
      self: this.member(node),
      state: () => this.state,
      examine: async ({ type }) => (type === PHYSICAL_DISK ? this.found[node - 1] : null),
      mayRunHere: () => false,
      valuesOf: (resource) => resource.privateProperties,
      report: (report) => void this.step({ kind: "readiness", from: this.member(node), ...report }),
      nowMs: () => this.now,
    });
    const outages = new OutageWatch({
      self: node,
      state: () => this.state,
      onStalled: (resources) => readiness.suspect(resources),
      onVerdicts: (verdicts) => void (this.#verdicts[node - 1] = verdicts),
    });
    return { readiness, outages };
  });

  constructor(t: TestContext) {
    super(2, true);
    this.#t = t;
    t.mock.timers.enable({ apis: ["setTimeout"] });
    this.view();
    this.do({ verb: "disk.add", name: "data", id: "lun", driver: "scsi" });
    this.do({ verb: "group.create", name: "db" });
    this.do({ verb: "resource.move", resource: "data", group: "db" });
    this.program("program", "db", {}, undefined, "[data]");
    this.do({ verb: "group.online", group: "db", node: "node1" });
  }

  /** The disk does not start where it is not reached. */
  override settle(): void {
    for (let order = this.orders.shift(); order !== undefined; order = this.orders.shift()) {
      const fails = order.action === "online" && order.resource.name === "data" && this.found[order.node - 1] !== null;
      this.answer(order, fails ? "failed" : undefined);
    }
  }

  async pass(seconds: number): Promise<void> {
    for (let step = 0; step < seconds; step++) {
      for (const { readiness, outages } of this.#watches) {
        outages.wake();
        for (const watch of [outages, readiness]) watch.tick(this.now);
      }
      await nextTurn();
      this.#t.mock.timers.tick(1_000);
      this.settle();
      this.wait(1_000);
    }
  }

  async stall(found: Examined[], storageStalled = true): Promise<void> {
    await this.pass(2);
    this.found = found;
    const { generation } = core.describeGroup(this.state, "db");
    const about = { resource: core.describeResource(this.state, "data").id, generation, effect: null, processId: null };
    const status = { storageStalled };
    this.step({ kind: "report", from: this.member(1), ...about, state: "online", reason: "", status });
    await this.pass(2);
  }

  /** Of the disk and the program, on node1. */
  get verdicts(): string {
    return ["data", "program"].map((name) => this.#verdicts[0]![core.describeResource(this.state, name).id]).join();
  }

  get counted(): number[] {
    const { groupRuntime, resourceRuntime } = this.state.tables;
    const { failoversMs } = groupRuntime.get(core.describeGroup(this.state, "db").id)!;
    return [...failoversMs, ...resourceRuntime.keys().flatMap((id) => resourceRuntime.get(id)!.failuresMs)];
  }
}

const LOST = NO_STORAGE.disk;

test("a role waits for storage that no node reaches, also if it returns to the owner last", async (t) => {
  const cluster = new Cluster(t);
  await cluster.stall([LOST, LOST]);
  await cluster.pass(120);
  assert.equal(cluster.verdicts, "wait,wait");
  assert.match(
    JSON.stringify(core.describeHealth(cluster.state, null)),
    /'data' \(lun\) does not answer on node1, node2/,
  );
  cluster.found = [LOST, null];
  await cluster.pass(20);
  assert.equal(cluster.verdicts, "wait,wait");
  await cluster.stall([null, null], false);
  assert.deepEqual([cluster.verdicts, cluster.groupState("db"), cluster.counted], [",", "Online node1", []]);
});

test("a result from before the stall does not make a role leave", async (t) => {
  const cluster = new Cluster(t);
  await cluster.stall([LOST, undefined]);
  await cluster.pass(30);
  assert.equal(cluster.verdicts, "wait,wait");
});

test("a role leaves an owner that alone has lost the storage, once another node can take it", async (t) => {
  const cluster = new Cluster(t);
  cluster.do({ verb: "node.pause", node: "node2" });
  await cluster.stall([LOST, null]);
  await cluster.pass(30);
  assert.equal(cluster.verdicts, "wait,wait");
  cluster.do({ verb: "node.resume", node: "node2" });
  await cluster.pass(30);
  assert.equal(cluster.verdicts, "leave,wait");
  cluster.fails("data");
  cluster.settle();
  assert.deepEqual([cluster.groupState("db"), cluster.counted], ["Online node2", []]);
});

test("a disk that every node can read is left to its own check", async (t) => {
  const cluster = new Cluster(t);
  await cluster.stall([null, null]);
  await cluster.pass(30);
  assert.equal(cluster.verdicts, ",wait");
});

test("a role that is being stopped does not wait", async (t) => {
  const cluster = new Cluster(t);
  await cluster.stall([LOST, LOST]);
  cluster.command({ verb: "group.offline", group: "db" });
  cluster.orders.splice(0);
  await cluster.pass(1);
  assert.equal(cluster.verdicts, ",wait");
});

for (const [node, found] of Object.entries({ node1: [null, LOST], node2: [LOST, null] }))
  test(`failures in a long outage are not counted, and the role starts when ${node} has the storage`, async (t) => {
    const cluster = new Cluster(t);
    await cluster.stall([LOST, LOST]);
    cluster.fails("program");
    cluster.fails("data");
    await cluster.pass(600);
    assert.deepEqual([cluster.groupState("db"), cluster.counted], ["Failed node1", []]);
    cluster.found = found;
    await cluster.pass(STORAGE_RETRY_MS / 1_000);
    assert.equal(cluster.groupState("db"), `Online ${node}`);
  });
