import type { GroupId, ResourceId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { mayBeRunning } from "../../model/states.ts";
import type { GroupState } from "../../model/states.ts";
import type { ResourceRow } from "./records.ts";
import type { ClusterState } from "./state.ts";
import { groupWantedOnline } from "./wanted.ts";

export interface ResourceWithRow {
  readonly record: ResourceRecord;
  readonly row: ResourceRow;
}

/**
 * The state of a group from the states of its resources (Windows: group types and status bits). A failed resource whose
 * restart is already planned counts as pending, as Windows' "DelayRestartingResource" does: Failed means that nothing
 * more happens by itself before the retry period. A failed resource is ignored if its dependents have a working
 * alternative in an `or` (Windows: dependencies). For example, a network name that depends on addresses in two subnets
 * is online with either address.
 */
export function deriveGroupState(group: GroupRecord, all: readonly ResourceWithRow[], moving: boolean): GroupState {
  if (all.length === 0) return groupWantedOnline(group) ? "Online" : "Offline";
  // A role on its way to another node is not left failed, whatever made it go.
  if (moving) return "Pending";
  if (all.some(({ row }) => row.state === "StateUnknown")) return "StateUnknown";
  const resources = all.filter(
    (resource) =>
      resource.row.waitsFor !== "subnet" &&
      (resource.row.state !== "Failed" ||
        resource.row.waitsFor === "restart" ||
        standInsFor(resource.record, all) === null),
  );
  const isSpared = (row: ResourceRow): boolean => isOnTrial(row) && resources.some((other) => isRunning(other.row));
  if (resources.some(({ row }) => row.state === "Failed" && row.waitsFor !== "restart" && !isSpared(row)))
    return "Failed";
  if (resources.some(({ row }) => isPending(row) || row.waitsFor === "restart" || row.waitsFor === "copy"))
    return "Pending";
  if (resources.every(({ row }) => row.state === "Online")) return "Online";
  if (resources.every(({ row }) => row.state === "Offline")) return "Offline";
  return "PartialOnline";
}

/**
 * The alternatives that dependents use instead of a failed resource: in each clause that names it another one is
 * online, or about to be. null = a dependent needs it, or nothing depends on it at all.
 */
export function standInsFor(
  failed: ResourceRecord,
  resources: readonly ResourceWithRow[],
): readonly ResourceRecord[] | null {
  const clauses = resources.flatMap(({ record }) => record.dependencies.filter((clause) => clause.includes(failed.id)));
  const living = (clause: readonly ResourceId[]): ResourceWithRow | undefined =>
    resources.find(
      ({ record, row }) =>
        record.id !== failed.id &&
        clause.includes(record.id) &&
        (row.state === "Online" || row.state === "OnlinePending" || row.waitsFor === "restart"),
    );
  const found = clauses.map(living);
  if (found.length === 0) return null;
  const standIns = found.flatMap((one) => one?.record ?? []);
  return standIns.length === found.length ? [...new Set(standIns)] : null;
}

/** Whether it was added to a role that served, and has not been online itself yet. */
export function isOnTrial({ isAddition, servedUntilMs, state }: ResourceRow): boolean {
  return isAddition && servedUntilMs === null && state !== "Online";
}

export function isPending(row: ResourceRow): boolean {
  return row.state === "OnlinePending" || row.state === "OfflinePending";
}

/** Something of it may still be running on its node. */
export function isRunning(row: ResourceRow): boolean {
  return mayBeRunning(row.state);
}

/** Whether any resource of the group may be running. */
export function hasRunning(state: ClusterState, group: GroupId): boolean {
  return state.someResourceOf(group, (id) => {
    const row = state.tables.resourceRuntime.get(id);
    return row !== undefined && isRunning(row);
  });
}
