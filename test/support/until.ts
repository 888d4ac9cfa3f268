import { setTimeout as sleep } from "node:timers/promises";
import { OutOfPatience, PATIENCE_MS } from "./patience.ts";

export interface UntilOptions {
  /** Default: `PATIENCE_MS`. */
  readonly limitMs?: number;
  /** The pause between two probes. Default: 3. */
  readonly everyMs?: number;
  /** An error of the probe counts as "not yet", as while a service starts. The last one is reported at the limit. */
  readonly ignoresErrors?: boolean;
}

type Falsy = null | undefined | false | 0 | "";

/**
 * Calls `probe` until its result is truthy, and returns that result.
 *
 * @param what names the condition in the error; a function is called at the limit, so it can describe the last state
 * @throws OutOfPatience at the limit
 */
export async function until<Value>(
  what: string | (() => string),
  probe: () => Value | Falsy | Promise<Value | Falsy>,
  { limitMs = PATIENCE_MS, everyMs = 3, ignoresErrors = false }: UntilOptions = {},
): Promise<Value> {
  const deadlineMs = performance.now() + limitMs;
  for (;;) {
    let problem = "";
    try {
      const value = await probe();
      if (value) return value;
    } catch (error) {
      if (!ignoresErrors) throw error;
      problem = `: ${(error as Error).message}`;
    }
    if (performance.now() > deadlineMs)
      throw new OutOfPatience(`not within ${limitMs / 1_000} s: ${typeof what === "string" ? what : what()}${problem}`);
    await sleep(everyMs);
  }
}

/** `until` with other defaults, for a group of tests whose probes are slow or expensive. */
export function untilWith(defaults: UntilOptions): typeof until {
  return (what, probe, options) => until(what, probe, { ...defaults, ...options });
}
