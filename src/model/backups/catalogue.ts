import { BACKUP_ID, CONSISTENCIES } from "./records.ts";
import type { StoredBackup } from "./views.ts";

/**
 * How backups are found among the snapshots of a repository. A backup is a snapshot for each part, and then one for its
 * manifest, which alone has the tag `complete`. `restic tag` cannot add that tag afterwards: it locks the repository
 * exclusively, and so fails while another node makes a backup.
 */

/** All of Muster's snapshots have this tag. */
export const OWN_TAG = "muster";
const COMPLETE = "complete";

/** As `restic snapshots --json` prints it. */
export interface ResticSnapshot {
  readonly id: string;
  readonly tags?: readonly string[] | null;
}

/** The snapshots of one backup. */
export interface CatalogueEntry {
  readonly id: string;
  readonly clusterId: string;
  /** null = it is not complete. */
  readonly backup: StoredBackup | null;
  /** Ids of snapshots. Of a complete backup: its parts in order, and then its manifest. */
  readonly snapshots: readonly string[];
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
  const { job, atWallMs: began, consistency, sizeBytes: bytes } = backup;
  return [...tagsOf(backup, { job, parts, began, consistency, bytes }), COMPLETE];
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

function entryOf(target: string, all: readonly ResticSnapshot[]): CatalogueEntry {
  const [id, clusterId] = [valueOf(all[0]!, "backup")!, valueOf(all[0]!, "cluster") ?? ""];
  const incomplete = { id, clusterId, backup: null, snapshots: all.map((one) => one.id) };
  const manifest = all.find(({ tags }) => tags!.includes(COMPLETE));
  if (manifest === undefined) return incomplete;
  const numberOf = (name: string): number => Number(valueOf(manifest, name) ?? Number.NaN);
  const [count, atWallMs, sizeBytes] = [numberOf("parts"), numberOf("began"), numberOf("bytes")];
  const consistency = CONSISTENCIES.find((one) => one === valueOf(manifest, "consistency"));
  if (![count, atWallMs, sizeBytes].every(Number.isSafeInteger) || count >= all.length || !consistency)
    return incomplete;
  const parts = Array.from({ length: count }, (_, at) => all.find((one) => valueOf(one, "part") === String(at)));
  if (parts.includes(undefined)) return incomplete;
  const [job, role] = [valueOf(manifest, "job") ?? "", valueOf(manifest, "role")];
  return {
    ...incomplete,
    backup: { id, target, clusterId, job, role, atWallMs, consistency, sizeBytes },
    snapshots: [...parts, manifest].map((one) => one!.id),
  };
}
