import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { checkVmName } from "../../../model/roles/vm-plans.ts";
import type { Work } from "../work.ts";
import { findVm } from "./nodes.ts";

/** Renames the role of a guest, which keeps running. @throws MusterError */
export async function renameVm(work: Work, { group, name }: InputOf<"vm rename">): Promise<ProcedureOutcome> {
  const { name: former } = await findVm(work, group);
  const { plan } = await work.command({ verb: "group.set", group: former, name: checkVmName(name) });
  const message = `Renamed '${former}' to '${name}'. Its files and the guest's host name are as before.`;
  return work.outcome(name, work.dryRun ? { plan } : { message });
}
