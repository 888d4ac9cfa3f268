import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { EventCatalogue } from "../../../src/model/events.ts";
import type { ReportedStatus } from "../../../src/model/inputs.ts";
import { Driver } from "./driver.ts";

/** A full disk, and a file system with errors. */

const ERRORS = "its file system has recorded errors";
const full = (kind: "diskFull" | "diskAlmostFull") => ({ conditions: [{ kind, text: "/srv/data is 98 % full" }] });

/** The role `db` on node1, with a program that needs the disk `data` and one that does not. */
function withDisk() {
  const driver = Driver.started(3);
  driver.role("db", { online: false, preferred: ["node1"] });
  driver.program("other", "db");
  driver.do({ verb: "disk.add", name: "data", id: "lun", driver: "scsi", uuid: "1" });
  driver.do({ verb: "resource.move", resource: "data", group: "db" });
  driver.do({ verb: "resource.depend", resource: "db-program", dependency: "[data]" });
  driver.do({ verb: "group.online", group: "db" });
  const role = () => core.describeGroup(driver.state, "db");
  const report = (status: ReportedStatus) => {
    const { id: resource } = core.describeResource(driver.state, "data");
    const level = { resource, generation: role().generation, effect: null, reason: "", processId: null };
    driver.step({ kind: "report", from: driver.member(1), state: "online", ...level, status });
    driver.settle();
  };
  const failsOften = (resource: string): void => {
    for (let count = 0; count < 6 && role().ownerNode === "node1"; count++) {
      if (core.describeResource(driver.state, resource).state === "Online") driver.fails(resource);
      driver.settle();
      driver.wait(600);
      driver.settle();
    }
  };
  return { driver, role, report, failsOften, problems: () => core.describeHealth(driver.state, null).broken };
}

test("a role whose disk is full does not fail over, shows the disk, and starts again when there is space", () => {
  const { role, report, failsOften, problems, driver } = withDisk();
  report(full("diskFull"));
  failsOften("db-program");
  if (driver.resourceState("db-program").startsWith("Online")) driver.fails("db-program");
  assert.equal(role().ownerNode, "node1");
  assert.match(role().reason.text, /It starts again when disk 'data' is no longer full/);
  assert.ok(problems().some(({ text }) => text === "'data' of role db: /srv/data is 98 % full."));
  report({ conditions: [] });
  assert.deepEqual([role().state, role().ownerNode, problems()], ["Online", "node1", []]);
});

test("a disk with much space left, or one that the failed resource does not need, prevents no failover", () => {
  for (const [kind, resource] of [
    ["diskAlmostFull", "db-program"],
    ["diskFull", "other"],
  ] as const) {
    const { role, report, failsOften } = withDisk();
    report(full(kind));
    failsOften(resource);
    assert.notEqual(role().ownerNode, "node1");
  }
});

test("recorded errors are one event each way", () => {
  const { driver } = withDisk();
  const { id } = core.describeResource(driver.state, "data");
  const codes = ["", ERRORS, ERRORS, "", ""].flatMap((text) =>
    driver.command({ verb: "core.record", memos: [[id, text]] }).events.map(({ code }) => code),
  );
  assert.deepEqual(codes, [EventCatalogue.FileSystemDamaged.code, EventCatalogue.FileSystemClean.code]);
});

test("recorded errors make every node unready, and are shown until the repair, also when the role is offline", () => {
  const { driver, role, report, problems } = withDisk();
  const afterLoss = () => core.whatIf(driver.state, [{ what: "nodeDown", node: "node1" }]).groups[0]!.after;
  assert.equal(afterLoss(), "Online");
  report({ memo: ERRORS });
  assert.equal(afterLoss(), "Failed");
  assert.ok(core.describeReadiness(driver.state).every((node) => node.problems[0]?.text.includes(ERRORS)));
  const { outcome } = driver.command({ verb: "group.move", group: "db", node: "node2" });
  assert.match(outcome!.error!.message, /recorded errors. Run: muster disk repair data/);
  assert.deepEqual([role().state, role().conditions![0]!.kind], ["Online", "fileSystemDamaged"]);
  driver.do({ verb: "resource.set", resource: "data", privateProperties: { DiskRunChkDsk: 2 } });
  assert.equal(afterLoss(), "Online");
  driver.do({ verb: "group.offline", group: "db" });
  assert.deepEqual(
    problems().map(({ command }) => command),
    ["muster disk repair data"],
  );
});
