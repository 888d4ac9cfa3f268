import assert from "node:assert/strict";
import { test } from "node:test";
import {
  changesBackTo,
  checkLoss,
  describeBackup,
  describeResource,
  describeRole,
  durableRows,
  loadState,
  unguardedDisks,
  whatIf,
  whyNotResettable,
} from "../../../src/core/index.ts";
import type { Command, ViewInput } from "../../../src/model/inputs.ts";
import { checkSafety } from "../../support/safety.ts";
import { Driver } from "./driver.ts";

const HOUR_MS = 3_600_000;
const WATCHDOG = "/dev/watchdog";

function withDisk(): Driver {
  const driver = Driver.started(3);
  driver.do({ verb: "disk.add", name: "data", id: "lun", driver: "plain" });
  driver.do({ verb: "group.create", name: "db", preferredOwners: ["node2", "node1"] });
  driver.do({ verb: "resource.move", resource: "data", group: "db" });
  return driver;
}

/** Starts the role, and answers the checks for mounts that it asks for. */
function start(driver: Driver, command: Command = { verb: "group.online", group: "db" }): void {
  driver.do(command);
  pass(driver, 0);
}

function pass(driver: Driver, ms: number): void {
  driver.wait(ms);
  const checked = Number.MAX_SAFE_INTEGER;
  for (const node of driver.up)
    driver.step({ kind: "copies", from: driver.member(node), units: [], exited: [], checked });
  driver.settle();
}

function view(driver: Driver, up: readonly number[], remarks: Partial<ViewInput>): void {
  driver.up.clear();
  for (const node of up) driver.up.add(node);
  [driver.epoch, driver.index] = [driver.epoch + 1, -1];
  driver.step({ kind: "view", members: up.map((node) => driver.member(node)), learners: [], orderer: 1, ...remarks });
}

const setWatchdog = (Watchdog: string): Command => ({ verb: "node.set", node: "node2", properties: { Watchdog } });
const staysOffline = (driver: Driver): void =>
  checkSafety("two owners", () => assert.equal(driver.resourceState("data"), "Offline"));

/** The disk is online on node2, which has a watchdog. @returns also the promise that it would make */
function guarded(driver = withDisk()): { readonly driver: Driver; readonly promise: Command } {
  driver.do(setWatchdog(WATCHDOG));
  start(driver);
  const { id, start: order } = unguardedDisks(driver.state, 2)[0]!;
  return { driver, promise: { verb: "disk.promise", id, start: order, node: 2, device: WATCHDOG, timeoutMs: 20_000 } };
}

const loseOwner = (driver: Driver): void =>
  view(driver, [1, 3], { holds: [{ node: 2, incarnation: 1, leaseMs: 1_000, permitMs: 7_000 }] });

test("a promised watchdog releases the claim even if it takes twice its timeout, and no risk is listed", () => {
  const { driver, promise } = guarded();
  assert.match(checkLoss(driver.state, 2).stranded[0]!.why, /no fence/);
  driver.do(promise);
  assert.deepEqual(checkLoss(driver.state, 2).stranded, []);
  loseOwner(driver);
  // The last feed comes just before the reset, after two timeouts, and the device then needs two more.
  pass(driver, 7_000 + 4 * 20_000);
  checkSafety("two owners", () => staysOffline(driver));
  assert.match(describeResource(driver.state, "data").reason.text, /watchdog/);
  pass(driver, 20_000);
  assert.equal(driver.resourceState("data"), "Online");
});

test("what-if states that such a role waits until its lost node is known to be off", () => {
  const driver = withDisk();
  start(driver);
  driver.state.failoverWaits = {
    tokenMs: 500,
    detectionMs: 1_100,
    leaseMs: 900,
    freezeMs: 2_200,
    physicalFreezeMs: 1_250,
    permitMs: 7_000,
  };
  const { outages } = whatIf(driver.state, [{ what: "nodeDown", node: "node2" }]);
  assert.match(outages[0]!.text, /it fails over to node1 when its node is known to be off/);
});

const trust = (TrustVirtualWatchdog: number): Command => ({
  verb: "node.set",
  node: "node2",
  properties: { TrustVirtualWatchdog },
});

/** The same on a virtual node whose watchdog an administrator has accepted. */
function guardedVirtual(): ReturnType<typeof guarded> {
  const driver = withDisk();
  driver.state.failoverWaits = {
    tokenMs: 500,
    detectionMs: 1_100,
    leaseMs: 900,
    freezeMs: 2_200,
    physicalFreezeMs: 1_250,
    permitMs: 7_000,
  };
  driver.step({ kind: "inventory", from: driver.member(2), resources: [], hypervisor: "kvm" });
  driver.do(trust(1));
  return guarded(driver);
}

