import { randomInt } from "node:crypto";
import { nextMountStep } from "../../core/index.ts";
import type { MountStep, VolumeDuty } from "../../core/index.ts";
import type { Site, Topology, VolumeEngine } from "../../drivers/storage/volumes/contract.ts";
import { volumeEngines } from "../../drivers/storage/volumes/engines.ts";
import {
  discardMount,
  mountOfVolume,
  prepareMountPoint,
  quiesceMount,
} from "../../drivers/storage/volumes/mount-point.ts";
import { volumePath } from "../../model/storage/volumes.ts";
import type { MountReport, ServerReport } from "../../model/storage/volumes.ts";
import { Lane } from "../storage/lane.ts";
import { VolumeCoordinator } from "./coordinator.ts";
import { MountWatch } from "./mount-watch.ts";

export interface VolumeKeeperOptions {
  readonly site: Site;
  readonly log: (line: string) => void;
  /** Filters the port. It comes before the network is set up, and throws if it fails. */
  readonly protect: () => void;
  /** A step has finished, so the next one can begin. */
  readonly onProgress: () => void;
}

/** Keeps one shared volume mounted on this node (core/storage/mount-steps.ts). */
export class VolumeKeeper {
  readonly #options: VolumeKeeperOptions;
  readonly #engine: VolumeEngine;
  readonly #name: string;
  /** A mount or an unmount may wait for the coordinator, so the way there has a lane of its own. */
  readonly #network: Lane;
  readonly #mounting: Lane;
  readonly #coordinator: VolumeCoordinator;
  /** The topology that is set up, as text. */
  #connectedWith = "";
  #client: string | null = null;
  /** The client that the state had at the last tick. */
  #reported: string | null = null;
  #hasRemains = false;
  #watch: MountWatch | null = null;
  /** The start of the server that the client has been connected to. */
  #wokenFor: string | null = null;
  #problem: string | null = null;

  constructor(options: VolumeKeeperOptions) {
    const { site, log, onProgress } = options;
    this.#options = options;
    this.#engine = volumeEngines[site.volume.engine];
    this.#name = site.volume.name;
    this.#network = new Lane(log, onProgress);
    this.#mounting = new Lane(log, onProgress);
    this.#coordinator = new VolumeCoordinator(this.#engine, site, new Lane(log, onProgress));
  }

