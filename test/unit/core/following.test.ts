import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { Command, Score } from "../../../src/model/inputs.ts";
import { caseCount } from "../../support/sample.ts";
import { SEED } from "../../support/seed.ts";
import { Dice, Driver } from "./driver.ts";

/**
 * A volume on several nodes, a database with scores on it, and two roles that follow them, under random commands,
 * failures and scores. Orders are answered late and in any order. `FOLLOWING_WORLDS=10000` runs more.
 */

const WORLDS = Number(process.env["FOLLOWING_WORLDS"] ?? caseCount(30));
const NODES = ["node1", "node2", "node3", "node4"];
const FOLLOWS: Readonly<Record<string, string>> = { db: "fs", app: "db", batch: "fs" };
const ROLES = ["fs", ...Object.keys(FOLLOWS)];

class World {
  readonly driver = Driver.started(NODES.length);
  readonly dice: Dice;
  readonly isTight: boolean;
  readonly #scores = new Map<string, Score["value"]>();

  constructor(seed: number) {
    const dice = (this.dice = new Dice(seed));
    const { driver } = this;
    this.isTight = dice.chance(30);
    driver.do({ verb: "cluster.set", properties: { QuarantineThreshold: 0, PlacementMayMove: dice.below(2) } });
    for (const node of this.isTight ? NODES : [])
      driver.do({ verb: "node.set", node, properties: { NodeCapacity: 1 + dice.below(3) } });
    for (const group of ROLES) {
      driver.role(group, { preferred: [dice.pick(NODES)], online: false });
      driver.program(`${group}-second`, group);
      const properties = { Priority: dice.pick([1_000, 2_000, 3_000]), AutoFailbackType: dice.below(2) };
      driver.do({ verb: "group.set", group, properties });
    }
    driver.do({ verb: "group.set", group: "fs", instances: dice.pick([2, 3, "all"]) });
    driver.do({ verb: "group.set", group: "db", instances: dice.pick([2, "all"]), startsAfter: ["fs"] });
    driver.do({ verb: "resource.set", resource: "db-program", properties: { ScoreCommand: "score" } });
    const program = { type: "Generic Application", privateProperties: { CommandLine: "x" } };
    driver.do({ verb: "resource.create", name: "promote", group: "db", primary: true, ...program });
    for (const [role, other] of Object.entries(FOLLOWS))
      driver.do({ verb: "affinity.create", name: role, type: "SameNode", groups: [role, other] });
    for (const group of ROLES) driver.command({ verb: "group.online", group });
  }

