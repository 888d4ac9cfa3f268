import assert from "node:assert/strict";
import { test } from "node:test";
import { MonitorOrders } from "../../../src/consensus/node/monitor-orders.ts";
import * as core from "../../../src/core/index.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { resolveReferences } from "../../../src/model/properties/references.ts";
import { newRole, programPart } from "../../../src/model/roles/new-role.ts";
import type { MonitorOrder } from "../../../src/monitor/contract.ts";
import { withFormerSettings } from "../../../src/service/admission/configuration-test.ts";
import { Driver } from "./driver.ts";

const program = programPart(["/srv/app"], "/");

function configured(instances?: number): Driver {
  const driver = Driver.started(3);
  const role = { name: "app", addresses: ["127.0.0.63"], port: 8080, part: program, preferredOwners: ["node1"] };
  for (const command of newRole({ ...role, ...(instances === undefined ? {} : { instances }) })) driver.do(command);
  return driver;
}

function running(instances?: number): Driver {
  const driver = configured(instances);
  driver.do({ verb: "group.online", group: "app" });
  return driver;
}

const newAddress = {
  verb: "resource.set",
  resource: "app address",
  privateProperties: { Address: "127.0.0.73" },
} as const;
const pendingOf = ({ state }: Driver): string[] =>
  (core.describeRole(state, "app").restartPending ?? []).map(({ name, from, to }) => `${name} ${from} ${to}`);
const recordOf = ({ state }: Driver, name: string) => state.tables.resources.get(state.resourceIdNamed(name)!)!;

test("a program refers to the address that is in force, not to the one that is pending", () => {
  const driver = running();
  const valuesNow = () => {
    const resource = recordOf(driver, "app program");
    const address = core.runningAddressOf(driver.state, resource);
    const { HealthCheckUrl, Environment } = resolveReferences(resource.type, resource.privateProperties, address);
    return [HealthCheckUrl, Environment];
  };
  driver.do(newAddress);
  assert.deepEqual(valuesNow(), ["tcp://127.0.0.63:8080", ["MUSTER_ADDRESS=127.0.0.63", "PORT=8080"]]);
  driver.down(1);
  driver.wait(60_000);
  assert.match(driver.groupState("app"), /^Online node[23]$/);
  assert.deepEqual(pendingOf(driver), []);
  assert.deepEqual(valuesNow(), ["tcp://127.0.0.73:8080", ["MUSTER_ADDRESS=127.0.0.73", "PORT=8080"]]);
});

test("a second change keeps the value of the start, and an offline resource has nothing pending", () => {
  const driver = running();
  driver.do(newAddress);
  driver.do({ ...newAddress, privateProperties: { Address: "127.0.0.83" } });
  assert.deepEqual(pendingOf(driver), ["Address 127.0.0.63 127.0.0.83"]);
  driver.do({ verb: "group.offline", group: "app" });
  assert.deepEqual(pendingOf(driver), []);
});

test("a role is pending until its last instance has restarted", () => {
  const driver = running(2);
  driver.do({ verb: "resource.set", resource: "app program", privateProperties: { Port: 9090 } });
  driver.do({ verb: "group.restart", group: "app#1" });
  assert.deepEqual(pendingOf(driver), ["Port 8080 9090"]);
  driver.do({ verb: "group.restart", group: "app#2" });
  assert.deepEqual(pendingOf(driver), []);
});

test("the monitor is given the values of the start, and a rebuilt state learns them from its inventory", () => {
  const driver = running();
  const newPort = { verb: "resource.set", resource: "app program", privateProperties: { Port: 9090 } } as const;
  const { id } = recordOf(driver, "app program");
  const item = { resource: id, generation: 1, state: "online", effect: null, processId: 7 } as const;
  const orders: MonitorOrder[] = [];
  const options = {
    nowMs: () => 0,
    state: () => driver.state,
    inventory: () => [item],
    isReportingStopped: () => false,
    order: (one: MonitorOrder) => orders.push(one),
  };
  new MonitorOrders(1, options).followConfiguration(driver.do(newPort));
  const update = orders.find((order) => order.kind === "update")!;
  assert.equal(update.resource.privateProperties["Port"], 8080, "the health check goes on asking the old port");
  const privateProperties = { Environment: ["PGHOST=elsewhere"], User: "nobody", HealthCheckTimeout: 7_000 };
  new MonitorOrders(1, options).followConfiguration(driver.do({ ...newPort, privateProperties }));
  assert.deepEqual(orders.findLast((order) => order.kind === "update")!.resource.privateProperties, {
    ...update.resource.privateProperties,
    Environment: [],
    User: "",
    HealthCheckTimeout: 7_000,
  });

  const rebuilt = configured();
  rebuilt.do(newPort);
  rebuilt.command({ verb: "group.online", group: "app" });
  rebuilt.settle();
  assert.deepEqual(pendingOf(rebuilt), []);
  const { generation } = core.describeRole(rebuilt.state, "app");
  const address = { ...item, generation, resource: recordOf(rebuilt, "app address").id };
  rebuilt.inventory(1, [address, { ...item, generation, startedWith: update.startedWith! }]);
  assert.deepEqual(pendingOf(rebuilt), ["Port 8080 9090"]);
});

