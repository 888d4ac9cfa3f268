import { PROFILES } from "./heartbeat.ts";

/**
 * How long a node waits for its own parts and its peers, in milliseconds. A long heartbeat means that the machines are
 * slow or stall, so these limits grow with it. Safety does not depend on them: it depends on the lease.
 */
export interface TimeLimits {
  /** A member does not answer while a view forms: T of docs/safety.md, rule 3. Read when the service starts. */
  readonly silenceMs: number;
  /** The main loop, a monitor or corosync does not respond. */
  readonly hangMs: number;
  /** The lease worker does not answer a request. */
  readonly answerMs: number;
  /** The lease worker or a monitor is not ready. */
  readonly startMs: number;
  /** corosync does not accept connections. */
  readonly engineStartMs: number;
}

/** Keeps `hangMs` below the 30 s after which systemd kills a service whose main loop hangs. */
const FACTOR_MAX = 8;

/** The limits for a token. They are never shorter than those of the standard profile. */
export function timeLimits(tokenMs: number = PROFILES.standard): TimeLimits {
  const factor = Math.min(FACTOR_MAX, Math.max(1, tokenMs / PROFILES.standard));
  const scaled = (standardMs: number): number => Math.ceil(standardMs * factor);
  return {
    silenceMs: scaled(250),
    hangMs: scaled(3_000),
    answerMs: scaled(5_000),
    startMs: scaled(15_000),
    engineStartMs: scaled(20_000),
  };
}
