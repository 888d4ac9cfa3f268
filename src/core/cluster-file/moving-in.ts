import type { ClusterFile, RoleEntry, RoleSettings } from "../../model/cluster-file/entries.ts";
import { same } from "../../model/identifiers.ts";
import type { ClusterState } from "../state/state.ts";
import { groupWantedOnline } from "../state/wanted.ts";
import { compact } from "./planner.ts";

/** The keys `joins-later` and `prepared`, with which one file serves before and after the takeover of a site. */

/** @returns the file as it applies now, and the nodes that it leaves out */
export function asOfNow(state: ClusterState, file: ClusterFile): { file: ClusterFile; absent: string[] } {
  const members = state.nodeIds().map((id) => state.tables.nodes.get(String(id))!.name);
  const nodes = Object.entries(file.nodes ?? {});
  const absent = nodes.flatMap(([name, { joinsLater }]) =>
    joinsLater === true && !members.some((one) => same(one, name)) ? name : [],
  );
  const present = nodes
    .filter(([name]) => !absent.includes(name))
    .map(([name, entry]) => [name, compact({ ...entry, joinsLater: undefined })]);
  const roles = Object.entries(file.roles ?? {}).map(([name, entry]) => [
    name,
    withoutOwners(withState(state, name, entry), absent),
  ]);
  const vms = Object.entries(file.vms ?? {}).map(([name, entry]) => [name, withoutOwners(entry, absent)]);
  return {
    file: {
      ...file,
      ...(file.nodes && { nodes: Object.fromEntries(present) }),
      ...(file.roles && { roles: Object.fromEntries(roles) }),
      ...(file.vms && { vms: Object.fromEntries(vms) }),
    },
    absent,
  };
}

function withState(state: ClusterState, name: string, { prepared, ...entry }: RoleEntry): RoleEntry {
  const role = state.tables.groups.get(state.groupIdNamed(name) ?? state.groupIdNamed(entry.renamedFrom ?? "") ?? "");
  return prepared === true && (role === undefined || !groupWantedOnline(role)) ? { ...entry, online: false } : entry;
}

/** A list of possible owners that would be empty stays, so that the plan names the missing node. */
function withoutOwners(entry: RoleSettings, absent: readonly string[]): RoleSettings {
  if (absent.length === 0) return entry;
  const remaining = (owners: readonly string[] | undefined): string[] | undefined => {
    const rest = owners?.filter((owner) => !absent.some((one) => same(one, owner)));
    return rest?.length === 0 ? undefined : rest;
  };
  const resources = Object.entries(entry.resources ?? {}).map(([name, resource]) => [
    name,
    compact({ ...resource, possibleOwners: remaining(resource.possibleOwners) ?? resource.possibleOwners }),
  ]);
  const preferredOwners = remaining(entry.preferredOwners);
  return compact({ ...entry, preferredOwners, resources: entry.resources && Object.fromEntries(resources) });
}