test("a copy of the former address, as earlier releases made it, is pointed out", () => {
  const driver = running();
  driver.do({
    verb: "resource.set",
    resource: "app program",
    privateProperties: { HealthCheckUrl: "tcp://127.0.0.63:80" },
  });
  assert.match(driver.do(newAddress).outcome!.note!, /127\.0\.0\.63 is still in HealthCheckUrl of 'app program'/);
});

test("the advice for removing a node depends on whether it is down", () => {
  const driver = Driver.started(3);
  const advice = (): string => {
    const { error } = driver.command({ verb: "node.evict", node: "node3" }).outcome!;
    return (core.withAdvice(() => driver.state, MusterError.fromBody(error!)) as MusterError).next;
  };
  assert.match(advice(), /muster node drain node3/);
  driver.down(3);
  assert.match(advice(), /^It is down.*muster node remove node3 --force$/);
});

test("the monitor learns the new name of a role, also for a resource that keeps its own", () => {
  const driver = running();
  driver.do({ verb: "resource.set", resource: "app program", name: "own" });
  const names: unknown[] = [];
  const orders = new MonitorOrders(1, {
    nowMs: () => 0,
    state: () => driver.state,
    inventory: () => [
      { resource: recordOf(driver, "own").id, generation: 1, state: "online", effect: null, processId: 7 },
    ],
    isReportingStopped: () => false,
    order: (one) => names.push(one.kind === "update" && one.groupName),
  });
  orders.followConfiguration(driver.do({ verb: "group.set", group: "app", name: "shop" }));
  assert.deepEqual(names, ["shop"]);
});

test("a restart that the test of the configuration refuses has the way back", () => {
  const driver = running();
  const set = { verb: "resource.set", resource: "app program" } as const;
  driver.do({ ...set, privateProperties: { ConfigTestCommand: "/srv/app -t" } });
  driver.do({ ...set, privateProperties: { CommandLine: "/srv/app --wrong" } });
  const refusal = new MusterError("MUSTER_BAD_CONFIGURATION", {
    name: "app program",
    node: "",
    problem: "",
    retry: "",
  });
  assert.match(
    withFormerSettings(driver.state, refusal).next,
    /back: muster resource set 'app program' CommandLine=\/srv\/app &&/,
  );
});

test("values that change before the monitor has reported a start reach it, unless they need a restart", () => {
  for (const hasPermit of [true, false]) {
    const driver = configured();
    const sent: MonitorOrder[] = [];
    const orders = new MonitorOrders(1, {
      nowMs: () => 0,
      state: () => driver.state,
      inventory: () => [],
      isReportingStopped: () => false,
      order: (one) => sent.push(one),
    });
    driver.command({ verb: "group.online", group: "app" });
    driver.answer(driver.orders.shift()!);
    if (hasPermit) orders.permit({ untilMs: 1_000 });
    orders.carryOut(driver.orders.shift()!);
    const privateProperties = { Port: 9090, CommandLine: "/srv/new", HealthCheckTimeout: 7_000 };
    orders.followConfiguration(driver.command({ verb: "resource.set", resource: "app program", privateProperties }));
    orders.permit({ untilMs: 1_000 });
    const last = sent.findLast((one) => one.kind === "online" || one.kind === "update")!;
    const { Port, CommandLine, HealthCheckTimeout } = last.resource.privateProperties;
    assert.deepEqual([Port, CommandLine === "/srv/new", HealthCheckTimeout], [8080, false, 7_000]);
  }
});
