import type { BackupAnswer, BackupOrder, BackupOrderName, BackupResult } from "../../../model/backups/contents.ts";
import { MusterError } from "../../../model/errors.ts";
import type { Work } from "../work.ts";

/** How the procedures of backups call nodes. */

/** @param problem whole sentences */
export function failed(problem: string, next = "When that is fixed, repeat the command."): MusterError {
  return new MusterError("MUSTER_BACKUP_FAILED", { problem, next });
}

/** Never throws for a problem of the node. */
export async function tryOrderOn<Name extends BackupOrderName>(
  work: Work,
  node: string,
  name: Name,
  order: BackupOrder<Name>,
): Promise<BackupAnswer<Name>> {
  const answer = await work.job({ name, order }, (request) => work.facade.rpc.ask(node, "backupJob", request));
  return (answer as BackupAnswer<Name> | null) ?? { problem: "the node does not answer" };
}

/** @throws MusterError MUSTER_BACKUP_FAILED with the node's reason, or MUSTER_CANCELLED */
export async function orderOn<Name extends BackupOrderName>(
  work: Work,
  node: string,
  name: Name,
  order: BackupOrder<Name>,
): Promise<BackupResult<Name>> {
  const answer = await tryOrderOn(work, node, name, order);
  if ("result" in answer) return answer.result;
  work.throwIfCancelled();
  throw failed(`On ${node}, ${answer.problem}.`);
}
