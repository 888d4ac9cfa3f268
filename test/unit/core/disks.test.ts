import assert from "node:assert/strict";
import { test } from "node:test";
import { diskRecord } from "../../../src/core/state/disks.ts";
import { Driver } from "./driver.ts";

test("the consent to take a disk over ends after its start, also if the first request for that is lost", () => {
  const driver = Driver.started(1);
  driver.do({ verb: "disk.add", name: "data", id: "lun", driver: "scsi" });
  driver.do({ verb: "disk.consent", resource: "data", takeOver: true });
  driver.sends = false;
  const { resource, generation, id } = driver.do({ verb: "resource.online", resource: "data" }).effects[0]!;
  driver.settle();
  assert.equal(diskRecord(driver.state, "lun").consent.takeOver, true);
  driver.sends = true;
  driver.view({ inventories: false });
  driver.inventory(1, [{ resource: resource.id, generation, state: "online", effect: id, processId: null }]);
  assert.deepEqual(diskRecord(driver.state, "lun").consent, {});
});
