import assert from "node:assert/strict";
import { test } from "node:test";
import type { SeenDisk } from "../../../src/model/storage/disks.ts";
import { refuseWitnessDisk } from "../../../src/service/admission/witness-disk.ts";
import type { Rpc } from "../../../src/service/peers/rpc.ts";
import { Driver } from "../core/driver.ts";

const DISK = { id: "lun", device: "/dev/sdb", sizeBytes: 1e8, drivers: ["scsi"], content: { kind: "empty" } } as const;

/** @param initiators by node; the others do not answer */
function admit(initiators: Readonly<Record<string, string>>): Promise<void> {
  const ask = async (node: string): Promise<SeenDisk[] | null> =>
    node in initiators ? [{ ...DISK, initiators: [initiators[node]!], problem: null }] : null;
  const witness = { kind: "disk", properties: { Device: DISK.id } } as const;
  return refuseWitnessDisk(Driver.started(3).state, { ask } as Pick<Rpc, "ask">, { verb: "quorum.set", witness });
}

test("the service refuses a disk witness that two nodes reach under one initiator name", async () => {
  await assert.rejects(admit({ node1: "iqn.a", node2: "iqn.a" }), /node1 and node2 have the same iSCSI initiator name/);
  await admit({ node1: "iqn.a", node2: "iqn.b" });
});
