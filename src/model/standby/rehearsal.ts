import type { BackupTarget } from "../backups/records.ts";

/** A rehearsal starts copies of another site's roles in an isolated network, checks them, and removes them. */

export interface RehearsalOrder {
  /** It has the backups of the other site. Its secrets are encrypted. */
  readonly target: BackupTarget;
  /** The id of the other site's cluster. */
  readonly fromCluster: string;
  /** As for `backup restore --all --map`. */
  readonly map: readonly string[];
}

export interface RehearsedRole {
  readonly role: string;
  readonly hasPassed: boolean;
  /** What was checked, or why it failed, as a clause. */
  readonly text: string;
}
