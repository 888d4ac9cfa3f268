import { MusterError, withoutRuntimeAdvice } from "../model/errors.ts";
import type { ExceededLimit } from "../model/inputs.ts";

/** The time that one call into a resource type may take without progress. */
export interface CallLimit {
  /** As the property is now: it may be changed while the call runs. */
  readonly ms: () => number;
  /** The error when it is over. */
  readonly exceeded: () => Error;
}

/** Something took longer than a property of its resource allows; the message names the property and its value. */
export class LimitExceededError extends Error {
  override readonly name = "LimitExceededError";
  readonly limit: ExceededLimit;

  /**
   * @param what what did not happen in time: "it did not stop"
   * @param details what else is known, with its punctuation
   */
  constructor(what: string, limit: ExceededLimit, limitMs: number, details = "") {
    super(`${what} within ${limit} (${asText(limitMs)})${details}`);
    this.limit = limit;
  }
}

/**
 * PendingTimeout of a call.
 *
 * @param what what did not happen when the time is over
 * @param known what it waits for, and the last line of its programs; null = not known
 */
export function pendingLimit(
  what: string,
  ms: () => number,
  known: { readonly waits: () => string | null; readonly lastLine: () => string | null },
): CallLimit {
  const exceeded = (): Error => {
    const waits = known.waits();
    const line = known.lastLine();
    const details = (waits === null ? "" : `: ${waits}`) + (line === null ? "" : `, last output: ${line}`);
    return new LimitExceededError(what, "PendingTimeout", ms(), details);
  };
  return { ms, exceeded };
}

/** The limit of a call that no property of the resource names. */
export function fixedLimit(entry: string, limitMs: number): CallLimit {
  return { ms: () => limitMs, exceeded: () => new Error(`${entry} did not answer within ${asText(limitMs)}`) };
}

/** A length of time as people write it: 180 s, 400 ms. */
export function asText(ms: number): string {
  return ms >= 1000 && ms % 1000 === 0 ? `${ms / 1000} s` : `${ms} ms`;
}

/** An error in the words of a reason: what happened, and for a named error what helps. */
export function reasonOf(error: unknown): string {
  if (error instanceof MusterError) return error.sentences;
  return withoutRuntimeAdvice(error instanceof Error ? error.message : String(error));
}
