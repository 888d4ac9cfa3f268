import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { UNSET } from "../../../src/model/states.ts";
import { Driver } from "./driver.ts";

/** Failures whose cause a node knows, such as a missing adapter, program or image, or a port that is in use. */

const NAME = "web-program";

class Rig {
  readonly driver: Driver;
  readonly #faulty = new Set<number>();

  constructor(nodes: number, properties: Record<string, number> = {}) {
    this.driver = Driver.started(nodes);
    this.driver.role("web", { preferred: ["node1"], properties });
    for (let node = 1; node <= nodes; node++) this.#report(node);
  }

  get state(): string {
    return this.driver.groupState("web");
  }

  get owner(): number {
    return Number(this.state.at(-1));
  }

  /** The restarts and failovers that are used up. */
  get used(): number[] {
    const { state } = this.driver;
    return [core.describeResource(state, NAME).failures.count, core.describeGroup(state, "web").failovers.count];
  }

  /** As in a real node, the failure is reported before the check has found its cause. */
  break(node: number): void {
    this.#faulty.add(node);
    if (this.owner === node) this.driver.fails(NAME);
    this.#report(node);
  }

  repair(node: number): void {
    this.#faulty.delete(node);
    this.#report(node);
  }

  /** @returns the owners that the role has had meanwhile */
  wait(ms: number): number[] {
    const { driver } = this;
    const owners = [this.owner];
    const untilMs = driver.now + ms;
    for (let due = core.nextDeadline(driver.state); due !== null && due <= untilMs;) {
      driver.now = Math.max(driver.now, due);
      driver.step({ kind: "due" });
      this.#settle();
      if (owners.at(-1) !== this.owner) owners.push(this.owner);
      due = core.nextDeadline(driver.state);
    }
    driver.now = untilMs;
    return owners;
  }

  #report(node: number): void {
    const { driver } = this;
    const record = driver.state.tables.resources.get(core.describeResource(driver.state, NAME).id)!;
    const problem = { resource: record.id, digest: core.readinessDigestOf(record), text: "port 80 is in use" };
    const problems = this.#faulty.has(node) ? [problem] : [];
    driver.step({ kind: "readiness", from: driver.member(node), checked: driver.state.readinessDigest, problems });
    this.#settle();
  }

  #settle(): void {
    const { driver } = this;
    for (let order = driver.orders.shift(); order !== undefined; order = driver.orders.shift())
      if (order.action === "online" && this.#faulty.has(order.node)) driver.answer(order, "failed", "exit code 1");
      else driver.answer(order);
  }
}

test("a known cause uses up no restart, and the role starts as soon as it is gone", () => {
  const rig = new Rig(1);
  for (const lastsMs of [100, 4_000, 600_000]) {
    rig.break(1);
    rig.wait(lastsMs);
    rig.repair(1);
    rig.wait(500);
    assert.deepEqual([rig.state, rig.used], ["Online node1", [0, 0]], `after ${lastsMs} ms`);
  }
  rig.driver.fails(NAME);
  assert.match(core.describeGroup(rig.driver.state, "web").reason.text, /restart 1 of 1/);
});

test("the end of the cause also starts a role that has no retry period", () => {
  const rig = new Rig(1, { RetryPeriodOnFailure: UNSET });
  rig.break(1);
  rig.wait(60_000);
  assert.equal(rig.state, "Failed node1");
  rig.repair(1);
  assert.equal(rig.state, "Online node1");
});

test("a failover that came before the cause was known is not counted", () => {
  const rig = new Rig(2, { RestartThreshold: 0 });
  rig.break(1);
  assert.deepEqual([rig.state, rig.used], ["Online node2", [0, 0]]);
});

test("a failure long before the cause stays counted", () => {
  const rig = new Rig(1, { RestartThreshold: 3 });
  rig.driver.fails(NAME);
  rig.wait(60_000);
  rig.break(1);
  assert.deepEqual(rig.used, [1, 0]);
});

for (const RestartThreshold of [1, 0])
  test(`a cause that follows the role does not bounce it, with RestartThreshold ${RestartThreshold}`, () => {
    const rig = new Rig(2, { RestartThreshold });
    let moves = 0;
    for (let round = 0; round < 100; round++) {
      const { owner } = rig;
      rig.break(owner);
      moves += Number(rig.wait(4_000).at(-1) !== owner);
      rig.repair(owner);
      rig.wait(6_000);
      assert.match(rig.state, /^Online/, `round ${round}`);
    }
    // Without a restart, the failover comes before the check. Only the FailoverThreshold of 1 limits those.
    assert.equal(moves, 3 - RestartThreshold);
  });

test("with a recurring cause on its preferred owner, a role fails back only once in an hour", () => {
  const rig = new Rig(2);
  rig.driver.do({ verb: "group.set", group: "web", properties: { AutoFailbackType: 1 } });
  const owners = [1];
  for (let round = 0; round < 10; round++) {
    rig.break(1);
    owners.push(...rig.wait(300_000));
    rig.repair(1);
    owners.push(...rig.wait(20_000));
  }
  assert.deepEqual(
    owners.filter((owner, at) => owner !== owners[at - 1]),
    [1, 2, 1, 2],
  );
});

test("a role that has moved often still leaves a fault that lasts, and an hour later at once", () => {
  const rig = new Rig(2);
  for (const node of [1, 2]) {
    rig.break(node);
    rig.repair(node);
  }
  rig.break(1);
  assert.deepEqual(rig.wait(14_000), [1]);
  assert.deepEqual([rig.wait(1_000), rig.state, rig.used], [[1, 2], "Online node2", [0, 0]]);
  rig.repair(1);
  rig.wait(3_600_000);
  rig.break(2);
  assert.equal(rig.state, "Online node1");
});

test("when no node is ready, each is tried once, and the first that is repaired gets the role", () => {
  const rig = new Rig(2);
  rig.break(2);
  rig.break(1);
  assert.deepEqual([rig.wait(600_000), rig.state], [[1, 2], "Failed node2"]);
  rig.repair(1);
  assert.deepEqual([rig.state, rig.used], ["Online node1", [0, 0]]);
});

test("a full disk of the node is such a cause", () => {
  const { driver } = new Rig(1);
  const findings = [{ code: "disk", text: "The disk is full.", command: "df" }] as const;
  driver.fails(NAME);
  driver.step({ kind: "findings", from: driver.member(1), findings });
  for (const _ of [1, 2]) {
    driver.wait(500);
    driver.fails(NAME);
  }
  assert.equal(driver.groupState("web"), "Failed node1");
  driver.step({ kind: "findings", from: driver.member(1), findings: [] });
  driver.settle();
  assert.equal(driver.groupState("web"), "Online node1");
  assert.equal(core.describeResource(driver.state, NAME).failures.count, 0);
});
