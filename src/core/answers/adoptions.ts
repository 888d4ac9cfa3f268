import type { OutsideCopy } from "../../model/storage/disk-ledger.ts";
import { nodeOfCopy } from "../../model/storage/ledger.ts";
import { runningOperations } from "../operations/steps.ts";
import { followingCopy, ledgerOf, replicatedDisks } from "../state/disk-copies.ts";
import type { ReplicatedDisk } from "../state/disk-copies.ts";
import { groupOf } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { resourceWantedOnline } from "../state/wanted.ts";
import type { Adoption } from "../storage/adoption-steps.ts";
import { explainRole } from "./explain-role.ts";

/** The copies that this machine has yet to bring into the cluster. */
export function adoptionsOf(state: ClusterState, isOwn: (copy: OutsideCopy) => boolean): Adoption[] {
  // This usually spares the scan of all resources.
  if (state.tables.disks.keys().every((id) => ledgerOf(state, id).outside === undefined)) return [];
  return replicatedDisks(state).flatMap((disk): Adoption[] => {
    const copy = disk.outside?.isLeaving === true ? undefined : disk.outside?.copies.find(isOwn)?.copy;
    if (copy === undefined) return [];
    const following = followingCopy(disk);
    const isFree = following === undefined || disk.ledger.chosen === copy;
    const turn = isFree ? "free" : following === copy ? "first" : "second";
    const isAwaited = turn === "first" && isWanted(state, disk) && whyNotOnFollower(state, disk) === null;
    return [{ disk, copy, turn, isAwaited }];
  });
}

function isWanted(state: ClusterState, { resource }: ReplicatedDisk): boolean {
  return (
    resourceWantedOnline(groupOf(state, resource), resource) ||
    runningOperations(state).some(
      ({ activity }) => activity?.name === "role take-over" && activity.subject?.id === resource.group,
    )
  );
}

/**
 * After the takeover only the following copy is complete, so neither cluster would serve if the role cannot run there.
 *
 * @returns a clause; null = it can
 */
export function whyNotOnFollower(state: ClusterState, disk: ReplicatedDisk): string | null {
  const node = nodeOfCopy(followingCopy(disk)!);
  const role = groupOf(state, disk.resource);
  const apart = replicatedDisks(state, role).find((one) => nodeOfCopy(followingCopy(one) ?? `${node}:`) !== node);
  if (apart !== undefined)
    return `its disks '${disk.resource.name}' and '${apart.resource.name}' follow on different nodes`;
  const view = explainRole(state, role.name).nodes.find((one) => one.node === node);
  if (view?.canHost === true) return null;
  return `${node} has the copy that takes disk '${disk.resource.name}' over, but ${view?.reason ?? "is no node"}`;
}
