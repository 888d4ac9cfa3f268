import { describeVm } from "../../../core/index.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import { muster } from "../../../model/text/quote.ts";
import { pollUntil } from "../../../platform/clock.ts";
import type { Work } from "../work.ts";
import { findVm, orderOn, refused } from "./nodes.ts";

const SHOWN_LIMIT_MS = 5_000;

/** Wakes a guest that has suspended itself, and leaves one that is awake alone. @throws MusterError */
export async function wakeVm(work: Work, group: string): Promise<ProcedureOutcome> {
  const { name, state, ownerNode, hardware } = await findVm(work, group);
  if (state !== "Online") throw refused(`'${name}' does not run`, muster`vm start ${name}`);
  work.step(`Wake the guest of '${name}'`);
  if (work.dryRun) return work.outcome(name);
  await orderOn(work, ownerNode!, "vm.wake", { uuid: hardware.uuid });
  const isAwake = (): boolean => !describeVm(work.state, name).conditions?.some(({ kind }) => kind === "guestAsleep");
  await pollUntil(isAwake, { everyMs: 40, limitMs: SHOWN_LIMIT_MS });
  return work.outcome(name);
}
