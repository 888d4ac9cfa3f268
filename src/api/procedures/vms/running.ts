import { describeRunningVm, describeVm } from "../../../core/index.ts";
import { hardwareDigest } from "../../../drivers/qemu/hardware-digest.ts";
import { pollUntil } from "../../../platform/clock.ts";
import type { Work } from "../work.ts";
import { findVm } from "./nodes.ts";
import type { ValidVm } from "./nodes.ts";

const POLL_MS = 40;
/** Longer than a guest has to release a device, and than Ceph's programs have to answer. */
const FOLLOW_LIMIT_MS = 90_000;
/** A condition that outlasts an undone change by this long has another cause. */
const CLEAR_LIMIT_MS = 10_000;

/**
 * Waits until a running machine has the devices that it gets at once.
 *
 * @param vm as it was before the change
 * @returns why it does not, as a clause; null = it does, or it has stopped meanwhile
 */
export async function untilFollowed(work: Work, vm: ValidVm): Promise<string | null> {
  let problem: string | null = null;
  await work.refresh();
  const isOver = (): boolean => {
    const now = describeVm(work.state, vm.name);
    const { spec, memo } = describeRunningVm(work.state, vm.resource);
    if (now.state !== "Online" || spec === null || memo?.endsWith(hardwareDigest(spec)) === true) return true;
    const sentence = problemOf(now) === problemOf(vm) ? undefined : problemOf(now);
    problem = sentence?.replace(/^./, (letter) => letter.toLowerCase()).replace(/\.$/, "") ?? null;
    return problem !== null;
  };
  const isInTime = await pollUntil(isOver, { everyMs: POLL_MS, limitMs: FOLLOW_LIMIT_MS });
  return isInTime ? problem : `${vm.ownerNode} has not confirmed the change within ${FOLLOW_LIMIT_MS / 1_000} s`;
}

/**
 * Waits until the owner of a running machine has seen that a change was undone. A guest that refused the change still
 * has the earlier devices, so only the end of its condition shows that.
 *
 * @param vm as it was before the change
 */
export async function untilUndone(work: Work, vm: ValidVm): Promise<void> {
  await untilFollowed(work, await findVm(work, vm.name));
  const isClear = (): boolean => [undefined, problemOf(vm)].includes(problemOf(describeVm(work.state, vm.name)));
  await pollUntil(isClear, { everyMs: POLL_MS, limitMs: CLEAR_LIMIT_MS });
}

function problemOf({ conditions = [] }: Pick<ValidVm, "conditions">): string | undefined {
  return conditions.find(({ kind }) => kind === "degraded")?.text;
}
