import { methodOf } from "./chains.ts";
import { BACKUP_ID, CONSISTENCIES } from "./records.ts";
import type { Consistency } from "./records.ts";
import type { StoredBackup } from "./views.ts";

/**
 * How backups are found among the snapshots of a repository. A backup is a snapshot for each part, and then one for its
 * manifest, which alone has the tag `complete`. `restic tag` cannot add that tag afterwards: it locks the repository
 * exclusively, and so fails while another node makes a backup.
 */

/** All of Muster's snapshots have this tag. */
export const OWN_TAG = "muster";
const COMPLETE = "complete";
const PARTIAL = "partial";
const LABEL = /^\P{Cc}{0,200}$/u;
const PARTS_MAX = 256;
const WALL_MS_MAX = 2 ** 47;

/** As `restic snapshots --json` prints it. */
export interface ResticSnapshot {
  readonly id: string;
  /** As its writer claims it. */
  readonly time?: string;
  readonly tags?: readonly string[] | null;
}

/** The snapshots of one backup. */
export interface CatalogueEntry {
  readonly id: string;
  readonly clusterId: string;
  /** The backup; null = it is not complete. */
  readonly backup: StoredBackup | null;
  /** Ids of snapshots. Of a complete backup: its parts in order, and then its manifest. */
  readonly snapshots: readonly string[];
  /** Further snapshots with the tags of a complete backup, which Muster has not made. */
  readonly surplus?: readonly string[];
  /** What its manifest describes, if it is not complete because it has lost a part. */
  readonly broken?: StoredBackup;
}

/** Identifies a backup within its target. */
export function entryKey({ clusterId, id }: Pick<CatalogueEntry, "clusterId" | "id">): string {
  return `${clusterId} ${id}`;
}

/** All snapshots that have its tags. */
export function snapshotsOf({ snapshots, surplus = [] }: CatalogueEntry): string[] {
  return [...snapshots, ...surplus];
}

type Identity = Pick<StoredBackup, "id" | "clusterId" | "role">;

function tagsOf({ id, clusterId, role }: Identity, more: Readonly<Record<string, string | number>>): string[] {
  const values = { backup: id, cluster: clusterId, ...(role !== null && { role }), ...more };
  // restic splits tags at commas.
  return [OWN_TAG, ...Object.entries(values).map(([name, value]) => `${name}=${encodeURIComponent(value)}`)];
}

export function partTags(backup: Identity, position: number): string[] {
  return tagsOf(backup, { part: position });
}

export function manifestTags(backup: Omit<StoredBackup, "target">, parts: number): string[] {
  const { job, atWallMs: began, consistency, sizeBytes: bytes, roleId, clusterName, run, isPartial } = backup;
  const lasting = { ...(roleId && { roleId }), ...(clusterName && { clusterName }), ...(run && { run }) };
  const tags = tagsOf(backup, { job, parts, began, consistency, bytes, ...lasting, ...methodOf(backup) });
  return [...tags, ...(isPartial ? [PARTIAL] : []), COMPLETE];
}

/** Whether it can be recorded and shown. Anyone with the password of a repository can write any tags. */
export function isStoredBackup(backup: StoredBackup): boolean {
  const { clusterId, job, role, roleId = "", clusterName = "", run = "", atWallMs, finishedAtWallMs = 0 } = backup;
  const labels = [clusterId, job, role === null ? "" : role, roleId, clusterName, run];
  return (
    labels.every((one) => typeof one === "string" && LABEL.test(one)) &&
    [atWallMs, finishedAtWallMs].every((one) => Number.isInteger(one) && one >= 0 && one < WALL_MS_MAX) &&
    Number.isSafeInteger(backup.sizeBytes) &&
    CONSISTENCIES.includes(backup.consistency)
  );
}

function valueOf({ tags }: ResticSnapshot, name: string): string | null {
  const text = tags?.find((tag) => tag.startsWith(`${name}=`))?.slice(name.length + 1);
  try {
    return text === undefined ? null : decodeURIComponent(text);
  } catch {
    return null;
  }
}

/** Snapshots of other programs are left out. A backup that has lost a part is not complete. */
export function readCatalogue(target: string, snapshots: readonly ResticSnapshot[]): CatalogueEntry[] {
  const own = snapshots.filter((one) => one.tags?.includes(OWN_TAG) && BACKUP_ID.test(valueOf(one, "backup") ?? ""));
  const groups = Map.groupBy(own, (one) => `${valueOf(one, "cluster")} ${valueOf(one, "backup")}`);
  return [...groups.values()].map((all) => entryOf(target, all));
}

/** Of several snapshots for one position, the first in the list counts. */
function entryOf(target: string, all: readonly ResticSnapshot[]): CatalogueEntry {
  const identity = { id: valueOf(all[0]!, "backup")!, clusterId: valueOf(all[0]!, "cluster") ?? "" };
  const ids = all.map(({ id }) => id);
  const byPosition = Map.groupBy(all, (one) => valueOf(one, "part"));
  let broken: StoredBackup | undefined;
  for (const manifest of all.filter(({ tags }) => tags!.includes(COMPLETE))) {
    const count = numberOf(manifest, "parts");
    const backup = { ...identity, target, ...describedBy(manifest) };
    if (!Number.isInteger(count) || count < 0 || count >= PARTS_MAX || !isStoredBackup(backup)) continue;
    const parts = Array.from({ length: count }, (_, at) => byPosition.get(String(at))?.[0]);
    if (count >= all.length || parts.includes(undefined)) {
      broken ??= backup;
      continue;
    }
    const snapshots = [...parts, manifest].map((one) => one!.id);
    const surplus = ids.filter((id) => !snapshots.includes(id));
    return { ...identity, backup, snapshots, ...(surplus.length > 0 && { surplus }) };
  }
  return { ...identity, backup: null, snapshots: ids, ...(broken && { broken }) };
}

function numberOf(snapshot: ResticSnapshot, name: string): number {
  return Number(valueOf(snapshot, name) ?? Number.NaN);
}

function describedBy(manifest: ResticSnapshot): Omit<StoredBackup, "id" | "clusterId" | "target"> {
  const [role = null, roleId, clusterName, run] = ["role", "roleId", "clusterName", "run"].map((name) =>
    valueOf(manifest, name),
  );
  return {
    job: valueOf(manifest, "job") ?? "",
    role,
    atWallMs: numberOf(manifest, "began"),
    consistency: valueOf(manifest, "consistency") as Consistency,
    sizeBytes: numberOf(manifest, "bytes"),
    ...(role && roleId && { roleId }),
    ...(clusterName && { clusterName }),
    ...(run && { run }),
    ...(manifest.time && { finishedAtWallMs: Date.parse(manifest.time) }),
    ...(manifest.tags!.includes(PARTIAL) && { isPartial: true }),
    ...methodOf({ increments: numberOf(manifest, "increments"), whyFull: valueOf(manifest, "whyFull") }),
  };
}
