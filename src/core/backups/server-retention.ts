import type { CatalogueEntry } from "../../model/backups/catalogue.ts";
import { DAY_MS } from "../../model/backups/records.ts";
import type { Retention } from "../../model/backups/records.ts";
import type { StoredBackup } from "../../model/backups/views.ts";
import { expiredBackups, isDoubtful, seriesOf } from "./retention.ts";

/**
 * The retention on the server of an append-only target. A node that was broken into can add anything with any tags,
 * but the server's clock dates the files. So the server keeps or removes whole days: any number of added backups
 * displaces no more than one real backup on that day would, and nothing at all for the first 24 hours.
 */

const CLOCK_TOLERANCE_MS = 3_600_000;
/** From the beginning of a backup until its first part is stored. */
const FIRST_PART_MS = 2 * DAY_MS;
/** An incomplete backup may still be running until then. */
const ABANDONED_MS = 7 * DAY_MS;

/** An entry, with the times of the files of its first and its last snapshot. */
export interface ReceivedEntry extends CatalogueEntry {
  readonly firstAtWallMs: number;
  readonly lastAtWallMs: number;
}

/** Whether its tags claim another date than the server has seen. */
export function isMisdated({ backup, firstAtWallMs, lastAtWallMs }: ReceivedEntry): boolean {
  if (backup === null) return false;
  const { atWallMs, finishedAtWallMs = lastAtWallMs } = backup;
  const isBeginningWrong = atWallMs > firstAtWallMs + CLOCK_TOLERANCE_MS || atWallMs < firstAtWallMs - FIRST_PART_MS;
  return isBeginningWrong || Math.abs(finishedAtWallMs - lastAtWallMs) > CLOCK_TOLERANCE_MS;
}

const dayOf = ({ lastAtWallMs }: ReceivedEntry): number => lastAtWallMs - (lastAtWallMs % DAY_MS);

function expiredOfSeries(series: readonly ReceivedEntry[], retention: Retention, nowWallMs: number): ReceivedEntry[] {
  const counted = series.filter(({ lastAtWallMs }) => lastAtWallMs <= nowWallMs - DAY_MS);
  const days = [...Map.groupBy(counted, dayOf)].map(([atWallMs, entries]): StoredBackup => {
    const best = entries.find(({ backup }) => !backup!.isPartial) ?? entries[0]!;
    return { ...best.backup!, atWallMs };
  });
  const { keepLast, keepHourly = 0 } = retention;
  const ofDays = { ...retention, keepLast: Math.max(keepLast, Math.ceil(keepHourly / 24)), keepHourly: 0 };
  const expiredDays = new Set(expiredBackups(days, ofDays).map(({ atWallMs }) => atWallMs));
  // The cluster dates a backup by its beginning, and would miss one that it still keeps.
  const forCluster = new Set(
    expiredBackups(
      series.map(({ backup }) => backup!),
      retention,
    ),
  );
  return counted.filter((entry) => expiredDays.has(dayOf(entry)) && forCluster.has(entry.backup!));
}

/** The expired backups, and what failed attempts have left. Misdated and doubtful backups neither count nor expire. */
export function expiredOnServer(
  entries: readonly ReceivedEntry[],
  retention: Retention,
  nowWallMs: number,
): ReceivedEntry[] {
  const credible = entries.filter((entry) => entry.backup !== null && !isDoubtful(entry.backup) && !isMisdated(entry));
  const series = Map.groupBy(credible, ({ clusterId, backup }) => `${seriesOf(backup!)} ${clusterId}`);
  return [
    ...[...series.values()].flatMap((one) => expiredOfSeries(one, retention, nowWallMs)),
    ...entries.filter(({ backup, lastAtWallMs }) => backup === null && lastAtWallMs < nowWallMs - ABANDONED_MS),
  ];
}
