import type { BackupPart } from "./backups/contents.ts";
import type { Consistency } from "./backups/records.ts";
import type { FileSet } from "./checkpoints.ts";
import type { ClusterBackup, ObjectIds } from "./cluster-backup.ts";
import type { RoleDocument } from "./cluster-document.ts";
import type { ResourceTypeRecord } from "./objects.ts";

export const MANIFEST_FILE = "manifest.json";
/** Release 0.5 refuses the second. It would restore the base of a chain alone. */
export const MANIFEST_FORMATS = { plain: 1, withIncrements: 2 } as const;

/** The last snapshot of a backup. Its secrets are in clear text, so that the repository's password is enough. */
export interface BackupManifest {
  readonly format: (typeof MANIFEST_FORMATS)[keyof typeof MANIFEST_FORMATS];
  readonly consistency: Consistency;
  /** The agent of a guest has frozen it. The backup of one that is off is consistent without that. */
  readonly wasFrozen?: true;
  /** Sentences. */
  readonly notes: readonly string[];
  /** Each has its position here as a tag. */
  readonly parts: readonly BackupPart[];
  /** For a role: its settings, and the sizes of its disks by their names. */
  readonly role?: {
    readonly document: RoleDocument;
    readonly diskBytes: Readonly<Record<string, number>>;
    /** Of its resources, and of what it refers to; absent = it was made below functional level 8. */
    readonly ids?: ObjectIds | undefined;
  };
  /** For the cluster's configuration, with the names of the roles that had data. */
  readonly cluster?: ClusterBackup;
  readonly rolesWithData?: readonly string[];
  /** By the name of their resource. */
  readonly checkpoints?: Readonly<Record<string, FileSet>>;
  /** Those whose modules are in its part of the kind _types_. */
  readonly types?: readonly ResourceTypeRecord[];
  /** That of its cluster when it began; absent = not known. */
  readonly generation?: number;
}
