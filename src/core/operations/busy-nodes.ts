import { nodeOfCopy } from "../../model/storage/ledger.ts";
import type { ReplicatedDisk } from "../state/disk-copies.ts";
import { isClusterStopped } from "../state/shutdown.ts";
import type { ClusterState } from "../state/state.ts";

/** A comparison of copies takes the disks, the link and a processor of two nodes. It yields to urgent work there. */

/** The urgent work of each node that has some, as a clause, by the node's name. */
export function busyNodes(state: ClusterState): Map<string, string> {
  const { groups, groupRuntime, nodes, nodeRuntime, resourceRuntime } = state.tables;
  const busy = new Map<string, string>();
  for (const id of groupRuntime.keys()) {
    const { owner, movingTo } = groupRuntime.get(id)!;
    const isStarting = state.someResourceOf(id, (one) => resourceRuntime.get(one)?.state === "OnlinePending");
    if (movingTo === null && !isStarting) continue;
    const why = `role '${groups.get(id)?.name}' is ${movingTo === null ? "starting" : "moving"}`;
    for (const { name } of [owner, movingTo].flatMap((node) => nodes.get(String(node)) ?? [])) busy.set(name, why);
  }
  for (const key of nodes.keys()) {
    const { name } = nodes.get(key)!;
    const row = nodeRuntime.get(key);
    if (isClusterStopped(state)) busy.set(name, "the cluster is stopped");
    else if (row?.state !== "Up") busy.set(name, `${name} is down`);
    else if (row.leaving || row.stops === true) busy.set(name, `${name} is about to stop`);
    else if (row.drainStatus === "InProgress") busy.set(name, `${name} is being drained`);
  }
  return busy;
}

/** Why the copies are not to be compared now, as a clause; null = they may. @param busy see {@link busyNodes} */
export function whyComparisonYields(
  { copies, ledger }: ReplicatedDisk,
  busy: ReadonlyMap<string, string>,
): string | null {
  const [why] = copies.flatMap((copy) => busy.get(nodeOfCopy(copy)) ?? []);
  return why ?? (ledger.complete.length === 2 ? null : "one of the copies is not complete");
}
