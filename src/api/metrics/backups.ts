import type { BackupStatus, BackupTargetView, BackupTaskView, RoleBackupView } from "../../model/backups/views.ts";
import type { RoleRestoreView } from "../../model/backups/views.ts";
import { family } from "../../platform/http/prometheus.ts";
import type { Labels, Sample } from "../../platform/http/prometheus.ts";

/** The label `role` of the backups of the cluster's configuration. */
const CONFIGURATION = "(configuration)";

const successOf = ({ succeededAtWallMs }: BackupTaskView): number | null =>
  succeededAtWallMs === null ? null : Math.floor(succeededAtWallMs / 1_000);

const sampleOf = (labels: Labels, value: number | null): Sample[] => (value === null ? [] : [[labels, value]]);

/** The metrics of backups. A job is named by `backup_job`, because Prometheus sets the label `job` itself. */
export function backupFamilies(status: BackupStatus, { cluster = "" }: Labels): string[] {
  const { backups, targets, unprotected, restores } = status;
  const ofRoles = (valueOf: (backup: RoleBackupView) => number | null): Sample[] =>
    backups.flatMap((one) => sampleOf({ cluster, role: one.role ?? CONFIGURATION, backup_job: one.job }, valueOf(one)));
  const ofTargets = (valueOf: (target: BackupTargetView) => number | null): Sample[] =>
    targets.flatMap((one) => sampleOf({ cluster, target: one.name }, valueOf(one)));
  return [
    family(
      "muster_backup_success_timestamp_seconds",
      "gauge",
      "When the last complete backup of the role began.",
      ofRoles(successOf),
    ),
    family(
      "muster_backup_failed",
      "gauge",
      "1 = a backup of the role has failed, and none has succeeded since.",
      ofRoles(({ hasFailed }) => Number(hasFailed)),
    ),
    family(
      "muster_backup_overdue",
      "gauge",
      "1 = a backup of the role is overdue.",
      ofRoles(({ isOverdue }) => Number(isOverdue)),
    ),
    family(
      "muster_backup_size_bytes",
      "gauge",
      "The size of the data that its last complete backup has read.",
      ofRoles(({ last }) => last?.sizeBytes ?? null),
    ),
    ...restoreFamilies(restores, cluster),
    family(
      "muster_backup_verification_timestamp_seconds",
      "gauge",
      "When the last successful verification of the target began.",
      ofTargets(({ verification }) => successOf(verification)),
    ),
    family(
      "muster_backup_verification_failed",
      "gauge",
      "1 = a verification of the target has failed, and none has succeeded since.",
      ofTargets(({ verification }) => Number(verification.hasFailed)),
    ),
    family(
      "muster_backup_cleanup_failed",
      "gauge",
      "1 = the expired backups in the target could not be deleted.",
      ofTargets(({ cleanup }) => Number(cleanup.hasFailed)),
    ),
    family(
      "muster_backup_target_damaged",
      "gauge",
      "1 = backups are missing from the target, or are damaged.",
      ofTargets(({ isDamaged }) => Number(isDamaged)),
    ),
    family("muster_backup_unprotected_roles", "gauge", "Roles that have data, and that no job backs up.", [
      [{ cluster }, unprotected.length],
    ]),
  ];
}

function restoreFamilies(restores: readonly RoleRestoreView[], cluster: Labels[string]): string[] {
  const ofRestores = (valueOf: (restore: RoleRestoreView) => number | null): Sample[] =>
    restores.flatMap((one) => sampleOf({ cluster, role: one.role }, valueOf(one)));
  return [
    family(
      "muster_backup_restore_timestamp_seconds",
      "gauge",
      "When a backup of the role was last restored, also by a test.",
      ofRestores(({ last }) => last && Math.floor(last.atWallMs / 1_000)),
    ),
    family(
      "muster_backup_restore_duration_seconds",
      "gauge",
      "How long that restore or test took.",
      ofRestores(({ last }) => last && last.tookMs / 1_000),
    ),
    family(
      "muster_backup_test_failed",
      "gauge",
      "1 = a test of the role's backup has failed, and none has passed since.",
      ofRestores(({ hasFailed }) => Number(hasFailed)),
    ),
  ];
}
