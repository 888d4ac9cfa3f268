import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { vmSpecOf, rbdDiskOf } from "../../src/model/vms/spec.ts";
import { sh } from "../../test/storage/rounds/commands.ts";
import { START_LIBVIRT } from "../../test/vms/support/libvirt.ts";
import type { VmSite, TestVm } from "../../test/vms/support/site.ts";
import { pairs, PacemakerCluster } from "../support/pacemaker.ts";

/** A second QMP socket, for the benchmark alone. */
export const PEER_SOCKET = "/run/bench.qmp";

/** Pacemaker with VirtualDomain and fence_dummy, for the guest that Muster has left. */
export async function startPacemaker(
  site: VmSite,
  vm: TestVm,
  tokenMs: number,
  powerFile: (host: string) => string,
): Promise<{ settledOwner(): Promise<string>; powerOn(host: string): Promise<void> }> {
  const { lab } = site;
  const config = join(site.shared, "domain.xml");
  writeFileSync(config, domain(vm));
  for (const host of lab.hosts) await sh(host, START_LIBVIRT);
  const fences = lab.hosts.map(({ name }) => {
    // "off" returns at once for a machine that is off. The default, "reboot", would switch it on first.
    const values = { status_file: powerFile(name), pcmk_host_list: name, pcmk_reboot_action: "off" };
    const id = `fence-${name}`;
    const attributes = pairs("instance_attributes", id, values);
    return `<primitive id="${id}" class="stonith" type="fence_dummy">${attributes}</primitive>`;
  });
  const guest = `<primitive id="guest" class="ocf" provider="heartbeat" type="VirtualDomain">
    ${pairs("instance_attributes", "guest", { config, hypervisor: "qemu:///system" })}
    ${pairs("meta_attributes", "guest", { "resource-stickiness": "100" })}
    <operations>
      <op id="guest-start" name="start" interval="0" timeout="120s"/>
      <op id="guest-monitor" name="monitor" interval="30s" timeout="60s"/>
    </operations></primitive>`;
  const cluster = await PacemakerCluster.start(lab, tokenMs, `<resources>${fences.join("")}${guest}</resources>`);
  return {
    settledOwner: () => cluster.settledOwner(["guest"]),
    async powerOn(name) {
      await site.boot(name);
      await sh(lab.host(name), START_LIBVIRT);
      await cluster.startNode(name);
    },
  };
}

function domain({ name, values }: TestVm): string {
  const { memoryMib, machineType, cpuModel, kernel, disks } = vmSpecOf(values);
  const { pool, name: image, user } = rbdDiskOf(disks[0]!);
  const args = [
    ["-qmp", `unix:${PEER_SOCKET},server=on,wait=off`],
    // libvirt's own RBD disks need a secret on each host.
    ["-blockdev", `driver=rbd,node-name=disk0,pool=${pool},image=${image},user=${user}`],
    ["-device", "virtio-blk-pci,drive=disk0,bus=pcie.0,addr=8"],
  ].flat();
  // The agent finds the name only on a line of its own.
  return `<domain type="qemu" xmlns:qemu="http://libvirt.org/schemas/domain/qemu/1.0">
    <name>${name}</name>
    <memory unit="MiB">${memoryMib}</memory>
    <os><type arch="x86_64" machine="${machineType}">hvm</type>
      <kernel>${kernel!.path}</kernel><initrd>${kernel!.initrd}</initrd><cmdline>${kernel!.arguments}</cmdline></os>
    <features><acpi/></features><cpu><model>${cpuModel}</model></cpu>
    <devices><controller type="usb" model="none"/><memballoon model="none"/></devices>
    <qemu:commandline>${args.map((word) => `<qemu:arg value="${word}"/>`).join("")}</qemu:commandline>
  </domain>`;
}
