import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { writeDomain } from "../../../src/drivers/qemu/libvirt-export.ts";
import { bridgeOfNetwork } from "../../../src/drivers/qemu/libvirt-host.ts";
import { readDomain } from "../../../src/drivers/qemu/libvirt-import.ts";
import type { ImportedDomain } from "../../../src/drivers/qemu/libvirt-import.ts";
import { planChange } from "../../../src/model/roles/vm-edits.ts";
import { hardwareValues, planVm } from "../../../src/model/roles/vm-plans.ts";
import type { VmNetwork, VmSpec } from "../../../src/model/vms/spec.ts";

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
  for (const [kinds, pattern, devices, os] of [
    ["isolation", /untagged frames/, adapter("<vlan trunk='yes'><tag id='22' nativeMode='tagged'/></vlan>")],
    ["isolation", /rules no longer apply/, adapter("<filterref filter='web-only'/>")],
    ["isolation", /is connected/, adapter("<link state='down'/>")],
    ["keys", /recovery key/, "<tpm><backend type='passthrough'/></tpm>"],
    ["keys", /recovery key/, "<tpm><backend type='emulator' version='1.2'/></tpm>"],
    ["keys", /is encrypted/, "<tpm><backend type='emulator'><encryption secret='a'/></backend></tpm>"],
    ["devices", /e1000e instead of vmxnet3/, adapter("").replace("virtio", "vmxnet3")],
    ["", /e1000e instead of rtl8139/, adapter("").replace("virtio", "rtl8139")],
    ["devices", /--network lan=BRIDGE/, "<interface type='network'><source network='lan'/></interface>"],
    ["boot", /virtio instead of scsi/, DISK.replace("/a", "/b").replace("virtio", "scsi")],
    ["", /SATA instead of ide/, DISK.replace("/a", "/b").replace("virtio", "ide")],
    ["keys", /Secure Boot/, "", "<loader type='pflash' secure='yes'>/code</loader>"],
    ["devices devices devices devices", /hostdev\[4\]/, card.repeat(4)],
    [
      "devices",
      /52:54:00:00:00:07.*type='bridge'/,
      "<interface type='network'><mac address='52:54:00:00:00:07'/></interface>",
    ],
    ["devices", /new names/, adapter("<address type='pci' bus='0x01' slot='0x00'/>")],
    ["devices", /restarts the guest/, "<watchdog model='i6300esb' action='none'/>"],
    ["boot", /instead of 'network'/, adapter(""), "<boot dev='network'/><boot dev='hd'/>"],
    ["", /sound/, `<sound/><graphics/><watchdog model='itco' action='reset'/>${adapter("<link state='up'/>")}`],
  ] as const) {
    const domain = small(devices, os);
    assert.equal(domain.losses.map(({ kind }) => kind).join(" "), kinds, devices);
    assert.match(notesOf(domain).join("\n"), pattern);
    assert.equal(new Set(notesOf(domain)).size, notesOf(domain).length);
  }
});

test("options of QEMU are a loss, because they may add devices", () => {
  const options = "<q:commandline xmlns:q='urn:q'><q:arg value='-nic'/></q:commandline>";
  assert.ok(readWith("<devices>", `${options}<devices>`).losses.some(({ text }) => text.includes("options of QEMU")));
});

test("the boot order is kept, and stored only if it is not the default", () => {
  const cdFirst = "<boot dev='cdrom'/><boot dev='hd'/>";
  assert.deepEqual(small(cd("/live.iso"), cdFirst).bootOrder, ["iso", "disk0"]);
  assert.deepEqual(small(cd(""), cdFirst).bootOrder, ["iso", "disk0"]);
  assert.deepEqual(small(cd("/a.iso") + cd("/b.iso", "<boot order='1'/>")).bootOrder, ["iso2"]);
  assert.deepEqual(small(cd("/tools.iso"), "<boot dev='hd'/><boot dev='cdrom'/>").bootOrder, []);
});

test("VLAN tags and trunks are kept, and an invalid id is refused", () => {
  const vlansOf = (vlan: string) => {
    const [{ vlan: id, trunk }] = small(adapter(vlan)).spec.networks as [VmNetwork];
    return [id, trunk];
  };
  assert.deepEqual(vlansOf("<vlan><tag id='22'/></vlan>"), [22, undefined]);
  assert.deepEqual(vlansOf("<vlan trunk='yes'><tag id='22'/></vlan>"), [undefined, "22"]);
  const tags = "<tag id='9'/><tag id='5' nativeMode='untagged'/><tag id='8'/><tag id='2'/>";
  assert.deepEqual(vlansOf(`<vlan>${tags}</vlan>`), [5, "2,8-9"]);
  for (const tag of ["<tag id='4095'/>", "<tag/>"])
    assert.throws(() => vlansOf(`<vlan>${tag}</vlan>`), /not a VLAN id/);
});

