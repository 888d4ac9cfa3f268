import { clusterNumber } from "../core/index.ts";
import type { Database } from "../database/contract.ts";
import type { Engine } from "../engine/contract.ts";
import type { AcceptedInstall } from "../lease/rules/ledger.ts";
import type { LeaseHost } from "../lease/thread/host.ts";
import type { LeaveCause, LogEntry, LogOptions, LogStatus } from "../log/types.ts";
import { MusterError } from "../model/errors.ts";
import type { ClusterEvent } from "../model/events.ts";
import type { Member } from "../model/identifiers.ts";
import { build } from "../model/version.ts";
import type { MonitorListener } from "../monitor/contract.ts";
import { createMonitorHost } from "../monitor/supervisor/host.ts";
import { machineAdapters } from "../network/adapters.ts";
import { CONNECTIONS_MARK } from "../network/connections/records.ts";
import { ConnectionWatch } from "../network/connections/watch.ts";
import type { Handled } from "../node/core-machine.ts";
import type { NodeEnvironment } from "../node/environment.ts";
import { ClusterNode } from "../node/node.ts";
import { monotonicMs, utcOffsetMinutes } from "../platform/clock.ts";
import { openOrder } from "./admission/secret-values.ts";
import { MonitorWithFiles } from "./checkpoints/monitor-with-files.ts";
import type { ResourceFiles } from "./checkpoints/resource-files.ts";
import { createResourceFiles, filesOfLife } from "./checkpoints/setup.ts";
import { GREETING_MARK } from "./checks/peer-watch.ts";
import { clusterPaths, initialWeights } from "./directory/cluster-files.ts";
import type { ClusterConfiguration } from "./directory/cluster-files.ts";
import { lastIncarnation, openStore } from "./directory/store.ts";
import type { OpenedStore } from "./directory/store.ts";
import { addressesOf } from "./engines/gated-addresses.ts";
import { SilenceWatch } from "./events/silence-watch.ts";
import { ServiceLoop } from "./loop.ts";
import { createSubsystems } from "./subsystems.ts";
import type { SubsystemOptions, Subsystems } from "./subsystems.ts";

/** Everything that one incarnation of the service holds. */
export interface Life {
  readonly member: Member;
  readonly node: ClusterNode;
  readonly engine: Engine;
  readonly monitor: MonitorWithFiles;
  readonly files: ResourceFiles;
  readonly database: Database;
  readonly lease: LeaseHost | null;
  readonly connections: ConnectionWatch;
  readonly silence: SilenceWatch;
  readonly subsystems: Subsystems;
  readonly loop: ServiceLoop;
  /** The nodes that the engine hears, this one included. */
  heard: readonly Member[];
  over: boolean;
  typesRegistered: boolean;
}

export interface LifeOptions extends SubsystemOptions {
  readonly configuration: ClusterConfiguration;
  readonly workingDirectory: string;
  /**
   * A number above that of all lives before, even when the clock was set back; `known` is the highest in the database.
   */
  readonly nextIncarnation: (known: number) => number;
  readonly start?: "force" | "prevent";
  /** What the life before has left running, because the cluster is on hold. */
  readonly kept?: KeptRoles;
}

/** The roles of a life that is over, on a node that is on hold (docs/safety.md, "On hold"). */
export interface KeptRoles {
  readonly monitor: MonitorWithFiles;
  /** They run until then (CLOCK_MONOTONIC, ms). */
  readonly untilMs: number;
}

export interface LifeListener {
  /** No order is passed on any more but permits. */
  isStopping(): boolean;
  /** Runs what a step may throw out of. */
  guarded(action: () => void): void;
  onMessage(life: Life): void;
  onFetch(life: Life, request: Uint8Array): Promise<Uint8Array>;
  onEvents(events: readonly ClusterEvent[]): void;
  onStatus(life: Life, status: LogStatus): void;
  onEntry(life: Life, entry: LogEntry, handled: Handled, replayed: boolean): void;
  onLeave(life: Life, cause: LeaveCause | "engine" | "lease", reason: string): void;
}

const FETCH_TIMEOUT_MS = 30_000;

/**
 * Starts one life of the Cluster Service on the real world: its copy of the database, its monitor, its engine.
 *
 * @returns null when it had to leave while it joined @throws MusterError when this node cannot run as it is set up
 */
