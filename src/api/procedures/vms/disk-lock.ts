import { randomBytes } from "node:crypto";
import { describeResource, describeRole, describeRunningVm } from "../../../core/index.ts";
import type { ProcedurePlan } from "../../../model/operations.ts";
import { muster } from "../../../model/text/quote.ts";
import { whyLocked } from "../../../model/vms/spec.ts";
import type { Work } from "../work.ts";
import { refused } from "./nodes.ts";
import type { ValidVm } from "./nodes.ts";

/** Keeps a VM from starting or moving while its disks are changed. All of them throw MusterError. */

export function refuseMoving(work: Work, name: string): void {
  const { movingTo, queuedMoveTo } = describeRole(work.state, name);
  const target = movingTo ?? queuedMoveTo;
  if (target !== null)
    throw refused(`'${name}' is moving to ${target}. Try again when it has arrived`, muster`why ${name}`);
}

export function refuseDiskMove(work: Work, { name, resource }: ValidVm): void {
  const { move } = describeRunningVm(work.state, resource);
  if (move !== null)
    throw refused(
      `'${name}' is moving its disk '${move.to.name}'. Try again when that is done`,
      "muster operation list",
    );
}

/**
 * Runs `action` while no QEMU has the VM's disks open. The lock enters the log before the state is read, so a
 * start is either seen here or sees the lock. If this node dies meanwhile the lock stays: the disks may be half
 * changed, and the VM stays off until an administrator removes it.
 */
export async function whileStopped(work: Work, vm: ValidVm, plan: ProcedurePlan, action: () => Promise<unknown>) {
  const { name, resource } = vm;
  const lock = `${work.here}-${randomBytes(4).toString("hex")}`;
  const check = (): void => {
    refuseMoving(work, name);
    refuseDiskMove(work, vm);
    const { state, wantedState, privateProperties } = describeResource(work.state, resource);
    const isWanted = wantedState === "Online" && describeRole(work.state, name).wantedState === "Online";
    if (isWanted || (state !== "Offline" && state !== "Failed"))
      throw refused(`'${name}' must be stopped for this`, muster`vm stop ${name}`);
    const others = (privateProperties["DiskLocks"] as readonly string[]).filter((one) => one !== lock);
    const why = whyLocked(resource, { DiskLocks: others });
    if (why !== null) throw refused(`'${name}' is locked: ${why}`);
  };
  check();
  if (work.dryRun) return void (await action());
  const set = (key: string): Promise<void> =>
    work.internally({ verb: "resource.set", resource, privateProperties: { [key]: [lock] }, force: true });
  await work.recordOperation({ ...plan, subject: name, unlocks: resource });
  try {
    await set("DiskLocks+");
    await work.refresh();
    check();
    await action();
  } finally {
    // Unlocking fails if the action has deleted the resource. After any other failure, the next start reports the lock.
    await set("DiskLocks-").catch(() => undefined);
  }
}

/** Runs `action` on the running VM. The procedure's lock keeps it on its node, but does not hold back a failover. */
export async function whileInPlace(work: Work, { name }: ValidVm, plan: ProcedurePlan, action: () => Promise<unknown>) {
  refuseMoving(work, name);
  await work.recordOperation({ ...plan, subject: name });
  await action();
}
