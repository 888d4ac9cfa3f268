import { randomBytes } from "node:crypto";
import { describeVm, describeVms } from "../../../core/index.ts";
import { invalid, MusterError } from "../../../model/errors.ts";
import { quoteWord } from "../../../model/quote.ts";
import { CANCELLED, LONG_ORDERS } from "../../../model/vm-requests.ts";
import type { DataOrderName, VmAnswer, VmOrder, VmOrderName } from "../../../model/vm-requests.ts";
import type { VmResult, VmView } from "../../../model/vm-requests.ts";
import type { VmSpec } from "../../../model/vms.ts";
import type { Work } from "../work.ts";

/** What all procedures of virtual machines share: finding one, and giving orders about it to a node. */

/** A VM whose properties are valid. */
export type ValidVm = VmView & { readonly hardware: VmSpec };

/** The virtual machine as it is now. @throws MusterError if there is none, or its properties are invalid */
export async function findVm(work: Work, name: string): Promise<ValidVm> {
  await work.refresh();
  const { hardware, ...view } = describeVm(work.state, name);
  if (hardware === null) throw invalid(view.resource, view.problem!);
  return { ...view, hardware };
}

/** The others are sent by data.ts. */
type HarmlessOrder = Exclude<VmOrderName, DataOrderName>;

/** @returns null if the node does not answer */
export function tryOrderOn<Name extends HarmlessOrder>(work: Work, node: string, name: Name, order: VmOrder<Name>) {
  return send(work, node, name, order);
}

function send<Name extends VmOrderName>(work: Work, node: string, name: Name, order: VmOrder<Name>) {
  const { rpc } = work.facade;
  const isLong = LONG_ORDERS.includes(name);
  const isJob = isLong && !work.dryRun && work.hasOperations;
  return (
    isJob
      ? work.job({ name, order }, (request) => rpc.ask(node, "vmJob", request))
      : rpc.ask(node, isLong ? "machineChange" : "machineQuery", { name, order })
  ) as Promise<VmAnswer<Name> | null>;
}

/** @throws MusterError MUSTER_MACHINE_REFUSED with the node's reason */
export function orderOn<Name extends HarmlessOrder>(work: Work, node: string, name: Name, order: VmOrder<Name>) {
  return uncheckedOrderOn(work, node, name, order);
}

/** As {@link orderOn}. Only for data.ts, which checks the ownership first. */
export async function uncheckedOrderOn<Name extends VmOrderName>(
  work: Work,
  node: string,
  name: Name,
  order: VmOrder<Name>,
): Promise<VmResult<Name>> {
  const answer = await send(work, node, name, order);
  if (answer === null) throw refused(`${node} does not answer`, `muster why ${quoteWord(node)}`);
  if ("result" in answer) return answer.result;
  if (answer.problem === CANCELLED) throw new MusterError("MUSTER_CANCELLED", {});
  throw refused(`On ${node}, ${answer.problem}`);
}

/** A locally administered address in QEMU's range that no virtual machine of the cluster has. */
export function newMac(work: Work): string {
  const taken = describeVms(work.state).flatMap(({ hardware }) => hardware?.networks.map(({ mac }) => mac) ?? []);
  for (;;) {
    const mac = `52:54:00${randomBytes(3).toString("hex").replaceAll(/../g, ":$&")}`;
    if (!taken.includes(mac)) return mac;
  }
}

/** @param command what to run next, unless the problem includes it */
export function refused(problem: string, command?: string): MusterError {
  return new MusterError("MUSTER_MACHINE_REFUSED", {
    problem: problem.replace(/\.$/, ""),
    next: command === undefined ? "When that is fixed, repeat the command." : `Next: ${command}`,
  });
}
