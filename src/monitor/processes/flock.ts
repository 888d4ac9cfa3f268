import { getSystemErrorName } from "node:util";
import koffi from "koffi";
import { MusterError } from "../../model/errors.ts";
import { pollUntil } from "../../platform/clock.ts";

/**
 * flock(2) on an open file, which Node has no call for; util-linux's helper would cost a process at every start. The
 * lock belongs to the open file description: it is shared by every process that inherits the descriptor, and is free
 * when the last of them has closed it.
 */

const LOCK_EXCLUSIVE = 2;
const LOCK_NONBLOCKING = 4;
/** A blocking call would stall everything else. This pause is short compared with stopping a role. */
const POLL_MS = 5;

let call: ((descriptor: number, operation: number) => number) | null = null;

/** Takes the lock if it is free now. @throws MusterError MUSTER_INTERNAL with the system's error */
export function tryLock(descriptor: number): boolean {
  call ??= koffi.load(null).func("int flock(int descriptor, int operation)") as (
    descriptor: number,
    operation: number,
  ) => number;
  if (call(descriptor, LOCK_EXCLUSIVE | LOCK_NONBLOCKING) === 0) return true;
  const problem = getSystemErrorName(-koffi.errno());
  if (problem === "EAGAIN" || problem === "EINTR") return false;
  throw new MusterError("MUSTER_INTERNAL", { problem: `the lock of a role cannot be checked: ${problem}` });
}

/** Waits until the lock is free. @returns false when `limitMs` was not enough */
export async function waitForLock(descriptor: number, limitMs: number): Promise<boolean> {
  return pollUntil(() => tryLock(descriptor), { everyMs: POLL_MS, limitMs });
}
