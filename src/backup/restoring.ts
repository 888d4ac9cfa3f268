import type { BackupPart } from "../model/backups/contents.ts";
import type { Program } from "./programs.ts";

/** What each kind of replacement gets for a step of a restore. A part is given by its position. */
export interface Restoring {
  readonly parts: readonly BackupPart[];
  /** Part of the names of the former data. */
  readonly token: string;
  readonly signal: AbortSignal;
  /** @throws Error unless the parts fit into the file system of the directory, with some space left for its users */
  requireSpace(directory: string, shownAs: string, parts: readonly number[]): Promise<void>;
  dump(part: number, consumer: Program): Promise<void>;
  /** @param only a path in the part; null = everything */
  restore(part: number, directory: string, only: string | null): Promise<void>;
}
