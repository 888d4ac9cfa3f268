import assert from "node:assert/strict";
import { test } from "node:test";
import type { VmView } from "../../src/model/vms/requests.ts";
import { shWith } from "../support/sh.ts";
import { START_LIBVIRT } from "./support/libvirt.ts";
import { withOneNode } from "./support/one-node.ts";
import type { OneNode } from "./support/one-node.ts";

/** `vm import` and `vm export` with a real libvirtd, which completes, checks and starts the domains. No guest boots. */

const sh = shWith({ stopsAtError: true, limitMs: 180_000 });

const NETWORK = `<network><name>lan</name><forward mode="bridge"/><bridge name="br0"/></network>`;

/** libvirt adds the firmware, the controllers and all addresses. */
const domain = (shared: string): string => `<domain type="qemu">
  <name>old</name><memory unit="MiB">128</memory>
  <os firmware="efi"><type machine="q35">hvm</type></os><features><acpi/></features>
  <devices>
    <disk type="file"><driver type="qcow2"/><source file="${shared}/old.qcow2"/><target dev="vda"/></disk>
    <interface type="network"><source network="lan"/><model type="virtio"/></interface>
    <tpm><backend type="emulator" version="2.0"/></tpm>
  </devices>
</domain>`;

const EXPORTED = {
  linux: "--user-data /etc/hostname",
  i440fx: "--machine-type pc --uefi",
  // The enlightenments need KVM.
  windows: "--os windows --hyper-v no",
};

async function importing({ cluster, host, shared, muster }: OneNode): Promise<void> {
  await sh(host, "cat > /run/xml; virsh net-define /run/xml; virsh net-start lan", { input: NETWORK });
  await sh(host, `qemu-img create -f qcow2 ${shared}/old.qcow2 16M`);
  await sh(host, "cat > /run/xml; virsh define /run/xml; virsh autostart old", { input: domain(shared) });
  await sh(host, "virsh start --paused old; virsh dumpxml --inactive old > /run/old.xml");
  for (const from of ["old", "/run/old.xml"])
    assert.match((await cluster.try("n1", "vm", "import", from, "--path", shared)).stderr, /virsh shutdown old/);

  await sh(host, "virsh managedsave old");
  // Its adapter gets another PCI address.
  const { code, stderr } = await cluster.try("n1", "vm", "import", "old", "--path", shared, "--accept-loss", "devices");
  assert.equal(code, 0, stderr);
  assert.match(await sh(host, "virsh dominfo old"), /Autostart: +disable/);
  const { hardware } = await cluster.json<VmView>("n1", "vm", "show", "old");
  assert.deepEqual([hardware!.networks[0]!.bridge, hardware!.hasTpm, hardware!.hasSecureBoot], ["br0", true, true]);
  await sh(host, `cmp /var/lib/libvirt/swtpm/*/tpm2/tpm2-00.permall ${shared}/old.state/tpm-state`);
  await sh(host, `cmp /var/lib/libvirt/qemu/nvram/old_VARS.fd ${shared}/old.state/*.fd`);

  await sh(host, /virsh undefine[^]*? old\b/.exec(stderr)![0].replaceAll("\n", " "));
  assert.equal(await sh(host, "virsh list --all --name"), "");
  // The advice is for every node, and another one may have the only current keys.
  await sh(host, "ls /var/lib/libvirt/qemu/nvram/old_VARS.fd /var/lib/libvirt/swtpm/*/tpm2/tpm2-00.permall");
  await muster("vm start old");
  await muster("vm stop old --turn-off");
}

async function roundTrip({ cluster, host, shared, muster }: OneNode, name: string, options: string): Promise<void> {
  const hardware = async () => ({
    ...(await cluster.json<VmView>("n1", "vm", "show", name)).hardware,
    stateDirectory: null,
  });
  await muster(`vm create ${name} --path ${shared} --size 16M --memory 128M --bridge br0 ${options}`);
  await muster(`vm stop ${name} --turn-off`);
  const before = await hardware();
  // The lab has no KVM.
  const input = (await muster(`vm export ${name}`)).replace('type="kvm"', 'type="qemu"');
  await muster(`vm delete ${name}`);
  await sh(host, "cat > /run/xml; virsh define --validate /run/xml", { input });
  await sh(host, `virsh start --paused ${name}; virsh destroy ${name}`);
  await muster(`vm import ${name} --path ${shared}`);
  assert.deepEqual(await hardware(), before);
}

test("guests move between Muster and a real libvirt", (t) =>
  withOneNode(async (site) => {
    await sh(site.host, START_LIBVIRT);
    await t.test("a domain is imported, and the advice removes it from libvirt", () => importing(site));
    for (const [name, options] of Object.entries(EXPORTED))
      await t.test(`libvirt starts an export, which returns unchanged: ${name}`, () => roundTrip(site, name, options));
  }));
