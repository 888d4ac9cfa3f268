import { describeResource, describeRole } from "../../../core/index.ts";
import { muster } from "../../../model/text/quote.ts";
import type { VmOrder } from "../../../model/vms/requests.ts";
import { vmValue } from "../../../model/vms/spec.ts";
import type { Work } from "../work.ts";
import { clusterDisksOf } from "./checks.ts";
import { orderOn, refused } from "./nodes.ts";
import type { ValidVm } from "./nodes.ts";

/** Reaching the files of a VM. All of them throw MusterError. */

/** The sources of the disks, and the directory, that Muster has created for the VM. */
export function createdFilesOf(work: Work, { resource }: ValidVm): readonly string[] {
  return vmValue(describeResource(work.state, resource).privateProperties, "CreatedFiles") as readonly string[];
}

/** The names of its cluster disks that are not mounted. */
export function unmountedDisksOf(work: Work, { name }: ValidVm): string[] {
  return clusterDisksOf(work, name).flatMap((disk) => (disk.state === "Online" ? [] : [disk.name]));
}

/**
 * Runs `action` with a node that can reach the VM's files. Cluster disks that are offline are mounted meanwhile, so the
 * VM must be locked by `whileStopped` then. A dry run mounts nothing, and leaves `action` out with a warning.
 *
 * @returns undefined if `action` was left out
 */
export async function withFiles<Result>(work: Work, vm: ValidVm, action: (node: string) => Promise<Result>) {
  const disks = unmountedDisksOf(work, vm);
  if (disks.length > 0 && work.dryRun)
    return void work.warn(`Its files were not checked, because only the command itself mounts '${disks[0]}'.`);
  try {
    for (const disk of disks) await mount(work, disk);
    return await action(nodeWithFiles(work, vm));
  } finally {
    for (const disk of disks)
      await unmount(work, vm, disk).catch(() =>
        work.warn(`The disk '${disk}' may still be mounted: ${muster`resource stop ${disk}`}`),
      );
  }
}

async function mount(work: Work, disk: string): Promise<void> {
  await work.internally({ verb: "resource.online", resource: disk });
  await work.refresh();
  const isSettled = (): boolean => ["Online", "Failed"].includes(describeResource(work.state, disk).state);
  await work.until(isSettled, [disk]);
  const { state, reason } = describeResource(work.state, disk);
  if (state !== "Online") throw refused(`The disk '${disk}' could not be mounted. ${reason.text}`, muster`why ${disk}`);
}

async function unmount(work: Work, { resource }: ValidVm, disk: string): Promise<void> {
  await work.refresh();
  // The machine was set to online meanwhile, and needs the disk.
  if (describeResource(work.state, resource).wantedState === "Online") return;
  await work.internally({ verb: "resource.offline", resource: disk });
  await work.refresh();
  const isOffline = (): boolean => describeResource(work.state, disk).state === "Offline";
  if (!(await work.until(isOffline, [disk]))) throw new Error("it is not offline");
}

/**
 * The node that accesses the VM's files: the VM's owner, if the VM runs or has a cluster disk. Otherwise this node,
 * unless it is not a possible owner.
 */
function nodeWithFiles(work: Work, { name, resource, state }: ValidVm): string {
  const { ownerNode } = describeRole(work.state, name);
  if (ownerNode !== null && (state === "Online" || clusterDisksOf(work, name).length > 0)) return ownerNode;
  const { possibleOwners } = describeResource(work.state, resource);
  return possibleOwners?.includes(work.here) === false ? (ownerNode ?? possibleOwners[0] ?? work.here) : work.here;
}

/** Checks all disks before the first is changed. */
export async function examineDisks(work: Work, node: string, order: VmOrder<"examineDisks">) {
  return orderOn(work, node, "vm.examineDisks", order);
}
