import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { LedgerChange } from "../../../src/model/disk-ledger.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { Driver } from "./driver.ts";

const COPIES = ["node1:a", "node2:b"];

/** Three nodes, and the role `db` online on node1 with a replicated disk whose second copy is not complete yet. */
function replicated() {
  const driver = Driver.started(3);
  driver.role("db", { online: false, preferred: ["node3", "node2"] });
  driver.do({ verb: "disk.create", name: "data", copies: COPIES });
  driver.do({ verb: "resource.move", resource: "data", group: "db" });
  const disk = () => core.replicatedDisks(driver.state)[0]!;
  const ask = (node: string, change: LedgerChange, lineage = 0): string | null => {
    const { outcome } = driver.command({ verb: "disk.ledger", id: disk().disk.id, node, lineage, change });
    driver.settle();
    return outcome!.error?.message ?? null;
  };
  const observe = (node: string, complete = COPIES, version = disk().ledger.version) =>
    ask(node, { kind: "observed", version, complete });
  for (const node of ["node1", "node2"]) ask(node, { kind: "initialized", version: 0 });
  driver.do({ verb: "group.online", group: "db" });
  ask("node1", { kind: "take", generation: 5 });
  const refusal = (command: Command): string => driver.command(command).outcome!.error?.message ?? "accepted";
  return { driver, disk, ask, observe, refusal, role: () => core.describeGroup(driver.state, "db") };
}

test("a role goes only to a node whose copy is complete, and reports that", () => {
  const { driver, observe, refusal, role } = replicated();
  assert.deepEqual([role().state, role().ownerNode], ["Online", "node1"]);
  assert.match(refusal({ verb: "group.move", group: "db", node: "node2" }), /no complete copy of disk 'data'/);
  assert.match(refusal({ verb: "group.move", group: "db", node: "node3" }), /no copy of disk 'data'/);
  assert.match(core.describeHealth(driver.state, null).broken[0]!.text, /one complete copy, on node1/);
  assert.deepEqual(core.whatIf(driver.state, [{ what: "nodeDown", node: "node1" }]).groups[0]!.ownerNode, null);
  observe("node1");
  assert.deepEqual(core.describeHealth(driver.state, null).broken, []);
  driver.do({ verb: "group.move", group: "db", node: "node2" });
  assert.equal(role().ownerNode, "node2");
});

test("an owner whose own copy has failed keeps the role until it restarts", () => {
  const { driver, observe, role } = replicated();
  observe("node1");
  observe("node1", ["node2:b"]);
  assert.deepEqual([role().state, role().ownerNode], ["Online", "node1"]);
  driver.do({ verb: "group.restart", group: "db" });
  assert.deepEqual([role().state, role().ownerNode], ["Online", "node2"]);
});

test("an observation from before a cut, or of the node that was struck, does not make a copy complete", () => {
  const { disk, ask, observe } = replicated();
  const { version } = disk().ledger;
  assert.equal(ask("node1", { kind: "alone" }), null);
  assert.match(observe("node1", COPIES, version)!, /changed meanwhile/);
  assert.match(observe("node2")!, /not known to be complete/);
  assert.match(ask("node2", { kind: "take", generation: 6 })!, /no copy that is known to be complete/);
  observe("node1");
  assert.match(ask("node2", { kind: "take", generation: 4 })!, /a newer start/);
  assert.equal(ask("node2", { kind: "take", generation: 6 }), null);
  assert.match(ask("node1", { kind: "alone" })!, /a newer start/);
});

test("after a forced start the role waits until the copies have connected, or one is chosen", () => {
  const { driver, ask, observe, role } = replicated();
  observe("node1");
  driver.do({ verb: "group.offline", group: "db" });
  assert.match(ask("node2", { kind: "take", generation: 6 }, 64)!, /no copy that is known/);
  ask("node2", { kind: "lineage" }, 64);
  driver.command({ verb: "group.online", group: "db" });
  driver.settle();
  assert.notEqual(role().state, "Online");
  assert.match(
    core
      .describeHealth(driver.state, null)
      .broken.map(({ text }) => text)
      .join(),
    /not known which copy/,
  );
  driver.do({ verb: "disk.choose", resource: "data", node: "node2" });
  assert.deepEqual([role().state, role().ownerNode], ["Online", "node2"]);
});

