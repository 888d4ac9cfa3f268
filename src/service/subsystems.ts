import { clusterNumber, originalId } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import type { Engine } from "../engine/contract.ts";
import type { LeaseHost } from "../lease/thread/host.ts";
import { finding } from "../model/findings.ts";
import type { NodeFinding } from "../model/findings.ts";
import type { Member } from "../model/identifiers.ts";
import type { NodeTypes } from "../model/views.ts";
import { clusterAddressesPath, VIRTUAL_MACHINE } from "../model/vms.ts";
import type { MonitorHost } from "../monitor/contract.ts";
import { hasRemainder } from "../monitor/processes/remainders.ts";
import { askNeighbours, hostNeighbours } from "../network/neighbour-table.ts";
import { bridgeCarriers, mtuOf } from "../network/outward-adapters.ts";
import type { ClusterNode } from "../node/node.ts";
import { monotonicMs } from "../platform/clock.ts";
import type { Secrets } from "../security/secrets.ts";
import { writeDatabaseCopy } from "../witness/disk/database.ts";
import { openResource } from "./admission/secret-values.ts";
import type { AlertSender } from "./alerts/sender.ts";
import { FormerDataKeeper } from "./backups/former-data-keeper.ts";
import { BackupKeeper } from "./backups/keeper.ts";
import type { ResourceFiles } from "./checkpoints/resource-files.ts";
import { CephHealth } from "./checks/ceph-health.ts";
import { CertificateWatch } from "./checks/certificate-watch.ts";
import { DiskWatch } from "./checks/disk-watch.ts";
import { leaseFindings } from "./checks/lease-findings.ts";
import { LoadWatch } from "./checks/load-watch.ts";
import { LossWatch } from "./checks/loss-watch.ts";
import { OutageWatch } from "./checks/outage-watch.ts";
import { watchPeers } from "./checks/peer-watch.ts";
import { ReadinessWatch } from "./checks/readiness-watch.ts";
import { RouteWatch } from "./checks/route-watch.ts";
import { engineFindings, typeFindings } from "./checks/self-check.ts";
import { TransferWatch } from "./checks/transfer-watch.ts";
import { UnitWatch } from "./checks/unit-watch.ts";
import { watchWitness } from "./checks/witness-watch.ts";
import { ClusterAddresses } from "./cluster-addresses.ts";
import type { TaskHealth } from "./controllers/task-health.ts";
import { clusterPaths } from "./directory/cluster-files.ts";
import type { EngineSource } from "./engines/engines.ts";
import { Fencing } from "./fencing/fencing.ts";
import { LostHosts } from "./fencing/lost-hosts.ts";
import { WatchdogFollower, watchdogProblem } from "./fencing/watchdog.ts";
import { Housekeeping } from "./housekeeping.ts";
import { OperationRunner } from "./operations/runner.ts";
import { askNode, callNode } from "./peers/rpc.ts";
import { SeparateMonitors } from "./separate-monitors.ts";
import type { ReportOwnEvent } from "./separate-monitors.ts";
import { LinkWatch } from "./storage/link-watch.ts";
import { Pools } from "./storage/pools.ts";
import { PortKeeper } from "./storage/port-keeper.ts";
import { Replicas } from "./storage/replicas.ts";
import { ScaleOutKeeper } from "./storage/scale-out-keeper.ts";
import type { Volumes } from "./storage/volumes.ts";
import { WitnessCopy } from "./witness-copy.ts";

/** A part of the service that lives as long as one incarnation. Times are monotonic milliseconds. */
interface Subsystem {
  /** Called on every turn of the service's loop. It must not block. */
  tick?(nowMs: number): void;
  /** This node's current problems, at most one finding per code. */
  findings?(nowMs: number): readonly NodeFinding[];
  close?(): void | Promise<void>;
}

/** The subsystems' interface to the service. */
export interface SubsystemOptions {
  readonly directory: string;
  readonly configuration: { readonly clusterId: string };
  readonly node: { readonly id: number; readonly name: string };
  readonly engines: EngineSource;
  readonly secrets: Secrets;
  /** The types in the resource type directory; null = not known yet. */
  readonly types: () => NodeTypes | null;
  readonly alerts: Pick<AlertSender, "problem" | "next">;
  readonly log: (line: string) => void;
  readonly tasks: TaskHealth;
  readonly report: ReportOwnEvent;
  /** null = all nodes share one machine, which has no volumes. */
  readonly volumes: Volumes | null;
  /** Parts that outlast incarnations, and are ticked and asked for findings by each. */
  readonly lasting: readonly (Pick<Subsystem, "tick" | "findings"> | null)[];
}

