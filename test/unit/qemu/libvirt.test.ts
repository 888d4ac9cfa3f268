import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { planChange } from "../../../src/model/vm-edits.ts";
import { hardwareValues, planVm } from "../../../src/model/vm-plans.ts";
import { writeDomain } from "../../../src/qemu/libvirt-export.ts";
import { readDomain } from "../../../src/qemu/libvirt-import.ts";
import type { ImportedDomain } from "../../../src/qemu/libvirt-import.ts";

/** domain.xml is what `virsh dumpxml` of libvirt 9.0 printed, with its test driver. */

const XML = readFileSync(new URL("domain.xml", import.meta.url), "utf8");
const CHOICES = { uuid: "0b635e92-83a5-4a82-9262-f43755de6485", newMac: () => "52:54:00:00:00:01" };
const readWith = (old: string, other: string) => {
  assert.ok(XML.includes(old), old);
  return readDomain(XML.replace(old, other), CHOICES);
};
const notesOf = ({ losses, changes }: ImportedDomain): string[] => [...losses.map(({ text }) => text), ...changes];

const DISK = "<disk type='file'><source file='/a'/><target dev='vda' bus='virtio'/></disk>";
const cd = (file: string, more = ""): string =>
  `<disk type='file' device='cdrom'><source file='${file}'/><target dev='sda' bus='sata'/>${more}</disk>`;
const adapter = (more: string): string =>
  `<interface type='bridge'><source bridge='br0'/><model type='virtio'/>${more}</interface>`;
const small = (devices: string, os = ""): ImportedDomain =>
  readDomain(`<domain type='kvm'><name>a</name><os>${os}</os><devices>${DISK}${devices}</devices></domain>`, CHOICES);

