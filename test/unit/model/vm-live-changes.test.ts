import assert from "node:assert/strict";
import { test } from "node:test";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { planChange } from "../../../src/model/roles/vm-edits.ts";
import type { VmEdit } from "../../../src/model/roles/vm-edits.ts";
import { hardwareValues, planVm } from "../../../src/model/roles/vm-plans.ts";
import { bootOrderOf, withLiveChanges, withLiveValues } from "../../../src/model/vms/live-changes.ts";
import { diskMoveLines, vmSpecOf } from "../../../src/model/vms/spec.ts";
import type { VmSpec } from "../../../src/model/vms/spec.ts";
import { readVlans } from "../../../src/model/vms/vlans.ts";

let macs = 16;
const newMac = (): string => `52:54:00:00:00:${(macs++).toString(16)}`;
const CHOSEN = {
  uuid: "0b635e92-83a5-4a82-9262-f43755de6485",
  machineType: "pc-q35-7.2",
  cpuModel: "Nehalem",
  stateDirectory: "/ClusterStorage/v/web",
  hasHotPlug: true,
  newMac,
} as const;
const INPUT = { name: "web", sizeBytes: 2 ** 30, bridges: ["br0"] };
const LINUX = planVm(INPUT, CHOSEN).spec;
const WINDOWS = planVm({ ...INPUT, os: "windows", iso: "/srv/setup.iso", vlan: 22 }, CHOSEN).spec;

const changed = (spec: VmSpec, edit: VmEdit): VmSpec => planChange("web", spec, edit, newMac).spec;
const isAtOnce = (spec: VmSpec, edit: VmEdit): boolean => {
  const configured = changed(spec, edit);
  return (
    String(Object.values(hardwareValues(withLiveChanges(spec, configured)))) ===
    String(Object.values(hardwareValues(configured)))
  );
};

test("a guest for Windows has hardware that needs no further driver, and each part can be chosen alone", () => {
  const { Disks, Networks, ...values } = hardwareValues(WINDOWS);
  assert.deepEqual(Disks, [
    "disk0 source=/ClusterStorage/v/web/disk0.qcow2 format=qcow2 slot=8 bus=sata",
    "iso source=/srv/setup.iso format=raw media=cdrom slot=9 bus=sata",
    "iso2 format=raw media=cdrom slot=10 bus=sata",
  ]);
  assert.match(String(Networks), / model=e1000e vlan=22$/);
  const wanted = { Memory: 4_096, Processors: 2, Firmware: "uefi", SecureBoot: 1, Tpm: 1, LocalClock: 1, HyperV: 1 };
  assert.deepEqual(values, { ...values, ...wanted });
  assert.deepEqual(vmSpecOf(hardwareValues(WINDOWS)), WINDOWS);
  const { spec, images } = planVm({ ...INPUT, os: "windows", hasTpm: false, diskBus: "virtio" }, CHOSEN);
  assert.deepEqual([spec.hasTpm, spec.hasSecureBoot, spec.disks], [undefined, true, [images[0]!.disk]]);
  assert.equal(planVm({ ...INPUT, hasSecureBoot: true }, CHOSEN).spec.firmware, "uefi");
  assert.throws(
    () => planVm({ ...INPUT, rbdPool: "p", hasTpm: true }, { ...CHOSEN, stateDirectory: null }),
    /tpm.*needs a directory/,
  );
  assert.throws(() => hardwareValues(changed(LINUX, { hasSecureBoot: true })), /needs --firmware uefi/);
});

test("new devices are of the machine's kind, and all can be changed to virtio", () => {
  const more = changed(WINDOWS, { addDiskBytes: 2 ** 30, addNetwork: "br1" });
  assert.deepEqual(
    [more.disks.at(-1)!.bus, more.networks[1]!.model, more.networks[1]!.vlan],
    ["sata", "e1000e", undefined],
  );
  const buses = (spec: VmSpec): string => spec.disks.map(({ bus = "virtio" }) => bus).join();
  assert.equal(buses(changed(WINDOWS, { addDiskBytes: 2 ** 30, diskBus: "virtio" })), "sata,sata,sata,virtio");
  assert.equal(buses(changed(WINDOWS, { disk: "disk0", diskBus: "virtio" })), "virtio,sata,sata");
  assert.doesNotMatch(JSON.stringify(changed(more, { diskBus: "virtio", adapterModel: "virtio" })), /sata|e1000e/);
  assert.throws(() => changed(more, { vlan: 30 }), /give one of net0, net1/);
  assert.throws(() => changed(more, { disk: "disk0", iso: "/srv/a.iso" }), /not a CD drive/);
  assert.throws(() => changed(more, { bootOrder: ["floppy"] }), /not from 'floppy'/);
});

