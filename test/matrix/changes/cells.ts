import { CLUSTER_CHANGES, FAILOVER_AND_BACKUP } from "./columns/cluster.ts";
import { EMPTY_CLUSTER } from "./columns/empty-cluster.ts";
import { POSTGRESQL_CHANGES } from "./columns/postgresql.ts";
import { MOVE_DATA, propertyChangesOf } from "./columns/properties.ts";
import { ROLE_CHANGES } from "./columns/roles.ts";
import { CHANGE_LABS } from "./labs.ts";
import type { ChangeLab } from "./labs.ts";
import type { Change, Kind } from "./scene.ts";

export interface ChangeCell {
  /** changes/LAB/KIND/CHANGE, or changes/LAB/all/after-GROUP */
  readonly name: string;
  readonly lab: ChangeLab;
  /** null = the failover and the backup after a group. */
  readonly kind: Kind | null;
  readonly change: Change;
}

const GROUPS: readonly Change["group"][] = ["names", "settings", "data", "cluster"];

function changesOf(kind: Kind): Change[] {
  const all = [
    ...propertyChangesOf(kind),
    ...ROLE_CHANGES,
    MOVE_DATA,
    ...POSTGRESQL_CHANGES,
    ...CLUSTER_CHANGES,
    EMPTY_CLUSTER,
  ];
  const { ownChanges } = kind;
  if (ownChanges === undefined) return all.filter((change) => change.appliesTo?.(kind) ?? true);
  return all.filter(({ name }) => name in ownChanges).map((change) => ({ ...change, run: ownChanges[change.name]! }));
}

/** In the order in which they run. A cell finds the roles as the cells before it have left them. */
export const CHANGE_CELLS: readonly ChangeCell[] = CHANGE_LABS.flatMap((lab) =>
  GROUPS.flatMap((group) => [
    ...lab.kinds.flatMap((kind) =>
      changesOf(kind)
        .filter((change) => change.group === group && (lab.columns?.test(change.name) ?? true))
        .map((change) => ({ name: `changes/${lab.name}/${kind.name}/${change.name}`, lab, kind, change })),
    ),
    { name: `changes/${lab.name}/all/after-${group}`, lab, kind: null, change: FAILOVER_AND_BACKUP },
  ]),
);
