/** `muster disk fence-test`: whether the storage really refuses the writes of a fenced node. */

/** _unknown_ = the test could not be completed; _planned_ = a dry run. */
export const FENCE_OUTCOMES = ["refused", "accepted", "unknown", "planned"] as const;

export interface FenceTrial {
  /** The node that had the disk, and then tried to write. */
  readonly fenced: string;
  /** The node that took the disk from it. */
  readonly by: string;
  /** The result of the fenced node's write. */
  readonly outcome: (typeof FENCE_OUTCOMES)[number];
  /** A clause; "" = there is nothing to add. */
  readonly detail: string;
}

export interface FenceTest {
  readonly name: string;
  readonly driver: string;
  /** Every write of a fenced node was refused. */
  readonly isProven: boolean;
  readonly trials: readonly FenceTrial[];
  /** Whole sentences, with the next step. */
  readonly summary: string;
}