test("a network of libvirt stands for a bridge only if it is nothing more", (context) => {
  const directory = mkdtempSync(`${tmpdir()}/networks-`);
  context.after(() => rmSync(directory, { recursive: true }));
  const bridgeOf = (content: string): string | undefined => {
    writeFileSync(`${directory}/lan.xml`, `<network>${content}<bridge name='br7'/></network>`);
    return bridgeOfNetwork("lan", directory);
  };
  assert.equal(bridgeOf("<forward mode='bridge'/>"), "br7");
  assert.equal(bridgeOf("<forward mode='nat'/>"), undefined);
  assert.equal(bridgeOf("<forward mode='bridge'/><vlan><tag id='2'/></vlan>"), undefined);
  assert.equal(bridgeOfNetwork("other", directory), undefined);
});

test("a machine gets hot plug unless that would move a device whose address it can keep", () => {
  const at = (bus: number): VmSpec => small(adapter(`<address type='pci' bus='${bus}' slot='0x0c'/>`)).spec;
  assert.deepEqual([at(0).hasHotPlug, at(0).networks[0]!.slot], [undefined, 12]);
  assert.equal(at(1).hasHotPlug, true);
});

test("the file with the UEFI variables is found in both spellings", () => {
  for (const nvram of ["<nvram>/v.fd</nvram>", "<nvram type='file'><source file='/v.fd'/></nvram>"])
    assert.equal(small("", `<loader type='pflash'>/code</loader>${nvram}`).variables, "/v.fd");
});

test("firmware that libvirt chooses at each start has its default variables, and Secure Boot where that works", () => {
  const read = (type: string, os = "") => {
    const boot = `<os firmware='efi'><type machine='${type}'/>${os}</os>`;
    const { variables, spec, losses } = readDomain(`<domain type='kvm'><name>a</name>${boot}</domain>`, CHOICES);
    return [variables, spec.hasSecureBoot === true, losses];
  };
  const file = "/var/lib/libvirt/qemu/nvram/a_VARS.fd";
  assert.deepEqual(read("q35"), [file, true, []]);
  for (const plain of [
    read("pc"),
    read("q35", "<firmware><feature name='secure-boot' enabled='no'/></firmware>"),
    read("q35", "<loader type='pflash'>/code</loader>"),
  ])
    assert.deepEqual(plain, [file, false, []]);
  assert.deepEqual(read("q35", "<loader stateless='yes'/>"), [null, false, []]);
});

test("a domain keeps its identity, and its disks in their order", () => {
  const { name, spec, bootOrder } = readDomain(XML, { ...CHOICES, uuid: "" });
  const values = hardwareValues({ ...spec, machineType: "pc-q35-7.2", stateDirectory: "/srv" });
  assert.deepEqual(
    [name, spec.machineType, spec.memoryMib, spec.processors, spec.cpuModel, spec.firmware],
    ["shop", "q35", 2_048, 2, "Nehalem,+aes", "uefi"],
  );
  assert.ok(XML.includes(`<uuid>${spec.uuid}<`) && XML.includes(`address='${spec.networks[0]!.mac}'`));
  assert.deepEqual(values["Disks"], [
    "disk0 source=/ClusterStorage/vms/shop.qcow2 format=qcow2 slot=8",
    "iso format=raw media=cdrom slot=9 bus=sata",
    "disk1 source=rbd:pool/shop-data format=raw slot=10 user=libvirt bus=sata",
  ]);
  assert.deepEqual(bootOrder, ["disk1", "disk0"]);
});

