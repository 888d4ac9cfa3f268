import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import type { InventoryItem, ReportedState } from "../../../src/model/inputs.ts";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import type { MonitorHost, MonitorListener, MonitorOrder, MonitorReport } from "../../../src/monitor/contract.ts";
import { MonitorWithFiles } from "../../../src/service/checkpoints/monitor-with-files.ts";

/** When a monitor gets its orders, and the cluster its reports, with files that take their time. */

const resource: ResourceRecord = {
  id: "r1.1",
  name: "kea",
  group: "g1.0",
  type: "Generic Application",
  dependencies: [],
  possibleOwners: null,
  properties: {},
  privateProperties: {},
  checkpoints: ["/nowhere/kea"],
};

const online = (effect: string, record = resource): MonitorOrder => ({
  kind: "online",
  effect,
  generation: 7,
  resource: record,
  groupName: "lan",
  reason: "",
  startBeforeMs: 100,
});

/** Promises that were waited for have gone on. */
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

interface Pending<Value> {
  resolve(value: Value): void;
  reject(error: Error): void;
}

class World implements MonitorListener {
  readonly orders: MonitorOrder[] = [];
  readonly reports: string[] = [];
  readonly takes: Pending<boolean>[] = [];
  readonly saves: Pending<{ what: "saved"; files: null }>[] = [];
  readonly items = new Map<string, InventoryItem>();
  untilMs: number | null = 500;
  #inner: MonitorListener | null = null;
  readonly monitor: MonitorWithFiles;

  constructor() {
    const inner: MonitorHost = {
      start: async (listener) => void (this.#inner = listener),
      continueFor: (listener) => void (this.#inner = listener),
      send: (order) => void this.orders.push(order),
      inventory: () => [...this.items.values()],
      processIds: () => [],
      callFigures: () => [],
      examine: async () => null,
      stop: async () => undefined,
    };
    const pending = <Value>(all: Pending<Value>[]): Promise<Value> =>
      new Promise((resolve, reject) => all.push({ resolve, reject }));
    this.monitor = new MonitorWithFiles(inner, {
      files: { noteWorked: async () => undefined, take: () => pending(this.takes), save: () => pending(this.saves) },
      nodeName: "n2",
      mayStartUntilMs: () => this.untilMs,
    });
    void this.monitor.start(this);
  }

  onReport(report: MonitorReport): void {
    if (report.kind === "state") this.reports.push(`${report.state} ${report.effect} ${report.reason}`.trim());
  }

  onDied(): void {
    this.reports.push("died");
  }

  report(state: ReportedState, effect: string | null): void {
    this.#inner!.onReport({
      kind: "state",
      resource: resource.id,
      generation: 7,
      effect,
      state,
      reason: "",
      processId: null,
    });
  }

  get effects(): string[] {
    return this.orders.map((order) => `${order.kind} ${"effect" in order ? order.effect : ""}`.trim());
  }
}

let world: World;
beforeEach(() => (world = new World()));

