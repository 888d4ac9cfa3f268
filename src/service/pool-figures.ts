import { describePool, describePools, diskSpecNamed, findPool, poolOfDisk } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import type { DiskView } from "../model/disks.ts";
import { invalid } from "../model/errors.ts";
import type { CephUsage, PoolAnswer } from "../model/pool-orders.ts";
import { promisableBytes, snapshotOfVolume, volumePrefixOf } from "../model/pools.ts";
import type { DiskSnapshotView, PoolRecord, PoolView } from "../model/pools.ts";
import { RBD_PREFIX } from "../model/rbd.ts";
import type { ImageName } from "../model/rbd.ts";
import { withinMs } from "../platform/clock.ts";
import type { Rpc } from "./peers/rpc.ts";

/** Pools and snapshots, with what only Ceph knows about its own. */

/** A list or a scrape of metrics must not wait for a Ceph that is down. */
const LIST_LIMIT_MS = 5_000;
/** A request for one pool also waits for a slow Ceph. Clients give up after 30 s. */
const SHOW_LIMIT_MS = 25_000;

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
  return Promise.all(describePools(state).map((view) => withFigures(state, { rpc, node }, view, LIST_LIMIT_MS)));
}

/** One pool. @param node asks Ceph @throws MusterError if there is no such pool */
export function poolWithFigures(state: ClusterState, rpc: Rpc, node: string, name: string): Promise<PoolView> {
  return withFigures(state, { rpc, node }, describePool(state, name), SHOW_LIMIT_MS);
}

async function withFigures(
  state: ClusterState,
  { rpc, node }: { readonly rpc: Rpc; readonly node: string },
  view: PoolView,
  limitMs: number,
): Promise<PoolView> {
  if (view.kind !== "ceph") return view;
  const pool = findPool(state, view.name);
  const ask = () => rpc.ask(node, "poolQuery", { name: "cephUsage", order: imageIn(pool, "any") });
  if (!pending.has(pool.name))
    pending.set(
      pool.name,
      ask().finally(() => pending.delete(pool.name)),
    );
  const answer = (await withinMs(pending.get(pool.name)!, limitMs, null)) as PoolAnswer<"cephUsage"> | null;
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

/** @throws MusterError unless the disk is in a pool */
export function requirePool(state: ClusterState, disk: DiskView): PoolRecord {
  const pool = poolOfDisk(state, disk);
  if (pool === undefined) throw invalid("resource", `'${disk.name}' is not in a pool, so it has no snapshots`);
  return pool;
}

/** Oldest first. Those on a node that is down are from its last report. @throws MusterError */
export async function snapshotsOf(
  service: { readonly rpc: Rpc; readonly nodeName: string; state(): ClusterState },
  disk: DiskView,
): Promise<readonly DiskSnapshotView[]> {
  const pool = requirePool(service.state(), disk);
  const { id, settings } = diskSpecNamed(service.state(), disk.name);
  if (pool.ceph !== undefined) {
    const order = { name: "cephSnapshots", order: { id, settings } } as const;
    const answer = (await service.rpc.ask(service.nodeName, "poolQuery", order)) as PoolAnswer<"cephSnapshots"> | null;
    if (answer === null || "problem" in answer)
      throw invalid("resource", answer?.problem ?? "the node does not answer");
    return answer.result;
  }
  return pool.members
    .flatMap(({ node, report }) =>
      (report?.volumes ?? []).flatMap(({ name: volume, createdAtWallMs, path = "" }) => {
        const name = volume.startsWith(volumePrefixOf(id)) ? snapshotOfVolume(volume) : null;
        return name === null ? [] : [{ name, node, device: path, createdAtWallMs }];
      }),
    )
    .sort((left, right) => left.createdAtWallMs - right.createdAtWallMs);
}
