import assert from "node:assert/strict";
import { test } from "node:test";
import { refusalOf } from "../../../src/core/index.ts";
import { Driver } from "./driver.ts";

const witnessOn = (Device: string) =>
  ({ verb: "quorum.set", witness: { kind: "disk", properties: { Device } } }) as const;

test("a disk is the witness or a cluster disk, never both", () => {
  const driver = Driver.started(2);
  const refusal = (command: Parameters<typeof refusalOf>[1]): string => refusalOf(driver.state, command)?.message ?? "";
  const add = { verb: "disk.add", name: "logs", id: "lun2", driver: "scsi" } as const;
  driver.do({ ...add, name: "data", id: "lun1" });
  assert.match(refusal(witnessOn("lun1")), /cluster disk 'data'/);
  driver.do(witnessOn("lun2"));
  assert.match(refusal(add), /disk of the witness/);
  assert.match(refusal({ verb: "resource.set", resource: "data", privateProperties: { DiskId: "lun2" } }), /witness/);
  driver.do({ verb: "quorum.set", witness: null });
  assert.equal(refusal(add), "");
});

test("the disk of the witness cannot hold a copy of a replicated disk", () => {
  const driver = Driver.started(2);
  const refusal = (command: Parameters<typeof refusalOf>[1]): string => refusalOf(driver.state, command)?.message ?? "";
  const create = { verb: "disk.create", name: "data", copies: ["node1:a", "node2:lun"], force: true } as const;
  driver.do(witnessOn("lun"));
  assert.match(refusal(create), /disk of the witness/);
  driver.do({ verb: "quorum.set", witness: null });
  driver.do(create);
  assert.match(refusal(witnessOn("lun")), /cluster disk 'data'/);
});
