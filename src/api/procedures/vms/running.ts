import { describeRunningVm, describeVm } from "../../../core/index.ts";
import { pollUntil } from "../../../platform/clock.ts";
import { hardwareDigest } from "../../../qemu/hardware-digest.ts";
import type { Work } from "../work.ts";
import type { ValidVm } from "./nodes.ts";

const POLL_MS = 40;
/** Longer than a guest has to release a device, and than Ceph's programs have to answer. */
const FOLLOW_LIMIT_MS = 90_000;

/**
 * Waits until a running machine has the devices that it gets at once.
 *
 * @param vm as it was before the change
 * @returns why it does not, as a clause; null = it does, or it has stopped meanwhile
 */
export async function untilFollowed(work: Work, vm: ValidVm): Promise<string | null> {
  const problemOf = ({ conditions = [] }: Pick<ValidVm, "conditions">) =>
    conditions.find(({ kind }) => kind === "degraded")?.text;
  let problem: string | null = null;
  await work.refresh();
  const isOver = (): boolean => {
    const [now, { spec, memo }] = [describeVm(work.state, vm.name), describeRunningVm(work.state, vm.resource)];
    if (now.state !== "Online" || spec === null || memo?.endsWith(hardwareDigest(spec)) === true) return true;
    const sentence = problemOf(now) === problemOf(vm) ? undefined : problemOf(now);
    problem = sentence?.replace(/^./, (letter) => letter.toLowerCase()).replace(/\.$/, "") ?? null;
    return problem !== null;
  };
  const isInTime = await pollUntil(isOver, { everyMs: POLL_MS, limitMs: FOLLOW_LIMIT_MS });
  return isInTime ? problem : `${vm.ownerNode} has not confirmed the change within ${FOLLOW_LIMIT_MS / 1_000} s`;
}
