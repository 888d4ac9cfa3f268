import type { BackupManifest } from "../../model/backup-manifest.ts";
import type { CatalogueEntry } from "../../model/backups/catalogue.ts";
import type { BackupRecord } from "../../model/backups/inventory.ts";
import type { StoredBackup } from "../../model/backups/views.ts";
import { same } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { nameAfterRename } from "../../model/roles/derived-names.ts";
import { lastingIdOf } from "../state/backups.ts";
import { sortedText } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";
import { awaitsImport, matchRecords } from "./inventory.ts";
import type { Listing } from "./inventory.ts";
import { resourcesOf, rolesWithData } from "./sources.ts";

/** Whose a backup of release 0.5 is. Its tags have only a name, which may be another role's by now. */

type Properties = Readonly<Record<string, unknown>>;

/** These are made at random for a guest or a replicated database, and stay with its role. */
const OF_ROLE = ["Uuid", "DataId"];
const OF_DISK = ["DiskId", "FileSystemUuid"];

function marksOf(resources: readonly Properties[], names: readonly string[]): string {
  return sortedText(
    resources.flatMap((one) => names.flatMap((name) => (one[name] ? `${name}=${one[name]}` : []))),
  ).join();
}

/** The lasting id of the role that the manifest describes; undefined = it is in doubt. */
export function ownerByManifest(state: ClusterState, backup: StoredBackup, manifest: BackupManifest) {
  const saved = manifest.role?.document.resources ?? {};
  const then = Object.values(saved).map(({ properties = {} }) => properties);
  const isOwner = (role: GroupRecord): boolean => {
    if (role.origin?.backup === backup.id) return true;
    const resources = resourcesOf(state, role.id);
    const now = resources.map(({ privateProperties }) => privateProperties);
    if (marksOf(then, OF_ROLE) !== "") return marksOf(then, OF_ROLE) === marksOf(now, OF_ROLE);
    // A disk may have gone to another role, so something else must agree too.
    const others = resources.filter(({ privateProperties }) => marksOf([privateProperties], OF_DISK) === "");
    const savedAs = (name: string) => saved[name] ?? saved[nameAfterRename(name, role.name, backup.role ?? "")];
    const isRenamed = others.length > 0 && others.every(({ name, type }) => savedAs(name)?.type === type);
    const hasDisks = marksOf(then, OF_DISK) !== "" && marksOf(then, OF_DISK) === marksOf(now, OF_DISK);
    return hasDisks && (same(role.name, backup.role ?? "") || isRenamed);
  };
  const owners = rolesWithData(state).filter(isOwner);
  return owners.length === 1 ? lastingIdOf(state, owners[0]!) : undefined;
}

/** @param entry of a complete backup */
export function recordOfEntry({ backup, snapshots }: CatalogueEntry): BackupRecord {
  return { ...backup!, snapshots };
}

/** The backups of release 0.5 that are still to be recorded. One with a future date would displace real ones. */
export function recordsToImport(state: ClusterState, listing: Listing, nowWallMs: number): BackupRecord[] {
  const { recorded, others } = matchRecords(state, listing);
  const unbound = recorded.filter(({ record, isPresent }) => isPresent && record.snapshots.length === 0);
  const unknown = others.filter(({ backup }) => backup && awaitsImport(state, backup) && backup.atWallMs <= nowWallMs);
  return [
    ...unbound.map(({ record, entry }) => ({ ...recordOfEntry(entry!), ...record, snapshots: entry!.snapshots })),
    ...unknown.map(recordOfEntry),
  ];
}
