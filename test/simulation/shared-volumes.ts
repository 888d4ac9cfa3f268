import type { ClusterNode } from "../../src/consensus/node/node.ts";
import { hasVolumesReport, volumeDuties } from "../../src/core/index.ts";
import type { ClusterState, VolumeDuty } from "../../src/core/index.ts";
import { ONLY } from "../../src/core/state/state.ts";
import { sameMember } from "../../src/model/identifiers.ts";
import type { NodeId } from "../../src/model/identifiers.ts";
import { PHYSICAL_DISK } from "../../src/model/storage/disks.ts";
import { VOLUME_ACCESS, VOLUME_SERVER, volumeNameOf, volumesNamedIn } from "../../src/model/storage/volumes.ts";
import type { Started } from "./disk-start.ts";
import { Nfs } from "./nfs.ts";
import type { Client, Writer } from "./nfs.ts";
import { SimulatedKeeper } from "./volume-keeper.ts";
import type { Surroundings } from "./volume-keeper.ts";
import type { World } from "./world.ts";

/** Shared volumes in the simulator: joins the kernels and the keepers to the services and monitors of the nodes. */

/** Each is on the disk with the same name. */
export const VOLUMES = ["data", "logs"] as const;

const KERNEL_TICK_MS = 50;
const REPORT_AGAIN_MS = 300;

/** A running resource that uses volumes. */
interface User {
  readonly mounts: readonly (readonly [Nfs, Client])[];
  /** null = it is a Volume Access. */
  readonly writer: Writer | null;
}

export class SharedVolumes {
  readonly all: readonly Nfs[];
  /** Nodes whose kernel is suspended too. */
  readonly frozen = new Set<NodeId>();
  /** Nodes that reach the others, except on the port of volumes. */
  readonly blocked = new Set<NodeId>();
  readonly unableToMount = new Set<NodeId>();
  /** Nodes whose reports are lost. */
  readonly unheard = new Set<NodeId>();
  readonly keepers = new Map<NodeId, readonly SimulatedKeeper[]>();
  readonly #world: World;
  readonly #isHeld: (node: NodeId) => boolean;
  readonly #users = new Map<Started, User>();
  /** Nodes whose service is gone, and whose kernel still has its servers and mounts. */
  readonly #late = new Set<NodeId>();
  #count = 0;

