import type { GroupRecord, Reason, ResourceRecord } from "../../model/objects.ts";
import type { ResourceWithRow } from "../state/group-state.ts";
import { incompleteBlocker, incompleteError } from "../state/incomplete.ts";
import type { GroupRow } from "../state/records.ts";
import type { ClusterState } from "../state/state.ts";
import { groupWantedOnline, resourceWantedOnline } from "../state/wanted.ts";

/** How incomplete resources and their roles are explained. Reads only. */

/** The reason that names what is missing; null = the resource is complete. */
export function incompleteReason(state: ClusterState, resource: ResourceRecord, { sinceMs }: Reason): Reason | null {
  if (resource.isIncomplete !== true) return null;
  const { message, details } = incompleteError(state, resource);
  return { rule: "incomplete", text: message, sinceMs, command: String(details["command"]) };
}

/** For a role that is set to online, and has started all that it can without an incomplete resource. */
export function incompleteRoleReason(
  state: ClusterState,
  group: GroupRecord,
  { reason, movingTo }: GroupRow,
  resources: readonly ResourceWithRow[],
): Reason | null {
  const incomplete = resources.find(({ record }) => record.isIncomplete === true)?.record;
  if (incomplete === undefined || !groupWantedOnline(group) || movingTo !== null) return null;
  const known = new Map<string, ResourceRecord | null>();
  const isSettled = ({ record, row }: ResourceWithRow): boolean =>
    row.state === "Online" ||
    (row.state === "Offline" &&
      (!resourceWantedOnline(group, record) || incompleteBlocker(state, record, known) !== null));
  return reason.rule !== "cluster stopped" && resources.every(isSettled)
    ? incompleteReason(state, incomplete, reason)
    : null;
}
