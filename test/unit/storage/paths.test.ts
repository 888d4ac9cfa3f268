import assert from "node:assert/strict";
import { test } from "node:test";
import { judgePath } from "../../../src/drivers/storage/disks/scsi/paths.ts";

const STATUS = "0 655360 multipath 2 0 0 0 2 1 A 0 1 2 8:16 A 0 0 1 E 0 1 2 8:160 F 1 0 1 \n";

function judged(number: string, state: string, status = STATUS): [boolean, string] {
  const path = judgePath({ name: "sdb", number, state }, status);
  assert.equal(path.device, "/dev/sdb");
  return [path.isUsable, path.state];
}

test("a path is usable if its device runs and multipath has not failed it", () => {
  assert.deepEqual(judged("8:16", "running"), [true, "active"]);
  assert.deepEqual(judged("8:16", "live"), [true, "active"]);
  assert.deepEqual(judged("8:160", "running"), [false, "failed"]);
  assert.deepEqual(judged("8:16", "transport-offline"), [false, "transport-offline"]);
});

test("without the status of the map, the device speaks for itself", () => {
  assert.deepEqual(judged("8:16", "running", ""), [true, "running"]);
  assert.deepEqual(judged("8:16", "", ""), [false, "unknown"]);
});
