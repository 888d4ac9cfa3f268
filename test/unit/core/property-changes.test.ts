import assert from "node:assert/strict";
import { test } from "node:test";
import { roleOutcome } from "../../../src/client/outcome.ts";
import * as core from "../../../src/core/index.ts";
import { changeEffectOf } from "../../../src/model/properties/changes.ts";
import { builtInTable } from "../../../src/model/properties/definition.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { restartAdviceOf } from "../../../src/model/roles/restart-advice.ts";
import { Replicated } from "./replicated.ts";

/** Restarts of a replicated role for changed settings. */

const RESTART = { verb: "group.restart", group: "orders" } as const;
const set = (privateProperties: PropertyBag) =>
  ({ verb: "resource.set", resource: "orders database", privateProperties }) as const;
const ofMembers = ({ done }: Replicated): string[] => done.filter((line) => line.endsWith("member"));
const roleOf = ({ state }: Replicated) => core.describeRole(state, "orders");

function changed(values: PropertyBag): Replicated {
  const cluster = Replicated.running(3);
  cluster.do(set(values));
  cluster.done.length = 0;
  return cluster;
}

test("a built-in property does not compile without its declarations, and others have a default", () => {
  const path = { name: "Path", type: "string", default: "", description: "" } as const;
  // @ts-expect-error it lacks onChange
  builtInTable([path]);
  // @ts-expect-error it lacks items
  builtInTable([{ ...path, type: "stringList", onChange: "live" }]);
  assert.deepEqual([path, { ...path, live: true }, { ...path, name: "CheckLevel" }].map(changeEffectOf), [
    "restart",
    "live",
    "live",
  ]);
});

test("a new port restarts all members together, although no replica can follow the old primary", () => {
  for (const restart of [RESTART, { verb: "resource.restart", resource: "orders database" } as const]) {
    const cluster = changed({ Port: 5440 });
    cluster.command(restart);
    cluster.lagging.add(2).add(3);
    cluster.settle();
    assert.equal(ofMembers(cluster).length, 6);
    cluster.lagging.clear();
    cluster.wait(11_000);
    cluster.settle();
    assert.deepEqual(
      [roleOf(cluster).state, roleOf(cluster).restartPending, cluster.complete.length],
      ["Online", undefined, 3],
    );
  }
});

test("a member that starts alone keeps the port that the others run with", () => {
  const cluster = changed({ Port: 5440 });
  cluster.command({ verb: "group.restart", group: roleOf(cluster).instances.find((one) => !one.isPrimary)!.name });
  const { effects } = cluster.answer(cluster.orders.shift()!);
  assert.deepEqual(
    effects.map(({ action, resource }) => [action, resource.privateProperties["Port"]]),
    [["online", 5432]],
  );
});

test("a restart for new settings stops at the first member that does not return", () => {
  const cluster = changed({ Programs: "/opt/other" });
  cluster.command(RESTART);
  const { node } = cluster.orders[0]!;
  cluster.reports(node, { fitness: "unfit", problem: "it has no data", activity: "waiting" });
  assert.deepEqual(
    [ofMembers(cluster), cluster.primary],
    [[`node${node} offline member`, `node${node} online member`], "node1"],
  );
  cluster.reports(node, {});
  assert.equal(ofMembers(cluster).length, 6);
});

test("a database without a primary is not a success", () => {
  const cluster = Replicated.running(3);
  cluster.do({ verb: "group.offline", group: "orders" });
  for (const node of [1, 2, 3]) cluster.reports(node, { copy: null, fitness: "unfit", problem: "it has no data" });
  cluster.do(RESTART);
  const outcome = (): string => {
    const seen = { role: roleOf(cluster), resources: core.describeRoleResources(cluster.state) };
    return roleOutcome({ settled: "online", node: null }, [], seen).kind;
  };
  assert.equal(outcome(), "pending");
  cluster.wait(20_000);
  cluster.do(set({}));
  assert.equal(outcome(), "instead");
});

test("the advice takes back the settings that wait for the restart, and leaves those that are in force", () => {
  const cluster = changed({ Settings: ["shared_buffers=1GB"] });
  cluster.do(RESTART);
  cluster.do(set({ Settings: ["shared_buffers=9TB", "work_mem=8MB", "huge_pages=on"], Port: 5440 }));
  cluster.reports(1, { restartFor: ["shared_buffers", "huge_pages"] });
  assert.equal(
    restartAdviceOf(roleOf(cluster)),
    "To bring the former settings back: muster resource set 'orders database' Port=5432 " +
      "Settings=work_mem=8MB,shared_buffers=1GB && muster role restart orders",
  );
});

test("the restart of a new address restarts the servers, which must listen on it", () => {
  const cluster = changed({});
  cluster.do({ verb: "resource.set", resource: "orders address", privateProperties: { Address: "10.0.0.71" } });
  cluster.do({ verb: "resource.restart", resource: "orders address" });
  assert.deepEqual(
    [ofMembers(cluster).length, roleOf(cluster).state, roleOf(cluster).restartPending],
    [6, "Online", undefined],
  );
});

test("restored data cannot be declared moved before their first start, which would create an empty database", () => {
  const cluster = Replicated.running(3);
  cluster.do({ verb: "group.offline", group: "orders" });
  cluster.do({ verb: "replica.choose", group: "orders", node: "node1", source: "" });
  assert.throws(() => cluster.do({ ...set({ Directory: "/big/orders" }), dataMoved: true }), /empty database/);
});
