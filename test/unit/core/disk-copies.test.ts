import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { Command } from "../../../src/model/inputs.ts";
import type { CopyReport, LedgerChange } from "../../../src/model/storage/disk-ledger.ts";
import { Verifications } from "../../../src/service/operations/verifications.ts";
import type { Pace } from "../../../src/service/storage/verification.ts";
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
  assert.match(refusal({ verb: "disk.verify", resource }), /node2 is partly copied/);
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
  assert.deepEqual(follow(), ["disk.sync node2 is down", "disk.verify cancelled", "disk.verify node2 is down"]);
});

for (const [why, command] of [
  ["role 'web' is starting", { verb: "group.online", group: "web", node: "node2" }],
  ["role 'db' is moving", { verb: "group.move", group: "db", node: "node2" }],
  ["node1 is being drained", { verb: "node.pause", node: "node1", drain: true }],
] as const)
  test(`a comparison yields while ${why}, is reported if that lasts, and continues after a calm`, () => {
    const { driver, observe } = replicated();
    observe("node1");
    driver.role("web", { online: false });
    driver.do({ verb: "disk.verify", resource: "data" });
    let pace: Pace | undefined;
    const verifications = new Verifications({
      nodeName: "node1",
      verify: (_names, _signal, given) => new Promise(() => (pace = given)),
    });
    const waitsAt = (seconds: number): boolean => {
      verifications.follow(
        {
          state: driver.state,
          nowMs: 1_000 * seconds,
          send: async () => true,
          start: (_key, work) => Boolean(work(new AbortController().signal)),
        },
        core.runningDiskOperations(driver.state),
      );
      return pace!.mustWait();
    };
    assert.deepEqual([waitsAt(1), waitsAt(100)], [true, false]);
    driver.command(command);
    assert.equal(core.describeOperations(driver.state)[0]!.waitsFor, why);
    assert.deepEqual([waitsAt(101), verifications.findings(), waitsAt(30_000)], [true, [], true]);
    assert.match(verifications.findings()[0]!.text, new RegExp(why));
    driver.settle();
    assert.deepEqual([waitsAt(30_001), waitsAt(30_100)], [true, false]);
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
      owner: null,
      status,
      isAsked: false,
      hasFailed: false,
      holdsCopy: false,
      wasDisconnected: true,
      arePromotionsLogged: true,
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

/** As {@link replicated}, with the reports that nodes send about their own copies. */
function reporting() {
  const site = replicated();
  const report = (node: string, seen: Partial<CopyReport>, version = site.disk().ledger.version) =>
    site.ask(node, { kind: "report", version, content: "whole", percent: null, fault: null, ...seen });
  const copies = () => core.describeDisks(site.driver.state)[0]!.copies;
  const choose = (node: string, force: boolean) => site.refusal({ verb: "disk.choose", resource: "data", node, force });
  return { ...site, report, choose, copies, states: () => copies().map(({ state }) => state) };
}

test("a copy that was never complete cannot be chosen, also not by force or after a forced start", () => {
  const { driver, ask, observe, report, choose } = reporting();
  assert.match(choose("node2", true), /node2 has never been complete/);
  observe("node1");
  driver.do({ verb: "disk.replace", resource: "data", node: "node2", copy: "node2:new" });
  // DRBD still has the old device.
  report("node2", { content: "whole" });
  assert.match(choose("node2", true), /node2 has never been complete/);
  ask("node2", { kind: "lineage" }, 64);
  assert.match(choose("node2", true), /node2 has never been complete/);
  assert.equal(choose("node1", false), "accepted");
});

test("a copy that is rebuilt on its device can be chosen until it is erased", () => {
  for (const isErased of [false, true]) {
    const { driver, disk, ask, observe, report, choose } = reporting();
    observe("node1");
    driver.do({ verb: "disk.replace", resource: "data", node: "node2", copy: "node2:b" });
    const { version } = disk().ledger;
    if (isErased) ask("node2", { kind: "initialized", version });
    report("node2", { content: "whole" }, version);
    assert.match(choose("node2", true), isErased ? /never been complete/ : /^accepted$/);
  }
});

test("use-copy names what is lost with an outdated copy, and what is wrong with an interrupted one", () => {
  const { driver, disk, ask, observe, report, choose } = reporting();
  observe("node1");
  ask("node1", { kind: "alone" });
  assert.match(choose("node2", false), /Writes after \d{4}-\S+ [\d:]+ UTC are lost.*add --force/);
  const command = { verb: "disk.choose", resource: "data", node: "node2", force: true } as const;
  assert.match(core.whatIf(driver.state, [{ what: "command", command }]).notes.join(), /Writes after .* are lost/);
  report("node2", { content: "partial", percent: 40 });
  assert.match(choose("node2", false), /interrupted at 40 %.*old and new blocks.*add --force/);
  assert.equal(choose("node2", true), "accepted");
  assert.equal(disk().ledger.isChosenAsIntact, false);
  assert.equal(choose("node1", true), "accepted");
  assert.equal(disk().ledger.isChosenAsIntact, true);
});

test("each state of a copy has its own name, which status and why show too", () => {
  const { driver, ask, observe, report, copies, states } = reporting();
  const expect = (state: string, text: RegExp): void => {
    assert.deepEqual(states(), ["Complete", state]);
    assert.match(copies()[1]!.text, text);
    const lines = core.describeHealth(driver.state, null).broken.map((line) => line.text);
    for (const view of [lines.join(), JSON.stringify(core.explainRole(driver.state, "db"))])
      assert.ok(view.includes(`The copy on node2 ${copies()[1]!.text}.`), view);
  };
  report("node2", { content: "partial", percent: 1 });
  expect("PartlyCopied", /^is partly copied \(1 %\), and has never been complete$/);
  observe("node1");
  assert.deepEqual(states(), ["Complete", "Complete"]);
  ask("node1", { kind: "alone" });
  expect("Outdated", /^is outdated \(complete until .* UTC\)$/);
  report("node1", { fault: "disconnected" });
  expect("LinkDown", /outdated.*link is down/);
  report("node1", { fault: "refused" });
  expect("Refused", /DRBD refuses/);
  report("node2", { content: null, fault: "failed" });
  expect("DeviceFailed", /device has failed/);
  driver.down(2);
  expect("NodeDown", /node2 is down/);
});

test("two complete copies without a link are reported", () => {
  const { driver, observe, report, states } = reporting();
  observe("node1");
  report("node2", { fault: "disconnected" });
  assert.deepEqual(states(), ["LinkDown", "LinkDown"]);
  assert.match(core.describeHealth(driver.state, null).broken[0]!.text, /two complete copies.*link is down/);
});

test("disk replace does not overwrite a copy that may have the only real data", () => {
  const { observe, ask, report, refusal } = reporting();
  const replace = (copy: string, force: boolean) =>
    refusal({ verb: "disk.replace", resource: "data", node: "node2", copy, force });
  observe("node1");
  report("node1", { content: null, fault: "failed" });
  assert.match(replace("node2:b", true), /node1, .*device has failed.*this one is needed/);
  ask("node1", { kind: "alone" });
  report("node1", { fault: "splitBrain" });
  assert.match(replace("node2:b", false), /may have data that the other lacks.*add --force/);
  report("node1", { fault: "refused" });
  assert.match(replace("node2:b", true), /may have data that the other lacks.*another device/);
  assert.equal(replace("node2:new", false), "accepted");
});
