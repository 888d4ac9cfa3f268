import assert from "node:assert/strict";
import { test } from "node:test";
import type { InputOf } from "../../../src/model/procedures/index.ts";
import { planChange } from "../../../src/model/roles/vm-edits.ts";
import { commonCpuModel, commonMachineType, hardwareValues } from "../../../src/model/roles/vm-plans.ts";
import { planVm } from "../../../src/model/roles/vm-plans.ts";
import { vmSpecOf } from "../../../src/model/vms/spec.ts";
import type { VmSpec } from "../../../src/model/vms/spec.ts";

let macs = 16;
const newMac = (): string => `52:54:00:00:00:${(macs++).toString(16)}`;
const CHOSEN = { uuid: "0b635e92-83a5-4a82-9262-f43755de6485", machineType: "pc-q35-7.2", cpuModel: "Nehalem", newMac };
const plan = (input: Omit<InputOf<"vm create">, "name">, stateDirectory: string | null = "/ClusterStorage/v/my web") =>
  planVm({ name: "web", ...input }, { ...CHOSEN, stateDirectory });
const change = (spec: VmSpec, input: Omit<InputOf<"vm set">, "group">): VmSpec =>
  planChange("web", spec, input, newMac).spec;
const slots = ({ disks, networks }: VmSpec): string =>
  [...disks, ...networks].map(({ name, slot }) => `${name}:${slot}`).join(" ");

test("the machine type and the processor are the best that every node has", () => {
  const old = {
    hasKvm: true,
    deprecatedMachineTypes: [],
    machineTypes: ["pc-q35-7.2", "pc-q35-2.12", "pc-i440fx-7.1"],
    cpuModels: ["Nehalem", "Westmere"],
  };
  const recent = {
    hasKvm: true,
    deprecatedMachineTypes: [],
    machineTypes: ["pc-q35-10.0", ...old.machineTypes],
    cpuModels: ["Haswell-noTSX-IBRS", ...old.cpuModels],
  };
  assert.deepEqual([commonMachineType([recent]), commonCpuModel([recent])], ["pc-q35-10.0", "Haswell-noTSX-IBRS"]);
  assert.deepEqual([commonMachineType([recent, old]), commonCpuModel([recent, old])], ["pc-q35-7.2", "Westmere"]);
  assert.equal(commonMachineType([recent, old], "pc"), "pc-i440fx-7.1");
  assert.throws(
    () => commonMachineType([old, { ...recent, machineTypes: ["pc-q35-10.0"] }]),
    /no version of q35 in common/,
  );
});

test("a cloud image becomes a disk and a seed, and the properties give the same hardware back", () => {
  const { spec, images } = plan({ image: "/root/debian.img", bridges: ["br0"], sshKeys: ["ssh-ed25519 AAAA a: #b"] });
  assert.deepEqual(vmSpecOf(hardwareValues(spec)), spec);
  const [disk, seed] = images.map(({ content }) => content);
  assert.deepEqual(disk, { kind: "copy", path: "/root/debian.img", sizeBytes: null });
  assert.ok(seed?.kind === "seed");
  assert.deepEqual(JSON.parse(seed.files["meta-data"]!)["public-keys"], ["ssh-ed25519 AAAA a: #b"]);
});

test("each key of a file is an entry of the seed", () => {
  const seed = plan({ image: "/a", sshKeys: ["# The team\nssh-rsa A a\r\n\nssh-rsa B\n"] }).images[1]!.content;
  assert.ok(seed.kind === "seed");
  assert.deepEqual(JSON.parse(seed.files["meta-data"]!)["public-keys"], ["ssh-rsa A a", "ssh-rsa B"]);
});

test("devices keep their slots through changes, and a new medium keeps its drive", () => {
  let { spec } = plan({ sizeBytes: 2 ** 30, disks: ["/srv/old.qcow2"], iso: "/srv/a.iso", bridges: ["br0"] });
  assert.equal(slots(spec), "disk0:8 disk1:9 iso:10 net0:11");
  spec = change(spec, { removeDisk: "disk1", iso: "/srv/b.iso" });
  assert.equal(slots(spec), "disk0:8 iso:10 net0:11");
  spec = change(spec, { addNetwork: "br1", addDiskBytes: 2 ** 30 });
  assert.equal(slots(spec), "disk0:8 iso:10 disk1:12 net0:11 net1:9");
  assert.throws(() => change(spec, { removeNetwork: "net7" }), /It has: net0, net1/);
});

test("requests that cannot work are refused", () => {
  assert.throws(() => plan({}), /nothing to boot/);
  assert.throws(() => plan({ sizeBytes: 2 ** 30 }, null), /specify where new disks are kept/);
  assert.throws(() => plan({ rbdPool: "p", sizeBytes: 2 ** 30, uefi: true }, null), /variables need a directory/);
  assert.throws(() => plan({ disks: ["/srv/a", "/srv/a"] }), /already/);
  assert.throws(() => plan({ disks: ["/srv/../a"] }), /without '\.'/);
  assert.throws(() => plan({ disks: ["/srv/a,format=vmdk"] }), /qcow2 or raw/);
  assert.throws(() => plan({ image: "/a", sshKeys: ["-----BEGIN OPENSSH PRIVATE KEY-----"] }), /public key/);
  assert.throws(() => plan({ kernel: "/k", bridges: Array.from({ length: 23 }, () => "br0") }), /can have 22/);
});