export async function startLife(options: LifeOptions, listener: LifeListener): Promise<Life | null> {
  const opened = await openStore(options.directory, options.configuration, options.node.name);
  try {
    return await runLife(options, listener, opened);
  } catch (error) {
    // Its lock would keep out every later life of this process.
    await opened.database.close().catch(() => undefined);
    throw error;
  }
}

/** A life while it is made: each part may use those that are there by the time it is called. */
type Beginning = { -readonly [Key in keyof Life]: Life[Key] };

async function runLife(options: LifeOptions, listener: LifeListener, opened: OpenedStore): Promise<Life | null> {
  const { engines, log, node: self } = options;
  const { database, durable } = opened;
  const member: Member = { node: self.id, incarnation: options.nextIncarnation(lastIncarnation(durable, self.id)) };
  if (durable.damage !== null) {
    const path = clusterPaths.database(options.directory, self.name);
    log(new MusterError("MUSTER_DATABASE_CORRUPT", { path, ...durable.damage }).message);
  }
  const heard: readonly Member[] = [member];
  const life = { member, database, heard, over: false, typesRegistered: false } as Beginning;
  life.files = createResourceFiles(options.directory, options.configuration, self, life);
  life.monitor = createMonitor(options, life);
  life.engine = engines.create(member);
  life.lease = createLease(options, listener, life);
  life.connections = new ConnectionWatch({ log, send: (datagram) => life.engine.datagram?.(datagram) });
  life.node = createNode(options, listener, life, opened);
  life.silence = new SilenceWatch(member.node, monotonicMs);
  life.subsystems = createSubsystems(options, life, (reason) => listener.onLeave(life, "disk", reason));
  let isReady = false;
  // The lease worker takes a main loop that it does not hear of for dead, also while it starts.
  const run = (): void => {
    life.lease?.alive();
    if (!isReady || life.over) return;
    listener.guarded(() => life.node.tick());
    life.subsystems.tick();
  };
  life.loop = new ServiceLoop({
    stepMs: engines.loopMs,
    restMs: () => life.node.restMs,
    dueAtMs: () => life.node.dueAtMs,
    run,
  });
  try {
    await startParts(options, listener, life);
  } catch (error) {
    const hasLeft = life.over;
    life.over = true;
    life.loop.stop();
    await Promise.allSettled([
      life.engine.stop(),
      options.kept === undefined && life.monitor.stop({ graceful: false, reason: "the service could not start" }),
      life.lease?.close({ keep: options.kept !== undefined }),
      life.subsystems.close(),
      life.connections.close(),
      database.close(),
    ]);
    // Whoever ended it has planned the next one.
    if (hasLeft) return null;
    throw error;
  }
  // It may have had to leave while it was joining.
  if (life.over) return null;
  isReady = true;
  return life;
}

function createMonitor(options: LifeOptions, life: Beginning): MonitorWithFiles {
  const { directory, configuration, node, workingDirectory, engines, kept } = options;
  const files = filesOfLife(life.files, node.name, life);
  if (kept !== undefined) return kept.monitor.continueWith(files);
  const monitor = createMonitorHost({
    directory,
    clusterId: configuration.clusterId,
    clusterName: configuration.clusterName,
    node,
    incarnation: life.member.incarnation,
    workingDirectory,
    resourceTypeDirectory: clusterPaths.resourceTypes(directory),
    ...(engines.releaseOf === undefined ? {} : { release: engines.releaseOf(life.member) }),
    ...(engines.createLease === undefined ? {} : { addresses: addressesOf(life) }),
  });
  return new MonitorWithFiles(monitor, files);
}

function createLease({ engines, kept }: LifeOptions, listener: LifeListener, life: Beginning): LeaseHost | null {
  return (
    engines.createLease?.(life.member, {
      ...(kept === undefined ? {} : { heldUntilMs: kept.untilMs }),
      onPermit: (untilMs) => {
        if (!life.over) listener.guarded(() => life.node.onPermit(untilMs));
      },
      onReleased: (released) => {
        if (!life.over) listener.guarded(() => life.node.onReleased(released));
      },
      onExit: (reason) => listener.onLeave(life, "lease", reason),
    }) ?? null
  );
}

