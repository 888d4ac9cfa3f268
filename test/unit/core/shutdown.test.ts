import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { Driver } from "./driver.ts";

/** "web" on node3 starts after "db" on node2, in which "server" depends on "db-program". */
function cluster(): Driver {
  const driver = Driver.started(3);
  driver.role("db", { preferred: ["node2"], online: false });
  driver.program("server", "db", {}, undefined, "[db-program]");
  driver.do({ verb: "group.online", group: "db" });
  driver.role("web", { preferred: ["node3"] });
  driver.do({ verb: "group.set", group: "web", startsAfter: ["db"] });
  return driver;
}

/** Answers the orders that are under way together, until there are no more. */
function rounds(driver: Driver): string[] {
  const all: string[] = [];
  for (let orders = driver.orders.splice(0); orders.length > 0; orders = driver.orders.splice(0)) {
    all.push(orders.map(({ node, action, resource }) => `${node} ${action} ${resource.name}`).join(", "));
    for (const order of orders) driver.answer(order);
  }
  return all;
}

const STOPS = ["3 offline web-program", "2 offline server", "2 offline db-program"];
const STARTS = ["2 online db-program", "2 online server", "3 online web-program"];
const mayStop = (driver: Driver, node: string): boolean => core.describeNode(driver.state, node).mayStop;

test("cluster stop reverses the start order, and cluster start brings every role back where it was", () => {
  const driver = cluster();
  driver.wait(5_000);
  const configuration = driver.configuration();
  driver.command({ verb: "cluster.stop" });
  assert.deepEqual(core.describeCluster(driver.state).stop, { running: ["db", "web"] });
  assert.deepEqual(rounds(driver), STOPS);
  assert.deepEqual(core.describeCluster(driver.state).stop, { running: [] });
  assert.equal(core.describeGroup(driver.state, "db").reason.command, "muster cluster start");
  assert.equal(driver.configuration(), configuration);
  driver.command({ verb: "cluster.start" });
  assert.deepEqual(rounds(driver), STARTS);
  assert.deepEqual(core.describeCluster(driver.state).problems, []);
});

test("nothing starts or moves in a stopped cluster, whatever happens to its nodes", () => {
  const driver = cluster();
  driver.command({ verb: "group.move", group: "web", node: "node1" });
  driver.do({ verb: "cluster.stop" });
  assert.equal(driver.groupState("web"), "Offline node3");
  driver.command({ verb: "group.restart", group: "web" });
  assert.deepEqual(driver.command({ verb: "node.shutdown", node: "node2", final: true }).effects, []);
  assert.deepEqual(
    driver.down(2).ownerChanges.filter(({ to }) => to !== null),
    [],
  );
  driver.up.add(2);
  driver.view();
  assert.deepEqual(driver.orders, []);
  driver.command({ verb: "cluster.start" });
  assert.deepEqual(rounds(driver), STARTS);
});

test("when all nodes stop at once, the last vote stays until all roles have stopped, and nothing starts", () => {
  const driver = cluster();
  for (const node of ["node3", "node2", "node1"]) {
    driver.command({ verb: "node.shutdown", node, final: true });
    driver.followVotes();
  }
  assert.deepEqual(
    core.knownWeights(driver.state).votes.map(({ votes }) => votes),
    [1, 0, 0],
  );
  assert.equal(mayStop(driver, "node1"), false);
  assert.doesNotMatch(rounds(driver).join(), /online/);
  for (const node of ["node1", "node2", "node3"]) assert.ok(mayStop(driver, node), node);
});

test("roles that stay on stopping nodes stop in order, also on hold", () => {
  const driver = cluster();
  driver.do({ verb: "cluster.hold" });
  for (const node of ["node3", "node2"]) driver.command({ verb: "node.shutdown", node, final: true, drain: false });
  driver.followVotes();
  assert.equal(mayStop(driver, "node2"), false);
  assert.deepEqual(rounds(driver), STOPS);
  assert.ok(mayStop(driver, "node2"));
});

test("after all nodes have restarted during a hold, the roles name the hold as their reason", () => {
  const driver = cluster();
  driver.wait(60_000);
  driver.do({ verb: "cluster.hold" });
  driver.state = core.loadState(core.durableRows(driver.state));
  driver.view();
  const { rule, command, forMs } = core.describeGroup(driver.state, "db").reason;
  assert.deepEqual([rule, command, forMs], ["on hold", "muster cluster release", 0]);
  driver.do({ verb: "cluster.release" });
  assert.equal(driver.groupState("db"), "Online node2");
});
