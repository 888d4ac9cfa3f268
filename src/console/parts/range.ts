import { place } from "../app/router.ts";

/** The time that a page shows: `?range=1d&until=1799999999999`. Without `until` it follows the present. */

const HOUR_MS = 3_600_000;
export const RANGES = {
  "15min": HOUR_MS / 4,
  "1h": HOUR_MS,
  "6h": 6 * HOUR_MS,
  "1d": 24 * HOUR_MS,
  "7d": 7 * 24 * HOUR_MS,
  "30d": 30 * 24 * HOUR_MS,
} as const;
export type RangeName = keyof typeof RANGES;

export interface Range {
  readonly name: RangeName;
  readonly fromMs: number;
  readonly untilMs: number;
  /** The range follows the present. */
  readonly isLive: boolean;
}

/** @param nowMs by the clocks of the cluster */
export function chosenRange(nowMs: number, otherwise: RangeName): Range {
  const { range = "", until = "" } = place.value.query;
  const name = range in RANGES ? (range as RangeName) : otherwise;
  const given = /^\d{1,15}$/.test(until) ? Number(until) : null;
  const untilMs = given ?? nowMs;
  return { name, fromMs: untilMs - RANGES[name], untilMs, isLive: given === null };
}

/** The chosen range as the API takes it. One that follows the present has no end. */
export function rangeQuery(nowMs: number, otherwise: RangeName): { sinceMs: string; untilMs: string | undefined } {
  const { fromMs, untilMs, isLive } = chosenRange(nowMs, otherwise);
  return { sinceMs: String(Math.round(fromMs)), untilMs: isLive ? undefined : String(untilMs) };
}
