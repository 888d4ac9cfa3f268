import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { LedgerChange } from "../../../src/model/disk-ledger.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { Driver } from "./driver.ts";

const COPIES = ["n1:a", "n2:b"];

/** Three nodes, and the role `db` online on n1 with a replicated disk whose second copy is not complete yet. */
function replicated() {
  const driver = Driver.started(3);
  driver.role("db", { online: false, preferred: ["n3", "n2"] });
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
  for (const node of ["n1", "n2"]) ask(node, { kind: "initialized", version: 0 });
  driver.do({ verb: "group.online", group: "db" });
  ask("n1", { kind: "take", generation: 5 });
  const refusal = (command: Command): string => driver.command(command).outcome!.error?.message ?? "accepted";
  return { driver, disk, ask, observe, refusal, role: () => core.describeGroup(driver.state, "db") };
}

test("a role goes only to a node whose copy is complete, and says so", () => {
  const { driver, observe, refusal, role } = replicated();
  assert.deepEqual([role().state, role().ownerNode], ["Online", "n1"]);
  assert.match(refusal({ verb: "group.move", group: "db", node: "n2" }), /no complete copy of disk 'data'/);
  assert.match(refusal({ verb: "group.move", group: "db", node: "n3" }), /no copy of disk 'data'/);
  assert.match(core.describeHealth(driver.state, null).broken[0]!.text, /one complete copy, on n1/);
  assert.deepEqual(core.whatIf(driver.state, [{ what: "nodeDown", node: "n1" }]).groups[0]!.ownerNode, null);
  observe("n1");
  assert.deepEqual(core.describeHealth(driver.state, null).broken, []);
  driver.do({ verb: "group.move", group: "db", node: "n2" });
  assert.equal(role().ownerNode, "n2");
});

test("an owner whose own copy has failed keeps the role until it restarts", () => {
  const { driver, observe, role } = replicated();
  observe("n1");
  observe("n1", ["n2:b"]);
  assert.deepEqual([role().state, role().ownerNode], ["Online", "n1"]);
  driver.do({ verb: "group.restart", group: "db" });
  assert.deepEqual([role().state, role().ownerNode], ["Online", "n2"]);
});

test("an observation from before a cut, or of the node that was struck, does not make a copy complete", () => {
  const { disk, ask, observe } = replicated();
  const { version } = disk().ledger;
  assert.equal(ask("n1", { kind: "alone" }), null);
  assert.match(observe("n1", COPIES, version)!, /changed meanwhile/);
  assert.match(observe("n2")!, /not known to be complete/);
  assert.match(ask("n2", { kind: "take", generation: 6 })!, /no copy that is known to be complete/);
  observe("n1");
  assert.match(ask("n2", { kind: "take", generation: 4 })!, /a newer start/);
  assert.equal(ask("n2", { kind: "take", generation: 6 }), null);
  assert.match(ask("n1", { kind: "alone" })!, /a newer start/);
});

test("after a forced start the role waits until the copies have connected, or one is chosen", () => {
  const { driver, ask, observe, role } = replicated();
  observe("n1");
  driver.do({ verb: "group.offline", group: "db" });
  assert.match(ask("n2", { kind: "take", generation: 6 }, 64)!, /no copy that is known/);
  ask("n2", { kind: "lineage" }, 64);
  driver.command({ verb: "group.online", group: "db" });
  driver.settle();
  assert.notEqual(role().state, "Online");
  assert.match(core.describeHealth(driver.state, null).broken.map(({ text }) => text).join(), /not known which copy/);
  driver.do({ verb: "disk.choose", resource: "data", node: "n2" });
  assert.deepEqual([role().state, role().ownerNode], ["Online", "n2"]);
});

test("no command gives up the only complete copy by accident", () => {
  const { driver, disk, refusal } = replicated();
  const resource = "data";
  assert.match(refusal({ verb: "disk.replace", resource, node: "n1", copy: "n3:c" }), /this one is needed/);
  assert.match(refusal({ verb: "disk.choose", resource, node: "n2" }), /add --force/);
  const set = (DiskCopies: string[]): Command => ({ verb: "resource.set", resource, privateProperties: { DiskCopies } });
  assert.match(refusal(set(["n3:c", "n2:b"])), /no complete copy would be left/);
  assert.match(refusal(set(["n1:a", "n1:b"])), /two copies on two nodes/);
  assert.match(refusal({ verb: "disk.create", name: "more", copies: ["n1:a", "n3:c"] }), /holds a copy of 'data'/);
  assert.match(refusal({ verb: "disk.verify", resource }), /one complete copy/);
  driver.do({ verb: "disk.replace", resource, node: "n2", copy: "N3:c" });
  assert.deepEqual(disk().copies, ["n1:a", "n3:c"]);
  assert.match(refusal({ verb: "disk.choose", resource, node: "n3", force: true }), /holds no data/);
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
  observe("n1");
  driver.do({ verb: "disk.verify", resource: "data" });
  driver.do({ verb: "operation.cancel", operation: "2" });
  driver.do({ verb: "operation.finish", id: 2, status: "succeeded", result: "late" });
  driver.do({ verb: "disk.verify", resource: "data" });
  driver.down(2);
  observe("n1", ["n1:a"]);
  assert.deepEqual(follow(), ["disk.sync n2 is down", "disk.verify cancelled", "disk.verify failed"]);
});

test("only the newest finished operations are kept", () => {
  const { driver } = replicated();
  for (let id = 1; id <= 210; id++) {
    driver.do({ verb: "operation.begin", kind: "disk.check", resource: "data", node: "n1" });
    for (const command of core.operationDuties(driver.state))
      if (command.verb === "operation.finish") driver.do(command);
  }
  const all = core.describeOperations(driver.state);
  assert.deepEqual([all.length, all.at(-1)!.id, all.at(-1)!.status], [201, 210, "succeeded"]);
});
