import type { FormerDataView } from "./former-data.ts";
import type { BackupJob, BackupTarget, LastBackup, StoredBackup } from "./records.ts";
import type { LastRestore } from "./restore-tests.ts";

export type { StoredBackup } from "./records.ts";

/** Backups as people see them. */

/** _None_: it has never been due. _Waiting_: it is due, and has not begun. */
export const BACKUP_STATES = ["None", "Succeeded", "Waiting", "Running", "Overdue", "Failed"] as const;

export interface BackupTaskView {
  /** While a failed or overdue task is repeated, it is _Running_, and has its flag. */
  readonly state: (typeof BACKUP_STATES)[number];
  readonly hasFailed: boolean;
  readonly isOverdue: boolean;
  /** Whether it waits for something other than its turn. */
  readonly isBlocked: boolean;
  /** Whole sentences. */
  readonly reason: string;
  /** When the last successful attempt began; null = there was none. */
  readonly succeededAtWallMs: number | null;
  /** The node that runs the task; null = it is not running. */
  readonly node: string | null;
}

/** The backups of one role by one job. */
export interface RoleBackupView extends BackupTaskView {
  /** The name of the role; null = the cluster's configuration. */
  readonly role: string | null;
  readonly job: string;
  readonly last: LastBackup | null;
  /**
   * The bytes that a running backup has processed so far, including the unchanged files that it has skipped; absent =
   * not known.
   */
  readonly readBytes?: number;
  /** The snapshot that its guest keeps for the next backup. Without `sizeBytes`, its space could not be measured. */
  readonly keptSnapshot?: { readonly name: string; readonly sizeBytes?: number };
}

/** The tests of a role's backups, and its last restore. */
export interface RoleRestoreView extends BackupTaskView {
  readonly role: string;
  /** By a test or by `backup restore`; null = there was none. */
  readonly last: LastRestore | null;
  /** How often a job tests it; 0 = only on request. */
  readonly testDays: number;
  /** The bytes that a running test has read so far; absent = not known. */
  readonly readBytes?: number;
}

export interface BackupTargetView extends Omit<BackupTarget, "password" | "environment"> {
  readonly verification: BackupTaskView;
  readonly cleanup: BackupTaskView;
  /** Backups are missing or damaged, or the repository is. */
  readonly isDamaged: boolean;
  /** How it differs from the cluster's record, each with the command that helps. */
  readonly problems: readonly { readonly text: string; readonly command: string }[];
}

export interface BackupJobView extends BackupJob {
  /** The time of the next run; null = it has no schedule. */
  readonly nextAtWallMs: number | null;
}

export interface BackupStatus {
  readonly targets: readonly BackupTargetView[];
  readonly jobs: readonly BackupJobView[];
  readonly backups: readonly RoleBackupView[];
  /** For each role that a job backs up, or that was tested. */
  readonly restores: readonly RoleRestoreView[];
  /** The roles that have data, and that no job covers. */
  readonly unprotected: readonly string[];
  /** What no backup holds, and a new cluster must therefore have installed. */
  readonly prerequisites: readonly { readonly role: string; readonly needs: readonly string[] }[];
  /** The data that restores have replaced, oldest first. */
  readonly formerData: readonly FormerDataView[];
}

/** A backup, with what this cluster knows about it. Its `roleId` is also set if only the cluster knows that. */
export interface ListedBackup extends StoredBackup {
  /**
   * _own_: this cluster has made or adopted it. _inherited_: another cluster has made it. _doubtful_: release 0.5 has
   * made it in this cluster, and its role is not certain. _unrecorded_: it names this cluster, which has not made it.
   */
  readonly ownership: "own" | "inherited" | "doubtful" | "unrecorded";
  readonly state: "whole" | "partial" | "damaged" | "missing";
  /** Why it is damaged or missing, as a clause. */
  readonly problem?: string;
  /** The name that its role has now, or had last; null = the cluster's configuration. */
  readonly roleNow: string | null;
  /** A role of this cluster has its `roleId`. */
  readonly hasRole: boolean;
}

export interface BackupList {
  /** Oldest first. */
  readonly backups: readonly ListedBackup[];
  /** One sentence for each target that could not be read. */
  readonly problems: readonly string[];
  /** One sentence for each target with snapshots that cannot be read, and that no record explains; absent = none. */
  readonly unreadable?: readonly string[];
}
