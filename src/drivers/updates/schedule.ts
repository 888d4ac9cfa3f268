import { Cron } from "croner";
import { invalid } from "../../model/errors.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";

/**
 * The first time in the schedule of update runs after a moment.
 *
 * @param options Schedule and TimeZone are read
 * @returns null = there is no schedule
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export function nextScheduledWallMs(options: PropertyBag, afterWallMs: number): number | null {
  const pattern = String(options["Schedule"] ?? "");
  const timezone = String(options["TimeZone"] ?? "");
  try {
    if (timezone !== "") Intl.DateTimeFormat("en", { timeZone: timezone });
  } catch {
    throw invalid("TimeZone", `'${timezone}' is not a time zone, such as Europe/Berlin`);
  }
  if (pattern === "") return null;
  let next: Date | null;
  try {
    next = new Cron(pattern, { mode: "5-part", ...(timezone !== "" && { timezone }) }).nextRun(new Date(afterWallMs));
  } catch {
    throw invalid("Schedule", "five words as in a crontab are required, such as '0 3 * * TUE#3'");
  }
  if (next === null) throw invalid("Schedule", "it never matches");
  return next.getTime();
}
