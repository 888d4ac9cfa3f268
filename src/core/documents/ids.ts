import type { ClusterBackup, ObjectIds } from "../../model/cluster-backup.ts";
import type { RoleDocument } from "../../model/cluster-document.ts";
import { READS_FROM } from "../../model/replicas/members.ts";
import { foldName } from "../state/order.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";

/** The ids that a backup records beside its document, and the objects that have them now. */

export type ObjectKind = keyof ObjectIds;

/** The ids of a backup, and the cluster that gave them. */
export interface SavedIds {
  readonly ids?: ObjectIds | undefined;
  readonly clusterId?: string;
}

interface Named {
  readonly id: string;
  readonly name: string;
}

function rowsOf<Row>(table: { keys(): string[]; get(key: string): Row | undefined }): Row[] {
  return table.keys().map((key) => table.get(key)!);
}

/** Further instances and their resources are derived, so they are in no document. */
const OBJECTS: Readonly<Record<ObjectKind, (tables: ClusterState["tables"]) => readonly Named[]>> = {
  roles: ({ groups }) =>
    rowsOf(groups).flatMap(({ id, name, instance, origin }) => (instance ? [] : { name, id: origin?.roleId ?? id })),
  resources: ({ groups, resources }) => rowsOf(resources).filter(({ group }) => !groups.get(group)!.instance?.number),
  sites: ({ faultDomains }) => rowsOf(faultDomains),
  networks: ({ networks }) => rowsOf(networks),
  orders: ({ groupSets }) => rowsOf(groupSets),
  rules: ({ affinityRules }) => rowsOf(affinityRules),
  users: ({ users }) => rowsOf(users),
  alerts: ({ alerts }) => rowsOf(alerts),
};

export function objectsOf(state: ClusterState, kind: ObjectKind): readonly Named[] {
  return OBJECTS[kind](state.tables);
}

export function idsOf(state: ClusterState): ObjectIds {
  const sections = Object.entries(OBJECTS).flatMap(([kind, read]) => {
    const all = read(state.tables);
    return all.length === 0 ? [] : [[kind, Object.fromEntries(all.map(({ name, id }) => [name, id]))]];
  });
  return Object.fromEntries(sections) as ObjectIds;
}

/** The part of a cluster's backup that goes into the backup of one role's data. */
export function savedRoleOf({ document: { roles }, ids }: Pick<ClusterBackup, "document" | "ids">, name: string) {
  const document = roles![name]!;
  return { document, ...(ids && { ids: idsOfRole(ids, document) }) };
}

/** The ids of its resources, and of what it may refer to. */
function idsOfRole({ roles, orders, resources, sites, networks }: ObjectIds, role: RoleDocument): ObjectIds {
  const only = (ids: ObjectIds[ObjectKind] = {}, names: readonly string[]) => {
    const wanted = new Set(names.map(foldName));
    return Object.fromEntries(Object.entries(ids).filter(([name]) => wanted.has(foldName(name))));
  };
  const providers = [...(role.startsAfter ?? []), String(role.properties?.[READS_FROM] ?? "")];
  return {
    roles: only(roles, providers),
    orders: only(orders, providers),
    resources: only(resources, Object.keys(role.resources ?? {})),
    ...(sites && { sites }),
    ...(networks && { networks }),
  };
}

/** The present names of the saved objects that still exist, by their saved names. */
export function presentNamesOf(state: ClusterState, saved: SavedIds, kind: ObjectKind): Map<string, string> {
  // Each cluster counts its own ids. A restored role has its lasting id, which names the cluster already.
  const unique = (id: string, cluster = ""): string => (id.includes("/") ? id : `${cluster}/${id}`);
  const own = state.tables.cluster.get(ONLY)!.id;
  const names = new Map(objectsOf(state, kind).map(({ id, name }) => [unique(id, own), name]));
  return new Map(
    Object.entries(saved.ids?.[kind] ?? {}).flatMap(([then, id]) => {
      const now = names.get(unique(id, saved.clusterId));
      return now === undefined ? [] : [[then, now] as const];
    }),
  );
}
