import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { caseCount } from "../../support/sample.ts";
import { SEED } from "../../support/seed.ts";
import { Dice, Driver } from "./driver.ts";

/**
 * The second half of the placement oracle: roles that a hard rule ties together get the best node for all of them, on
 * every path that places them. "Best" is computed as in docs/concepts/failover.md, without code of the core.
 */

const WORLDS = Number(process.env["PLACEMENT_WORLDS"] ?? caseCount(80));

interface Member {
  readonly name: string;
  readonly priority: number;
  readonly preferred: readonly string[];
  /** Its PreferredSite; empty = none. */
  readonly site: string;
}

/** A role that is fixed to one node, and a soft rule between it and a member. */
interface Neighbour {
  readonly node: string;
  readonly member: string;
  readonly type: "SameNode" | "DifferentNode";
}

interface World {
  readonly nodes: readonly string[];
  readonly sites: Readonly<Record<string, string>>;
  readonly members: readonly Member[];
  readonly neighbours: readonly Neighbour[];
}

const PRIORITIES = [2_000, 1_000];

function worldOf(dice: Dice, hasSites: boolean, hasSoftRules: boolean): World {
  const nodes = Array.from({ length: 3 + dice.below(3) }, (_, position) => `node${position + 1}`);
  const members = Array.from({ length: 2 + dice.below(3) }, (_, position) => ({
    name: `role${position + 1}`,
    priority: PRIORITIES[dice.chance(75) ? 0 : 1]!,
    preferred: [...new Set(Array.from({ length: dice.below(4) }, () => dice.pick(nodes)))],
    site: hasSites && dice.chance(25) ? dice.pick(["A", "B"]) : "",
  }));
  const neighbours = Array.from({ length: hasSoftRules ? 1 + dice.below(4) : 0 }, () => ({
    node: dice.pick(nodes),
    member: dice.pick(members).name,
    type: dice.pick(["SameNode", "DifferentNode"] as const),
  }));
  const sites = hasSites ? nodes.map((node, position) => [node, position % 2 === 0 ? "A" : "B"]) : [];
  return { nodes, sites: Object.fromEntries(sites), members, neighbours };
}

function build({ nodes, sites, members, neighbours }: World, tie: "SameNode" | "SameFaultDomain"): Driver {
  const driver = Driver.started(nodes.length);
  driver.do({ verb: "cluster.set", properties: { QuarantineThreshold: 0 } });
  for (const name of new Set(Object.values(sites))) driver.do({ verb: "faultdomain.create", name, type: "Site" });
  for (const [node, faultDomain] of Object.entries(sites)) driver.do({ verb: "node.set", node, faultDomain });
  for (const { name, priority, preferred, site } of members) {
    driver.role(name, { preferred: [...preferred], properties: { RestartThreshold: 0 }, online: false });
    driver.do({ verb: "group.set", group: name, properties: { Priority: priority, PreferredSite: site } });
  }
  driver.do({ verb: "affinity.create", name: "tie", type: tie, groups: members.map(({ name }) => name) });
  for (const [number, { node, member, type }] of neighbours.entries()) {
    const name = `neighbour${number}`;
    driver.role(name, { possible: [node] });
    driver.do({ verb: "group.set", group: name, properties: { Priority: 3_000 } });
    driver.do({ verb: "affinity.create", name, type, groups: [name, member], soft: true });
  }
  for (const { name } of members) driver.do({ verb: "group.online", group: name });
  return driver;
}

/** Starts the cluster without any run-time state; `late` joins five seconds after the others. */
function coldStart(driver: Driver, late: number | null): void {
  driver.wait(2_000);
  driver.state = core.loadState(core.durableRows(driver.state));
  if (late !== null) driver.up.delete(late);
  driver.view();
  driver.settle();
  if (late === null) return;
  driver.wait(5_000);
  join(driver, late);
}

function join(driver: Driver, node: number): void {
  driver.up.add(node);
  driver.view({ inventories: false });
  driver.inventory(node, []);
  driver.settle();
}

function nodeOf(driver: Driver, role: string): string {
  const { state, ownerNode } = core.describeGroup(driver.state, role);
  assert.equal(state, "Online", role);
  return ownerNode!;
}

type Cost = readonly number[];

function compare(left: Cost, right: Cost): number {
  return left.map((value, position) => value - right[position]!).find((difference) => difference !== 0) ?? 0;
}

function perPriority({ members }: World, ...measures: ((member: Member) => number | boolean)[]): Cost {
  return PRIORITIES.flatMap((priority) =>
    measures.map((measure) =>
      members.reduce((sum, member) => sum + (member.priority === priority ? Number(measure(member)) : 0), 0),
    ),
  );
}

function listCost(world: World, placeOf: (member: Member) => string): Cost {
  const position = (member: Member): number => [...member.preferred, placeOf(member)].indexOf(placeOf(member));
  return perPriority(world, (member) => !member.preferred.includes(placeOf(member)), position);
}

/** @param gone a node whose neighbours do not count for SameNode, because it is down or paused */
function ruleCost(world: World, node: string, from: string | null, gone: string | null): Cost {
  const { sites, members, neighbours } = world;
  const isNamed = members.some(({ preferred }) => preferred.includes(node));
  return [
    ...perPriority(world, ({ site }) => site !== "" && site !== sites[node]),
    Number(from !== null && !isNamed && sites[node] !== sites[from]),
    neighbours.filter((one) => one.node !== gone && (one.node === node) !== (one.type === "SameNode")).length,
  ];
}

