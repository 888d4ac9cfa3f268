import type { NamedPoolOrder, PoolAnswer, PoolOrder, PoolOrderName, PoolResult } from "../../model/pool-orders.ts";
import { volumeOfDevice } from "../../model/pools.ts";
import { cephRemove, cephSnapshots, cephUsage } from "../../storage/pool/ceph.ts";
import { inspectDevice, labelDevice } from "../../storage/pool/labels.ts";
import { takeSnapshot } from "../../storage/pool/snapshots.ts";
import type { Pools } from "./pools.ts";

type Handlers = {
  readonly [Name in PoolOrderName]: (order: PoolOrder<Name>, pools: Pools) => Promise<PoolResult<Name> | void>;
};

const handlers: Handlers = {
  inspect: ({ device }) => inspectDevice(device),
  label: labelDevice,
  snapshot: (order, pools) =>
    pools.withSurvey(volumeOfDevice(order.copy ?? "")?.memberId ?? "", (survey) => takeSnapshot(order, survey)),
  activity: async ({ member }, pools) => pools.activityOf(member),
  cephUsage,
  cephSnapshots,
  cephRemove,
};

/** Does this node's part of a command about a pool. Never throws. @param pools null = all nodes share one machine */
export async function answerPoolOrder<Name extends PoolOrderName>(
  { name, order }: NamedPoolOrder<Name>,
  pools: Pools | null,
): Promise<PoolAnswer<Name>> {
  if (pools === null) return { problem: "pools need nodes that are machines of their own. See: muster lab up --help" };
  try {
    return { result: ((await handlers[name](order, pools)) ?? null) as PoolResult<Name> };
  } catch (error) {
    return { problem: (error as Error).message };
  }
}
