import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { Driver } from "./driver.ts";
import { ordersRole, Replicated } from "./replicated.ts";

const isPrepared = ({ state }: Driver, name: string): boolean => core.isPrepared(state, state.groupIdNamed(name)!);

function created(input: object): Driver {
  const cluster = new Driver(2, true);
  cluster.view();
  const { commands } = core.planRole(cluster.state, { name: "web", address: "127.0.0.60", ...input }, {});
  for (const command of commands) cluster.do(command);
  return cluster;
}

test("only a role that nothing is about to start is prepared, and only until it is started in any way", () => {
  for (const input of [{}, { start: false, startsLater: true }]) assert.equal(isPrepared(created(input), "web"), false);
  const starts: readonly Command[] = [
    { verb: "group.online", group: "web" },
    { verb: "group.restart", group: "web" },
    { verb: "resource.online", resource: "web address" },
    { verb: "group.set", group: "web", properties: { PersistentState: 1 } },
  ];
  for (const start of starts) {
    const cluster = created({ start: false });
    cluster.do({ verb: "group.set", group: "web", properties: { Description: "changed" } });
    assert.equal(isPrepared(cluster, "web"), true);
    cluster.do(start);
    cluster.do({ verb: "group.offline", group: "web" });
    assert.equal(isPrepared(cluster, "web"), false, start.verb);
  }
});

test("a role that follows has no primary until a member is chosen, and that entry forgets the source", () => {
  const cluster = new Replicated(2, true);
  cluster.view();
  const values = { Source: "postgresql://r@old", SourcePassword: "sealed:x" };
  for (const one of ordersRole(["node1", "node2"], { values }))
    cluster.do(one.verb === "group.create" ? { ...one, isPrepared: true } : one);
  cluster.do({ verb: "group.online", group: "orders" });
  assert.deepEqual([cluster.primary, isPrepared(cluster, "orders")], [null, true]);
  assert.match(core.describeReplicaSet(cluster.state, cluster.set).summary, /follows postgresql:\/\/r@old/);
  cluster.do({ verb: "replica.choose", group: "orders", node: "node2" });
  assert.deepEqual([cluster.primary, isPrepared(cluster, "orders")], ["node2", false]);
  assert.doesNotMatch(
    JSON.stringify(core.durableRows(cluster.state).filter((row) => JSON.stringify(row).includes("orders"))),
    /r@old/,
  );
  const again = { verb: "resource.set", resource: "orders database", privateProperties: values } as const;
  assert.match(cluster.command(again).outcome!.error!.message, /data of its own/);
});