/** One world, and what is expected of the node that its members are on. */
class Trial {
  readonly world: World;
  readonly driver: Driver;
  readonly #seed: number;

  constructor(seed: number, world: World) {
    this.#seed = seed;
    this.world = world;
    this.driver = build(world, "SameNode");
  }

  get node(): string {
    const nodes = new Set(this.world.members.map(({ name }) => nodeOf(this.driver, name)));
    assert.equal(nodes.size, 1);
    return [...nodes][0]!;
  }

  cost(node: string, from: string | null = null, gone: string | null = null): Cost {
    return [...ruleCost(this.world, node, from, gone), ...listCost(this.world, () => node)];
  }

  expect(isRight: boolean, what: string): void {
    assert.ok(isRight, `seed ${this.#seed}, ${what}: they are on ${this.node}\n${JSON.stringify(this.world)}`);
  }

  expectBest(what: string, from: string | null = null, gone: string | null = null): void {
    const own = this.cost(this.node, from, gone);
    const better = this.world.nodes.filter((one) => one !== from && compare(this.cost(one, from, gone), own) < 0);
    this.expect(this.node !== from && better.length === 0, `${what}, better is ${better.join()}`);
  }
}

const numberOf = (node: string): number => Number(node.replace("node", ""));

const PATHS: Readonly<Record<string, (trial: Trial, role: string) => void>> = {
  move(trial, group) {
    const from = trial.node;
    trial.driver.do({ verb: "group.move", group });
    trial.expectBest("move", from);
  },
  drain(trial) {
    const node = trial.node;
    trial.driver.do({ verb: "node.pause", node, drain: true });
    trial.expectBest("drain", node, node);
  },
  failure(trial, role) {
    const from = trial.node;
    const lists = (node: string): Cost => listCost(trial.world, () => node);
    trial.driver.fails(`${role}-program`);
    trial.driver.settle();
    // A failover goes down the list and never back to the top, so only one from the top takes the best other node.
    if (trial.world.nodes.every((one) => one === from || compare(lists(from), lists(one)) < 0))
      trial.expectBest("failure", from);
  },
  lossAndFailback(trial, group) {
    const lost = trial.node;
    trial.driver.do({ verb: "group.set", group, properties: { AutoFailbackType: 1 } });
    trial.driver.down(numberOf(lost));
    trial.driver.settle();
    trial.expectBest("loss", lost, lost);
    const { nodes, members, neighbours } = trial.world;
    // These come back after the failback is decided.
    if (neighbours.some(({ node }) => node === lost)) return;
    const before = trial.node;
    join(trial.driver, numberOf(lost));
    const isBest = nodes.every((one) => one === lost || compare(trial.cost(lost), trial.cost(one)) < 0);
    const isWanted = members.find(({ name }) => name === group)!.preferred.includes(lost);
    if (isBest && isWanted) trial.expect(trial.node === lost, "failback");
    trial.expect(compare(trial.cost(trial.node), trial.cost(before)) <= 0, "failback to a worse node");
  },
  rebalancing(trial) {
    const { world, driver, node: from } = trial;
    for (const name of ["ballast1", "ballast2", "ballast3"]) driver.role(name, { possible: [from] });
    driver.do({ verb: "cluster.balance", groups: world.members.map(({ name }) => name) });
    const cost = (node: string): Cost => [
      ...ruleCost(world, node, null, null),
      ...perPriority(world, ({ preferred }) => !preferred.includes(node)),
    ];
    trial.expect(compare(cost(trial.node), cost(from)) <= 0, "rebalancing");
  },
};

test("roles that must be on one node get the best node for all of them, on every path", () => {
  for (let seed = SEED; seed < SEED + WORLDS; seed++)
    for (const path of Object.values(PATHS)) {
      const dice = new Dice(seed);
      const trial = new Trial(seed, worldOf(dice, dice.chance(40), dice.chance(60)));
      coldStart(trial.driver, null);
      trial.expectBest("cold start");
      path(trial, dice.pick(trial.world.members).name);
    }
});

test("at a cold start, tied roles wait together for the node that is best for them", () => {
  for (let seed = SEED; seed < SEED + WORLDS; seed++) {
    const dice = new Dice(seed);
    const trial = new Trial(seed, worldOf(dice, false, false));
    coldStart(trial.driver, 1 + dice.below(trial.world.nodes.length));
    trial.expectBest("cold start with a late node");
  }
});

test("roles that must be in one site start in the site that is best for all of them", () => {
  for (let seed = SEED; seed < SEED + WORLDS; seed++) {
    const dice = new Dice(seed);
    const world = worldOf(dice, true, false);
    const driver = build(world, "SameFaultDomain");
    coldStart(driver, null);
    const costOf = (site: string, placeOf: (member: Member) => string): Cost => [
      ...perPriority(world, (member) => member.site !== "" && member.site !== site),
      ...listCost(world, placeOf),
    ];
    const places = ({ name }: Member): string => nodeOf(driver, name);
    const own = costOf(world.sites[places(world.members[0]!)]!, places);
    for (const site of ["A", "B"]) {
      const best = ({ preferred }: Member): string =>
        [...preferred, ...world.nodes].find((node) => world.sites[node] === site)!;
      assert.ok(compare(own, costOf(site, best)) <= 0, `seed ${seed}: ${site} is better\n${JSON.stringify(world)}`);
    }
  }
});
