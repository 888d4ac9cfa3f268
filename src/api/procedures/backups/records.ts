import { adoptionFrom, backupCount, backupTargets, clustersNamed, expiredRecords } from "../../../core/index.ts";
import { findBackupTarget, fork, isDoubtful, ONLY, recordsOf } from "../../../core/index.ts";
import { firstBatch } from "../../../model/backups/inventory.ts";
import type { BackupRecord } from "../../../model/backups/inventory.ts";
import type { ListedBackup, StoredBackup } from "../../../model/backups/views.ts";
import { invalid } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { muster, sh } from "../../../model/text/quote.ts";
import { listBackups } from "../../../service/backups/listing.ts";
import type { Work } from "../work.ts";
import { failed } from "./nodes.ts";
import { succeedOriginal } from "./restore-configuration.ts";

/** Adds backups to the cluster's record, and deletes them. These throw MusterError. */

function subjectOf({ role, roleNow = role }: StoredBackup & Partial<ListedBackup>): string {
  return roleNow === null ? "the configuration" : `role '${roleNow}'`;
}

/** "backup 4f1c09ab of role 'db' from TIME". */
export function titleOfBackup(work: Work, backup: StoredBackup): string {
  return `backup ${backup.id} of ${subjectOf(backup)} from ${work.time(backup.atWallMs)}`;
}

export async function adoptBackups(work: Work, input: InputOf<"backup target adopt">): Promise<ProcedureOutcome> {
  await work.refresh();
  const target = findBackupTarget(work.state, input.target);
  const before = fork(work.state);
  const { name } = target;
  const { openRepository } = await import("../../../service/backups/repository-access.ts");
  const { withOwners } = await import("../../../service/backups/upkeep.ts");
  const repository = openRepository(work.facade, target, new AbortController().signal);
  const unreadable = ({ message }: Error): never => {
    throw failed(`Target '${name}' cannot be read on ${work.here}: ${message}.`);
  };
  const listing = { target: name, catalogue: await repository.catalogue().catch(unreadable), before };
  const adoption = adoptionFrom(work.state, listing, { fromCluster: input.fromCluster, nowWallMs: Date.now() });
  for (const refusal of adoption.refusals) work.warn(refusal);
  const records = await withOwners(work.state, repository, adoption.records).catch(unreadable);
  const { restoredFrom: origin } = work.state.tables.cluster.get(ONLY)!;
  const isOfOriginal = ({ clusterId }: BackupRecord): boolean => clusterId === origin?.clusterId;
  const succeeds = origin?.isStranger === true && [...records, ...recordsOf(work.state, name)].some(isOfOriginal);
  if (records.length === 0 && !succeeds) return work.outcome(name, { message: "There is nothing to adopt." });
  if (records.length > 0) warnOfAdoption(work, name, records);
  for (let done = 0; done < records.length;) {
    const backups = firstBatch(records.slice(done));
    await work.command({ verb: "backup.adopt", target: name, backups });
    done += backups.length;
  }
  for (const record of records) work.step(`Adopt the ${titleOfBackup(work, record)}`);
  const next = succeeds ? await succeedOriginal(work, origin, name) : [];
  return work.outcome(name, work.dryRun ? {} : { message: `Adopted ${backupCount(records.length)}.`, next });
}

function warnOfAdoption(work: Work, target: string, records: readonly BackupRecord[]): void {
  const { state } = work;
  const { clusterId, clusterName = clusterId } = records.at(-1)!;
  work.warn(
    clusterId === state.tables.cluster.get(ONLY)!.id
      ? "Anyone with the password of the repository may have stored these. Adopt them only if you know their origin."
      : `If cluster '${clusterName}' still uses this target, ` +
          "each of the two clusters will report the backups that the other removes as missing.",
  );
  const all = new Map([...recordsOf(state, target), ...records].map((one) => [one.id, one]));
  const expired = expiredRecords(state, target, [...all.values()]).map(({ id }) => id);
  if (expired.length > 0 && !findBackupTarget(state, target).appendOnly)
    work.warn(`The rules of this cluster's jobs then delete ${backupCount(expired.length)}: ${expired.join(", ")}.`);
  const doubtful = records.filter(isDoubtful).length;
  if (doubtful > 0)
    work.warn(
      `For ${backupCount(doubtful)} of release 0.5, it is not certain which role was backed up. ` +
        "Such backups never expire.",
    );
}

export async function deleteBackup(
  work: Work,
  { id, fromCluster }: InputOf<"backup delete">,
): Promise<ProcedureOutcome> {
  const { backups, problems } = await listBackups(work.facade, backupTargets(work.state), work);
  const found = backups.filter((one) => one.id === id);
  if (found.length === 0) throw failed([`There is no backup ${id}.`, ...problems].join(" "), "See: muster backup list");
  const named = fromCluster === undefined ? null : clustersNamed(backups, fromCluster);
  const backup = found.find((one) => named?.has(one.clusterId) ?? one.ownership !== "inherited");
  const { clusterId, clusterName = clusterId, target } = backup ?? found[0]!;
  if (backup === undefined) {
    const command = muster`backup delete ${id} --from-cluster ${clusterName}`;
    throw invalid("--from-cluster", `${id} is a backup of cluster '${clusterName}'. To delete it: ${command}`);
  }
  // A cleanup knows only the id, and prefers the recorded backup.
  if (backup.ownership !== "own" && found.some((one) => one !== backup && one.target === target))
    throw failed(
      `Several clusters have a backup ${id}.`,
      `Use restic for it. See: ${sh`restic snapshots --tag backup=${id}`}`,
    );
  if (backup.ownership === "inherited")
    work.warn(`If cluster '${clusterName}' still exists, it reports this backup as missing.`);
  const ownerOf = (one: ListedBackup): string => one.roleId ?? `${one.clusterId} ${one.role}`;
  const others = backups.filter((one) => one !== backup && ownerOf(one) === ownerOf(backup));
  if (others.length === 0) work.warn(`It is the only backup of ${subjectOf(backup)}.`);
  else if (!others.some(({ state, ownership }) => state === "whole" && ownership !== "unrecorded"))
    work.warn(`No other backup of ${subjectOf(backup)} is known to be whole.`);
  await work.command({ verb: "backup.delete", target, id });
  work.step(`Have the next cleanup delete the ${titleOfBackup(work, backup)}`);
  return work.outcome(id, work.dryRun ? {} : { message: "That begins as soon as no backup of its target is running." });
}
