import { SNAPSHOT_PREFIX } from "../../model/backups/records.ts";
import { invalid } from "../../model/errors.ts";

/** @throws MusterError if a backup would take a snapshot with this name for one of its own */
export function refuseNameOfBackups(snapshot: string): void {
  if (snapshot.startsWith(SNAPSHOT_PREFIX))
    throw invalid("snapshot", `it must not begin with '${SNAPSHOT_PREFIX}', because backups delete such snapshots`);
}
