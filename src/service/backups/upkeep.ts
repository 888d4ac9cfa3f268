import { setImmediate } from "node:timers/promises";
import { differencesOf, entriesToCheck, findBackupTarget, fork, inventoryOf, isDoubtful } from "../../core/index.ts";
import { whyDamaged, ownerByManifest, recordsToImport, removalFrom, settledSnapshots } from "../../core/index.ts";
import type { ClusterState, Listing, Removal } from "../../core/index.ts";
import { findDamage, repairRepository } from "../../drivers/backups/damage.ts";
import { RepositoryDamaged } from "../../drivers/backups/repository.ts";
import type { Repository } from "../../drivers/backups/repository.ts";
import { snapshotsOf } from "../../model/backups/catalogue.ts";
import type { CatalogueEntry } from "../../model/backups/catalogue.ts";
import { EXPLAINED_MAX, EXPLANATION_LENGTH_MAX, firstBatch, isDamaged } from "../../model/backups/inventory.ts";
import { REPORTED_MAX, withFindings } from "../../model/backups/inventory.ts";
import type { BackupRecord, TargetDamage, TargetFindings } from "../../model/backups/inventory.ts";
import { PROBLEM_LENGTH_MAX } from "../../model/backups/records.ts";
import type { BackupClaim, UpkeepWork } from "../../model/backups/records.ts";
import type { CommandOf } from "../../model/commands/index.ts";

/**
 * The cleanup and the verification of a target. Both begin by comparing it with the cluster's record. With 20,000
 * backups each pass over the record takes tenths of a second, so the main loop gets a turn between them.
 */

const FILES_NAMED = 3;

interface Comparison {
  readonly state: ClusterState;
  readonly repository: Repository;
  readonly listing: Listing;
  readonly findings: TargetFindings;
  readonly nextTurn: () => Promise<unknown>;
}

/**
 * @param nextTurn lets other work run between the steps, which take long with many backups
 * @throws Error, as a clause, if the target cannot be read; RepositoryLocked
 */
export async function runUpkeep(
  stateNow: () => ClusterState,
  repository: Repository,
  { kind, target }: UpkeepWork,
  { id, sinceWallMs }: BackupClaim,
  nextTurn: Comparison["nextTurn"] = setImmediate,
): Promise<Pick<CommandOf<"backup.finish">, "outcome" | "problem" | "findings">> {
  const comparison = await compare(stateNow, repository, target, id, nextTurn);
  const { state } = comparison;
  await nextTurn();
  const more = kind === "verification" ? await verify(comparison) : await cleanUp(comparison, sinceWallMs);
  const findings = { ...comparison.findings, ...more };
  const inventory = withFindings(inventoryOf(state, target), findings);
  if (!isDamaged(inventory)) return { outcome: "succeeded", findings };
  const problem = `the target is damaged: ${whyDamaged(inventory)}`.slice(0, PROBLEM_LENGTH_MAX);
  return { outcome: "failed", problem, findings };
}

async function compare(
  stateNow: () => ClusterState,
  repository: Repository,
  target: string,
  attempt: string,
  nextTurn: Comparison["nextTurn"],
): Promise<Comparison> {
  const before = fork(stateNow());
  const repositoryId = await repository.id();
  const { repository: address } = findBackupTarget(before, target);
  if (repositoryId === null) throw new Error(`there is no repository in ${address}. Check that its storage is mounted`);
  const listing = { target, catalogue: await repository.catalogue(), before, attempt };
  await nextTurn();
  const state = fork(stateNow());
  return { state, repository, listing, nextTurn, findings: { repositoryId, ...differencesOf(state, listing) } };
}

async function verify({ state, repository, listing }: Comparison): Promise<Partial<TargetFindings>> {
  const entries = entriesToCheck(state, listing);
  const readCount = entries.filter(({ backup }) => backup !== null).length;
  return { damage: await damageIn(repository, entries, true, settledSnapshots(state, listing.target)), readCount };
}

