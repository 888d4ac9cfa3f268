import type { PartReader } from "./part-reader.ts";

/** The context that each kind of replacement gets for a step of a restore. The ids are those of the order "replace". */
export interface Restoring {
  /** Only while a backup is staged. */
  readonly reader: PartReader | null;
  readonly signal: AbortSignal;
  readonly token: string;
  readonly staged: string;
  readonly undoes?: string | undefined;
  /** Only a difference is staged for this replacement. It is applied by every step that exchanges data. */
  readonly isDifference?: boolean;
  /** @param text a sentence about what is not restored */
  note(text: string): void;
}
