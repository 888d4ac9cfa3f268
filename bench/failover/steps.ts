import type { Failover, FailoverStepKind } from "../../src/model/failovers.ts";

/** Where the time of an outage of Muster goes. Pure. */

export const STEPS = ["corosync", "decision", "old owner", "address", "program"] as const;

/** From the last answer of the old owner to the first one of the new owner, in wall time. */
export interface Gap {
  readonly fromMs: number;
  readonly untilMs: number;
}

/**
 * The length of each of {@link STEPS}; together they are the gap.
 *
 * @param corosyncLog of the new owner
 * @returns null when the history does not have all of it
 */
export function stepsOf(
  gap: Gap,
  { steps, decidedMs }: Pick<Failover, "steps" | "decidedMs">,
  corosyncLog: string,
): readonly number[] | null {
  const orderedMs = (kind: FailoverStepKind): number | null => steps.find(({ what }) => what === kind)?.fromMs ?? null;
  const [addressMs, programMs] = [orderedMs("address"), orderedMs("start")];
  if (addressMs === null || programMs === null || programMs < gap.fromMs) return null;
  const year = new Date(gap.fromMs).getFullYear();
  const membershipMs = Array.from(corosyncLog.matchAll(/^(\w+ \d+) ([\d:.]+) .*Completed service synchronization/gm))
    .map(([, day, time]) => Date.parse(`${day} ${year} ${time}`))
    .findLast((atMs) => atMs <= decidedMs);
  const ends = [membershipMs ?? 0, decidedMs, addressMs, programMs, gap.untilMs].map((atMs) =>
    Math.max(atMs, gap.fromMs),
  );
  return ends.map((atMs, place) => atMs - (ends[place - 1] ?? gap.fromMs));
}
