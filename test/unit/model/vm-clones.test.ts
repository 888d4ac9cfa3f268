import assert from "node:assert/strict";
import { test } from "node:test";
import { keptValues, planClone, renewedSeed } from "../../../src/model/vms/clones.ts";
import { diskLine, vmSpecOf } from "../../../src/model/vms/spec.ts";

const original = vmSpecOf({
  Uuid: "00000000-0000-0000-0000-000000000001",
  MachineType: "pc-q35-7.2",
  StateDirectory: "/vms/a",
  Disks: [
    "disk0 source=/vms/a/disk0.raw slot=8 bus=sata",
    "disk1 source=rbd:p/a-disk1 slot=9 user=u",
    "seed source=/vms/a/seed.iso media=cdrom slot=10",
    "iso source=/isos/x.iso media=cdrom slot=11",
    "shared0 source=iscsi://10.0.0.1/t/0 slot=12",
  ],
  Networks: ["net0 bridge=br0 mac=52:54:00:00:00:01 slot=13 vlan=7"],
});
const chosen = { name: "b", uuid: "new", newMac: () => "mac", stateDirectory: "/vms/b", settings: {} };

test("a copy has its own disks and addresses, the same media, and no shared disk", () => {
  const { spec, copies } = planClone(original, { ...chosen, rbdPool: undefined });
  assert.deepEqual(spec.disks.map(diskLine), [
    "disk0 source=/vms/b/disk0.qcow2 format=qcow2 slot=8 bus=sata",
    "disk1 source=rbd:p/b-disk1 format=raw slot=9 user=u",
    "seed source=/vms/b/seed.iso format=raw media=cdrom slot=10",
    "iso source=/isos/x.iso format=raw media=cdrom slot=11",
  ]);
  assert.deepEqual([copies.length, spec.uuid, spec.networks], [3, "new", [{ ...original.networks[0], mac: "mac" }]]);
  assert.equal(planClone(original, { ...chosen, rbdPool: null }).spec.disks[1]!.source, "/vms/b/disk1.qcow2");
  assert.equal(planClone(original, { ...chosen, rbdPool: "q" }).spec.disks[0]!.source, "rbd:q/b-disk0");
  assert.throws(() => planClone(original, { ...chosen, stateDirectory: null, rbdPool: undefined }), /--volume/);
});

test("a copy keeps settings, but no locks and no record of files", () => {
  const values = { StopTimeout: 5, OfflineAction: 3, DiskLocks: ["n1-1"], CreatedFiles: ["/vms/a"] };
  assert.deepEqual(keptValues(values), { StopTimeout: 5 });
});

test("the seed of a copy is a new instance with the same keys", () => {
  const files = { "meta-data": '{"instance-id":"old","public-keys":["k"]}', "user-data": "u" };
  const { "meta-data": metaData, ...rest } = renewedSeed(files, "b", "new", "n");
  assert.deepEqual(JSON.parse(metaData), { "instance-id": "new", "local-hostname": "b", "public-keys": ["k"] });
  assert.deepEqual(rest, { "user-data": "u", "network-config": "n" });
  assert.throws(() => renewedSeed({}, "b", "new"), /did not write/);
});
