/** CLOCK_MONOTONIC in milliseconds: the same for all hosts of a lab, unless a pause has stopped a host's own clock. */
export function nowMs(): number {
  return Number(process.hrtime.bigint() / 1_000n) / 1_000;
}
