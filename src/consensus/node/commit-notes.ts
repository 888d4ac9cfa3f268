import type { LogEffect } from "../log/types.ts";
import { LAST_ACTIVE_KEY, WEIGHTS_KEY } from "./recovery.ts";

type Committed = Extract<LogEffect, { kind: "committed" }>;

/**
 * The metadata that the database gets with a commit, besides its position. It rarely changes, and is sent only when it
 * does.
 */
export class CommitNotes {
  #reported: Committed | null = null;

  /** To be written with this commit. */
  of(committed: Committed): { readonly metadata?: Readonly<Record<string, string>> } {
    const reported = this.#reported;
    const { weights, lastActive } = committed;
    if (
      reported !== null &&
      reported.lastActive === lastActive &&
      reported.weights.sequence === weights.sequence &&
      reported.weights.weights === weights.weights
    )
      return {};
    this.#reported = committed;
    return { metadata: { [WEIGHTS_KEY]: JSON.stringify(weights), [LAST_ACTIVE_KEY]: String(lastActive) } };
  }

  /** Something else has been written in its place. */
  forget(): void {
    this.#reported = null;
  }
}