for (const when of ["before", "after"])
  test(`a virtual watchdog releases no claim if its acceptance is withdrawn ${when} the promise`, () => {
    const { driver, promise } = guardedVirtual();
    for (const command of when === "before" ? [trust(0), promise] : [promise, trust(0)]) driver.do(command);
    const [risk] = checkLoss(driver.state, 2).stranded;
    const time = describeRole(driver.state, "db").failoverTime!;
    loseOwner(driver);
    pass(driver, HOUR_MS);
    staysOffline(driver);
    assert.match(risk!.why, /use a fence agent, as a virtual watchdog pauses/);
    assert.equal(time.waitMs, null);
    assert.match(time.text, /TrustVirtualWatchdog=1/);
  });

test("an accepted virtual watchdog releases the claim, and the role names the pause that is harmful", () => {
  const { driver, promise } = guardedVirtual();
  driver.do(promise);
  const { waitMs, text } = describeRole(driver.state, "db").failoverTime!;
  assert.match(text, /paused for about 107\.0 s or more, two nodes can write/);
  loseOwner(driver);
  pass(driver, waitMs! - 1);
  staysOffline(driver);
  pass(driver, 1);
  assert.equal(driver.resourceState("data"), "Online");
});

const restart: Command = { verb: "resource.restart", resource: "data" };
const spoiled: Readonly<Record<string, (promise: Command) => readonly Command[]>> = {
  "without a promise": () => [],
  "after another start of the disk": (promise) => [promise, restart],
  "with the promise of an earlier start": (promise) => [restart, promise],
  "after the watchdog was stopped": (promise) => [promise, setWatchdog(""), setWatchdog(WATCHDOG)],
  "with the promise for another device": (promise) => [setWatchdog("/dev/watchdog1"), promise],
  "if the node was lost on hold": (promise) => [promise, { verb: "cluster.hold", lastsMs: 60_000 }],
};

for (const [name, commandsFor] of Object.entries(spoiled))
  test(`the claim never expires ${name}`, () => {
    const { driver, promise } = guarded();
    for (const command of commandsFor(promise)) start(driver, command);
    assert.equal(driver.resourceState("data"), "Online");
    loseOwner(driver);
    pass(driver, HOUR_MS);
    checkSafety("two owners", () => assert.notEqual(driver.resourceState("data"), "Online"));
  });

test("after a forced start the disk waits until each absent node is back or declared off", () => {
  const driver = withDisk();
  // The record of the absent nodes is lost, as in a crash.
  driver.sends = false;
  view(driver, [1], { forced: true, lineage: 1 });
  driver.sends = true;
  start(driver);
  pass(driver, HOUR_MS);
  staysOffline(driver);
  assert.match(describeResource(driver.state, "data").reason.text, /node2, node3/);
  view(driver, [1, 3], { lineage: 1 });
  driver.inventory(3, []);
  pass(driver, HOUR_MS);
  staysOffline(driver);
  view(driver, [1], { lineage: 1 });
  start(driver, { verb: "node.declareOff", node: "node2" });
  assert.equal(driver.resourceState("data"), "Online");
});

test("after a restore into another cluster the disk waits for the nodes that this one does not have", () => {
  const backup = { ...describeBackup(withDisk().state), clusterId: "former" };
  const driver = Driver.started(2);
  for (const command of changesBackTo(driver.state, backup, { deletes: false }).commands) driver.do(command);
  start(driver);
  pass(driver, HOUR_MS);
  staysOffline(driver);
  start(driver, { verb: "node.declareOff", node: "node3" });
  assert.equal(driver.resourceState("data"), "Online");
  const again = changesBackTo(driver.state, backup, { deletes: false }).commands;
  assert.ok(!again.some(({ verb }) => verb === "disk.await"), "a repeated restore does not wait again");
});

test("a drained node may be reset for the test of its watchdog, unless the quorum needs it", () => {
  const whyNot = (nodes: number): string | null => {
    const driver = Driver.started(nodes);
    driver.do({ verb: "node.pause", node: "node2", drain: true });
    driver.followVotes();
    return whyNotResettable(driver.state, 2);
  };
  assert.equal(whyNot(3), null);
  // Of two nodes without a witness, this one has the only vote.
  assert.match(whyNot(2) ?? "", /would lose its quorum without node2/);
});

for (const end of ["reports that it is gone", "is declared off"])
  test(`a mount by hand outlasts a start of all other nodes, until its node ${end}`, () => {
    const driver = withDisk();
    const restartWithout3 = (): void => {
      driver.wait(HOUR_MS);
      driver.state = loadState(durableRows(driver.state));
      driver.up.delete(3);
      driver.view();
    };
    const report = (units: readonly { resource: string; name: string }[]): void =>
      void driver.step({ kind: "copies", from: driver.member(3), units, exited: [], checked: 0 });
    report([{ resource: describeResource(driver.state, "data").id, name: "a mount of /dev/sdb" }]);
    restartWithout3();
    start(driver);
    pass(driver, HOUR_MS);
    staysOffline(driver);
    if (end === "is declared off") driver.do({ verb: "node.declareOff", node: "node3" });
    else {
      driver.up.add(3);
      driver.view();
    }
    pass(driver, 0);
    assert.equal(driver.resourceState("data"), "Online");
    driver.wait(HOUR_MS);
    assert.doesNotMatch(JSON.stringify([...durableRows(driver.state)]), /a mount of/);
  });
