import type { CatalogueEntry } from "../../model/backups/catalogue.ts";
import type { BackupChain, BackupMethod, ChainPlan } from "../../model/backups/chains.ts";
import type { BackupPart, BackupSource, FilesSource } from "../../model/backups/contents.ts";
import type { Consistency } from "../../model/backups/records.ts";
import type { Freezer } from "../storage/freeze.ts";
import type { Repository, SnapshotOptions, Stored } from "./repository.ts";

/** The contract between an attempt and its sources. */

/** @param torn as in {@link BackupPart} */
export type StoredPart = Stored & Pick<BackupPart, "torn">;

/** The context in which one source of a backup is read. */
export interface Reading {
  /** The id of the backup. */
  readonly id: string;
  /** When the backup began. */
  readonly atWallMs: number;
  readonly repository: Repository;
  /** The backup that has the role's unchanged files; null = none. */
  readonly parentOfFiles: CatalogueEntry | null;
  /** All that the backup reads. */
  readonly sources: readonly BackupSource[];
  readonly signal: AbortSignal;
  /** A directory of the node that other users can pass through. It is removed afterwards. */
  readonly spool: string;
  /** For a guest. */
  readonly chains: ChainPlan;
  /** Takes a snapshot of a disk while it is frozen. @returns its device if it is in a pool of LVM */
  snapshotDisk(source: FilesSource, name: string, freeze: Freezer): Promise<string | null>;
  /** Adds a part. @param mounts relative paths that it lacks @returns its position, and the size of its snapshot */
  store(
    part: Omit<BackupPart, "sizeBytes"> & { readonly sizeBytes?: number },
    save: (options: SnapshotOptions) => Promise<StoredPart>,
    mounts?: readonly string[],
  ): Promise<{ readonly position: number; readonly sizeBytes: number }>;
  /** @param text a sentence about what the backup lacks */
  note(text: string): void;
  /** Registers what removes a snapshot or a mount. These run in reverse order, also after the signal. */
  defer(undo: () => Promise<unknown>): void;
  /** Registers what runs after those, when the manifest is stored or the attempt has failed. */
  conclude(finish: (isComplete: boolean) => Promise<unknown>): void;
  /** Reports how a guest was read, and what the next backup can continue. */
  describeGuest(method: BackupMethod, chain: BackupChain | undefined): void;
}

/** The data of one source, ready to be read. */
export interface Capture {
  readonly consistency: Consistency;
  /** The role cannot change what is read from now on. */
  readonly isFixed: boolean;
  /** Stores its parts, and checks that they are what was meant. @throws Error, as a clause */
  store(): Promise<void>;
}