/** The subsystems' interface to their incarnation. */
interface Parts {
  readonly member: Member;
  readonly node: ClusterNode;
  readonly engine: Engine;
  readonly monitor: MonitorHost;
  readonly files: ResourceFiles;
  readonly lease: LeaseHost | null;
  readonly over: boolean;
}

export type Subsystems = ReturnType<typeof createSubsystems>;

/**
 * The list of subsystems: a new part of the service is one more entry. An entry is null where it does not apply, as
 * fencing on a single machine. The result also has the parts that other modules call directly.
 *
 * @param onDiskDead this node must leave the cluster
 */
export function createSubsystems(options: SubsystemOptions, incarnation: Parts, onDiskDead: (reason: string) => void) {
  const { node: self, engines, alerts, log } = options;
  const { node, lease } = incarnation;
  const isActive = (): boolean => node.replica.status.phase === "active";
  const activeState = (): ClusterState | null => (isActive() ? node.stateMachine.state : null);
  const disk = lease === null ? null : watchDisk(options, incarnation, onDiskDead);
  const peers = engines.ports === undefined ? null : watchPeers(options, incarnation, engines.ports);
  const losses = new LossWatch(activeState, log);
  const units = watchUnits(options, incarnation);
  const readiness = watchReadiness(options, incarnation);
  const outages = lease && watchOutages(incarnation, activeState, readiness);
  const transfers = engines.ports && watchTransfers(options, incarnation, engines.ports.datagrams);
  const separate = new SeparateMonitors(incarnation, self.name, options.report);
  const watchdog = followWatchdog(options, incarnation);
  const operations = runOperations(options, incarnation);
  const ports = lease && keepPorts(options, incarnation);
  const links = ports && watchLinks(options, activeState, ports);
  const { pools = null, replicas = null } = ports === null ? {} : keepCopies(options, incarnation, ports);
  const backups = keepBackups(options, incarnation, pools);
  const list: readonly (Subsystem | null)[] = [
    watchWitness(options, incarnation),
    lease && copyToWitness(incarnation),
    disk,
    lease && createFencing(options, incarnation),
    lease && probeLostHosts(options, incarnation, lease),
    lease && watchLease(options, incarnation, lease, watchdog),
    { findings: () => engineFindings(self.name, node.stateMachine.state, engines) },
    units,
    readiness,
    outages,
    lease && new CephHealth(() => (node.replica.isOrderer ? activeState() : null)),
    watchLoad(incarnation),
    lease && watchRoutes(options, incarnation),
    publishAddresses(options, activeState),
    ports,
    links,
    pools,
    replicas,
    ports && followVolumes(options, incarnation, ports),
    ports && new ScaleOutKeeper({ self: self.id, state: activeState, protect: ports.protect, log }),
    operations,
    backups,
    new FormerDataKeeper({ nodeName: self.name, node, log }),
    transfers ?? null,
    watchCertificate(options, incarnation),
    { findings: () => finding("alerts", alerts.problem, alerts.next) },
    { findings: () => typeFindings(self, node.stateMachine.state, options.types()) },
    peers && { tick: (nowMs) => peers.tick(nowMs, Date.now()), findings: (nowMs) => peers.found(nowMs) },
    separate,
    options.tasks,
    // Without their `close`, which the type only hides.
    ...options.lasting.map((one) => ({ tick: one?.tick?.bind(one), findings: one?.findings?.bind(one) })),
    new Housekeeping(options.directory, self.name, activeState),
    { tick: () => losses.tick(monotonicMs) },
    { tick: (nowMs) => isActive() && incarnation.files.tick(nowMs) },
  ];
  const storage = { disk, outages, ports, links, pools, backups };
  return {
    peers,
    losses,
    units,
    readiness,
    separate,
    operations,
    watchdog,
    ...storage,
    tick: (): void => list.forEach((one) => one?.tick?.(monotonicMs())),
    findings: (): readonly NodeFinding[] => list.flatMap((one) => one?.findings?.(monotonicMs()) ?? []),
    close: async (): Promise<void> => void (await Promise.all(list.map(async (one) => one?.close?.()))),
  };
}