test("everything that is dropped or changed is named, also elements that Muster has never heard of", () => {
  const notes = notesOf(readWith("<devices>", "<devices><constructor kind='new'/>")).join("\n");
  const lost = ["<description", "<currentMemory", "/vmport", "/topology", "/timer", "[vda]/iotune"];
  const devices = [
    "cache='writeback'",
    "--network default=",
    "/sound",
    "/hostdev",
    "/constructor kind='new'> is dropped",
  ];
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

test("a machine for Windows keeps its devices, their addresses and its boot order in a round trip", () => {
  const input = {
    name: "pc",
    os: "windows",
    sizeBytes: 2 ** 30,
    iso2: "/b.iso",
    sshKeys: ["ssh-rsa k"],
    bridges: ["br0"],
    vlan: 5,
  } as const;
  const chosen = { ...CHOICES, machineType: "pc-q35-7.2", cpuModel: "Nehalem", stateDirectory: "/srv/pc" };
  const more = { addDiskBytes: 2 ** 30, diskBus: "virtio", addNetwork: "br1", vlan: 7, trunk: "2,10-200" } as const;
  for (const extras of [{}, { hasHotPlug: true, isSleepless: true }] as const) {
    const { spec } = planChange("pc", planVm(input, { ...chosen, ...extras }).spec, more, CHOICES.newMac);
    const read = readDomain(writeDomain("pc", spec, ["iso2"]), CHOICES);
    assert.deepEqual(read.spec, { ...spec, stateDirectory: null });
    assert.deepEqual(read.bootOrder, ["iso2", "disk0", "disk1", "iso", "seed"]);
    assert.deepEqual(read.losses, []);
    assert.equal(read.variables, "/srv/pc/uefi-variables-secure-boot.fd");
    assert.equal(read.tpmState, `/var/lib/libvirt/swtpm/${spec.uuid}/tpm2/tpm2-00.permall`);
  }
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

const iscsi = (more: string, format = "raw", device = "lun", inSource = ""): string =>
  `<disk type='network' device='${device}'><driver name='qemu' type='${format}'/><target dev='sdb' bus='scsi'/>${more}
  <source protocol='iscsi' name='iqn.2026-01.org.example:a/1'><host name='192.0.2.9'/>${inSource}</source></disk>`;
const second = (more: string): string => DISK.replace("/a", "/b").replace("</disk>", `${more}</disk>`);

test("a disk that Muster would read or write differently is refused, with any protocol", () => {
  const rbd = (more: string): string =>
    `<disk type='network'><source protocol='rbd' name='p/a'/><target dev='vdb' bus='virtio'/>${more}</disk>`;
  for (const disk of [second, iscsi, rbd]) {
    for (const flag of ["<readonly/>", "<transient/>"]) assert.throws(() => small(disk(flag)), /would write to it/);
    assert.throws(() => small(disk("<blockio logical_block_size='4096'/>")), /sectors of 4096 bytes/);
    assert.deepEqual(small(disk("<blockio logical_block_size='512' physical_block_size='4096'/>")).losses, []);
  }
  assert.throws(() => small(iscsi("", "qcow2")), /only as a raw disk/);
  assert.throws(() => small(iscsi("", "raw", "cdrom")), /only as a raw disk/);
  assert.throws(() => small(iscsi("<auth username='a'/>")), /needs a login/);
  assert.throws(() => small(iscsi("", "raw", "lun", "<auth username='a'/>")), /needs a login/);
  assert.throws(() => small(second("").replace("'/b'/>", "'/b'><slices/></source>")), /<slices>/);
});

test("a disk keeps its serial number and its initiator, or that is a loss", () => {
  assert.equal(small(second("<serial>data01</serial>")).spec.disks[1]!.name, "data01");
  assert.deepEqual(small(second("<serial>data01</serial>")).losses, []);
  assert.match(small(second("<serial>WD-12345</serial>")).losses[0]!.text, /by-id/);
  const initiatorOf = (more: string) => small(iscsi("", "raw", "lun", more)).spec.disks[1]!.settings["initiator"];
  assert.equal(
    initiatorOf("<initiator><iqn name='iqn.2026-01.org.example:me'/></initiator>"),
    "iqn.2026-01.org.example:me",
  );
  assert.equal(initiatorOf(""), undefined);
  assert.match(small(iscsi("", "raw", "disk").replace("'scsi'", "'virtio'")).losses[0]!.text, /becomes SCSI/);
});

test("a part that is not known to be harmless is a loss, anywhere in the domain", () => {
  const before = readDomain(XML, CHOICES).losses.length;
  const places = ["<domain type='qemu'", "<os firmware='efi'", "<features", "<cpu mode='custom' match='exact'"];
  for (const open of [...places, "<clock offset='utc'", "<disk type='file' device='disk'", "<interface type='bridge'"])
    for (const changed of [`${open}><novel state='up'/>`, `${open} novel='1'>`]) {
      const { losses } = readWith(`${open}>`, changed);
      assert.equal(losses.length, before + 1, changed);
      assert.ok(losses.some(({ text }) => text.includes("novel")));
    }
  for (const [old, changed] of [
    ["<clock offset='utc'>", "<clock offset='variable' adjustment='3600'>"],
    ["<on_reboot>restart", "<on_reboot>destroy"],
    ["<devices>", "<sysinfo type='smbios'/><devices>"],
    ["<iotune>", "<wwn>5000c50015ea71ad</wwn><iotune>"],
    ["protocol='rbd'", "protocol='rbd' namespace='other'"],
    ["<model type='virtio'/>", "<model type='virtio'/><mtu size='9000'/>"],
  ] as const)
    assert.equal(readWith(old, changed).losses.length, before + 1, changed);
});

test("what virt-install adds to a domain is no loss", () => {
  const domain = `<domain type='kvm' xmlns:qemu='urn:q'><name>a</name><metadata><a/></metadata>
    <memoryBacking><source type='memfd'/><access mode='shared'/></memoryBacking>
    <features><acpi/><apic/><vmport state='off'/></features><cpu mode='host-passthrough' check='none' migratable='on'/>
    <clock offset='utc'><timer name='rtc' tickpolicy='catchup'/></clock><on_poweroff>destroy</on_poweroff>
    <pm><suspend-to-mem enabled='no'/></pm><devices>
    ${second("<driver name='qemu' type='qcow2' cache='writeback' io='native'/><alias name='virtio-disk0'/>")}
    <controller type='pci' index='1' model='pcie-root-port'><target chassis='1' port='0x10'/></controller>
    <channel type='spicevmc'/><redirdev bus='usb' type='spicevmc'/><audio id='1' type='spice'/>
    <memballoon model='virtio'/></devices><seclabel type='dynamic' model='apparmor' relabel='yes'/></domain>`;
  assert.deepEqual(readDomain(domain, CHOICES).losses, []);
});
