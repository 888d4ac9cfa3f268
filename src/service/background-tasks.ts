import { readFileSync } from "node:fs";
import { writeDatabaseCopy } from "../consensus/witness/disk/database.ts";
import { originalId } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import type { NodeFinding } from "../model/findings.ts";
import { clusterAddressesPath } from "../model/vms/spec.ts";
import { monotonicMs } from "../platform/clock.ts";
import { probeHalfOpen } from "../platform/network/half-open.ts";
import { askNeighbours, hostNeighbours } from "../platform/network/neighbour-table.ts";
import { bridgeCarriers, mtuOf } from "../platform/network/outward-adapters.ts";
import { TunnelKeys } from "../platform/security/tunnel-keys.ts";
import { openResource } from "./admission/secret-values.ts";
import { formerDataKeeper } from "./backups/former-data-keeper.ts";
import { BackupKeeper, backupTools } from "./backups/keeper.ts";
import { KeptSnapshots } from "./backups/kept-snapshots.ts";
import { backupSchedule, formerDataExpiry } from "./backups/schedule.ts";
import { cephHealth } from "./checks/ceph-health.ts";
import { CertificateWatch } from "./checks/certificate-watch.ts";
import { ClientWatch } from "./checks/client-watch.ts";
import { LoadWatch } from "./checks/load-watch.ts";
import { LossWatch } from "./checks/loss-watch.ts";
import { watchPeers } from "./checks/peer-watch.ts";
import { ReadinessWatch } from "./checks/readiness-watch.ts";
import { RouteWatch } from "./checks/route-watch.ts";
import { engineFindings, typeFindings } from "./checks/self-check.ts";
import { TransferWatch } from "./checks/transfer-watch.ts";
import { overdueCopyChecks, UnitWatch } from "./checks/unit-watch.ts";
import type { UnitWatchOptions } from "./checks/unit-watch.ts";
import { watchWitness } from "./checks/witness-watch.ts";
import { limitForwarding } from "./containers-forwarding.ts";
import { containerData } from "./containers/node-data.ts";
import { unusedImages } from "./containers/unused-images.ts";
import type { Controller } from "./controllers/contract.ts";
import { clusterPaths } from "./directory/cluster-files.ts";
import { Housekeeping } from "./housekeeping.ts";
import { OPERATION_TOOLS, operationRecords, OperationRunner } from "./operations/runner.ts";
import { callNode } from "./peers/rpc.ts";
import { POOL_TOOLS, poolRepairs, Pools } from "./pools/controllers.ts";
import { roleMemory } from "./role-memory.ts";
import { SeparateMonitors } from "./separate-monitors.ts";
import { Adoptions } from "./storage/adoptions.ts";
import { LinkWatch } from "./storage/link-watch.ts";
import type { PortKeeper } from "./storage/port-keeper.ts";
import { TunnelKeeper } from "./storage/tunnel-keeper.ts";
import { activeStateOf } from "./subsystem-options.ts";
import type { Parts, SubsystemOptions } from "./subsystem-options.ts";
import { sealingOfFormerValues } from "./unsorted-values.ts";
import { clusterAddresses } from "./vms/cluster-addresses.ts";
import { witnessCopy } from "./witness-copy.ts";

/**
 * The controllers of one incarnation: a new background task is one more entry of `all`. An entry is null where it does
 * not apply, as pools on a single machine. The result also has those that other modules call.
 *
 * @param ports knows this node's storage traffic
 */
