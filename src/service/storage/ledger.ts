import type { ClusterNode } from "../../consensus/node/node.ts";
import type { LedgerAnswer, LedgerChange } from "../../model/storage/disk-ledger.ts";

/**
 * Changes what the log keeps about a disk. Resolves when the request is committed, however long that takes.
 *
 * @throws Error if the request could not be sent
 */
export function commitToLedger(node: ClusterNode, diskId: string, change: LedgerChange): Promise<LedgerAnswer> {
  return new Promise((resolve, reject) =>
    node.changeDiskLedger(diskId, change, (answer) =>
      typeof answer === "string" ? reject(new Error(answer)) : resolve(answer),
    ),
  );
}
