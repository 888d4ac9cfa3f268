import type { CatalogueEntry } from "../../model/backups/catalogue.ts";
import { KEEP_MAX } from "../../model/backups/records.ts";
import { NO_RULES } from "../../model/backups/times.ts";
import type { StoredBackup } from "../../model/backups/views.ts";
import { STANDBY_JOB } from "../../model/standby/pairing.ts";
import type { Peer } from "../../model/standby/pairing.ts";
import { expiredBackups, seriesOf } from "../backups/retention.ts";

/** Which backups of the active site the standby uses, copies and keeps (docs/proofs/standby.md, "Earlier states"). */

/** The clocks of the sites may differ by this much. */
const AHEAD_MS = 5 * 60_000;
const KEPT = { ...NO_RULES, keepHourly: 48, keepDaily: 7, keepWeekly: 4 };

export type Complete = CatalogueEntry & { readonly backup: StoredBackup };

/** Oldest first. A date in the future would displace all real ones. */
export function backupsOfPeer(catalogue: readonly CatalogueEntry[], peer: Peer, nowWallMs: number): Complete[] {
  return catalogue
    .filter((one): one is Complete => one.clusterId === peer.clusterId && !!one.backup && !one.surplus)
    .filter(({ backup }) => backup.atWallMs <= nowWallMs + AHEAD_MS)
    .sort((one, other) => one.backup.atWallMs - other.backup.atWallMs);
}

/** By the lasting id of the role; "" is the configuration. Those of an earlier term are older than this site's data. */
export function newestForStandby(backups: readonly Complete[], { sinceWallMs }: Peer): Map<string, Complete> {
  const usable = backups.filter(({ backup }) => backup.job === STANDBY_JOB && backup.atWallMs >= sinceWallMs);
  return new Map(usable.map((one) => [one.backup.roleId ?? "", one]));
}

/** The newest of each role and job, if it is later than all that are kept. So none is slipped in between those. */
export function backupsToCopy(shared: readonly Complete[], kept: readonly Complete[]): Complete[] {
  const newest = (all: readonly Complete[]) => new Map(all.map((one) => [seriesOf(one.backup), one]));
  const known = newest(kept);
  return [...newest(shared)].flatMap(([series, one]) =>
    one.backup.atWallMs > (known.get(series)?.backup.atWallMs ?? -1) ? one : [],
  );
}

/** All of the last hour stay, and then one for each of 48 hours, 7 days and 4 weeks. */
export function expiredStates(kept: readonly Complete[]): Complete[] {
  const expired = [...Map.groupBy(kept, ({ backup }) => seriesOf(backup)).values()].flatMap((series) => {
    const all = series.map(({ backup }) => backup);
    const thinned = new Set(expiredBackups(all, { ...NO_RULES, keepHourly: KEEP_MAX }));
    const hourly = all.filter((one) => !thinned.has(one));
    return [...thinned, ...expiredBackups(hourly, KEPT)];
  });
  const gone = new Set(expired);
  return kept.filter(({ backup }) => gone.has(backup));
}