  /** The nodes on which the resource, or a copy of it, is online. */
  nodesOf(resource: string): string[] {
    return core
      .describeResources(this.driver.state)
      .filter(({ name, state }) => name.replace(/#.*/, "") === resource && state === "Online")
      .map(({ ownerNode }) => ownerNode!);
  }

  scoreOn(node: string): number {
    const value = this.#scores.get(node) ?? 1;
    return typeof value === "number" ? value : -1;
  }

  answerOne(): void {
    const { orders } = this.driver;
    const { resource } = this.dice.pick(orders);
    // Orders for one resource are carried out in their order.
    const [order] = orders.splice(
      orders.findIndex((one) => one.resource.id === resource.id),
      1,
    );
    this.driver.answer(order!);
    if (order!.action === "online" && resource.name.startsWith("db-program")) this.#report(`node${order!.node}`);
  }

  #report(node: string): void {
    const { driver } = this;
    const found = core
      .describeResources(driver.state)
      .find(({ name, ownerNode, state }) => name.startsWith("db-program") && ownerNode === node && state === "Online");
    if (found === undefined) return;
    const { generation } = core.describeGroup(driver.state, found.group);
    const status = { score: { value: this.#scores.get(node) ?? 1, reason: "" } };
    const from = driver.member(NODES.indexOf(node) + 1);
    const level = { effect: null, state: "online", reason: "", processId: null } as const;
    driver.step({ kind: "report", from, resource: found.id, generation, status, ...level });
  }

  disturb(): void {
    const { dice, driver } = this;
    const [group, node] = [dice.pick(ROLES), dice.pick(NODES)];
    const commands: Command[] = [
      { verb: "group.online", group },
      { verb: "group.online", group },
      { verb: "group.offline", group },
      { verb: "group.restart", group },
      { verb: "group.move", group: dice.pick([group, "fs#2", "db#2"]) },
      { verb: "node.pause", node, drain: true },
      { verb: "node.resume", node, failback: true },
      { verb: "node.resume", node, failback: true },
    ];
    const online = core.describeResources(driver.state).filter(({ state }) => state === "Online");
    if (dice.chance(55)) driver.command(dice.pick(commands));
    else if (dice.chance(40) && online.length > 0) driver.fails(dice.pick(online).id);
    else if (dice.chance(70)) {
      this.#scores.set(node, dice.pick([1, 2, 3, "no"]));
      this.#report(node);
    } else this.#toggle(2 + dice.below(NODES.length - 1));
  }

  #toggle(node: number): void {
    const { driver } = this;
    if (!driver.up.has(node)) {
      driver.up.add(node);
      driver.view({ inventories: false });
      return void driver.inventory(node, []);
    }
    const others = driver.orders.filter((order) => order.node !== node);
    driver.down(node);
    driver.orders.unshift(...others);
  }

  /** Answers all orders, and lets a minute pass. */
  settle(): void {
    const { driver } = this;
    const untilMs = driver.now + 60_000;
    for (let steps = 0; ; steps++) {
      assert.ok(steps < 2_000, "the cluster does not come to rest");
      const deadline = core.nextDeadline(driver.state) ?? Infinity;
      if (driver.orders.length > 0) this.answerOne();
      else if (deadline > untilMs) return;
      else {
        driver.now = Math.max(driver.now, deadline);
        driver.step({ kind: "due" });
      }
    }
  }
}

function check(world: World): void {
  const { state } = world.driver;
  const nodes = core.describeNodes(state);
  const isOpen = (node: string): boolean => nodes.find(({ name }) => name === node)!.state === "Up";
  const served = (role: string): string[] =>
    world.nodesOf(`${role}-program`).filter((node) => world.nodesOf(`${role}-second`).includes(node));
  for (const [role, other] of Object.entries(FOLLOWS)) {
    for (const node of world.nodesOf(`${role}-program`))
      assert.ok(served(other).includes(node), `${role} runs on ${node} without ${other}`);
    const { wantedState, state: now, reason } = core.describeGroup(state, role);
    const isFailed = now === "Failed" || reason.rule === "start order";
    if (wantedState === "Online" && !world.isTight && !isFailed && role !== "db" && served(other).some(isOpen))
      assert.equal(now, "Online", `${role}: ${reason.text}`);
  }
  for (const { name, drainStatus, failbackStatus } of nodes)
    assert.ok(drainStatus !== "InProgress" && failbackStatus !== "InProgress", `${name} never finishes`);
  const [primary] = world.nodesOf("promote");
  assert.ok(primary === undefined || world.scoreOn(primary) >= 0, `the primary runs on ${primary}, which declines`);
  const willing = served("db").filter((node) => isOpen(node) && world.scoreOn(node) >= 0);
  const view = core.describeGroup(state, "db#primary");
  if (willing.length === 0 || view.state === "Failed" || view.reason.rule === "start order") return;
  assert.ok(primary !== undefined, `there is no primary: ${view.reason.text}`);
  if (state.tables.groupRuntime.get(view.id)?.failedOn === undefined)
    assert.ok(
      willing.every((node) => world.scoreOn(node) <= world.scoreOn(primary)),
      `${primary} is not the best`,
    );
}

test("followers run exactly where they can, the best instance is the primary, and nothing waits for ever", () => {
  for (let seed = SEED; seed < SEED + WORLDS; seed++)
    try {
      const world = new World(seed);
      for (let round = 0; round < 6; round++) {
        for (let turn = 0; turn < 12; turn++)
          if (world.driver.orders.length > 0 && world.dice.chance(60)) world.answerOne();
          else if (world.dice.chance(50)) world.disturb();
        world.settle();
        check(world);
      }
    } catch (error) {
      (error as Error).message = `seed ${seed}: ${(error as Error).message}`;
      throw error;
    }
});
