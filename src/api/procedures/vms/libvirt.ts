import { randomUUID } from "node:crypto";
import { invalid, MusterError } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { quoteWord } from "../../../model/quote.ts";
import { printable } from "../../../model/untrusted.ts";
import { checkVmName, commonCpuModel, commonMachineType } from "../../../model/vm-plans.ts";
import type { ImportLossKind } from "../../../model/vm-requests.ts";
import { volumePath, volumesNamedIn } from "../../../model/volumes.ts";
import { writeDomain } from "../../../qemu/libvirt-export.ts";
import { readDomain } from "../../../qemu/libvirt-import.ts";
import type { ImportedDomain } from "../../../qemu/libvirt-import.ts";
import type { ImportLoss } from "../../../qemu/libvirt-losses.ts";
import type { Work } from "../work.ts";
import { supportOfNodes } from "./checks.ts";
import { build, directoryIn } from "./create.ts";
import { findVm, newMac, orderOn } from "./nodes.ts";

/**
 * Makes a VM of a libvirt domain. Its disks stay where they are, and it stays off. Every node must answer: one
 * that is down would start the domain at its next boot.
 *
 * @throws MusterError
 */
export async function importVm(work: Work, input: InputOf<"vm import">): Promise<ProcedureOutcome> {
  await work.refresh();
  const imported = readDomain(input.xml, { uuid: randomUUID(), newMac: () => newMac(work) });
  const { name: domain, spec: read, changes } = imported;
  const name = checkVmName(input.name ?? domain);
  const leave = (node: string, dryRun: boolean) => orderOn(work, node, "leaveLibvirt", { domain, dryRun });
  await Promise.all(work.nodes.map((node) => leave(node, true)));
  const support = await supportOfNodes(work);
  const [volume] = volumesNamedIn({ sources: read.disks.map(({ source }) => source) });
  const spec = {
    ...read,
    machineType: commonMachineType(support, read.machineType),
    cpuModel: input.cpuModel ?? (read.cpuModel || commonCpuModel(support)),
    stateDirectory: directoryIn(input.path ?? (volume && volumePath(volume)), `${name}.state`),
  };
  if (spec.firmware === "uefi" && spec.stateDirectory === null)
    throw invalid("path", "the UEFI variables need a directory on shared storage: add --path DIRECTORY");
  const { variables, losses } = await checkVariables(work, imported);
  requireAccepted(losses, input.acceptedLosses ?? []);
  for (const loss of losses) work.warn(lossLine(loss));
  if (changes.length > 0) work.warn(`Dropped or changed, with little effect: ${changes.join(", ")}.`);
  await build(work, { name, spec, images: [], force: input.force }, async () => {
    if (variables !== null) {
      work.step(`Copy the UEFI variables from ${variables} on ${work.here}`);
      const order = { path: variables, directory: spec.stateDirectory! };
      if (!work.dryRun) await orderOn(work, work.here, "copyVariables", order);
    }
    for (const node of work.nodes) for (const step of await leave(node, work.dryRun)) work.step(`${step} on ${node}`);
  });
  work.warn(
    `Do not start it with libvirt again. On each node that has it: virsh undefine --keep-nvram ${quoteWord(domain)}`,
  );
  return work.outcome(name, { next: work.dryRun ? [] : [`To start it: muster vm start ${name}`] });
}

/** Variables that cannot be copied are one more loss. Only this node is asked: others may have older ones. */
async function checkVariables(work: Work, { variables: path, losses }: ImportedDomain) {
  const why = path === null ? null : await orderOn(work, work.here, "checkVariables", { path });
  if (why === null) return { variables: path, losses };
  const text =
    `The UEFI variables cannot be copied on ${work.here}: ${printable(why, 1_000)}. ` +
    "They start empty, so the guest boots only if it has the loader EFI/BOOT/BOOTX64.EFI.";
  return { variables: null, losses: [...losses, { kind: "boot", text } as const] };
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
  return writeDomain(vm.name, vm.hardware);
}
