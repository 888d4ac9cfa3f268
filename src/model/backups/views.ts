import type { BackupJob, BackupTarget, Consistency, LastBackup } from "./records.ts";

/** Backups as people see them. */

/** _None_: it has never been due. _Waiting_: it is due, and has not begun. */
export const BACKUP_STATES = ["None", "Succeeded", "Waiting", "Running", "Overdue", "Failed"] as const;

export interface BackupTaskView {
  /** While a failed or overdue task is repeated, it is _Running_, and has its flag. */
  readonly state: (typeof BACKUP_STATES)[number];
  readonly hasFailed: boolean;
  readonly isOverdue: boolean;
  /** Whole sentences. */
  readonly reason: string;
  /** When the last successful attempt began; null = there was none. */
  readonly succeededAtWallMs: number | null;
  /** null = it is not running. */
  readonly node: string | null;
}

/** The backups of one role by one job. */
export interface RoleBackupView extends BackupTaskView {
  /** null = the cluster's configuration. */
  readonly role: string | null;
  readonly job: string;
  readonly last: LastBackup | null;
  /** What a running backup has read so far; absent = not known. */
  readonly readBytes?: number;
}

export interface BackupTargetView extends Omit<BackupTarget, "password" | "environment"> {
  readonly verification: BackupTaskView;
  readonly cleanup: BackupTaskView;
}

export interface BackupJobView extends BackupJob {
  /** null = it has no schedule. */
  readonly nextAtWallMs: number | null;
}

export interface BackupStatus {
  readonly targets: readonly BackupTargetView[];
  readonly jobs: readonly BackupJobView[];
  readonly backups: readonly RoleBackupView[];
  /** The roles that have data, and that no job covers. */
  readonly unprotected: readonly string[];
}

/** A complete backup in a repository. */
export interface StoredBackup {
  readonly id: string;
  readonly target: string;
  /** The id of the cluster that made it. */
  readonly clusterId: string;
  readonly job: string;
  /** Its name at that time; null = the cluster's configuration. */
  readonly role: string | null;
  /** When it began. It has everything that was acknowledged before. */
  readonly atWallMs: number;
  readonly consistency: Consistency;
  readonly sizeBytes: number;
}

export interface BackupList {
  /** Oldest first. */
  readonly backups: readonly StoredBackup[];
  /** One sentence for each target that could not be read. */
  readonly problems: readonly string[];
}
