import type { PartReader } from "./part-reader.ts";

/** What each kind of replacement gets for a step of a restore. */
export interface Restoring extends PartReader {
  /** Part of the names of the former data. */
  readonly token: string;
}
