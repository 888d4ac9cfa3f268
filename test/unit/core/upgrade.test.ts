import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { PROTOCOL_VERSION as LEVEL } from "../../../src/model/version.ts";
import type { Release } from "../../../src/model/version.ts";
import { RecordsRig } from "./backup-records-rig.ts";
import { Driver } from "./driver.ts";

const OLD: Release = { build: "1.0.0+a", lowest: LEVEL, highest: LEVEL };
const NEW: Release = { build: "1.1.0+b", lowest: LEVEL, highest: LEVEL + 1 };

function report(driver: Driver, ...releases: readonly Release[]): Driver {
  for (const [at, release] of releases.entries())
    driver.step({ kind: "inventory", from: driver.member(at + 1), resources: [], release });
  return driver;
}

const running = (...releases: readonly Release[]): Driver => report(Driver.started(), ...releases);
const levelOf = ({ state }: Driver): unknown => core.describeCluster(state).properties["ClusterFunctionalLevel"];

test("NodeLowestVersion and NodeHighestVersion are what each node has reported", () => {
  assert.deepEqual(
    core
      .describeNodes(running(NEW, OLD).state)
      .map(({ properties }) => [properties["NodeLowestVersion"], properties["NodeHighestVersion"]]),
    [
      [LEVEL, LEVEL + 1],
      [LEVEL, LEVEL],
      [0, 0],
    ],
  );
});

test("the cluster shows mixed builds and the next step", () => {
  const shown = (...releases: Release[]) => core.describeCluster(running(...releases).state).upgrade;
  assert.equal(shown(OLD, OLD, OLD), null);
  assert.match(shown(OLD, OLD, { ...OLD, build: "1.0.1+c" })!.text, /1\.0\.1\+c on node3\. Install the same build/);
  assert.match(shown(NEW, OLD, OLD)!.text, /1\.1\.0\+b on node1; 1\.0\.0\+a on node2, node3\. .* can be downgraded/);
  assert.equal(shown(NEW, OLD, OLD)!.command, "muster node drain node2");
  assert.equal(shown(NEW, NEW, NEW)!.command, "muster cluster upgrade");
});

test("the raise names each role that has a container of release 0.5.0, with the command that converts it", () => {
  const driver = running(NEW, NEW, NEW);
  const privateProperties = { Image: `sha256:${"1".repeat(64)}`, CommandLine: "podman run %IMAGE%" };
  for (const group of ["my shop", "wiki"]) {
    driver.do({ verb: "group.create", name: group });
    driver.do({ verb: "resource.create", name: `${group} box`, group, type: "Generic Application", privateProperties });
  }
  assert.throws(() => core.checkedUpgrade(driver.state), {
    code: "MUSTER_UPGRADE_NOT_READY",
    message: /role 'my shop' has a container of release 0\.5\.0; role 'wiki' has/,
    next: /: muster role convert ['"]my shop['"] && muster role convert wiki$/,
  });
  for (const resource of ["my shop box", "wiki box"]) driver.do({ verb: "resource.delete", resource });
  assert.equal(core.checkedUpgrade(driver.state).checked?.level, LEVEL + 1);
});

test("the raise waits for a conversion, whose undo would bring the former container back", () => {
  const driver = running(NEW, NEW, NEW);
  driver.do({ verb: "group.create", name: "wiki" });
  const run = { verb: "procedure.begin", node: "node1", incarnation: 1 } as const;
  driver.do({ ...run, token: "a", activity: { name: "role convert", subject: "wiki" } });
  assert.throws(() => core.checkedUpgrade(driver.state), { message: /role 'wiki' is being converted/ });
  const [conversion] = core.runningOperations(driver.state);
  driver.do({ verb: "operation.finish", id: conversion!.id, status: "succeeded", result: "It is done." });
  driver.do({ ...run, token: "b", activity: { name: "role update", subject: "wiki" } });
  assert.equal(core.checkedUpgrade(driver.state).checked?.level, LEVEL + 1);
});

test("the raise waits until the backups of release 0.5.0 are recorded", async () => {
  const rig = new RecordsRig(1);
  rig.forgetRecords();
  report(rig.driver, NEW, NEW, NEW);
  assert.throws(() => core.checkedUpgrade(rig.state), { message: /in target 'nas' are not recorded yet/ });
  await rig.run("backup.compare");
  assert.equal(core.checkedUpgrade(rig.state).checked?.level, LEVEL + 1);
});

test("the level is raised only when every configured node is up and supports the next one", () => {
  assert.throws(() => core.checkedUpgrade(running(NEW, OLD, NEW).state), /node2 runs 1\.0\.0\+a, which supports level/);
  const driver = running(NEW, NEW, NEW);
  driver.down(3);
  report(driver, NEW, NEW);
  assert.throws(() => core.checkedUpgrade(driver.state), /: node3 is not up\.$/);
  // It may have come back with the old release.
  driver.up.add(3);
  driver.view({ inventories: false });
  report(driver, NEW, NEW);
  assert.throws(() => core.checkedUpgrade(driver.state), /: node3 is not up\.$/);
  report(driver, NEW, NEW, NEW);
  const command = core.checkedUpgrade(driver.state);
  assert.equal(core.dryRun(driver.state, command).error, null);
  assert.equal(levelOf(driver), LEVEL);
  const { events, effects } = driver.command(command);
  assert.deepEqual([events.map(({ code }) => code), effects, levelOf(driver)], [[1594], [], LEVEL + 1]);
  assert.equal(core.levelOfRows(core.durableRows(driver.state)), LEVEL + 1);
});

test("without a newer release, the command changes nothing", () => {
  const driver = running(OLD, OLD, OLD);
  assert.match(driver.command(core.checkedUpgrade(driver.state)).outcome!.note!, /^The functional level stays at/);
  assert.equal(levelOf(driver), LEVEL);
});

for (const [what, happen] of Object.entries<(driver: Driver) => unknown>({
  "a new view": (driver) => driver.view(),
  "a new node": (driver) => driver.do({ verb: "node.add", name: "node4" }),
}))
  test(`${what} between the check and the entry refuses it`, () => {
    const driver = running(NEW, NEW, NEW);
    const command = core.checkedUpgrade(driver.state);
    happen(driver);
    assert.equal(driver.command(command).outcome?.error?.code, "MUSTER_UPGRADE_NOT_READY");
    assert.equal(levelOf(driver), LEVEL);
  });
