import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { Risks } from "../../../src/model/health.ts";
import { Driver } from "./driver.ts";

/** What a single loss would do, in few lines that are right. */

/** A cluster in which the votes have followed the nodes. */
function cluster(nodes: number, hasHosts = true): Driver {
  const driver = Driver.started(nodes, hasHosts);
  driver.followVotes();
  return driver;
}

function risks({ state }: Driver): Risks {
  return core.risksOf(
    state,
    core.lossesOf(state).map((loss) => core.checkLoss(state, loss)),
  );
}

const commandsOf = (driver: Driver): readonly (string | null)[] => risks(driver).risks.map(({ command }) => command);
const textOf = (driver: Driver): string =>
  risks(driver)
    .risks.map(({ text }) => text)
    .join("\n");

test("three nodes and roles that may run on all: nothing to report", () => {
  const driver = cluster(3);
  driver.role("web");
  assert.deepEqual(risks(driver), { risks: [], accepted: 0 });
  assert.equal(core.describeCluster(driver.state, risks(driver)).health.level, "well");
  assert.equal(core.describeCluster(driver.state).health.level, "checking");
});

test("one node: one line, whatever runs there, and a second node helps", () => {
  const driver = cluster(1);
  driver.role("web");
  driver.role("db");
  assert.deepEqual(commandsOf(driver), ["muster node token"]);
  assert.equal(core.describeCluster(driver.state, risks(driver)).health.level, "atRisk");
  driver.do({ verb: "cluster.set", properties: { AcceptedRisk: 1 } });
  assert.deepEqual(risks(driver), { risks: [], accepted: 1 });
});

test("two nodes without a witness: the one whose vote counts is named, and the other is not", () => {
  const driver = cluster(2);
  driver.role("web");
  const [voter] = core.describeQuorum(driver.state).nodes.filter(({ vote }) => vote > 0);
  assert.deepEqual(commandsOf(driver), ["muster witness set --help"]);
  assert.match(textOf(driver), new RegExp(`^If ${voter!.node} is lost, the cluster stops`));
});

test("a role with one possible owner is named with what is against the others, until that is accepted", () => {
  const driver = cluster(3);
  driver.role("db", { possible: ["node2"] });
  driver.role("web");
  assert.match(textOf(driver), /^If node2 is lost, 'db' has no other node \(node1, node3: not a possible owner\)\.$/);
  assert.deepEqual(commandsOf(driver), ["muster resource set db-program --possible-owners all"]);
  driver.do({ verb: "group.set", group: "db", properties: { AcceptedRisk: 1 } });
  assert.deepEqual(risks(driver), { risks: [], accepted: 1 });
});

test("roles with the same reason share a line, and a paused node is the quickest help", () => {
  const driver = cluster(3);
  for (const name of ["a", "b", "c", "d", "e"])
    driver.role(name, { possible: ["node1", "node2"], preferred: ["node1"] });
  driver.do({ verb: "node.pause", node: "node2" });
  assert.match(textOf(driver), /^If node1 is lost, 'a', 'b', 'c' and 2 more have no other node/);
  assert.deepEqual(commandsOf(driver), ["muster node resume node2"]);
});

test("a role that would have to give way to another has no place either", () => {
  const driver = cluster(2);
  driver.role("big", { preferred: ["node1"] });
  driver.role("small", { preferred: ["node2"] });
  driver.do({ verb: "group.set", group: "big", properties: { Priority: 3000 } });
  for (const node of ["node1", "node2"]) driver.do({ verb: "node.set", node, properties: { NodeCapacity: 1 } });
  const outcomes = core.lossesOf(driver.state).map((loss) => core.checkLoss(driver.state, loss));
  const lost = outcomes.filter(({ stops }) => !stops).flatMap(({ stranded }) => stranded.map(({ name }) => name));
  assert.deepEqual(lost, ["small"]);
});

test("a role on hold reports the hold, and not that it has no other node", () => {
  const driver = cluster(3);
  driver.role("db");
  driver.do({ verb: "group.set", group: "db", properties: { OnHold: 1 } });
  assert.deepEqual(risks(driver), { risks: [], accepted: 0 });
  assert.equal(core.describeCluster(driver.state, risks(driver)).health.level, "broken");
});

test("a witness that the other node does not see does not save the cluster", () => {
  const driver = cluster(2);
  driver.do({ verb: "quorum.set", witness: { kind: "fileShare", properties: { SharePath: "/srv/witness" } } });
  const { id } = core.configuredWitness(driver.state)!;
  driver.step({ kind: "witness", from: driver.member(1), witness: id, state: "online", reason: "" });
  driver.followVotes();
  assert.deepEqual(risks(driver), { risks: [], accepted: 0 });
  const text = "node2 does not see what other nodes wrote to the witness.";
  driver.step({ kind: "findings", from: driver.member(2), findings: [{ code: "witness", text, command: null }] });
  assert.match(textOf(driver), /^If node1 is lost, the cluster stops/);
  assert.equal(core.whatIf(driver.state, [{ what: "nodeDown", node: "node1" }]).stopped, true);
  assert.equal(core.whatIf(driver.state, [{ what: "nodeDown", node: "node2" }]).stopped, false);
  const { survives, sentences } = core.describeQuorum(driver.state);
  assert.deepEqual([survives?.nodes, survives?.notNodes, survives?.oneByOneAtLeast], [["node2"], ["node1"], 0]);
  assert.equal(sentences[0], "The cluster survives the loss of node2, but not of node1.");
});

test("on one machine nothing is advised that it cannot have: no further node, no witness", () => {
  assert.deepEqual(commandsOf(cluster(1, false)), [null]);
  assert.deepEqual(commandsOf(cluster(2, false)), ["muster quorum show"]);
});

test("a quarantined node is a problem also when it is up, and still a standby", () => {
  const driver = cluster(3);
  driver.do({ verb: "cluster.set", properties: { QuarantineThreshold: 1 } });
  driver.down(2);
  driver.up.add(2);
  driver.view();
  driver.followVotes();
  const broken = () => core.describeHealth(driver.state, risks(driver)).broken;
  const text = "Node node2 is quarantined: it has dropped out too often, and takes only roles that have no other node.";
  const about = { kind: "node", name: "node2", state: text.replace("Node node2 is ", "") };
  assert.deepEqual(broken(), [{ text, command: "muster node resume node2", about }]);
  driver.role("db", { possible: ["node1", "node2"] });
  assert.doesNotMatch(textOf(driver), /has no other node/);
  assert.match(core.explainRole(driver.state, "db").whatWouldChangeIt.join(), /If its node fails, it goes to node2/);
  driver.do({ verb: "node.pause", node: "node2" });
  assert.equal(broken()[0]?.text, text);
  driver.do({ verb: "node.clearQuarantine", node: "node2" });
  assert.deepEqual(broken(), []);
});

test("a removed node that is still in the view is not among the possible losses", () => {
  const driver = cluster(4);
  driver.role("web");
  driver.command({ verb: "node.evict", node: "node2", force: true });
  const losses = core.lossesOf(driver.state).map((loss) => core.checkLoss(driver.state, loss).loss);
  assert.deepEqual(losses, [1, 3, 4]);
});