function watchReadiness({ secrets, tasks }: SubsystemOptions, incarnation: Parts): ReadinessWatch {
  const { member, node, monitor, lease } = incarnation;
  const state = (): ClusterState => node.stateMachine.state;
  return new ReadinessWatch({
    self: member,
    guard: tasks.guardOf("readiness"),
    state,
    bridges: { read: bridgeCarriers, gatewaysOf: (bridge) => hostNeighbours(bridge, "gateway"), ask: askNeighbours },
    examine: (proposal) => monitor.examine(proposal),
    // Without a lease all nodes share one machine. Another instance of the resource counts as well.
    mayRunHere: (id) =>
      lease === null ||
      monitor.inventory().some((one) => originalId(one.resource) === originalId(id) && one.state !== "failed"),
    valuesOf: (resource) => openResource(state(), secrets, resource).privateProperties,
    report: (report) => incarnation.over || node.reportReadiness(report),
  });
}

function watchOutages(incarnation: Parts, state: () => ClusterState | null, readiness: ReadinessWatch): OutageWatch {
  return new OutageWatch({
    self: incarnation.member.node,
    state,
    onStalled: (resources) => readiness.suspect(resources),
    onVerdicts: (verdicts) => incarnation.over || incarnation.monitor.send({ kind: "storage", verdicts }),
  });
}

function watchLoad(incarnation: Parts): LoadWatch {
  const { member, node, monitor } = incarnation;
  return new LoadWatch({
    self: member.node,
    state: () => (!incarnation.over && node.replica.status.phase === "active" ? node.stateMachine.state : null),
    inventory: () => monitor.inventory(),
    report: (report) => node.reportLoad(report),
  });
}

function watchRoutes({ log }: SubsystemOptions, incarnation: Parts): RouteWatch {
  const { member, node } = incarnation;
  return new RouteWatch({
    self: member.node,
    state: () => (!incarnation.over && node.replica.status.phase === "active" ? node.stateMachine.state : null),
    report: (report) => node.reportRoutes(report),
    log,
  });
}

/** Only a service that runs as root can run virtual machines. */
function publishAddresses({ configuration, node, log }: SubsystemOptions, state: () => ClusterState | null) {
  const path = clusterAddressesPath(configuration.clusterId, node.name);
  return process.getuid!() === 0 ? new ClusterAddresses(path, state, log) : null;
}

function keepPorts({ configuration, node: self, log }: SubsystemOptions, { node }: Parts): PortKeeper {
  return new PortKeeper({
    self: { clusterId: configuration.clusterId, id: self.id, name: self.name },
    state: () => node.stateMachine.state,
    isActive: () => node.replica.status.phase === "active",
    log,
  });
}

function keepCopies({ node: self, secrets, log }: SubsystemOptions, { member, node }: Parts, { protect }: PortKeeper) {
  const pools = new Pools({ nodeName: self.name, incarnation: member.incarnation, node, log });
  return { pools, replicas: new Replicas({ nodeName: self.name, node, secrets, pools, protect, log }) };
}

function keepBackups(options: SubsystemOptions, { member: { incarnation }, node }: Parts, pools: Pools | null) {
  const { directory, configuration, secrets, log } = options;
  const self = { nodeName: options.node.name, clusterId: configuration.clusterId, incarnation };
  return new BackupKeeper({ ...self, directory, secrets, pools, node, log });
}

/** All nodes have the same certificate, so only the orderer reports it. */
function watchCertificate({ secrets }: SubsystemOptions, { node }: Parts): Subsystem {
  const watch = new CertificateWatch();
  return {
    findings: () => (node.replica.isOrderer ? watch.findings(node.stateMachine.state, secrets, Date.now()) : []),
  };
}

function watchUnits({ node: self }: SubsystemOptions, incarnation: Parts): UnitWatch {
  const { node, lease } = incarnation;
  return new UnitWatch({
    self,
    state: () => node.stateMachine.state,
    sharesHost: lease === null,
    report: (copies) => incarnation.over || node.reportCopies(copies),
  });
}

function runOperations({ node: self }: SubsystemOptions, { node, monitor }: Parts): OperationRunner {
  const starting = (): string[] =>
    monitor.inventory().flatMap(({ resource, state }) => (state === "onlinePending" ? [resource] : []));
  return new OperationRunner({ nodeName: self.name, node, starting });
}

