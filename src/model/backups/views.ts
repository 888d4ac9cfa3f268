import type { FormerDataView } from "./former-data.ts";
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
  /** Backups are missing or damaged, or the repository is. Release 0.5 lacks it, and also the next field. */
  readonly isDamaged?: boolean;
  /** How it differs from the cluster's record, each with the command that helps. */
  readonly problems?: readonly { readonly text: string; readonly command: string }[];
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
  /** What restores have replaced, oldest first. Release 0.5 does not send it. */
  readonly formerData?: readonly FormerDataView[];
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
  /** The lasting id of its role. Backups of release 0.5 lack it, and also the next two fields. */
  readonly roleId?: string;
  /** The name of its cluster at that time. */
  readonly clusterName?: string;
  /** The same in all backups that one run of a job has requested. */
  readonly run?: string;
  /** When its manifest was stored; absent = not known. */
  readonly finishedAtWallMs?: number;
  /** It lacks files or mounts, which its manifest names. */
  readonly isPartial?: true;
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
}
