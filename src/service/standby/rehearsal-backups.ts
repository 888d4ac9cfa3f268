import { newestOfCluster, partsOfCopy, rehearsalMethodOf, roleAtSite, rolesToRehearse } from "../../core/index.ts";
import { secretsWithOldAddress } from "../../core/index.ts";
import type { ClusterState, RehearsalMethod } from "../../core/index.ts";
import { script } from "../../drivers/backups/programs.ts";
import type { Repository } from "../../drivers/backups/repository.ts";
import type { BackupManifest } from "../../model/backup-manifest.ts";
import { manifestTags } from "../../model/backups/catalogue.ts";
import type { CatalogueEntry } from "../../model/backups/catalogue.ts";
import type { RehearsalOrder } from "../../model/backups/rehearsal-order.ts";
import type { RoleDocument } from "../../model/cluster-document.ts";
import { readAddressMap } from "../../model/networks/address-map.ts";

/** The backups that a rehearsal uses. Errors are clauses. */

export interface SavedData {
  readonly entry: CatalogueEntry;
  readonly manifest: BackupManifest;
}

export interface PlannedRole extends ReturnType<typeof partsOfCopy> {
  readonly name: string;
  readonly document: RoleDocument;
  readonly method: RehearsalMethod;
  /** null = it has no data, or no usable backup of them. */
  readonly data: SavedData | null;
  /** It was created after the backup of the configuration. */
  readonly isLater: boolean;
  /** Sentences about what the map has not changed. */
  readonly notes: readonly string[];
}

export interface SavedSite {
  readonly configuration: SavedData;
  readonly roles: readonly PlannedRole[];
}

/** Reads the newest backup of the configuration, and that of each role. */
export async function readSite(state: ClusterState, repository: Repository, order: RehearsalOrder): Promise<SavedSite> {
  const map = readAddressMap(order.map);
  const newest = new Set(newestOfCluster(await repository.catalogue(), order.fromCluster));
  const own = [...newest].find(({ backup }) => backup!.role === null);
  if (own === undefined)
    throw new Error(`'${order.target.name}' has no backup of the configuration of cluster ${order.fromCluster}`);
  const configuration = { entry: own, manifest: await repository.manifest(own) };
  const { cluster, rolesWithData = [] } = configuration.manifest;
  const plan = async (name: string, saved: RoleDocument | null, entry?: CatalogueEntry): Promise<PlannedRole> => {
    let why = entry === undefined && rolesWithData.includes(name) ? "it has no backup yet" : null;
    const manifest = await (entry && repository.manifest(entry).catch(({ message }: Error) => void (why = message)));
    repository.signal.throwIfAborted();
    const original = manifest?.role?.document ?? saved ?? {};
    const document = roleAtSite(state, original, map);
    const notes = secretsWithOldAddress(original, map);
    const method = why === null ? rehearsalMethodOf(document) : ({ by: "none", why } as const);
    const data = manifest === undefined ? null : { entry: entry!, manifest };
    return { name, document, method, data, notes, isLater: saved === null, ...partsOfCopy(document) };
  };
  const roles: PlannedRole[] = [];
  for (const [name, saved] of rolesToRehearse(cluster!)) {
    const id = cluster!.roleIds?.[name];
    const entry = [...newest].find(({ backup }) => (id === undefined ? backup!.role === name : backup!.roleId === id));
    if (entry !== undefined) newest.delete(entry);
    roles.push(await plan(name, saved, rolesWithData.includes(name) ? entry : undefined));
  }
  // The older ones are of roles that were deleted.
  for (const entry of newest) {
    const { role, atWallMs } = entry.backup!;
    if (atWallMs > own.backup!.atWallMs && !roles.some(({ name }) => name === role))
      roles.push(await plan(role!, null, entry));
  }
  return { configuration, roles };
}

/** `restic copy` writes to the repository that other commands read. */
const TO_COPY = `export RESTIC_FROM_REPOSITORY=$RESTIC_REPOSITORY RESTIC_FROM_PASSWORD=$RESTIC_PASSWORD
RESTIC_REPOSITORY=$1; shift; exec "$@"`;

/**
 * Copies a backup to a local repository with the same password. It takes no lock, so it writes nothing to the target.
 *
 * @param run the copy becomes part of this run, because the restore of a cluster would otherwise choose an older backup
 */
export async function copyBackup(from: Repository, to: Repository, entry: CatalogueEntry, run: string | undefined) {
  const wrapper = script(TO_COPY, to.target.repository);
  await from.restic(["copy", "--no-lock", "--no-cache", "--quiet", ...entry.snapshots], { wrapper });
  const copy = (await to.catalogue()).find(({ id, backup }) => id === entry.id && backup !== null);
  if (copy === undefined) throw new Error("some of its snapshots are gone");
  if (run === undefined || entry.backup!.run === run) return;
  const tags = manifestTags({ ...entry.backup!, run }, entry.snapshots.length - 1);
  await to.restic(["tag", `--set=${tags.join(",")}`, copy.snapshots.at(-1)!]);
}
