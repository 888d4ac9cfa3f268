import assert from "node:assert/strict";
import { test } from "node:test";
import { configuredWitness, ONLY } from "../../../src/core/index.ts";
import type { ClusterBackup } from "../../../src/model/cluster-backup.ts";
import { witnessCopy } from "../../../src/service/witness-copy.ts";
import { Driver } from "../core/driver.ts";
import { ControllerBench } from "./controller-bench.ts";

const witness = { kind: "disk", properties: { Device: "lun" } } as const;

test("the copy on the witness follows changes, is not written without one, and a failure is reported", async () => {
  const driver = Driver.started(2);
  const copies: ClusterBackup[] = [];
  let fails = false;
  const controller = witnessCopy({
    lineage: () => 0,
    write: async (_disk, backup) => (fails ? Promise.reject(new Error("no path")) : void copies.push(backup)),
  });
  const copy = new ControllerBench([controller], driver);
  const later = async (): Promise<number> => {
    await copy.after(10_000);
    return copies.length;
  };
  driver.do({ verb: "quorum.set", witness });
  assert.equal(await later(), 0, "the disk is not labelled before the witness is online");
  const from = driver.state.tables.view.get(ONLY)!.members[0]!;
  driver.step({ kind: "witness", from, witness: configuredWitness(driver.state)!.id, state: "online", reason: "" });
  assert.deepEqual([await later(), await later()], [1, 1]);
  driver.do({ verb: "group.create", name: "web" });
  fails = true;
  await later();
  assert.match(copy.findings()[0]!.text, /out of date: no path/);
  fails = false;
  assert.deepEqual([await later(), copy.findings()], [2, []]);
  assert.deepEqual(Object.keys(copies[1]!.document.roles!), ["web"]);
  driver.do({ verb: "update.set", properties: { Schedule: "0 3 * * *" } });
  assert.equal(await later(), 3, "every table that a backup reads counts");
  for (const name of ["shop", "web"]) driver.do({ verb: "group.set", group: name === "web" ? "shop" : "web", name });
  assert.equal(await later(), 3, "the same backup is not written again");
});
