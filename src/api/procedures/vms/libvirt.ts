import { randomUUID } from "node:crypto";
import { writeDomain } from "../../../drivers/qemu/libvirt-export.ts";
import { bridgeOfNetwork } from "../../../drivers/qemu/libvirt-host.ts";
import { readDomain } from "../../../drivers/qemu/libvirt-import.ts";
import type { ImportedDomain } from "../../../drivers/qemu/libvirt-import.ts";
import { TPM_LOSS } from "../../../drivers/qemu/libvirt-losses.ts";
import type { ImportLoss } from "../../../drivers/qemu/libvirt-losses.ts";
import { invalid, MusterError } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { checkVmName, commonCpuModel, commonMachineType } from "../../../model/roles/vm-plans.ts";
import { volumePath, volumesNamedIn } from "../../../model/storage/volumes.ts";
import { muster, quoteWord } from "../../../model/text/quote.ts";
import { printable } from "../../../model/text/untrusted.ts";
import type { ImportedFile, ImportLossKind } from "../../../model/vms/requests.ts";
import { STATE_FILES, stateFilesOf, variablesNameOf } from "../../../model/vms/spec.ts";
import type { Work } from "../work.ts";
import { supportOfNodes } from "./checks.ts";
import { build, directoryIn, freeFileName } from "./create.ts";
import { findVm, newMac, orderOn } from "./nodes.ts";

/** A daemon that runs remembers a managed save that was renamed. It refuses a domain with one, or with snapshots. */
const UNDEFINE = "virsh undefine --managed-save --snapshots-metadata --keep-nvram --keep-tpm";

/**
 * Makes a VM of a libvirt domain. Its disks stay where they are, and it stays off. Every node must answer: one
 * that is down would start the domain at its next boot.
 *
 * @throws MusterError
 */
export async function importVm(work: Work, input: InputOf<"vm import">): Promise<ProcedureOutcome> {
  await work.refresh();
  const imported = readWithBridges(work, input);
  const { name: domain, spec: read, changes, bootOrder } = imported;
  const name = checkVmName(input.name ?? domain);
  const leave = (node: string, dryRun: boolean) => orderOn(work, node, "vm.leaveLibvirt", { domain, dryRun });
  await Promise.all(work.nodes.map((node) => leave(node, true)));
  const support = await supportOfNodes(work);
  const [volume] = volumesNamedIn({ sources: read.disks.map(({ source }) => source) });
  const spec = {
    ...read,
    machineType: commonMachineType(support, read.machineType),
    cpuModel: input.cpuModel ?? (read.cpuModel || commonCpuModel(support)),
    stateDirectory: directoryIn(input.path ?? (volume && volumePath(volume)), freeFileName(work, `${name}.state`)),
  };
  if (stateFilesOf(spec).length > 0 && spec.stateDirectory === null)
    throw invalid("path", "UEFI variables and a TPM need a directory on shared storage: add --path DIRECTORY");
  const { files, losses } = await checkFiles(work, imported);
  requireAccepted(losses, input.acceptedLosses ?? []);
  for (const loss of losses) work.warn(lossLine(loss));
  if (changes.length > 0) work.warn(`Dropped or changed, with little effect: ${changes.join(", ")}.`);
  if (files.some((file) => file.name === STATE_FILES.tpm))
    work.warn("The TPM keeps its keys, but measures other hardware. Have BitLocker's recovery key at hand.");
  await build(work, { name, spec, images: [], force: input.force }, async () => {
    for (const file of files) {
      work.step(`Copy ${file.path} on ${work.here} to ${spec.stateDirectory}/${file.name}`);
      if (!work.dryRun)
        await orderOn(work, work.here, "vm.copyImportedFile", { ...file, directory: spec.stateDirectory! });
    }
    for (const node of work.nodes) for (const step of await leave(node, work.dryRun)) work.step(`${step} on ${node}`);
  });
  if (bootOrder.length > 0) await setBootOrder(work, name, bootOrder);
  work.warn(`Do not start it with libvirt again. On each node that has it: ${UNDEFINE} ${quoteWord(domain)}`);
  return work.outcome(name, { next: work.dryRun ? [] : [`To start it: ${muster`vm start ${name}`}`] });
}

function readWithBridges(work: Work, { xml, networks = [] }: InputOf<"vm import">): ImportedDomain {
  const bridges = new Map(
    networks.map((text) => {
      const [, from, bridge] = /^(.+)=([^=]+)$/.exec(text) ?? [];
      if (from === undefined) throw invalid("network", `write '${text}' as NAME=BRIDGE, such as default=br0`);
      return [from, bridge];
    }),
  );
  const unused = new Set(bridges.keys());
  const bridgeFor = (from: string, isNetwork: boolean): string | undefined => {
    unused.delete(from);
    return bridges.get(from) ?? (isNetwork ? bridgeOfNetwork(from) : undefined);
  };
  const imported = readDomain(xml, { uuid: randomUUID(), newMac: () => newMac(work), bridgeFor });
  if (unused.size > 0) throw invalid("network", `the domain has no adapter on '${[...unused].join("', '")}'`);
  return imported;
}

async function setBootOrder(work: Work, name: string, BootOrder: readonly string[]): Promise<void> {
  work.step(`Boot from ${BootOrder.join(", ")} first`);
  if (work.dryRun) return;
  work.remains(`It was imported without its boot order: ${muster`vm set ${name} --boot-order ${BootOrder.join()}`}`);
  const { resource } = await findVm(work, name);
  await work.command({ verb: "resource.set", resource, privateProperties: { BootOrder } });
}

/** A file that cannot be copied is one more loss. Only this node is asked: others may have older ones. */
async function checkFiles(work: Work, { spec, variables, tpmState, losses: known }: ImportedDomain) {
  const loader = `the loader EFI/BOOT/BOOTX64.EFI${spec.hasSecureBoot ? ", signed by Microsoft" : ""}`;
  const files: ImportedFile[] = [];
  const losses: ImportLoss[] = [...known];
  for (const [path, name, kind, what, effect] of [
    [variables, variablesNameOf(spec), "boot", "UEFI variables", `the guest boots only if it has ${loader}`],
    [tpmState, STATE_FILES.tpm, "keys", "state of the TPM", TPM_LOSS],
  ] as const) {
    if (path === null) continue;
    const why = await orderOn(work, work.here, "vm.checkImportedFile", { path, name });
    if (why === null) files.push({ path, name });
    else
      losses.push({
        kind,
        text: `The ${what} cannot be copied on ${work.here}: ${printable(why, 1_000)}. So ${effect}.`,
      });
  }
  return { files, losses };
}

/** @throws MusterError MUSTER_MACHINE_REFUSED with every loss that is not accepted */
function requireAccepted(losses: readonly ImportLoss[], accepted: readonly ImportLossKind[]): void {
  const open = losses.filter(({ kind }) => !accepted.includes(kind));
  if (open.length === 0) return;
  const options = [...new Set(open.map(({ kind }) => `--accept-loss ${kind}`))].join(" ");
  throw new MusterError("MUSTER_MACHINE_REFUSED", {
    problem: ["The guest would not work as it does now:", ...open.map(lossLine)].join("\n  ").replace(/\.$/, ""),
    next: `Change the domain, or repeat the command with ${options}`,
  });
}

function lossLine({ kind, text }: ImportLoss): string {
  return `Loss of ${kind}: ${text}`;
}

/** The VM's hardware as libvirt's domain XML. @throws MusterError */
export async function exportVm(work: Work, name: string): Promise<string> {
  const vm = await findVm(work, name);
  return writeDomain(vm.name, vm.hardware, vm.bootOrder);
}
