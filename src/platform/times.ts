import { MusterError } from "../model/errors.ts";
import { readDuration } from "../model/text/durations.ts";

const DAY_MS = 86_400_000;

/**
 * A time as people write it: a date and time of this machine (2026-05-04T02:00, 2026-05-04 02:00:30), the time of
 * today (02:00), or how long ago (5m, 12h, 3d). A date and time may end in " UTC", as Muster prints them.
 *
 * @returns wall time in ms
 * @throws MusterError naming the field
 */
export function parseTime(text: string, field: string, nowMs: number = Date.now()): number {
  const agoMs = readDuration(text.trim().replace(/ ago$/, ""));
  if (agoMs !== null) return nowMs - agoMs;
  const clock = CLOCK.exec(text.trim());
  if (clock !== null) {
    const today = new Date(nowMs);
    today.setHours(Number(clock[1]), Number(clock[2]), Number(clock[3] ?? 0), 0);
    // "23:50", asked after midnight, is yesterday's.
    return today.getTime() > nowMs ? today.getTime() - DAY_MS : today.getTime();
  }
  const ms = parseDate(text.trim());
  if (ms === null)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field,
      problem: `'${text}' is not a time; write 2026-05-04T02:00, 02:00, or 5m, 12h, 3d`,
    });
  return ms;
}

/** From 0:00 to 23:59:59. */
const CLOCK = /^([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?$/;

/**
 * The time that a date names; null = not a date. `Date.parse` alone is too lenient: it reads 30 February as 2 March.
 */
function parseDate(text: string): number | null {
  const [, day] = /^(\d{4}-\d{2}-\d{2})(?:[T ]|$)/.exec(text) ?? [];
  const ms = Date.parse(text.replace(/ UTC$/, "Z").replace(" ", "T"));
  if (day === undefined || Number.isNaN(ms)) return null;
  const midnight = new Date(`${day}T00:00:00Z`);
  return Number.isNaN(midnight.getTime()) || midnight.toISOString().slice(0, 10) !== day ? null : ms;
}
