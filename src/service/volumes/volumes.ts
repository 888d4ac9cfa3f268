import { hasVolumesReport, protectionBetween, storagePath, volumeDuties, volumePaths } from "../../core/index.ts";
import type { ClusterState, DataPath, VolumeDuty } from "../../core/index.ts";
import type { Topology } from "../../drivers/storage/volumes/contract.ts";
import { volumeEngines } from "../../drivers/storage/volumes/engines.ts";
import { mountOfVolume, preparedVolumes, removeMountPoint } from "../../drivers/storage/volumes/mount-point.ts";
import type { NodeId, ResourceId } from "../../model/identifiers.ts";
import { VOLUME_ACCESS, volumeNameOf } from "../../model/storage/volumes.ts";
import type { VolumesReport } from "../../model/storage/volumes.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { disconnectVolume, VolumeKeeper } from "./keeper.ts";

/** The incarnation that the mounts belong to. */
export interface VolumesOwner {
  readonly self: NodeId;
  /** The state; null = the node is in no active view, so the state may be out of date. */
  state(): ClusterState | null;
  report(report: VolumesReport): void;
  /** Brings the port filter up to date. @throws Error if that fails */
  protect(): void;
}

type Network = Pick<Topology, "nodes" | "adapters" | "isTunnelled">;

/** The volume duties and networks that were read from one revision of the state. */
interface Duties {
  readonly state: ClusterState;
  readonly revision: number;
  readonly duties: readonly VolumeDuty[];
  /** By volume. */
  readonly networks: ReadonlyMap<string, Network>;
}

const REPORT_AGAIN_MS = 1_000;

/**
 * The shared volumes on this node. The mounts belong to one incarnation, unless a hold hands its roles on to the next:
 * in every other case {@link Volumes.clear} must come between two.
 */
export class Volumes {
  readonly #clusterId: string;
  readonly #log: (line: string) => void;
  readonly #keepers = new Map<string, VolumeKeeper>();
  readonly #closing = new Map<string, Promise<void>>();
  /** The volumes that may have a mount point on this node. */
  readonly #prepared = new Set<string>();
  #owner: VolumesOwner | null = null;
  #read: Duties | null = null;
  #reported = { text: "", atMs: 0 };

  constructor(clusterId: string, log: (line: string) => void) {
    this.#clusterId = clusterId;
    this.#log = log;
  }

  /** From now on, the volumes follow the state of this incarnation. */
  attach(owner: VolumesOwner): void {
    this.#owner = owner;
  }

