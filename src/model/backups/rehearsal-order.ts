import type { BackupTarget } from "./records.ts";

/** The backups from which `standby test` starts its copies. */
export interface RehearsalOrder {
  /** It has the backups of the other site. Its secrets are encrypted. */
  readonly target: BackupTarget;
  /** The id of the other site's cluster. */
  readonly fromCluster: string;
  /** As for `backup restore --all --map`. */
  readonly map: readonly string[];
}