export function createControllers(options: SubsystemOptions, incarnation: Parts, ports: PortKeeper | null) {
  const { node: self, directory, configuration, engines, secrets, alerts, log } = options;
  const { node, lease, monitor } = incarnation;
  const state = (): ClusterState | null => activeStateOf(incarnation);
  const own = { nodeName: self.name, incarnation: incarnation.member.incarnation, log };
  const peers = engines.ports === undefined ? null : watchPeers(options, incarnation, engines.ports);
  const losses = new LossWatch(state, monotonicMs);
  const units = new UnitWatch(unitOptions(options, incarnation));
  const readiness = watchReadiness(options, incarnation);
  const separate = new SeparateMonitors(incarnation, self.name, options.report);
  const operations = runOperations(options, incarnation);
  const paths = () => ports?.paths ?? [];
  const links = lease && new LinkWatch({ self: self.id, paths, mtuOf, probe: (...args) => engines.probe?.(...args) });
  const pools = lease && new Pools({ ...own, tools: POOL_TOOLS, nowMs: monotonicMs });
  const access = { nodeName: self.name, clusterId: configuration.clusterId, directory, secrets, pools };
  const sources = { state: () => node.stateMachine.state, savedFiles: (id: string) => incarnation.files.saved(id) };
  const backups = new BackupKeeper({ ...own, tools: backupTools({ ...access, ...sources }) });
  const keptSnapshots = new KeptSnapshots({ ...own, state: () => node.stateMachine.state });
  const all: readonly (Controller | null)[] = [
    watchWitness(options, incarnation),
    lease && witnessCopy({ lineage: () => node.replica.lineage, write: writeDatabaseCopy }),
    units,
    overdueCopyChecks(unitOptions(options, incarnation)),
    {
      name: "readiness",
      runsOn: "node",
      everyMs: 0,
      reconcile: ({ nowMs }) => readiness.tick(nowMs),
      close: () => readiness.close(),
    },
    lease && cephHealth,
    lease && roleMemory(self.id),
    new LoadWatch({ self: self.id, inventory: () => monitor.inventory(), report: (report) => node.reportLoad(report) }),
    lease && new RouteWatch({ self: self.id, state, report: (report) => node.reportRoutes(report) }),
    // Only a service that runs as root can run virtual machines.
    process.getuid!() === 0 ? clusterAddresses(clusterAddressesPath(configuration.clusterId, self.name)) : null,
    links,
    ports && engines.ports !== undefined ? keepTunnels(options, ports, engines.ports.datagrams) : null,
    lease && new Adoptions(self.name, log),
    pools,
    lease && poolRepairs(Date.now()),
    operations,
    operationRecords,
    backups,
    keptSnapshots,
    backupSchedule(),
    formerDataKeeper(self.name),
    formerDataExpiry,
    lease && limitForwarding(self.id),
    lease && unusedImages(directory),
    lease && containerData(self.id, directory, incarnation.engine),
    engines.ports === undefined ? null : watchTransfers(options, incarnation, engines.ports.datagrams),
    engines.ports === undefined ? null : watchClients(options, incarnation, engines.ports.heartbeats),
    new CertificateWatch(secrets),
    sealingOfFormerValues(secrets),
    reporting("check of corosync", (known) => engineFindings(self.name, known, engines)),
    reporting("check of resource types", (known) => typeFindings(self, known, options.types())),
    reporting("alerts", () => alerts.findings()),
    reporting("history", () => options.history.findings()),
    options.history.downtimes.controller,
    peers,
    separate,
    new Housekeeping(directory, self.name, state),
    losses,
    ...options.lasting,
  ];
  const called = { peers, losses, units, readiness, separate, operations, links, pools, backups, keptSnapshots };
  return { all: all.filter((one) => one !== null), ...called };
}

function keepTunnels({ node: self, directory, secrets }: SubsystemOptions, { pairs }: PortKeeper, probedPort: number) {
  const keys = new TunnelKeys(() => readFileSync(clusterPaths.certificateKey(directory)), secrets);
  return new TunnelKeeper({ self, pairs, keys, probedPort });
}

/** A controller that only reports problems. */
function reporting(name: string, find: (state: ClusterState) => readonly NodeFinding[]): Controller {
  return { name, runsOn: "node", everyMs: 1_000, reconcile: ({ state }) => ({ findings: find(state) }) };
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

function unitOptions({ node: self }: SubsystemOptions, incarnation: Parts): UnitWatchOptions {
  const { node, lease } = incarnation;
  return {
    self,
    state: () => node.stateMachine.state,
    sharesHost: lease === null,
    report: (copies) => incarnation.over || node.reportCopies(copies),
  };
}

function runOperations({ node: self }: SubsystemOptions, { node, monitor }: Parts): OperationRunner {
  const starting = (): string[] =>
    monitor.inventory().flatMap(({ resource, state }) => (state === "onlinePending" ? [resource] : []));
  return new OperationRunner({
    nodeName: self.name,
    tools: OPERATION_TOOLS,
    starting,
    copiedOf: (role) => node.replicas.figures()[role]?.fraction,
  });
}

/** @param controlPort that of the heartbeats, at which the API listens on every address */
function watchClients({ node: self }: SubsystemOptions, { node }: Parts, controlPort: number): ClientWatch {
  return new ClientWatch({
    self: self.id,
    controlPort,
    probe: probeHalfOpen,
    report: (results) => node.reportClientChecks(results),
  });
}

function watchTransfers({ node: self }: SubsystemOptions, { node, engine }: Parts, port: number): TransferWatch {
  return new TransferWatch({
    self: self.id,
    nameOf: (id) => node.stateMachine.state.tables.nodes.get(String(id))?.name ?? `node ${id}`,
    ping: (member) => callNode(engine, member, "ping"),
    port,
  });
}
