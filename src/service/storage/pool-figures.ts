import { describePools, diskSpecNamed, findPool } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { CephUsage, PoolAnswer } from "../../model/pool-orders.ts";
import { promisableBytes } from "../../model/pools.ts";
import type { PoolRecord, PoolView } from "../../model/pools.ts";
import { RBD_PREFIX } from "../../model/rbd.ts";
import type { ImageName } from "../../model/rbd.ts";
import { withinMs } from "../../platform/clock.ts";
import type { Rpc } from "../peers/rpc.ts";

/** The figures of pools of Ceph, which only Ceph knows. */

/** A list or a scrape of metrics must not wait for a Ceph that is down. */
const LIMIT_MS = 5_000;

/** The questions that Ceph has not answered yet, so that repeated lists do not pile up. */
const pending = new Map<string, Promise<PoolAnswer | null>>();

/** An image in a pool of Ceph. */
export function imageIn({ ceph }: PoolRecord, name: string): ImageName {
  return { id: `${RBD_PREFIX}${ceph!.pool}/${name}`, settings: ceph!.settings };
}

/** What is promised to the images of a pool of Ceph, and what can still be. */
export function promisesOf({ settings }: PoolRecord, { usedBytes, freeBytes, images }: CephUsage) {
  const promisedBytes = Object.values(images).reduce((sum, one) => sum + one, 0);
  return {
    promisedBytes,
    availableBytes: Math.max(0, promisableBytes(usedBytes + freeBytes, settings) - promisedBytes),
  };
}

/** All pools. @param node asks Ceph */
export function poolsWithFigures(state: ClusterState, rpc: Rpc, node: string): Promise<PoolView[]> {
  return Promise.all(
    describePools(state).map((view) => (view.kind === "ceph" ? withFigures(state, rpc, node, view) : view)),
  );
}

async function withFigures(state: ClusterState, rpc: Rpc, node: string, view: PoolView): Promise<PoolView> {
  const pool = findPool(state, view.name);
  const ask = () => rpc.ask(node, "poolQuery", { name: "cephUsage", order: imageIn(pool, "any") });
  if (!pending.has(pool.name))
    pending.set(
      pool.name,
      ask().finally(() => pending.delete(pool.name)),
    );
  const answer = (await withinMs(pending.get(pool.name)!, LIMIT_MS, null)) as PoolAnswer<"cephUsage"> | null;
  if (answer === null) return view;
  if ("problem" in answer) return { ...view, reason: `On ${node}, ${answer.problem}.` };
  const { usedBytes, freeBytes, images } = answer.result;
  const sizeOf = (name: string): number | null => images[diskSpecNamed(state, name).id.replace(/^.*\//, "")] ?? null;
  return {
    ...view,
    state: "Healthy",
    reason: "Ceph answers. It keeps the redundancy itself, and 'muster status' reports its health.",
    sizeBytes: usedBytes + freeBytes,
    usedBytes,
    ...promisesOf(pool, answer.result),
    disks: view.disks.map((disk) => ({ ...disk, sizeBytes: sizeOf(disk.name) })),
  };
}
