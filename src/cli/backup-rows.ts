import type { ListedBackup } from "../model/backups/views.ts";

/** Which backups the table of `backup list` shows, because an hourly job soon has thousands. */

const ROWS = 100;
const OF_EACH_ROLE_MIN = 3;

/**
 * All of up to 100. Of more, each role's newest in each target, and those that are damaged or missing.
 *
 * @param backups oldest first, as the result is
 */
export function shownBackups(backups: readonly ListedBackup[]): readonly ListedBackup[] {
  if (backups.length <= ROWS) return backups;
  const histories = Map.groupBy(backups, (one) => JSON.stringify([one.target, one.clusterId, one.roleId ?? one.role]));
  const count = Math.max(OF_EACH_ROLE_MIN, Math.floor(ROWS / histories.size));
  const newest = new Set([...histories.values()].flatMap((history) => history.slice(-count)));
  return backups.filter((one) => newest.has(one) || one.state === "damaged" || one.state === "missing");
}