  /** Begins the next steps. @param duty null = the volume no longer exists */
  tick(duty: VolumeDuty | null, topology: Topology, nowMs: number): void {
    this.#reported = duty?.reported ?? null;
    const wanted = JSON.stringify(topology);
    const isConnected = wanted === this.#connectedWith;
    const start = duty !== null && duty.admitted.includes(this.#client ?? "") ? duty.start : null;
    if (!isConnected) this.#network.run(nowMs, () => this.#connect(topology, wanted));
    else if (this.#watch !== null && start !== null && start !== this.#wokenFor)
      this.#network.run(nowMs, () => this.#wake(start));
    // Only an answer to a probe that has begun now can be from that start.
    this.#watch?.tick(isConnected && start === this.#wokenFor ? start : null, duty?.worksElsewhere === true, nowMs);
    this.#coordinator.tick(this.#connectedWith === "" ? null : duty, nowMs);
    const watched = this.#watch?.situation(nowMs) ?? { isMounted: false, damage: null, waitedMs: 0, waitedAloneMs: 0 };
    const step = nextMountStep({ duty, client: this.#client, hasRemains: this.#hasRemains, ...watched });
    if (step !== null && (isConnected || step.kind !== "mount"))
      this.#mounting.run(nowMs, () => this.#carryOut(step, topology, start));
    if (duty?.isWanted !== true && this.isIdle) this.#problem = null;
  }

  isFor(volume: VolumeDuty["volume"]): boolean {
    return JSON.stringify(volume) === JSON.stringify(this.#options.site.volume);
  }

  /** Gives the mount up now, so that the coordinator bars it. @param why a clause */
  withdraw(why: string): void {
    if (this.#watch !== null && !this.#mounting.isBusy) this.#abandon(`${why}. Writes that were not synced are lost`);
  }

  get isWithdrawing(): boolean {
    return this.#client === null && this.#hasRemains && this.#reported !== null;
  }

  /** Nothing is mounted or under way. */
  get isIdle(): boolean {
    return this.#client === null && !this.#hasRemains && !this.#mounting.isBusy && !this.#network.isBusy;
  }

  /** The report; null = the node has nothing of the volume. */
  mountReport(nowMs: number): MountReport | null {
    const problem = this.#network.problem ?? this.#problem;
    if (this.#client === null && problem === null) return null;
    const answeredBy = this.#watch?.answeredBy(nowMs) ?? null;
    const isMounted = this.#watch?.isDetached === false;
    return { volume: this.#name, client: this.#client, isMounted, answeredBy, problem };
  }

  serverReport(): ServerReport | null {
    return this.#coordinator.report(this.#watch?.space ?? null);
  }

  /** Leaves only the mount point. @param isOrderly its writes are sent first, if that works in time */
  async close(isOrderly: boolean): Promise<void> {
    const { site, log } = this.#options;
    const lanes = [this.#network, this.#mounting, this.#coordinator.lane];
    for (const lane of lanes) lane.close();
    if (isOrderly && this.#watch !== null && !this.#mounting.isBusy) await this.#quiesce();
    // First, because a step may be waiting for a coordinator that has barred this node.
    await this.#discard().catch((error: Error) => log(error.message));
    await Promise.all(lanes.map((lane) => lane.settled()));
    this.#watch?.close();
    await disconnectVolume(site.clusterId, this.#name, [this.#engine]);
  }

  async #connect(topology: Topology, wanted: string): Promise<void> {
    this.#options.protect();
    await this.#engine.connect(this.#options.site, topology);
    this.#connectedWith = wanted;
  }

  /** Without the wake-up it only takes longer. */
  async #wake(start: string): Promise<void> {
    await this.#engine.wake(this.#options.site).catch((error: Error) => this.#options.log(error.message));
    this.#wokenFor = start;
  }

  async #carryOut(step: MountStep, { self }: Topology, start: string | null): Promise<void> {
    try {
      switch (step.kind) {
        case "announce":
          await prepareMountPoint(this.#name);
          this.#client = `${self}.${randomInt(1, 0xff_ff)}`;
          return;
        case "mount":
          return await this.#mount(start);
        case "unmount":
          await this.#quiesce();
          // With its connection, the client can close its session with the server.
          await discardMount(this.#name);
          return this.#abandon(null);
        case "abandon":
          if (step.problem !== null) this.#options.log(step.problem);
          return this.#abandon(step.problem);
        case "discard":
          return await this.#discard();
      }
    } catch (error) {
      this.#abandon((error as Error).message);
      throw error;
    }
  }

  async #mount(start: string | null): Promise<void> {
    this.#hasRemains = true;
    await this.#engine.mount(this.#options.site, this.#client!, volumePath(this.#name));
    const mount = mountOfVolume(this.#name);
    if (mount === null) throw new Error("its directory was unmounted by hand");
    this.#watch = new MountWatch(
      this.#name,
      mount.number,
      start,
      this.#options.onProgress,
      this.#engine.probedDirectory,
    );
    this.#wokenFor = start;
    this.#problem = null;
  }

  async #quiesce(): Promise<void> {
    const { log } = this.#options;
    this.#watch?.close();
    const isSent = await quiesceMount(this.#name, log).catch(() => false);
    if (!isSent) log("it does not answer. Writes that were not synced are lost");
  }

  #abandon(problem: string | null): void {
    this.#watch?.close();
    this.#client = null;
    this.#watch = null;
    this.#problem = problem;
  }

  async #discard(): Promise<void> {
    this.#watch?.close();
    await this.#engine.cutClient(this.#options.site, this.#name);
    await discardMount(this.#name);
    this.#hasRemains = false;
  }
}

/** Discards this node's mount of a volume, and its network. @param engines those that it may be on */
export async function disconnectVolume(
  clusterId: string,
  name: string,
  engines: readonly VolumeEngine[],
): Promise<void> {
  for (const engine of engines) await engine.cutClient({ clusterId }, name);
  await discardMount(name);
  for (const engine of engines) await engine.disconnect({ clusterId }, name);
}
