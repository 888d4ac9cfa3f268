import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { caseCount } from "../../support/sample.ts";
import { SEED } from "../../support/seed.ts";
import { Dice } from "./driver.ts";
import type { Driver } from "./driver.ts";
import { build, worldOf } from "./placement-worlds.ts";
import type { Role, World } from "./placement-worlds.ts";

/**
 * Small random worlds, and an exhaustive search that shares no code with the core: if there is a place for all roles
 * that need one, all have one afterwards. `PLACEMENT_WORLDS=1000000` runs more, `SEED` others.
 */

const WORLDS = Number(process.env["PLACEMENT_WORLDS"] ?? caseCount(1_300));

type Places = ReadonlyMap<string, string>;

/** Whether this role may be there, given where others are. */
function fits(world: World, places: Places, role: Role, node: string): boolean {
  if (!role.possible.includes(node)) return false;
  const used = world.roles.reduce((sum, one) => (places.get(one.name) === node ? sum + one.weight : sum), role.weight);
  if (used > (world.capacity.get(node) ?? Infinity)) return false;
  // Without two sites each node is a domain of its own; one outside of all sites, too.
  const isApart = new Set(world.nodes.map((one) => world.sites.get(one))).size > 1;
  const domain = (one: string): string => (isApart ? world.sites.get(one)! : one);
  return world.rules.every(
    ({ type, groups }) =>
      !groups.includes(role.name) ||
      groups.every((other) => {
        const place = places.get(other);
        if (other === role.name || place === undefined) return true;
        if (type === "SameNode") return place === node;
        if (type === "DifferentNode") return place !== node;
        return (domain(place) === domain(node)) === (type === "SameFaultDomain");
      }),
  );
}

function canPlaceAll(world: World, places: Places, without: readonly Role[], nodes: readonly string[]): boolean {
  const [first, ...others] = without;
  if (first === undefined) return true;
  return nodes.some(
    (node) =>
      fits(world, places, first, node) && canPlaceAll(world, new Map([...places, [first.name, node]]), others, nodes),
  );
}

/** Whether all have a place if so many that run may be moved. */
function canPlaceMoving(
  world: World,
  places: Places,
  without: readonly Role[],
  nodes: readonly string[],
  count: number,
): boolean {
  if (canPlaceAll(world, places, without, nodes)) return true;
  if (count === 0) return false;
  return world.roles.some((role) => {
    if (!places.has(role.name)) return false;
    const others = new Map([...places].filter(([name]) => name !== role.name));
    return canPlaceMoving(world, others, [...without, role], nodes, count - 1);
  });
}

function placesOf(driver: Driver): Map<string, string> {
  return new Map(
    core
      .describeGroups(driver.state)
      .filter(({ state }) => state === "Online")
      .map(({ name, ownerNode }) => [name, ownerNode!]),
  );
}

test("a place for all that need one is found whenever there is one", (context) => {
  let worlds = 0;
  let possible = 0;
  let rearranged = 0;
  let left = 0;
  for (; worlds < WORLDS; worlds++) {
    const seed = SEED + worlds;
    const dice = new Dice(seed);
    const world = worldOf(dice);
    const driver = build(world);
    const explain = (what: string): string =>
      `seed ${seed}: ${what}\n${JSON.stringify([world, [...world.capacity], [...world.sites]])}`;
    const check = (what: string, before: Places, nodes: readonly string[]): void => {
      const without = world.roles.filter(({ name }) => !before.has(name));
      const after = placesOf(driver);
      for (const role of world.roles) {
        const node = after.get(role.name);
        const others = new Map([...after].filter(([name]) => name !== role.name));
        if (node !== undefined && before.get(role.name) !== node)
          assert.ok(fits(world, others, role, node), explain(`${what}: ${role.name} may not be on ${node}`));
      }
      const isPossible = canPlaceAll(world, before, without, nodes);
      const moved = [...before].filter(([name, node]) => after.has(name) && after.get(name) !== node);
      const isUnit = ([name]: readonly [string, string]): boolean =>
        world.rules.some(({ type, groups }) => type.startsWith("Same") && groups.includes(name));
      assert.ok(moved.length === 0 || (!isPossible && moved.every(isUnit)), explain(`${what}: moved ${moved.join()}`));
      left += moved.length > 0 ? 1 : 0;
      if (!isPossible) return;
      possible++;
      const waiting = world.roles.filter(({ name }) => !after.has(name)).map(({ name }) => name);
      assert.deepEqual(
        waiting,
        [],
        explain(`${what}: was ${JSON.stringify([...before])}, is ${JSON.stringify([...after])}`),
      );
    };
    const all = world.nodes.map((_node, position) => position + 1);
    driver.down(...all);
    for (const node of all) driver.up.add(node);
    driver.view();
    driver.settle();
    check("the cluster started", new Map(), world.nodes);
    const lost = dice.pick(all);
    const survivors = new Map([...placesOf(driver)].filter(([, node]) => node !== `node${lost}`));
    driver.down(lost);
    driver.settle();
    check(
      `node${lost} was lost`,
      survivors,
      world.nodes.filter((node) => node !== `node${lost}`),
    );
    const still = placesOf(driver);
    const waiting = world.roles.filter(({ name }) => !still.has(name));
    if (waiting.length !== 1) continue;
    const nodes = world.nodes.filter((node) => node !== `node${lost}`);
    driver.do({ verb: "cluster.set", properties: { PlacementMayMove: 1 } });
    driver.settle();
    const places = placesOf(driver);
    const moved = [...still].filter(([name, node]) => places.get(name) !== node).length;
    const what = `${waiting[0]!.name} waited, was ${JSON.stringify([...still])}, is ${JSON.stringify([...places])}`;
    if (moved === 0) assert.ok(!canPlaceMoving(world, still, waiting, nodes, 3), explain(`none was moved: ${what}`));
    else {
      rearranged++;
      assert.equal(places.size, world.roles.length, explain(what));
      assert.ok(!canPlaceMoving(world, still, waiting, nodes, moved - 1), explain(`${moved} moved: ${what}`));
    }
  }
  assert.ok(possible > worlds / 10);
  context.diagnostic(
    `${worlds} worlds from seed ${SEED}; in ${possible} events there was a place for all, and ${rearranged} times ` +
      `others made one; ${left} times a unit left its fault domain`,
  );
});
