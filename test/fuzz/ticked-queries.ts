import * as core from "../../src/core/index.ts";
import type { ClusterState } from "../../src/core/index.ts";
import { copyOn } from "../../src/model/storage/ledger.ts";
import { flowsOf } from "../../src/service/storage/flows.ts";

const LATE_WALL_MS = Date.UTC(2100, 0);

const OF_CLUSTER: readonly ((state: ClusterState) => unknown)[] = [
  core.addressesForGuestFilters,
  core.allInterfaces,
  core.busyNodes,
  core.cephClientsOf,
  core.describeDomain,
  core.holdInForceUntilMs,
  core.holdThatIsOver,
  core.hostsOf,
  core.keyRotation,
  core.newestCopyCheck,
  core.nextDeadline,
  core.nodesInView,
  core.nodesStillChecking,
  core.operationDuties,
  core.sealedValues,
  core.sharedStorage,
  core.sharedVolumes,
  core.sourceAddresses,
  core.stalledResources,
  core.unprobedLosses,
  core.volumePaths,
  core.witnessState,
  (state) => core.backupDuties(state, LATE_WALL_MS, () => LATE_WALL_MS + 1),
  (state) => core.formerDataDuties(state, LATE_WALL_MS),
  (state) => core.poolDuties(state, LATE_WALL_MS, 0),
];

const OF_NODE: readonly ((state: ClusterState, node: number) => unknown)[] = [
  core.clientCheckDuties,
  core.connectivityOf,
  core.copiesOnNode,
  core.flagToClear,
  core.heldResourcesOn,
  core.runsRoles,
  core.scaleOutDuty,
  core.unguardedDisks,
  core.volumeDuties,
  core.wantedPeriods,
  flowsOf,
  (state, node) => core.decideOutages(state, node, new Map(), 0),
  (state, node) => core.replicaAssignments(state, node, 0),
];

/**
 * Asks the state what the loop of each node's service asks. The state is replicated, so a query that throws would do so
 * on every node, and in an essential part it would stop them all.
 */
export function askAsServices(state: ClusterState): void {
  for (const query of OF_CLUSTER) query(state);
  for (const node of state.nodeIds()) {
    const { name } = state.tables.nodes.get(String(node))!;
    for (const query of OF_NODE) query(state, node);
    core.nextBackupTask(state, { name, isOrderer: true }, LATE_WALL_MS);
    for (const { work } of core.backupTasks(state)) core.viewOfAttempt(state, work, name);
    for (const disk of core.replicatedDisks(state).filter(({ copies }) => copyOn(copies, name) !== undefined)) {
      core.pooledDisk(state, disk);
      core.replicationAddresses(state, disk, name);
    }
  }
  for (const pool of core.allPools(state))
    for (const member of pool.members) core.planOfMember(core.contentsOf(state, pool), member);
  for (const former of core.allFormerData(state)) core.siteOfFormer(state, former);
  for (const id of state.tables.resources.keys())
    for (const query of [core.pathsThatFollow, core.unfencedPathsOf, core.isCheckedForCopies, core.diskConsentOf])
      query(state, state.tables.resources.get(id)!);
  const run = core.runningUpdate(state);
  if (run !== null) core.nextUpdateCommand(state, run, LATE_WALL_MS);
}
