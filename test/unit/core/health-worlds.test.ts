import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { LossOutcome } from "../../../src/core/index.ts";
import { caseCount } from "../../support/sample.ts";
import { SEED } from "../../support/seed.ts";
import { Dice } from "./driver.ts";
import type { Driver } from "./driver.ts";
import { build, worldOf } from "./placement-worlds.ts";

/**
 * Checks predictions by losing each node, and the witness, of small random clusters. A healthy cluster survives that,
 * one at risk does not, and roles move where "why" predicted. `SEED` selects other worlds.
 */

const WORLDS = caseCount(350);

/** A cluster in which something may be out of the ordinary already. */
function begin(dice: Dice): Driver {
  const world = worldOf(dice);
  const driver = build(world);
  if (dice.chance(20))
    driver.command({ verb: "group.set", group: dice.pick(world.roles).name, instances: dice.pick([2, "all"]) });
  driver.settle();
  if (dice.chance(30)) {
    driver.do({ verb: "quorum.set", witness: { kind: "fileShare", properties: { SharePath: "/srv/witness" } } });
    const { id } = core.configuredWitness(driver.state)!;
    driver.step({ kind: "witness", from: driver.member(1), witness: id, state: "online", reason: "" });
  }
  driver.followVotes();
  if (dice.chance(20)) lose(driver, 1 + dice.below(world.nodes.length));
  if (dice.chance(20)) driver.do({ verb: "node.pause", node: dice.pick(world.nodes) });
  driver.followVotes();
  return driver;
}

function lose(driver: Driver, node: number): void {
  if (!survives(driver, node)) return;
  driver.down(node);
  driver.settle();
  driver.followVotes();
}

/** By the votes alone: more than half of them are left. */
function survives({ state }: Driver, lost: number): boolean {
  const { nodes, witness, votes } = core.describeQuorum(state);
  const { name } = core.describeNode(state, String(lost));
  const left = nodes.filter(({ node, present }) => present && node !== name);
  const held = left.reduce((sum, { vote }) => sum + vote, 0) + (witness?.state === "Online" ? witness.vote : 0);
  return left.length > 0 && 2 * held > votes;
}

function online({ state }: Driver): ReadonlyMap<string, string | null> {
  return new Map(
    core
      .describeRoles(state)
      .filter((role) => role.state === "Online" || role.state === "PartialOnline")
      .map(({ name, ownerNode }) => [name, ownerNode]),
  );
}

test("a cluster reported as healthy survives every single loss, and roles go where 'why' predicted", (context) => {
  const counts = { worlds: 0, well: 0, atRisk: 0, stops: 0, stranded: 0, moved: 0 };
  for (; counts.worlds < WORLDS; counts.worlds++) {
    const seed = SEED + counts.worlds;
    const driver = begin(new Dice(seed));
    const outcomes = core.lossesOf(driver.state).map((loss) => core.checkLoss(driver.state, loss));
    const risks = core.risksOf(driver.state, outcomes);
    counts[risks.risks.length === 0 ? "well" : "atRisk"]++;
    assert.equal(
      risks.risks.length === 0,
      outcomes.every((one) => !one.stops && one.stranded.length === 0),
    );
    for (const outcome of outcomes) if (outcome.loss !== "witness") checkNode(driver, outcome, seed, counts);
  }
  context.diagnostic(`from seed ${SEED}: ${JSON.stringify(counts)}`);
  for (const [what, count] of Object.entries(counts)) assert.ok(count > 0, what);
});

/** Nodes that a role goes to if its own fails. */
function reportOf({ state }: Driver, name: string): readonly string[] {
  const sentence = core.explainRole(state, name).whatWouldChangeIt.find((one) => one.startsWith("If its node fails"));
  return sentence?.match(/node\d/g) ?? [];
}

function checkNode(
  driver: Driver,
  { loss, stops, stranded }: LossOutcome,
  seed: number,
  counts: { stops: number; stranded: number; moved: number },
): void {
  const node = Number(loss);
  const explain = (what: string): string => `seed ${seed}, node${node} was lost: ${what}`;
  assert.equal(stops, !survives(driver, node), explain("the votes"));
  if (stops) return void counts.stops++;
  const before = online(driver);
  const output = new Map([...before.keys()].map((name) => [name, reportOf(driver, name)]));
  const real = driver.copy();
  real.down(node);
  real.settle();
  real.followVotes();
  real.wait(60_000);
  const after = online(real);
  const lost = [...before.keys()].filter((name) => !after.has(name));
  assert.deepEqual(stranded.map(({ name }) => name).toSorted(), lost.toSorted(), explain("roles without a node"));
  counts.stranded += lost.length;
  for (const [name, owner] of before) {
    // The other instances keep running where they are.
    if (owner !== `node${node}` || !after.has(name) || core.describeRole(real.state, name).instances.length > 0)
      continue;
    assert.ok(
      output.get(name)!.includes(after.get(name)!),
      explain(`${name} went to ${after.get(name)}, not ${output.get(name)}`),
    );
    counts.moved++;
  }
}
