import assert from "node:assert/strict";
import { describe, test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { ClusterState } from "../../../src/core/index.ts";
import type { GroupRecord, ResourceRecord } from "../../../src/model/objects.ts";
import type { TakeoverWait } from "../../../src/model/votes.ts";
import { Driver } from "./driver.ts";
import { World } from "./world.ts";

/** Roles on several nodes: what the core keeps for them, whatever is asked of it. */

function groupsOf(state: ClusterState): readonly GroupRecord[] {
  return state.tables.groups.keys().map((id) => state.tables.groups.get(id)!);
}

function resourcesOf(state: ClusterState, group: string): readonly ResourceRecord[] {
  return state.resourceIdsOf(group).map((id) => state.tables.resources.get(id)!);
}

/** A web server on several nodes, with an address that only the primary has. */
function farm(driver: Driver, instances: number | "all"): void {
  driver.do({ verb: "group.create", name: "farm", instances });
  driver.do({
    verb: "resource.create",
    name: "server",
    group: "farm",
    type: "Generic Application",
    privateProperties: { CommandLine: "server" },
  });
  driver.do({
    verb: "resource.create",
    name: "address",
    group: "farm",
    type: "IP Address",
    privateProperties: { Address: "127.0.0.9" },
    primary: true,
  });
  driver.do({ verb: "group.online", group: "farm" });
}

describe("instances follow their role", () => {
  test("whatever administrators do, in whatever order", () => {
    let several = 0;
    for (let seed = 1; seed <= 20; seed++) {
      const world = new World(seed, 3, ({ state }) => {
        const groups = groupsOf(state);
        for (const role of groups.filter((group) => group.instance === undefined)) {
          const further = groups.filter(({ instance }) => instance?.of === role.id && instance.number > 0);
          const wanted = role.instances === "all" ? state.nodeIds().length : (role.instances ?? 1);
          assert.equal(further.length, wanted - 1, `seed ${seed}: ${role.name} has ${further.length} more instances`);
          if (further.length > 0) several++;
          const programs = resourcesOf(state, role.id);
          for (const one of further) {
            assert.deepEqual(one.preferredOwners, role.preferredOwners);
            assert.equal(one.properties["PersistentState"], role.properties["PersistentState"]);
            assert.deepEqual(
              resourcesOf(state, one.id).map(({ name, properties }) => [name, properties]),
              programs.map(({ name, properties }) => [`${name}#${one.instance!.number}`, properties]),
            );
          }
        }
        for (const one of groups.filter(({ instance }) => instance !== undefined))
          assert.ok(state.tables.groups.has(one.instance!.of), `seed ${seed}: the role of ${one.name} is gone`);
      });
      for (let turn = 0; turn < 400; turn++) world.turn();
    }
    assert.ok(several > 300, `only ${several} times a role had several instances`);
  });

  test("on all nodes: one more when a node is added, one less when one is evicted", () => {
    const driver = Driver.started(2);
    farm(driver, "all");
    driver.do({ verb: "node.add", name: "node3" });
    driver.incarnations.set(3, 1);
    driver.up.add(3);
    driver.view({ inventories: false });
    driver.inventory(3, []);
    driver.settle();
    const nodes = (): (string | null)[] => core.describeRole(driver.state, "farm").instances.map(({ node }) => node);
    assert.deepEqual(nodes().toSorted(), ["node1", "node2", "node3"]);
    driver.do({ verb: "node.evict", node: "node3", force: true });
    driver.down(3);
    driver.settle();
    assert.deepEqual(nodes().toSorted(), ["node1", "node2"]);
    assert.equal(core.describeRole(driver.state, "farm").state, "Online");
  });

  for (const evicted of [1, 2, 3])
    test(`on all nodes: replacing node${evicted} leaves the other instances alone`, () => {
      const driver = Driver.started(3);
      farm(driver, "all");
      const places = (): string[] =>
        core.describeRole(driver.state, "farm").instances.map(({ name, node, state }) => `${name} ${node} ${state}`);
      const before = places();
      driver.do({ verb: "node.evict", node: `node${evicted}`, force: true });
      driver.down(evicted);
      driver.settle();
      driver.do({ verb: "cluster.set", properties: { AddEvictDelay: 0 } });
      driver.do({ verb: "node.add", name: "new" });
      const id = core.describeNodes(driver.state).find(({ name }) => name === "new")!.id;
      driver.incarnations.set(id, 9);
      driver.up.add(id);
      driver.view({ inventories: false });
      driver.inventory(id, []);
      driver.settle();
      assert.deepEqual(
        places(),
        before.map((place) => place.replace(`node${evicted}`, "new")),
      );
    });
});

describe("the primary", () => {
  test("its address waits for the hold of a lost node, although the instance there runs already", () => {
    const driver = Driver.started();
    farm(driver, "all");
    const before = core.describeRole(driver.state, "farm").ownerNode!;
    const lost = core.describeNode(driver.state, before).id;
    const members = [1, 2, 3].filter((node) => node !== lost).map((node) => driver.member(node));
    const hold: TakeoverWait = { node: lost, incarnation: 1, leaseMs: 1_000, permitMs: 6_000 };
    driver.epoch += 1;
    driver.index = -1;
    const { effects } = driver.step({
      kind: "view",
      members,
      learners: [],
      orderer: members[0]!.node,
      holds: [hold],
    });
    assert.deepEqual(effects, [], "nothing starts while the lost node may still serve");
    driver.now += 1_000;
    driver.step({ kind: "due" });
    const started = driver.orders.filter(({ action }) => action === "online");
    assert.deepEqual(
      started.map(({ resource }) => resource.name),
      ["address"],
    );
    assert.notEqual(started[0]!.node, lost);
  });

  test("a role with an address must give it to the primary before it has several instances", () => {
    const driver = Driver.started();
    driver.do({ verb: "group.create", name: "web" });
    driver.do({
      verb: "resource.create",
      name: "address",
      group: "web",
      type: "IP Address",
      privateProperties: { Address: "127.0.0.9" },
    });
    driver.refused({ verb: "group.set", group: "web", instances: 2 }, "MUSTER_ONE_NODE_ONLY");
    driver.do({ verb: "resource.move", resource: "address", group: "web", primary: true });
    driver.do({ verb: "group.set", group: "web", instances: 2 });
    assert.deepEqual(core.describeRole(driver.state, "web").resources, ["address"]);
  });
});
