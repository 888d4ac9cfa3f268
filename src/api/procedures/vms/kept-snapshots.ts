import { backupTasksOf } from "../../../core/index.ts";
import { SNAPSHOT_PREFIX } from "../../../model/backups/records.ts";
import type { VmDisk } from "../../../model/vms/spec.ts";
import type { Work } from "../work.ts";
import { changeData } from "./data.ts";
import { whileInPlace, whileStopped } from "./disk-lock.ts";
import { orderFor, takesSnapshots } from "./disks.ts";
import { withFiles } from "./files.ts";
import { orderOn } from "./nodes.ts";
import type { ValidVm } from "./nodes.ts";

/** The snapshots that incremental backups keep, in disks that a guest gives up. Nothing would remove them later. */

/** For a VM that is locked already. A failure is only a warning, because the snapshot must not block a command. */
export async function dropKeptSnapshots(work: Work, vm: ValidVm, leaving: readonly VmDisk[]): Promise<void> {
  const disks = disksWithChain(work, vm, leaving);
  if (disks.length === 0) return;
  work.step(`Delete the snapshots that backups keep in ${disks.map(({ name }) => name).join(", ")}`);
  if (work.dryRun) return;
  const drop = async (node: string): Promise<void> => {
    for (const order of disks.map((disk) => orderFor(work, vm, [disk])))
      for (const { name } of await orderOn(work, node, "vm.snapshots", order))
        if (name.startsWith(SNAPSHOT_PREFIX))
          await changeData(work, vm.name, node, "snapshot", { ...order, action: "delete", name });
  };
  await withFiles(work, vm, drop).catch(({ message }: Error) =>
    work.warn(`A snapshot named ${SNAPSHOT_PREFIX}-… may remain in ${disks[0]!.source}. ${message}`),
  );
}

/** The same, with a lock of its own. */
export async function lockAndDropKeptSnapshots(work: Work, vm: ValidVm, leaving: readonly VmDisk[]): Promise<void> {
  if (disksWithChain(work, vm, leaving).length === 0) return;
  const plan = { name: "vm set" } as const;
  const whileLocked = vm.state === "Online" ? whileInPlace : whileStopped;
  await whileLocked(work, vm, plan, () => dropKeptSnapshots(work, vm, leaving)).catch(({ message }: Error) =>
    work.warn(`A snapshot named ${SNAPSHOT_PREFIX}-… remains in ${leaving[0]!.source}. ${message}`),
  );
}

function disksWithChain({ state }: Work, vm: ValidVm, disks: readonly VmDisk[]): VmDisk[] {
  const chains = backupTasksOf(state, state.groupIdNamed(vm.name)!).flatMap(({ chain }) => chain?.disks ?? []);
  return disks.filter((one) => takesSnapshots(one) && chains.some(({ disk }) => disk === one.name));
}