  tick(nowMs: number): void {
    const owner = this.#owner;
    const state = owner?.state() ?? null;
    if (owner === null || state === null) return;
    if (this.#read?.state !== state || this.#read.revision !== state.revision)
      this.#read = readDuties(state, owner.self);
    const { duties, networks } = this.#read;
    for (const { volume } of duties)
      if (!this.#keepers.has(volume.name) && !this.#closing.has(volume.name)) this.#add(volume);
    for (const [name, keeper] of this.#keepers) {
      // A volume with this name may have been added again, on another engine.
      const duty = duties.find(({ volume }) => keeper.isFor(volume)) ?? null;
      const reached = networks.get(name) ?? networkOf(state, storagePath(state, ""), owner.self);
      if (duty === null && keeper.isIdle) this.#close(name, false);
      else keeper.tick(duty, { self: owner.self, ...reached, coordinator: duty?.coordinator ?? null }, nowMs);
    }
    for (const name of this.#prepared) {
      if (this.#keepers.has(name) || this.#closing.has(name)) continue;
      this.#prepared.delete(name);
      this.#follow(name, removeMountPoint(name));
    }
    this.#report(owner, state, nowMs);
  }

  /**
   * These resources are gone without having sent their writes, which a file that was mapped can still hold. Must come
   * before they are reported, so that their roles start again only after the bar.
   */
  resourcesLost(state: ClusterState, ids: readonly ResourceId[]): void {
    const users = ids
      .flatMap((id) => state.tables.resources.get(id) ?? [])
      .filter(({ type }) => type === VOLUME_ACCESS);
    for (const user of users)
      this.#keepers.get(volumeNameOf(user))?.withdraw(`the resource monitor of '${user.name}' has died`);
    this.tick(monotonicMs());
  }

  /**
   * A mount was given up, and the state still has its client. A report may be lost, and none is sent outside a view. A
   * role that was reported as stopped meanwhile would start elsewhere without waiting for the bar.
   */
  get isWithdrawing(): boolean {
    return [...this.#keepers.values()].some((keeper) => keeper.isWithdrawing);
  }

  /**
   * Removes all mounts, also those that an earlier run of the service has left.
   *
   * @param isOrderly the node is still in the view, so their writes are sent first
   */
  async clear(isOrderly: boolean): Promise<void> {
    this.#owner = null;
    for (const name of this.#keepers.keys()) this.#close(name, isOrderly);
    for (const name of preparedVolumes()) {
      const isMounted = mountOfVolume(name) !== null;
      if (this.#closing.has(name) || (this.#prepared.has(name) && !isMounted)) continue;
      this.#prepared.add(name);
      if (isMounted) this.#log(`volume ${name}: the mount of an earlier run of the service is discarded`);
      this.#follow(name, disconnectVolume(this.#clusterId, name, Object.values(volumeEngines)));
    }
    await Promise.all(this.#closing.values());
  }

  #add(volume: VolumeDuty["volume"]): void {
    const log = (line: string): void => this.#log(`volume ${volume.name}: ${line}`);
    const onProgress = (): void => this.tick(monotonicMs());
    this.#prepared.add(volume.name);
    const protect = (): void => this.#owner?.protect();
    const site = { clusterId: this.#clusterId, volume };
    this.#keepers.set(volume.name, new VolumeKeeper({ site, log, protect, onProgress }));
  }

  #close(name: string, isOrderly: boolean): void {
    this.#follow(name, this.#keepers.get(name)!.close(isOrderly));
    this.#keepers.delete(name);
  }

  #follow(name: string, removal: Promise<void>): void {
    const done = removal.catch((error: Error) => this.#log(`volume ${name}: ${error.message}`));
    this.#closing.set(
      name,
      done.finally(() => this.#closing.delete(name)),
    );
  }

  #report(owner: VolumesOwner, state: ClusterState, nowMs: number): void {
    const keepers = [...this.#keepers.values()];
    const mounts = keepers.flatMap((keeper) => keeper.mountReport(nowMs) ?? []);
    const report = { mounts, servers: keepers.flatMap((keeper) => keeper.serverReport() ?? []) };
    if (hasVolumesReport(state, owner.self, report)) return;
    const text = JSON.stringify(report);
    if (text === this.#reported.text && nowMs < this.#reported.atMs + REPORT_AGAIN_MS) return;
    this.#reported = { text, atMs: nowMs };
    owner.report(report);
  }
}

function readDuties(state: ClusterState, self: NodeId): Duties {
  const duties = volumeDuties(state, self);
  const paths = volumePaths(state);
  const networks = new Map(
    duties.map(({ volume: { name } }) => [name, networkOf(state, paths.get(name) ?? storagePath(state, ""), self)]),
  );
  return { state, revision: state.revision, duties, networks };
}

function networkOf(state: ClusterState, { addresses, first, fallbacks }: DataPath, self: NodeId): Network {
  const own = [...first, ...fallbacks.flatMap(({ nodes }) => nodes)].filter(({ id }) => id === self);
  const networks = [addresses, ...fallbacks.map(({ nodes }) => nodes)];
  const isTunnelled = networks.some((ends) => protectionBetween(state, ends) !== "plain");
  return { nodes: addresses, adapters: own.map((one) => one.interface.adapter), isTunnelled };
}
