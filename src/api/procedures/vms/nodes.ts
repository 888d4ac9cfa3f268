import { randomBytes } from "node:crypto";
import { describeVm, describeVms } from "../../../core/index.ts";
import { invalid, MusterError } from "../../../model/errors.ts";
import { muster } from "../../../model/text/quote.ts";
import { CANCELLED } from "../../../model/vms/requests.ts";
import type { DataOrderName, VmOrderName } from "../../../model/vms/requests.ts";
import type { VmView } from "../../../model/vms/requests.ts";
import type { VmSpec } from "../../../model/vms/spec.ts";
import type { JobInput } from "../../../service/peers/jobs.ts";
import type { Reply } from "../../../service/peers/payloads.ts";
import { problemOn } from "../../../service/peers/payloads.ts";
import type { Work } from "../work.ts";

/** Helpers for all procedures of virtual machines: finding a VM, and sending orders about it to a node. */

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

/** The result of `work.on`. @throws MusterError as {@link resultOf} */
export async function orderOn<Name extends `vm.${HarmlessOrder}`>(
  work: Work,
  node: string,
  name: Name,
  input: JobInput<Name>,
) {
  return resultOf(node, await work.on(node, name, input));
}

/** The result of a job. @throws MusterError MUSTER_MACHINE_REFUSED with the node's reason, or MUSTER_CANCELLED */
export function resultOf<Result>(node: string, reply: Reply<Result>): Result {
  if (reply.problem === undefined) return reply.result;
  if (reply.problem === CANCELLED) throw new MusterError("MUSTER_CANCELLED", {});
  throw refused(problemOn(node, reply), reply.isSilent && muster`why ${node}`);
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