test("what harms the guest is a loss of its kind, with a line for each device", () => {
  const card = "<hostdev mode='subsystem' type='pci'/>";
  const cdFirst = "<boot dev='cdrom'/><boot dev='hd'/>";
  for (const [kinds, pattern, devices, os] of [
    ["isolation", /untagged network/, adapter("<vlan><tag id='22'/></vlan>")],
    ["isolation", /rules no longer apply/, adapter("<filterref filter='web-only'/>")],
    ["isolation", /is connected/, adapter("<link state='down'/>")],
    ["keys", /recovery key/, "<tpm model='tpm-crb'/>"],
    ["keys", /Secure Boot/, "", "<loader type='pflash' secure='yes'>/code</loader>"],
    ["devices devices devices devices", /hostdev\[4\]/, card.repeat(4)],
    [
      "devices",
      /52:54:00:00:00:07.*type='bridge'/,
      "<interface type='network'><mac address='52:54:00:00:00:07'/></interface>",
    ],
    ["devices", /new names/, adapter("<address type='pci' bus='0x01' slot='0x00'/>")],
    ["devices", /restarts the guest/, "<watchdog model='i6300esb' action='none'/>"],
    ["boot", /from 'hd' instead of 'cdrom'/, cd("/live.iso"), cdFirst],
    ["boot", /instead of 'cdrom'/, cd("/live.iso", "<boot order='1'/>")],
    ["boot", /instead of 'network'/, adapter(""), "<boot dev='network'/><boot dev='hd'/>"],
    ["", /CD drive on virtio-scsi instead of sata/, cd("/tools.iso"), "<boot dev='hd'/><boot dev='cdrom'/>"],
    [
      "",
      /disks in boot order \(vdb, /,
      "<disk type='file'><source file='/b'/><target dev='vdb' bus='virtio'/><boot order='1'/></disk>",
    ],
    ["", /disk\[sda\]/, cd(""), cdFirst],
    ["", /sound/, `<sound/><graphics/><watchdog model='itco' action='reset'/>${adapter("<link state='up'/>")}`],
  ] as const) {
    const domain = small(devices, os);
    assert.equal(domain.losses.map(({ kind }) => kind).join(" "), kinds, devices);
    assert.match(notesOf(domain).join("\n"), pattern);
    assert.equal(new Set(notesOf(domain)).size, notesOf(domain).length);
  }
});

test("the file with the UEFI variables is found in both spellings", () => {
  for (const nvram of ["<nvram>/v.fd</nvram>", "<nvram type='file'><source file='/v.fd'/></nvram>"])
    assert.equal(small("", `<loader type='pflash'>/code</loader>${nvram}`).variables, "/v.fd");
});

test("a domain keeps its identity, and its disks in boot order", () => {
  const { name, spec } = readDomain(XML, { ...CHOICES, uuid: "" });
  const values = hardwareValues({ ...spec, machineType: "pc-q35-7.2", stateDirectory: "/srv" });
  assert.deepEqual(
    [name, spec.machineType, spec.memoryMib, spec.processors, spec.cpuModel, spec.firmware],
    ["shop", "q35", 2_048, 2, "Nehalem,+aes", "uefi"],
  );
  assert.ok(XML.includes(`<uuid>${spec.uuid}<`) && XML.includes(`address='${spec.networks[0]!.mac}'`));
  assert.deepEqual(values["Disks"], [
    "disk0 source=rbd:pool/shop-data format=raw slot=8 user=libvirt",
    "disk1 source=/ClusterStorage/vms/shop.qcow2 format=qcow2 slot=9",
  ]);
});

test("everything that is dropped or changed is named, also elements that Muster has never heard of", () => {
  const notes = notesOf(readWith("<devices>", "<devices><constructor kind='new'/>")).join("\n");
  const lost = [
    "sdb becomes virtio",
    "<description",
    "<currentMemory",
    "/vmport",
    "/topology",
    "/timer",
    "[vda]/iotune",
  ];
  const devices = ["cache='writeback'", "type='network'", "/sound", "/hostdev", "/constructor kind='new'> is dropped"];
  for (const part of [...lost, ...devices]) assert.ok(notes.includes(part), part);
  assert.doesNotMatch(notes, /acpi|controller|serial|channel|rng|uuid/);
});

test("a domain that runs, or whose data would be at risk, is refused", () => {
  const disk = "<target dev='vda' bus='virtio'/>";
  assert.throws(() => readWith("<domain ", "<domain id='3' "), /running domain/);
  assert.throws(() => readWith("<name>shop", "<name>../shop"), /without a slash/);
  assert.throws(() => readWith("type='qcow2'", "type='vmdk'"), /vda has a format other than/);
  assert.throws(() => readWith(disk, `${disk}<readonly/>`), /vda is read-only/);
  assert.throws(() => readWith(disk, `${disk}<encryption format='luks'/>`), /vda is encrypted/);
  assert.throws(() => readWith(disk, `${disk}<backingStore><source file='/a'/></backingStore>`), /backing file/);
  assert.throws(() => readDomain("<network/>", CHOICES), /not <domain>/);
});

test("an exported machine is imported with the same hardware", () => {
  const input = {
    name: "web",
    sizeBytes: 2 ** 30,
    disks: ["rbd:p/data"],
    cephUser: "u",
    cephConf: "/c",
    bridges: ["br0"],
  };
  const boot = { kernel: "/boot/k", initrd: "/boot/i", kernelArguments: 'a="<&>"' };
  const chosen = { ...CHOICES, machineType: "pc-q35-7.2", cpuModel: "Nehalem,+aes,-vme", stateDirectory: "/srv/web" };
  const { spec } = planChange(
    "web",
    planVm({ ...input, ...boot }, chosen).spec,
    { addDiskBytes: 2 ** 30 },
    CHOICES.newMac,
  );
  assert.deepEqual(readDomain(writeDomain("web", spec), CHOICES).spec, { ...spec, stateDirectory: null });
});

test("numbers are whole, advice is quoted, and the notes are few and printable", () => {
  assert.throws(() => readWith(">2</vcpu>", ">many</vcpu>"), /<vcpu> is not a number/);
  assert.throws(() => readWith("<name>shop", "<name>sh&#155;op"), /control character/);
  assert.throws(() => readWith("<devices>", `<devices>${"<a/>".repeat(300)}`), /more than 200 of its parts/);
  const running = XML.replace("<domain ", "<domain id='3' ").replace("<name>shop", "<name>a;b");
  assert.throws(() => readDomain(running, CHOICES), /virsh shutdown 'a;b'/);
  const notCarried = notesOf(readWith("<devices>", `<devices><a b='&#10;${"c".repeat(5_000)}'/>`));
  assert.ok(notCarried.every((note) => note.length <= 1_000 && !note.includes("\n")));
});
