import type { Freezer } from "../../drivers/storage/freeze.ts";
import { takeSnapshot } from "../../drivers/storage/pools/snapshots.ts";
import type { PoolOrder } from "../../model/pools/orders.ts";
import { volumeOfDevice } from "../../model/pools/records.ts";
import type { Pools } from "./controllers.ts";

/** The requests of jobs and backups to this node's pools. Error messages are clauses. */

/** The pools of this node. @param pools null = all nodes share one host */
export function requirePools(pools: Pools | null): Pools {
  if (pools === null) throw new Error("pools need nodes that are machines of their own. See: muster lab up --help");
  return pools;
}

/** Takes the snapshot of a disk, and has its member report it. */
export function snapshotOn(pools: Pools, order: PoolOrder<"snapshot">, freeze?: Freezer): Promise<void> {
  return pools.withSurvey(volumeOfDevice(order.copy ?? "")?.memberId ?? "", (survey) =>
    takeSnapshot(order, survey, freeze),
  );
}
