import { isStoredBackup } from "../../model/backups/catalogue.ts";
import { methodOf } from "../../model/backups/chains.ts";
import type { BackupChain, DiskChain } from "../../model/backups/chains.ts";
import { EXPLAINED_MAX, REMOVED_MAX, REPORTED_MAX } from "../../model/backups/inventory.ts";
import type { BackupRecord, TargetDamage, TargetFindings } from "../../model/backups/inventory.ts";
import { BACKUP_ID, CONSISTENCIES, PROBLEM_LENGTH_MAX } from "../../model/backups/records.ts";
import type { MadeBackup } from "../../model/backups/records.ts";
import { invalid } from "../../model/errors.ts";
import { requireBag, requireText } from "../state/resolve.ts";

/** Checks what nodes report about backups. All of these throw MusterError MUSTER_INVALID_ARGUMENT. */

export function checkId(value: unknown): string {
  if (typeof value === "string" && BACKUP_ID.test(value)) return value;
  throw invalid("id", "eight hexadecimal digits are required");
}

export function checkList<Item>(value: unknown, field: string, check: (item: unknown) => Item, most = REPORTED_MAX) {
  if (!Array.isArray(value) || value.length > most) throw invalid(field, `a list of up to ${most} items is required`);
  return value.map((item) => check(item));
}

export function checkProblem(value: unknown): string {
  if (typeof value === "string" && value.length <= PROBLEM_LENGTH_MAX) return value;
  throw invalid("problem", "it is too long");
}

function checkSnapshots(value: unknown): string[] {
  return checkList(value, "snapshots", (one) => requireText(one, "snapshots"));
}

export function checkBackup(value: unknown, id: string): MadeBackup {
  const given = requireBag(value, "backup") as unknown as MadeBackup;
  const { consistency, sizeBytes, addedBytes } = given;
  if (!CONSISTENCIES.includes(consistency) || ![sizeBytes, addedBytes].every(Number.isSafeInteger))
    throw invalid("backup", "it is not the description of a backup");
  const note = checkProblem(given.note);
  const snapshots = checkSnapshots(given.snapshots ?? []);
  const ofGuest = { ...methodOf(given), ...(given.chain !== undefined && { chain: checkChain(given.chain, id) }) };
  const more = { ...(given.isPartial && { isPartial: true as const }), ...(given.files && checkFiles(given.files)) };
  const torn = given.isTorn && { isTorn: true as const };
  return { id, consistency, sizeBytes, addedBytes, note, snapshots, ...more, ...torn, ...ofGuest };
}

function checkFiles({ count, readCount }: NonNullable<MadeBackup["files"]>): Pick<MadeBackup, "files"> {
  if ([count, readCount].every(Number.isSafeInteger)) return { files: { count, readCount } };
  throw invalid("backup", "its numbers of files are not whole numbers");
}

function checkChain(value: unknown, backup: string): BackupChain {
  const disks = checkList(requireBag(value, "chain")["disks"], "chain", (one): DiskChain => {
    const { disk, snapshotId, ...given } = requireBag(one, "chain") as unknown as DiskChain;
    const { part, increments, sizeBytes, baseBytes, changedBytes } = given;
    const counts = { part, increments, sizeBytes, baseBytes, changedBytes };
    if (!Object.values(counts).every((count) => Number.isSafeInteger(count) && count >= 0))
      throw invalid("chain", "it is not the description of a chain");
    return { disk: requireText(disk, "chain"), snapshotId: requireText(snapshotId, "chain"), ...counts };
  });
  return { backup, disks };
}

export function checkRecord(value: unknown): BackupRecord {
  const { expiredBy: _mark, increments, whyFull, ...record } = requireBag(value, "backups") as unknown as BackupRecord;
  if (!isStoredBackup(record)) throw invalid("backups", "it is not the description of a backup");
  const method = methodOf({ increments, whyFull });
  return { ...record, ...method, id: checkId(record.id), snapshots: checkSnapshots(record.snapshots) };
}

function checkDamage(value: unknown): TargetDamage {
  const { backups, reasons, problem, needsVerification } = requireBag(value, "damage") as unknown as TargetDamage;
  return {
    backups: checkList(backups, "damage", checkId),
    reasons: checkList(reasons, "damage", checkProblem, EXPLAINED_MAX),
    problem: problem === null ? null : checkProblem(problem),
    needsVerification: needsVerification === true,
  };
}

export function checkFindings(value: unknown): TargetFindings {
  const given = requireBag(value, "findings") as unknown as TargetFindings;
  const { damage, imported, readCount } = given;
  return {
    repositoryId: requireText(given.repositoryId, "repositoryId"),
    missing: checkList(given.missing, "missing", checkId),
    incomplete: checkList(given.incomplete, "incomplete", checkId),
    unrecorded: checkList(given.unrecorded, "unrecorded", checkId),
    removed: checkList(given.removed ?? [], "removed", checkId, REMOVED_MAX),
    ...(damage !== undefined && { damage: damage === null ? null : checkDamage(damage) }),
    ...(imported !== undefined && { imported: checkList(imported, "imported", checkRecord) }),
    ...(Number.isSafeInteger(readCount) && { readCount }),
  };
}