function createNode(
  options: LifeOptions,
  listener: LifeListener,
  life: Beginning,
  { durable, store }: OpenedStore,
): ClusterNode {
  const { engines, configuration, start } = options;
  const log: LogOptions = {
    ...engines.times,
    self: life.member,
    store,
    build,
    diskLimitMs: () => clusterNumber(life.node.machine.state, "DiskTimeout"),
    direct: life.engine.datagram !== undefined,
    ...(start === undefined ? {} : { start }),
  };
  return new ClusterNode(log, durable, initialWeights(configuration), environmentOf(options, listener, life));
}

/** The real world, as the node sees it. */
function environmentOf(
  { engines, kept, secrets }: LifeOptions,
  listener: LifeListener,
  life: Beginning,
): NodeEnvironment {
  const { engine, monitor, database, lease } = life;
  return {
    clock: () => ({ nowMs: monotonicMs(), wallTimeMs: Date.now() }),
    utcOffsetMinutes,
    after: (delayMs, action) => void setTimeout(() => life.over || listener.guarded(action), delayMs),
    multicast: (payload) => engine.multicast(payload),
    ...(engine.datagram === undefined ? {} : { datagram: engine.datagram.bind(engine) }),
    fetch: (from, request, done) => {
      engine.fetch(from, request, FETCH_TIMEOUT_MS).then(done, () => done(null));
    },
    write: (write, done) => database.write(write, done),
    writeLazily: (write) => database.writeLazily(write),
    order: (order) => {
      if (!listener.isStopping() || order.kind === "permit")
        monitor.send(openOrder(life.node.machine.state, secrets, order));
    },
    inventory: () => monitor.inventory(),
    ...(engines.heardThrough === undefined
      ? {}
      : { heardThrough: (addresses: readonly string[]) => engines.heardThrough!(addresses) }),
    ...(lease === null
      ? {}
      : { lease, holdsOf: (_excluded: readonly Member[], install: AcceptedInstall) => lease.accept(install) }),
    ...(engines.connectWitness === undefined ? {} : { connectWitness: engines.connectWitness }),
    ...(kept === undefined ? {} : { heldUntilMs: kept.untilMs }),
    adapters: engines.adapters ?? machineAdapters,
    found: () => life.subsystems.findings(),
    onEvents: (happened) => listener.onEvents(happened),
    onStatus: (status) => {
      life.loop.stir();
      listener.onStatus(life, status);
    },
    onLeave: (cause, reason) => listener.onLeave(life, cause, reason),
    onEntry: (entry, handled, replayed) => {
      life.loop.stir();
      listener.onEntry(life, entry, handled, replayed);
    },
  };
}

/** The engine last: with its first message the node is in the world. */
async function startParts(options: LifeOptions, listener: LifeListener, life: Beginning): Promise<void> {
  await life.lease?.start();
  const monitored = monitorListener(options, listener, life);
  if (options.kept === undefined) await life.monitor.start(monitored);
  else life.monitor.continueFor(monitored, life.lease === null ? null : addressesOf(life));
  await life.engine.start({
    onMembers: (members) => {
      life.heard = members;
      life.loop.stir();
      if (!life.over) listener.guarded(() => life.node.onMembers(members));
    },
    onMessage: (from, payload) => {
      if (life.over) return;
      life.silence.heard(from);
      listener.guarded(() => life.node.onMessage(from, payload));
      listener.onMessage(life);
    },
    onDatagram: (from, payload) => {
      if (life.over) return;
      life.silence.heard(from);
      if (payload[0] === CONNECTIONS_MARK) {
        if (from.node !== life.member.node) life.connections.heard(payload);
        return;
      }
      if (payload[0] === GREETING_MARK)
        return life.subsystems.peers?.greeted(from.node, payload, monotonicMs(), Date.now());
      listener.guarded(() => life.node.replica.onDatagram(from, payload));
      listener.onMessage(life);
    },
    onFetch: (_from, request) => listener.onFetch(life, request),
    onLost: (reason) => listener.onLeave(life, "engine", reason),
  });
}

function monitorListener({ log }: LifeOptions, listener: LifeListener, life: Beginning): MonitorListener {
  return {
    onReport: (report) => {
      if (!life.over && !listener.isStopping()) listener.guarded(() => life.node.onReport(report));
    },
    onDied: (reason, loss) => {
      log(`a resource monitor died: ${reason}`);
      if (life.over) return;
      // Before its resources are started again.
      life.subsystems.separate.died(reason, loss);
      listener.guarded(() => life.node.onMonitorDied(reason, loss.lost));
    },
  };
}