async function damageIn(
  repository: Repository,
  entries: readonly CatalogueEntry[],
  readsData: boolean,
  settled?: ReadonlySet<string>,
) {
  const { backups, problem } = await findDamage(repository, entries, { readsData, settled });
  if (backups.length === 0 && problem === null) return null;
  const reasons = backups.slice(0, EXPLAINED_MAX).map(({ problem: reason, files }) => {
    const named = files.slice(0, FILES_NAMED).filter((file) => !reason.includes(file));
    const more = files.length > FILES_NAMED ? ", …" : "";
    return `${reason}${named.length > 0 ? ` (${named.join(", ")}${more})` : ""}`.slice(0, EXPLANATION_LENGTH_MAX);
  });
  return {
    backups: backups.slice(0, REPORTED_MAX).map(({ id }) => id),
    reasons,
    problem: problem && problem.slice(0, EXPLANATION_LENGTH_MAX),
    needsVerification: readsData,
  } satisfies TargetDamage;
}

/** The manifest goes first, but a backup that lacks any part is not listed either. */
const snapshotsIn = ({ entries }: Removal): string[] => entries.flatMap((entry) => snapshotsOf(entry).toReversed());

async function cleanUp(comparison: Comparison, nowWallMs: number): Promise<Partial<TargetFindings>> {
  const { state, repository, listing, findings, nextTurn } = comparison;
  const inventory = withFindings(inventoryOf(state, listing.target), findings);
  const { damage: known, isRepairDue } = inventory;
  const { appendOnly } = findBackupTarget(state, listing.target);
  if (isRepairDue) {
    const removed = await forgetDeleted(comparison);
    if (!appendOnly) await repairRepository(repository);
    return { removed };
  }
  const older = firstBatch(recordsToImport(state, listing, nowWallMs));
  await nextTurn();
  // New backups share a lost data file for as long as the index names it, and restic reports success for them. An
  // import removes nothing, and another cleanup follows it.
  const isChecked = known ? !known.needsVerification : older.length === 0;
  const checked = isChecked ? { damage: await damageIn(repository, entriesToCheck(state, listing), false) } : {};
  if (isDamaged(withFindings(inventory, { ...findings, ...checked })))
    return { ...checked, removed: await forgetDeleted(comparison) };
  if (older.length > 0) return { ...checked, imported: await withOwners(state, repository, older) };
  await nextTurn();
  const removal = removalFrom(state, listing, true);
  const damage = appendOnly ? null : await prune(comparison, removal);
  return damage === null ? { ...checked, imported: [], removed: removal.ids } : { damage };
}

/** Frees no space: `restic recover` may still find the data of missing snapshots. */
async function forgetDeleted({ state, repository, listing }: Comparison): Promise<readonly string[]> {
  const removal = removalFrom(state, listing, false);
  if (removal.entries.length > 0) await repository.forget(snapshotsIn(removal));
  return removal.ids;
}

async function prune({ state, repository, listing }: Comparison, removal: Removal): Promise<TargetDamage | null> {
  try {
    await repository.prune(snapshotsIn(removal));
    return null;
  } catch (error) {
    if (!(error instanceof RepositoryDamaged)) throw error;
    const entries = entriesToCheck(state, { ...listing, catalogue: await repository.catalogue() });
    const problem = error.message.slice(0, EXPLANATION_LENGTH_MAX);
    return (
      (await damageIn(repository, entries, false)) ?? { backups: [], reasons: [], problem, needsVerification: true }
    );
  }
}

/** Gives backups of release 0.5 the lasting id of their role, where their manifests prove it. */
export async function withOwners(state: ClusterState, repository: Repository, records: readonly BackupRecord[]) {
  const all: BackupRecord[] = [];
  for (const record of records) {
    const roleId = isDoubtful(record) ? await ownerOf(state, repository, record) : undefined;
    all.push({ ...record, ...(roleId !== undefined && { roleId }) });
  }
  return all;
}

async function ownerOf(state: ClusterState, repository: Repository, backup: BackupRecord) {
  try {
    return ownerByManifest(state, backup, await repository.manifest({ ...backup, backup }));
  } catch {
    // This throws if the cause is the target, and not this one manifest.
    await repository.probe();
    return undefined;
  }
}
