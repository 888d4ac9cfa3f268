import { randomUUID } from "node:crypto";
import { invalid } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { quoteWord } from "../../../model/quote.ts";
import { checkVmName, commonCpuModel, commonMachineType } from "../../../model/vm-plans.ts";
import { volumePath, volumesNamedIn } from "../../../model/volumes.ts";
import { writeDomain } from "../../../qemu/libvirt-export.ts";
import { readDomain } from "../../../qemu/libvirt-import.ts";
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
  const {
    name: domain,
    spec: read,
    notCarried,
  } = readDomain(input.xml, { uuid: randomUUID(), newMac: () => newMac(work) });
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
    throw invalid("path", "the UEFI variables need a directory on shared storage");
  for (const sentence of notCarried) work.warn(sentence);
  await build(work, { name, spec, images: [], force: input.force }, async () => {
    for (const node of work.nodes) for (const step of await leave(node, work.dryRun)) work.step(`${step} on ${node}`);
  });
  work.warn(
    `Do not start it with libvirt again. On each node that has it: virsh undefine --keep-nvram ${quoteWord(domain)}`,
  );
  return work.outcome(name, { next: work.dryRun ? [] : [`To start it: muster vm start ${name}`] });
}

/** The VM's hardware as libvirt's domain XML. @throws MusterError */
export async function exportVm(work: Work, name: string): Promise<string> {
  const vm = await findVm(work, name);
  return writeDomain(vm.name, vm.hardware);
}