test("the newest start uses up the choice of a copy when it has promoted it", () => {
  const { disk, ask } = replicated();
  assert.match(ask("node1", { kind: "take", generation: 4, isPromoted: true })!, /a newer start/);
  assert.equal(disk().ledger.chosen, "node1:a");
  ask("node1", { kind: "take", generation: 5, isPromoted: true });
  assert.equal(disk().ledger.chosen, null);
});

test("no command gives up the only complete copy by accident", () => {
  const { driver, disk, refusal } = replicated();
  const resource = "data";
  assert.match(refusal({ verb: "disk.replace", resource, node: "node1", copy: "node3:c" }), /this one is needed/);
  assert.match(refusal({ verb: "disk.choose", resource, node: "node2" }), /add --force/);
  const set = (DiskCopies: string[]): Command => ({
    verb: "resource.set",
    resource,
    privateProperties: { DiskCopies },
  });
  assert.match(refusal(set(["node3:c", "node2:b"])), /no complete copy would be left/);
  assert.match(refusal(set(["node1:a", "node1:b"])), /two copies on two nodes/);
  assert.match(
    refusal({ verb: "disk.create", name: "more", copies: ["node1:a", "node3:c"] }),
    /holds a copy of 'data'/,
  );
  assert.match(refusal({ verb: "disk.verify", resource }), /one complete copy/);
  driver.do({ verb: "disk.replace", resource, node: "node2", copy: "NODE3:c" });
  assert.deepEqual(disk().copies, ["node1:a", "node3:c"]);
});

test("a synchronization is an operation that waits, finishes by itself, and cannot be cancelled", () => {
  const { driver, observe, refusal } = replicated();
  const follow = () => {
    for (const command of [...core.operationDuties(driver.state), ...core.operationDuties(driver.state)])
      driver.do(command);
    return core.describeOperations(driver.state).map(({ kind, status, waitsFor }) => `${kind} ${waitsFor ?? status}`);
  };
  assert.deepEqual(follow(), ["disk.sync running"]);
  assert.match(refusal({ verb: "operation.cancel", operation: "1" }), /cannot be cancelled/);
  observe("node1");
  driver.do({ verb: "disk.verify", resource: "data" });
  driver.do({ verb: "operation.cancel", operation: "2" });
  driver.do({ verb: "operation.finish", id: 2, status: "succeeded", result: "late" });
  driver.do({ verb: "disk.verify", resource: "data" });
  driver.down(2);
  observe("node1", ["node1:a"]);
  assert.deepEqual(follow(), ["disk.sync node2 is down", "disk.verify cancelled", "disk.verify failed"]);
});

test("only the newest finished operations are kept", () => {
  const { driver } = replicated();
  for (let id = 1; id <= 210; id++) {
    driver.do({ verb: "operation.begin", kind: "disk.check", resource: "data", node: "node1" });
    for (const command of core.operationDuties(driver.state))
      if (command.verb === "operation.finish") driver.do(command);
  }
  const all = core.describeOperations(driver.state);
  assert.deepEqual([all.length, all.at(-1)!.id, all.at(-1)!.status], [201, 210, "succeeded"]);
});

test("a copy is not initialized while DRBD calls the other one only Consistent", () => {
  const { driver, disk, ask } = replicated();
  driver.do({ verb: "disk.replace", resource: "data", node: "node2", copy: "node2:b" });
  const stepOf = (own: string, state: string) => {
    const rest = { connection: "WFConnection", role: "Secondary", peerRole: "Unknown", peerDisk: "DUnknown" };
    const status = { ...rest, disk: state, isSuspended: false };
    const peer = COPIES.find((copy) => copy !== own)!;
    return core.nextCopyStep({
      ledger: disk().ledger,
      lineage: 0,
      own,
      peer,
      status,
      isAsked: false,
      hasFailed: false,
      holdsCopy: false,
      wasDisconnected: true,
    });
  };
  assert.deepEqual([stepOf("node1:a", "Consistent"), stepOf("node2:b", "UpToDate")], [null, null]);
  const step = stepOf("node1:a", "UpToDate");
  assert.equal(step?.kind, "record");
  ask("node1", step.change);
  // The other copy may have failed since, and this one is not connected to it.
  assert.equal(stepOf("node2:b", "UpToDate"), null);
  assert.equal(stepOf("node2:b", "Outdated")?.kind, "initialize");
});
