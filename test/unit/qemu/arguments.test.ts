import assert from "node:assert/strict";
import { test } from "node:test";
import { qemuArguments } from "../../../src/drivers/qemu/arguments.ts";
import type { Launch } from "../../../src/drivers/qemu/arguments.ts";
import { tapName } from "../../../src/drivers/qemu/devices.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { bootOrderOf } from "../../../src/model/vms/live-changes.ts";
import { vmSpecOf } from "../../../src/model/vms/spec.ts";

const BASE = { Uuid: "11111111-2222-4333-8444-555555555555", MachineType: "pc-q35-7.2" };
const LAUNCH: Omit<Launch, "bootOrder"> = {
  name: "web",
  version: "7.2.22",
  hasKvm: false,
  user: { userId: 990, groupId: 991 },
  fileOf: (path) => ({
    path: `/pinned${path}`,
    isDevice: false,
    checksCaller: false,
    isDirect: path.endsWith(".qcow2"),
  }),
  incoming: null,
};
const DISKS = [
  "setup source=/srv/setup.iso media=cdrom slot=10",
  "'disk0' 'source=/srv/a,b c.qcow2' format=qcow2 slot=16",
  "data source=rbd:pool/data user=guests slot=8",
  "shared source=iscsi://10.0.0.5:3260/iqn.2026-01.example:disks/2 slot=29",
];

function argumentsOf(values: PropertyBag, launch: Partial<Launch> = {}): string[] {
  const spec = vmSpecOf({ ...BASE, ...values });
  return qemuArguments(spec, { ...LAUNCH, bootOrder: bootOrderOf(spec, []), ...launch });
}

/** The values of all options of one name. */
function optionsOf(name: string, values: PropertyBag, launch: Partial<Launch> = {}): string[] {
  const args = argumentsOf(values, launch);
  return args.filter((_word, at) => args[at - 1] === name);
}

function objectsOf(...options: Parameters<typeof optionsOf>): Record<string, unknown>[] {
  return optionsOf(...options).flatMap((text) => (text.startsWith("{") ? [JSON.parse(text)] : []));
}

test("the fixed devices never change, because running and saved guests depend on them", () => {
  assert.deepEqual(optionsOf("-device", {}), [
    "VGA,addr=2",
    "virtio-serial-pci,addr=3",
    "virtserialport,id=agent.port,nr=1,chardev=agent,name=org.qemu.guest_agent.0",
    "i6300esb,addr=4",
    "virtio-rng-pci,addr=5",
    "qemu-xhci,addr=6",
    "usb-tablet",
    "pvpanic",
  ]);
});

test("the guest sees the same hardware on every node", () => {
  const other = { version: "10.0.2", incoming: "defer" };
  for (const name of ["-device", "-machine", "-cpu", "-smp", "-m"])
    assert.deepEqual(optionsOf(name, { Disks: DISKS }, other), optionsOf(name, { Disks: DISKS }));
});

test("an emulated guest's memory is no multiple of 256 KiB, with which a migration can lose writes", () => {
  assert.deepEqual(optionsOf("-m", { Memory: 1_024 }, { hasKvm: true }), ["1048576k"]);
  assert.deepEqual(optionsOf("-m", { Memory: 1_024 }, { hasKvm: false }), ["1048584k"]);
});

test("disks keep their slots, and the guest boots from a cdrom last", () => {
  const devices = objectsOf("-device", { Disks: DISKS });
  assert.deepEqual(
    devices.flatMap(({ addr }) => addr ?? []),
    ["a", "10", "8", "1d"],
  );
  assert.deepEqual(
    devices
      .filter(({ drive }) => drive)
      .map(({ drive, driver, bootindex, werror }) => [drive, driver, bootindex, werror]),
    [
      ["setup", "scsi-cd", 4, undefined],
      ["disk0", "virtio-blk-pci", 1, "stop"],
      ["data", "virtio-blk-pci", 2, "stop"],
      ["shared", "scsi-block", 3, "report"],
    ],
  );
});

test("each disk is a node with its name and its declared format", () => {
  const [setup, disk, data, shared] = objectsOf("-blockdev", { Disks: DISKS });
  const file = (filename: string, direct: boolean): object => ({
    driver: "file",
    filename: `/pinned${filename}`,
    cache: { direct },
  });
  assert.deepEqual(setup, {
    "node-name": "setup",
    driver: "raw",
    file: file("/srv/setup.iso", false),
    "read-only": true,
  });
  assert.deepEqual([disk!["driver"], disk!["file"]], ["qcow2", file("/srv/a,b c.qcow2", true)]);
  assert.deepEqual(data!["file"], {
    driver: "rbd",
    pool: "pool",
    image: "data",
    user: "guests",
    cache: { direct: true },
  });
  assert.deepEqual(
    ["portal", "target", "lun", "initiator-name"].map((key) => shared![key]),
    ["10.0.0.5:3260", "iqn.2026-01.example:disks", 2, `iqn.2008-11.org.linux-kvm:${BASE.Uuid}`],
  );
});

test("QEMU opens only pinned files, and never the backing file of an image", () => {
  const boot = { Kernel: "/srv/kernel", Initrd: "/srv/initrd", Firmware: "uefi", StateDirectory: "/srv/web" };
  const values = { ...boot, Disks: [...DISKS, "ceph source=rbd:pool/image format=qcow2 slot=9"] };
  const text = argumentsOf(values).join(" ");
  assert.deepEqual([text.match(/\/srv\//g)!.length, text.match(/\/pinned\/srv\//g)!.length], [5, 5]);
  const images = objectsOf("-blockdev", values).filter(({ driver }) => driver === "qcow2");
  assert.deepEqual(
    images.map(({ backing }) => backing),
    [null, null],
  );
});

test("QEMU gives up root with the option that its version has", () => {
  assert.deepEqual(optionsOf("-runas", {}, { version: "9.0.4" }), ["990:991"]);
  for (const version of ["9.1.0", "10.0.2"])
    assert.deepEqual(optionsOf("-run-with", {}, { version }), ["user=990:991"]);
});

test("a role's name cannot add options", () => {
  assert.deepEqual(optionsOf("-name", {}, { name: "a,process=b" }), ["guest=a,,process=b"]);
});

test("a tap's name fits the kernel's limit, and differs between machines", () => {
  const Networks = ["net0 bridge=br0 mac=52:54:00:00:00:01 slot=29"];
  const names = [BASE.Uuid, BASE.Uuid.replace(/5$/, "6")]
    .map((Uuid) => vmSpecOf({ ...BASE, Uuid, Networks }))
    .map((spec) => tapName(spec, spec.networks[0]!));
  assert.notEqual(names[0], names[1]);
  assert.ok(names.every((name) => name.length <= 15));
});

test("a malformed source is refused with the property's name", () => {
  for (const source of ["rbd:pool", "iscsi://host/target"])
    assert.throws(() => vmSpecOf({ ...BASE, Disks: [`disk0 source=${source} slot=8`] }), /Disks/);
});