describe("a start", () => {
  test("waits for the files, and gets the time that it lost", async () => {
    world.monitor.send(online("1.1.1"));
    await turn();
    assert.deepEqual(world.effects, []);
    world.takes[0]!.resolve(true);
    await turn();
    assert.deepEqual(world.effects, ["online 1.1.1"]);
    assert.equal((world.orders[0] as { startBeforeMs: number }).startBeforeMs, 500);
  });

  test("of a resource without files waits for nothing", () => {
    const { checkpoints: _none, ...plain } = resource;
    world.monitor.send(online("1.1.1", plain));
    assert.deepEqual(world.effects, ["online 1.1.1"]);
  });

  test("that is no longer wanted is not passed on", async () => {
    world.monitor.send(online("1.1.1"));
    await turn();
    world.monitor.send({ kind: "offline", effect: "1.2.1", generation: 7, resource: resource.id, reason: "" });
    world.takes[0]!.resolve(true);
    await turn();
    assert.deepEqual(world.effects, ["offline 1.2.1"]);
  });

  test("that the cluster has given to another node meanwhile is not passed on", async () => {
    for (const [isOurs, untilMs] of [
      [false, 500],
      [true, null],
    ] as const) {
      world = new World();
      world.untilMs = untilMs;
      world.monitor.send(online("1.1.1"));
      await turn();
      world.takes[0]!.resolve(isOurs);
      await turn();
      assert.deepEqual([world.effects, world.reports], [[], []]);
    }
  });

  test("that is ordered again is begun once, by the newest order, after what is under way", async () => {
    world.monitor.send(online("1.1.1"));
    await turn();
    world.monitor.send(online("2.1.1"));
    await turn();
    assert.equal(world.takes.length, 1, "two would write the same files");
    world.takes[0]!.resolve(true);
    await turn();
    world.takes[1]!.resolve(true);
    await turn();
    assert.deepEqual(world.effects, ["online 2.1.1"]);
  });

  test("has what changed while the files were on their way", async () => {
    world.monitor.send(online("1.1.1"));
    await turn();
    world.monitor.send({ kind: "providers", resource: resource.id, providers: [{ resource, isOnline: true }] });
    world.monitor.send({ kind: "update", resource: { ...resource, name: "new name" } });
    world.takes[0]!.resolve(true);
    await turn();
    const order = world.orders.at(-1) as Extract<MonitorOrder, { readonly kind: "online" }>;
    assert.deepEqual([order.kind, order.resource.name, order.providers?.length], ["online", "new name", 1]);
  });

  test("fails with the reason when the files cannot be had", async () => {
    world.monitor.send(online("1.1.1"));
    await turn();
    world.takes[0]!.reject(new Error("ENOSPC: no space left on device"));
    await turn();
    assert.deepEqual(world.effects, []);
    assert.deepEqual(world.reports, ["failed 1.1.1 its files could not be put on n2: ENOSPC: no space left on device"]);
  });
});

describe("an end", () => {
  async function running(): Promise<void> {
    world.monitor.send(online("1.1.1"));
    await turn();
    world.takes[0]!.resolve(true);
    await turn();
    world.report("online", "1.1.1");
  }

  test("that was planned is reported when the last files are saved", async () => {
    await running();
    world.report("offline", "1.2.1");
    await turn();
    assert.deepEqual(world.reports, ["online 1.1.1"]);
    world.saves[0]!.resolve({ what: "saved", files: null });
    await turn();
    assert.deepEqual(world.reports, ["online 1.1.1", "offline 1.2.1"]);
  });

  test("that is a failure is reported at once", async () => {
    await running();
    world.report("failed", null);
    assert.deepEqual(world.reports, ["online 1.1.1", "failed null"]);
  });

  test("of a disk that does not answer does not hold up the cluster", async (context) => {
    await running();
    context.mock.timers.enable({ apis: ["setTimeout"] });
    world.report("offline", "1.2.1");
    await turn();
    for (let step = 0; step < 980; step++) context.mock.timers.tick(5);
    await turn();
    assert.equal(world.reports.length, 1);
    context.mock.timers.tick(200);
    await turn();
    assert.deepEqual(world.reports, ["online 1.1.1", "offline 1.2.1"]);
  });

  test("files that are to follow from now on are saved at once", async () => {
    const { checkpoints: _none, ...plain } = resource;
    world.monitor.send(online("1.1.1", plain));
    world.report("online", "1.1.1");
    const item = { resource: resource.id, generation: 7, state: "online", effect: null, processId: null } as const;
    world.items.set(resource.id, item);
    world.monitor.send({ kind: "update", resource });
    await new Promise((resolve) => setTimeout(resolve, 20));
    assert.equal(world.saves.length, 1);
    world.monitor.send({ kind: "update", resource: plain });
    world.report("offline", "1.2.1");
    assert.deepEqual(world.reports, ["online 1.1.1", "offline 1.2.1"]);
  });
});
