import { isDamaged, lostIdsOf, REPORTED_MAX } from "../../model/backups/inventory.ts";
import type { TargetInventory } from "../../model/backups/inventory.ts";
import { muster } from "../../model/text/quote.ts";
import { inventoryOf } from "../state/backup-records.ts";
import type { ClusterState } from "../state/state.ts";

/** Describes how a target differs from the cluster's record. */

const NAMED_MAX = 5;

/** "1 backup", "2 backups". */
export function backupCount(count: number): string {
  return `${count} backup${count === 1 ? "" : "s"}`;
}

function listed(ids: readonly string[]): string {
  const named = `${ids.slice(0, NAMED_MAX).join(", ")}${ids.length > NAMED_MAX ? ", …" : ""}`;
  return `${ids.length >= REPORTED_MAX ? "at least " : ""}${backupCount(ids.length)} (${named})`;
}

/** Describes the damage of a target, as a clause. */
export function whyDamaged(inventory: TargetInventory): string {
  const { missing, replacedBy, damage } = inventory;
  const damaged = [...lostIdsOf(inventory)].filter((id) => !missing.includes(id));
  const clauses = [
    replacedBy !== undefined && "another repository has taken its place",
    missing.length > 0 && `${listed(missing)} ${missing.length === 1 ? "is" : "are"} missing`,
    damaged.length > 0 && `${listed(damaged)} cannot be restored completely`,
    damaged.length === 0 && damage?.problem,
  ];
  return clauses.filter(Boolean).join(", and ");
}

/** The health line of a damaged target; null = no damage is known. */
export function damageOfTarget(state: ClusterState, target: string) {
  const inventory = inventoryOf(state, target);
  if (!isDamaged(inventory)) return null;
  return {
    text: `Backup target '${target}' is damaged: ${whyDamaged(inventory)}. Its cleanups are stopped.`,
    command: muster`backup target repair ${target}`,
  };
}

/** The health line for backups without a record; null = no such backup is known. */
export function unrecordedInTarget(state: ClusterState, target: string) {
  const { unrecorded } = inventoryOf(state, target);
  if (unrecorded.length === 0) return null;
  return {
    text:
      `Backup target '${target}' has ${listed(unrecorded)} in the name of this cluster, which has no record of that. ` +
      "If you know that this cluster made these backups, adopt them. " +
      "Otherwise delete them, and change the password of the repository.",
    command: muster`backup target adopt ${target} --dry-run`,
  };
}

/** A sentence for a backup that is made now; null = it needs none. */
export function warningForNewBackup(state: ClusterState, target: string): string | null {
  const inventory = inventoryOf(state, target);
  if (!isDamaged(inventory)) return null;
  const risk = inventory.damage === undefined ? "" : ", and new backups may share the damaged data";
  return `Target '${target}' is damaged${risk}. Run: ${muster`backup target repair ${target}`}`;
}