  /** @param isHeld whether the node runs its roles without a lease, because of a hold */
  constructor(world: World, isHeld: (node: NodeId) => boolean) {
    this.#world = world;
    this.#isHeld = isHeld;
    this.all = VOLUMES.map((name) => new Nfs(world, name, (from, to) => this.#isConnected(from, to)));
    this.#tickKernels();
  }

  #isConnected(from: NodeId, to: NodeId): boolean {
    if (this.frozen.has(from) || this.frozen.has(to)) return false;
    return from === to || !(this.blocked.has(from) || this.blocked.has(to) || this.#world.network.isCut(from, to));
  }

  #tickKernels(): void {
    for (const { writer, mounts } of this.#users.values())
      if (writer !== null) for (const [nfs, client] of mounts) nfs.write(writer, client);
    for (const nfs of this.all) nfs.writeBack();
    this.#world.scheduler.after(KERNEL_TICK_MS, () => this.#tickKernels());
  }

  /** An incarnation begins. It continues with the mounts of the last one unless {@link clear} came in between. */
  keep(self: NodeId, node: ClusterNode, run: (action: () => void) => void): void {
    const { coverage, random, scheduler } = this.#world;
    if (this.keepers.has(self)) coverage.count("volume: mounts kept on hold");
    else
      this.keepers.set(
        self,
        this.all.map((nfs) => new SimulatedKeeper(this.#world, nfs, self)),
      );
    const keepers = this.keepers.get(self)!;
    const around: Surroundings = {
      living: () => this.#living(node),
      canMount: () => !this.unableToMount.has(self),
      newClientId: () => `${self}.${++this.#count}`,
    };
    let read: { state: ClusterState; revision: number; duties: readonly VolumeDuty[] } | null = null;
    let reported = { text: "", atMs: 0 };
    const tick = (): void => {
      scheduler.after(random.integer(10, 90), () => run(tick));
      for (const keeper of keepers) keeper.poll();
      if (node.replica.status.phase !== "active") return;
      const { state } = node.stateMachine;
      if (read?.state !== state || read.revision !== state.revision)
        read = { state, revision: state.revision, duties: volumeDuties(state, self) };
      const { duties } = read;
      for (const [at, name] of VOLUMES.entries())
        keepers[at]!.tick(duties.find(({ volume }) => volume.name === name) ?? null, around);
      const mounts = keepers.flatMap((keeper) => keeper.mountReport() ?? []);
      const report = { mounts, servers: keepers.flatMap((keeper) => keeper.serverReport() ?? []) };
      if (hasVolumesReport(state, self, report)) return;
      const text = JSON.stringify(report);
      if (text === reported.text && scheduler.nowMs < reported.atMs + REPORT_AGAIN_MS) return;
      reported = { text, atMs: scheduler.nowMs };
      if (this.unheard.has(self) || (!this.#world.isCalm && random.chance(0.05))) coverage.count("volume: report lost");
      else node.reportVolumes(report);
    };
    scheduler.after(0, () => run(tick));
  }

  #living({ stateMachine }: ClusterNode): NodeId[] {
    const { members } = stateMachine.state.tables.view.get(ONLY)!;
    return this.#world.slots
      .filter(
        ({ node, member }) => this.#isHeld(node) || members.some((one) => member !== null && sameMember(one, member)),
      )
      .map(({ node }) => node);
  }

  /** @returns why the resource cannot start; null = it can */
  whyNotStarted(started: Started): string | null {
    const missing = this.#usedBy(started).find((nfs) => nfs.clients.get(started.owner.node)?.isMounted !== true);
    return missing === undefined ? null : `${missing.name} is not mounted`;
  }

  onStart(started: Started): void {
    const { resource, owner } = started;
    const { node } = owner;
    if (resource.type === PHYSICAL_DISK) this.#named(resource.name).holder = node;
    if (resource.type === VOLUME_SERVER)
      this.#named(volumeNameOf(resource)).servers.set(node, { node, started, admitted: [], isInGrace: true });
    const mounts = this.#usedBy(started).map((nfs) => [nfs, nfs.clients.get(node)!] as const);
    if (mounts.length === 0) return;
    const writer = resource.type === VOLUME_ACCESS ? null : { role: resource.name, node, number: ++this.#count };
    this.#users.set(started, { mounts, writer });
    if (writer !== null) for (const [nfs, client] of mounts) nfs.onStart(writer, client);
  }

  /** The threads of a server outlive a service that was killed. */
  onEnd(started: Started): void {
    const { node } = started.owner;
    this.#users.delete(started);
    if (this.#late.has(node)) return;
    for (const { servers } of this.all) if (servers.get(node)?.started === started) servers.delete(node);
  }

  /** Whether its mount was discarded, which kills a program and fails a Volume Access. */
  isLost(started: Started): boolean {
    return this.#users.get(started)?.mounts.some(([, client]) => client.isCut) === true;
  }

  /** A Volume Access has not stopped before the writes of its node are sent. */
  isFlushing(started: Started): boolean {
    const user = this.#users.get(started);
    return user?.writer === null && !user.mounts.every(([nfs, client]) => nfs.flush(client));
  }

  /** @returns whether all writes of the roles of the node are sent */
  flushAll(node: NodeId): boolean {
    return [...this.#users.keys()].every((started) => started.owner.node !== node || !this.isFlushing(started));
  }

  /** The service of the node is gone, but its kernel is not. */
  writeLate(node: NodeId): void {
    this.#late.add(node);
    for (const client of this.all.flatMap(({ clients }) => clients.get(node) ?? [])) client.isAbandoned = true;
  }

  /** The machine is off, or its next service has discarded what the last one left. */
  clear(node: NodeId): void {
    this.#late.delete(node);
    this.keepers.delete(node);
    for (const nfs of this.all) {
      nfs.discard(node);
      nfs.servers.delete(node);
      nfs.routes.delete(node);
    }
  }

  #usedBy({ resource }: Started): Nfs[] {
    const names =
      resource.type === VOLUME_ACCESS ? [volumeNameOf(resource)] : volumesNamedIn(resource.privateProperties);
    return names.map((name) => this.#named(name));
  }

  #named(name: string): Nfs {
    return this.all.find((nfs) => nfs.name === name)!;
  }
}
