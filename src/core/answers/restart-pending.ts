import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { traitsOf } from "../../model/resource-types.ts";
import type { PendingChange } from "../../model/status/restart-pending.ts";
import type { GroupView } from "../../model/views.ts";
import { idOfInstance, primaryOf } from "../state/instances.ts";
import { replicaSetOf, reportOn } from "../state/replicas.ts";
import { staleValuesOf } from "../state/started-values.ts";
import type { ClusterState } from "../state/state.ts";
import { hasUnsortedValues } from "../state/unsorted-values.ts";
import { formerSettingsOf } from "./former-settings.ts";
import { keptProperties } from "./kept-properties.ts";
import { propertyChanges } from "./setting-changes.ts";

/** Configured values that running resources do not use yet, as fields of their views. */

interface Pending {
  readonly restartPending?: readonly PendingChange[];
}

function entryNames(entries: unknown = []): string {
  return (entries as readonly string[]).map((entry) => entry.split(" ")[0]).join(",");
}

function copiesOf(state: ClusterState, resource: ResourceRecord): ResourceRecord[] {
  const { groups, resources } = state.tables;
  return state.placement.instances
    .of(resource.group)
    .flatMap((id) => resources.get(idOfInstance(resource.id, groups.get(id)!.instance!.number)) ?? []);
}

/** Pending changes of the resource on all instances of its role. */
export function pendingOfResource(state: ClusterState, resource: ResourceRecord): Pending {
  const changes = [resource, ...copiesOf(state, resource)].flatMap((one) => {
    const stale = staleValuesOf(state, one);
    if (Object.keys(stale).length === 0) return [];
    const { table, kept } = keptProperties(state, { verb: "resource.set", resource: one.id });
    return propertyChanges(table, { ...kept, ...stale }, kept, hasUnsortedValues(state)).map((change) => ({
      resource: resource.name,
      ...change,
      ...(traitsOf(one.type).listsShownByName?.includes(change.name)
        ? { from: entryNames(stale[change.name]), to: entryNames(kept[change.name]) }
        : {}),
    }));
  });
  const distinct = new Map(changes.map((change) => [JSON.stringify(change), change]));
  return fieldOf([...distinct.values(), ...pendingOfMembers(state, resource)]);
}

/** The servers of a replicated role report the names of such settings, but not their values. */
function pendingOfMembers(state: ClusterState, resource: ResourceRecord): PendingChange[] {
  const set = replicaSetOf(state, state.tables.groups.get(resource.group));
  if (set?.resource.id !== resource.id) return [];
  const all = set.members.flatMap(({ id, node }) =>
    (reportOn(state, set, id)?.restartFor ?? []).map((name) => ({ name, node })),
  );
  return [...Map.groupBy(all, ({ name }) => name)].map(([name, some]) => ({
    resource: resource.name,
    name: `${name} on ${some.map(({ node }) => node).join(", ")}`,
    from: "",
    to: "",
  }));
}

/** Pending changes of all resources of the role, including those that only its primary has. */
export function pendingOfRole(
  state: ClusterState,
  { id }: GroupRecord,
): Pick<GroupView, "restartPending" | "formerSettings"> {
  const primary = primaryOf(state, id);
  const resources = [id, ...(primary === undefined ? [] : [primary.id])]
    .flatMap((group) => state.resourceIdsOf(group))
    .map((resource) => state.tables.resources.get(resource)!);
  const restartPending = resources.flatMap((one) => pendingOfResource(state, one).restartPending ?? []);
  if (restartPending.length === 0) return {};
  return {
    restartPending,
    formerSettings: resources.flatMap((one) => formerSettingsOf(state, one, copiesOf(state, one))),
  };
}

function fieldOf(restartPending: readonly PendingChange[]): Pending {
  return restartPending.length === 0 ? {} : { restartPending };
}