function watchLinks(
  { node, engines }: SubsystemOptions,
  state: () => ClusterState | null,
  ports: PortKeeper,
): LinkWatch {
  return new LinkWatch({
    self: node.id,
    state,
    paths: () => ports.paths,
    mtuOf,
    probe: (address, bytes, onAnswer) => engines.probe?.(address, bytes, onAnswer),
  });
}

function followVolumes({ volumes }: SubsystemOptions, incarnation: Parts, { protect }: PortKeeper): Volumes | null {
  const { member, node } = incarnation;
  volumes?.attach({
    self: member.node,
    state: () => (!incarnation.over && node.replica.status.phase === "active" ? node.stateMachine.state : null),
    report: (report) => node.reportVolumes(report),
    protect,
  });
  return volumes;
}

function copyToWitness({ node: { replica, stateMachine } }: Parts): WitnessCopy {
  const isOrderer = (): boolean => replica.status.phase === "active" && replica.isOrderer;
  return new WitnessCopy({
    source: () => (isOrderer() ? { state: stateMachine.state, lineage: replica.lineage } : null),
    write: writeDatabaseCopy,
  });
}

function watchTransfers({ node: self }: SubsystemOptions, { node, engine }: Parts, port: number): TransferWatch {
  return new TransferWatch({
    self: self.id,
    members: () => (node.replica.status.phase === "active" ? node.replica.status.members : []),
    nameOf: (id) => node.stateMachine.state.tables.nodes.get(String(id))?.name ?? `node ${id}`,
    ping: (member) => callNode(engine, member, "ping"),
    port,
  });
}

function followWatchdog({ directory, node, log }: SubsystemOptions, incarnation: Parts): WatchdogFollower {
  // A machine has its files open for as long as its process exists.
  const isRunningVm = (id: string): boolean =>
    incarnation.node.stateMachine.state.tables.resources.get(id)?.type === VIRTUAL_MACHINE &&
    incarnation.monitor.inventory().some((one) => one.resource === id && !/^(offline|failed)$/.test(one.state));
  const mayBeOpen = (resource: string): boolean => hasRemainder(directory, resource) || isRunningVm(resource);
  return new WatchdogFollower({ self: node.id, file: clusterPaths.watchdog(directory), mayBeOpen, log });
}

function watchLease(
  { node: self, engines }: SubsystemOptions,
  incarnation: Parts,
  lease: LeaseHost,
  watchdog: WatchdogFollower,
): Subsystem {
  return {
    tick: (nowMs) => watchdog.tick(incarnation, nowMs),
    findings: (nowMs) => [
      ...finding("watchdog", watchdogProblem(self.name, lease.watchdog), `muster node show ${self.name}`),
      ...leaseFindings(self.name, lease, engines.isRealTime ?? null, nowMs),
    ],
  };
}

function watchDisk(options: SubsystemOptions, incarnation: Parts, onDead: (reason: string) => void): DiskWatch {
  return new DiskWatch({
    node: options.node.name,
    path: clusterPaths.diskCheck(options.directory, options.node.name),
    limitMs: () => clusterNumber(incarnation.node.stateMachine.state, "DiskTimeout"),
    others: async () => {
      const { status } = incarnation.node.replica;
      const others =
        status.phase === "active" ? status.members.filter(({ node }) => node !== incarnation.member.node) : [];
      return Promise.all(
        others.map(async (member) => (await askNode(incarnation.engine, member, "information"))?.diskWaitsMs ?? null),
      );
    },
    onDead,
  });
}

function createFencing({ engines, secrets, log }: SubsystemOptions, incarnation: Parts): Fencing {
  return new Fencing({
    self: incarnation.member.node,
    state: () => incarnation.node.stateMachine.state,
    status: () => incarnation.node.replica.status,
    hears: (node, withinMs) => engines.hears?.(node, withinMs) ?? false,
    onOff: (member) => {
      if (!incarnation.over) incarnation.node.onReleased(member);
    },
    openSecret: (text) => secrets.read(text),
    log,
    nowMs: monotonicMs,
  });
}

function probeLostHosts({ engines }: SubsystemOptions, incarnation: Parts, lease: LeaseHost): LostHosts | null {
  if (engines.ports === undefined) return null;
  const { node } = incarnation;
  return new LostHosts({
    state: () => (node.replica.isOrderer ? node.stateMachine.state : null),
    port: engines.ports.heartbeats,
    limitMs: () => lease.failoverWaits.tokenMs,
    onUnreachable: (member) => incarnation.over || node.reportUnreachable(member),
  });
}