test("a new disk does not get the name of one whose file was kept", () => {
  const { images } = planChange("web", LINUX, { addDiskBytes: 2 ** 30 }, newMac, ["disk1"]);
  assert.equal(images[0]!.disk.source, "/ClusterStorage/v/web/disk2.qcow2");
});

test("VLAN ids are checked and sorted", () => {
  assert.deepEqual(readVlans("trunk", "7", "20-29,10,5-5"), { vlan: 7, trunk: "5,10,20-29" });
  for (const trunk of ["0", "4095", "9-3", "1-2-3", "1,", "1;reboot"])
    assert.throws(() => readVlans("trunk", "", trunk), /trunk/);
  assert.deepEqual(Object.keys(changed(WINDOWS, { vlan: 0 }).networks[0]!).includes("vlan"), false);
});

test("a running guest gets only the changes that are safe for it", () => {
  const { hasHotPlug: _none, ...older } = LINUX;
  const cases: (readonly [VmSpec, VmEdit, boolean])[] = [
    [LINUX, { addDiskBytes: 2 ** 30, addNetwork: "br1", iso: "/srv/a.iso" }, true],
    [LINUX, { removeDisk: "disk0", removeNetwork: "net0", addNetwork: "br1" }, true],
    [WINDOWS, { disk: "iso2", iso: "/srv/drivers.iso", addNetwork: "br1" }, true],
    [WINDOWS, { addDiskBytes: 2 ** 30, diskBus: "virtio" }, true],
    [older, { bridge: "br1", vlan: 30 }, true],
    [older, { addNetwork: "br1" }, false],
    [WINDOWS, { addDiskBytes: 2 ** 30 }, false],
    [WINDOWS, { adapterModel: "virtio" }, false],
    // Its node has no claim for that storage.
    [LINUX, { attachDisk: "/mnt/nas/data.qcow2" }, false],
    // The slot is still that of the SATA drive.
    [WINDOWS, { removeDisk: "iso2", addNetwork: "br1" }, false],
  ];
  for (const [spec, edit, wanted] of cases) assert.equal(isAtOnce(spec, edit), wanted, JSON.stringify(edit));
  // The guest must not lose the disk that it runs from.
  assert.deepEqual(withLiveChanges(LINUX, changed(LINUX, { diskBus: "sata" })), LINUX);
});

test("a monitor that misses a change comes to the same hardware as the core", () => {
  const two = changed(LINUX, { addDiskBytes: 2 ** 30 });
  const removed = changed(two, { removeDisk: "disk0" });
  assert.deepEqual(withLiveChanges(withLiveChanges(two, removed), two), withLiveChanges(two, two));
});

test("another source counts as running only after a move to it", () => {
  const to = { ...LINUX.disks[0]!, source: "/ClusterStorage/w/web-disk0.qcow2" };
  const [before, after] = [hardwareValues(LINUX), hardwareValues({ ...LINUX, disks: [to] })];
  const moving: PropertyBag = { ...before, DiskMove: diskMoveLines({ id: "0123abcd", to, isCancelled: false }) };
  const running = [withLiveValues(before, after), withLiveValues(moving, before), withLiveValues(moving, after)];
  assert.deepEqual(
    running.map(({ Disks }) => Disks),
    [before["Disks"], before["Disks"], after["Disks"]],
  );
});

test("the boot order has the named devices, then disks, then drives", () => {
  const spec = changed(WINDOWS, { addDiskBytes: 2 ** 30 });
  assert.deepEqual(bootOrderOf(spec, ["iso2", "gone"]), ["iso2", "disk0", "disk1", "iso"]);
});
