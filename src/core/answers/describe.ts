import { EventCatalogue } from "../../model/events.ts";
import type { ClusterEvent } from "../../model/events.ts";
import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type {
  DatabaseValue,
  GroupRecord,
  NodeRecord,
  Reason,
  ResourceRecord,
  ResourceTypeRecord,
} from "../../model/objects.ts";
import { groupProperties, nodeProperties, resourceProperties, resourceTypeProperties } from "../../model/properties.ts";
import type { PrivateProperty, PropertyBag, PropertyTable, PropertyValue } from "../../model/properties/definition.ts";
import type { ReasonView } from "../../model/reasons.ts";
import { withLimits, builtInResourceTypes } from "../../model/resource-types.ts";
import { parseAgentName } from "../../model/roles/agents.ts";
import { GroupStatus, NodeDrainStatus, NodeStatus } from "../../model/states.ts";
import type { GroupState, NodeState } from "../../model/states.ts";
import { volumeNameOf } from "../../model/storage/volumes.ts";
import { muster } from "../../model/text/quote.ts";
import { effectiveProperties } from "../../model/views.ts";
import type { GroupView, NodeView, ResourceTypeView, ResourceView } from "../../model/views.ts";
import { groupStatusBits, nodeStatusBits } from "../context/status-bits.ts";
import { impliedOfAddress } from "../networks/address-network.ts";
import { pathOf } from "../placement/fault-domains.ts";
import { countedFailovers, countedFailures } from "../roles/failure.ts";
import { releaseOf } from "../roles/on-hold.ts";
import { startsAfter } from "../roles/start-order.ts";
import { resetWaitOf } from "../roles/takeover-waits.ts";
import { hypervisorOf } from "../state/cluster-properties.ts";
import { printDependency } from "../state/dependency.ts";
import { embeddedFailureAction } from "../state/embedded-failure.ts";
import { deriveGroupState } from "../state/group-state.ts";
import type { ResourceWithRow } from "../state/group-state.ts";
import { lastOwner } from "../state/last-owner.ts";
import { recentFaultMoves } from "../state/node-faults.ts";
import { roleOnHold } from "../state/on-hold.ts";
import { compareText, foldName } from "../state/order.ts";
import { isResting } from "../state/pairing.ts";
import { initialGroupRow, initialNodeRow, initialResourceRow } from "../state/records.ts";
import type { GroupRow, NodeRow } from "../state/records.ts";
import { isIsolated, isolationOfRole } from "../state/resiliency.ts";
import { findGroup, findNode, findResource, findType, resourceTypes } from "../state/resolve.ts";
import { nodeStops, runningOn } from "../state/shutdown.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { copyWaitOf } from "../state/unmanaged-copies.ts";
import { secretTableOf, shownValues } from "../state/unsorted-values.ts";
import { sharedVolumes, volumeAccessOf } from "../state/volumes.ts";
import { groupWantedOnline, resourceWantedOnline, wantsAnything } from "../state/wanted.ts";
import { claimWaitOf } from "../storage/claims.ts";
import { diskWaitOf } from "../storage/unready-copies.ts";
import { voteOf, votesAreSettled } from "../votes/votes.ts";
import { describeCheckpoints } from "./checkpoints.ts";
import { withConditions } from "./conditions.ts";
import { guidOf } from "./guids.ts";
import { incompleteReason, incompleteRoleReason } from "./incomplete.ts";
import { nameOfLastOwner, placementBits, quarantinedUntil, rulesOf } from "./placement.ts";
import { nowOf } from "./query-context.ts";
import { waitsForCompleteCopy } from "./replica-health.ts";
import { isolationReason, waitsForIsolatedNode } from "./resiliency.ts";
import { pendingOfResource, pendingOfRole } from "./restart-pending.ts";
import { restingReason } from "./resting.ts";
import { groupAsSeen, nodeAsSeen, resourceAsSeen } from "./sight.ts";
import { waitsForProviders } from "./start-order.ts";

/** The state as people see it: names instead of ids, values in force, reasons. Reads only. */

export function describeNodes(state: ClusterState): NodeView[] {
  return state.nodeIds().map((id) => viewOfNode(state, state.tables.nodes.get(String(id)) as NodeRecord));
}

export function nodeNames(state: ClusterState): string[] {
  return state.nodeIds().map((id) => nodeName(state, id));
}

/** @throws MusterError MUSTER_NODE_NOT_FOUND */
export function describeNode(state: ClusterState, name: string): NodeView {
  return viewOfNode(state, findNode(state, name));
}

/**
 * Whether a node that is leaving may stop its service: its roles have left, and its vote has been removed. A vote stays
 * when all nodes stop at once. The node then also waits for the roles of the other nodes, which would lose their lease
 * without it.
 */
function mayStop(state: ClusterState, id: NodeId): boolean {
  const isBusy = (node: NodeId): boolean =>
    nodeRow(state, node).drainStatus === "InProgress" || (nodeStops(state, node) && runningOn(state, node).length > 0);
  if (!nodeRow(state, id).leaving || isBusy(id) || !votesAreSettled(state)) return false;
  return voteOf(state, id) === 0 || !state.nodeIds().some((node) => nodeStops(state, node) && isBusy(node));
}

function viewOfNode(state: ClusterState, node: NodeRecord): NodeView {
  const row = nodeRow(state, node.id);
  return nodeAsSeen(state, {
    id: node.id,
    guid: guidOf(state, "node", node.id),
    name: node.name,
    state: nodeStateOf(state, node),
    known: null,
    drainStatus: row.drainStatus,
    incarnation: row.incarnation,
    inventoryKnown: row.inventoryKnown,
    failbackStatus: row.failbackStatus,
    drainTarget:
      row.drain?.target === undefined || row.drain.target === null ? null : nodeName(state, row.drain.target),
    stopping: row.leaving,
    mayStop: mayStop(state, node.id),
    faultDomain: pathOf(state, node.id),
    quarantinedUntil: quarantinedUntil(state, node.id),
    addresses: node.addresses ?? [],
    groups: namesOf(state, state.groupIdsOwnedBy(node.id)),
    reason: viewOfReason(state, reasonOfNode(state, row)),
    properties: {
      ...shownValues(state, nodeProperties, effectiveProperties(nodeProperties, node.properties)),
      DynamicWeight: voteOf(state, node.id),
      FaultDomain: pathOf(state, node.id),
      FaultDomainId: node.faultDomain ?? "",
      Hypervisor: hypervisorOf(state, node.id),
      NodeName: node.name,
      NodeDrainStatus: NodeDrainStatus[row.drainStatus],
      NodeHighestVersion: row.release?.highest ?? 0,
      NodeLowestVersion: row.release?.lowest ?? 0,
      DrainErrorCode: row.drainStatus === "Failed" ? EventCatalogue.DrainMoveFailed.code : 0,
      NodeDrainTarget: row.drain?.target ?? -1,
      NodeFailbackStatus: NodeDrainStatus[row.failbackStatus],
      StatusInformation:
        nodeStatusBits(node, row) |
        (isIsolated(state, node.id) ? NodeStatus.Isolated : 0) |
        (state.tables.quarantines.has(String(node.id)) ? NodeStatus.Quarantined : 0),
    },
  });
}

function reasonOfNode(state: ClusterState, row: NodeRow): Reason {
  if (row.state === "Up" && !row.inventoryKnown) return { ...row.reason, text: "It has not caught up yet." };
  return (row.state === "Down" ? (isolationReason(state, row) ?? refusalOf(state, row.id)) : null) ?? row.reason;
}

/** Why the members refuse a node that is trying to join; null = they do not. */
function refusalOf(state: ClusterState, id: NodeId): Reason | null {
  const finding = state
    .nodeIds()
    .flatMap((node) => state.tables.findings.get(String(node))?.findings ?? [])
    .find(({ keepsOut }) => keepsOut?.includes(id) === true);
  if (finding === undefined) return null;
  return { rule: "left", text: finding.text, sinceMs: finding.sinceMs, command: "muster node list" };
}

/** Paused is shown of a node that is up: a member that takes no groups (Windows: states). */
export function nodeStateOf(state: ClusterState, node: NodeRecord): NodeState {
  const row = nodeRow(state, node.id);
  if (row.state !== "Up") return state.tables.view.get(ONLY) === undefined ? "StateUnknown" : row.state;
  // The node is a member of the view, but has not caught up yet.
  if (!row.inventoryKnown) return "Joining";
  return node.paused ? "Paused" : "Up";
}

export function describeGroups(state: ClusterState): GroupView[] {
  return state.tables.groups
    .keys()
    .map((id) => viewOfGroup(state, state.tables.groups.get(id) as GroupRecord))
    .sort(byName);
}

/** @throws MusterError MUSTER_GROUP_NOT_FOUND */
export function describeGroup(state: ClusterState, name: string): GroupView {
  return viewOfGroup(state, findGroup(state, name));
}

function viewOfGroup(state: ClusterState, group: GroupRecord): GroupView {
  const row = groupRow(state, group.id);
  const { failoversMs, threshold, hours } = countedFailovers(state, group, row.failoversMs, nowOf(state));
  const faultMoves = recentFaultMoves(row, nowOf(state)).length;
  const reason =
    waitsForInventories(state, group, row) ??
    waitsForIsolatedNode(state, group, row) ??
    inMaintenance(state, group, row) ??
    restingReason(state, group, row) ??
    waitsForCopy(state, group, row) ??
    waitsForVolume(state, group) ??
    waitsForCompleteCopy(state, group, row.reason) ??
    waitsForProviders(state, row) ??
    incompleteRoleReason(state, group, row, resourcesOf(state, group.id)) ??
    row.reason;
  const isWanted = groupWantedOnline(group) || wantsAnything(state, group.id);
  const providers = startsAfter(state, group);
  const own = group.startsAfter ?? [];
  const view: GroupView = {
    id: group.id,
    guid: guidOf(state, "group", group.id),
    name: group.name,
    state: groupStateOf(state, group),
    known: null,
    ownerNode: row.owner === null ? null : nodeName(state, row.owner),
    wantedState: isWanted && !isResting(state, group.id) ? "Online" : "Offline",
    movingTo: row.movingTo === null ? null : nodeName(state, row.movingTo),
    queuedMoveTo:
      row.queuedMove === null ? null : row.queuedMove.to === null ? "best" : nodeName(state, row.queuedMove.to),
    startsAfter: providers.map((id) => nameOfProvider(state, id)),
    ...(providers.length > own.length && { ownStartsAfter: own.map((id) => nameOfProvider(state, id)) }),
    groupSet: nameOfSet(state, state.setIdOf(group.id)),
    waitsFor: row.waitsFor.map((id) => nameOfProvider(state, id)),
    preferredOwners: group.preferredOwners.map((id) => nodeName(state, id)),
    defaultOwner: nameOfLastOwner(state, group),
    affinityRules: rulesOf(state, group.id),
    resources: resourcesOf(state, group.id)
      .map(({ record }) => record.name)
      .sort(compareText),
    instances: [],
    ...pendingOfRole(state, group),
    generation: row.generation,
    reason:
      reason.rule === "on hold" ? viewOfReason(state, reason) : withHold(state, group, viewOfReason(state, reason)),
    failovers: { count: failoversMs.length, threshold, periodHours: hours },
    ...(faultMoves > 0 && { faultMoves }),
    properties: {
      ...effectiveProperties(groupProperties, group.properties),
      DefaultOwner: lastOwner(state, group) ?? -1,
      StatusInformation:
        groupStatusBits(
          row,
          resourcesOf(state, group.id).map((resource) => resource.row),
        ) |
        placementBits(state, group) |
        (isolationOfRole(state, group.id) === null ? 0 : GroupStatus.Unmonitored),
    },
  };
  const parts = state.resourceIdsOf(group.id);
  return groupAsSeen(state, withConditions(state, view, parts), parts);
}

/** Always show a hold: if it is forgotten, the role has no failover. */
export function withHold(state: ClusterState, group: GroupRecord, reason: ReasonView): ReasonView {
  if (!roleOnHold(state, group)) return reason;
  const text = `${reason.text} It is on hold: it is neither restarted nor moved.`;
  return { ...reason, text, command: releaseOf(state, group) };
}

/** After a start of the whole cluster nothing is placed before every member has reported what it runs. */
function waitsForInventories(state: ClusterState, group: GroupRecord, row: GroupRow): Reason | null {
  const view = state.tables.view.get(ONLY);
  if (view === undefined || view.open || row.owner !== null || !wantsAnything(state, group.id)) return null;
  const silent = view.members
    .filter((member) => !nodeRow(state, member.node).inventoryKnown)
    .map((member) => nodeName(state, member.node));
  return {
    text: `It waits until ${silent.join(", ")} ${silent.length === 1 ? "has" : "have"} reported what runs there.`,
    rule: "inventories",
    sinceMs: row.reason.sinceMs,
  };
}

/** For the role of a volume in maintenance, and for the roles that have stopped because of it. */
function inMaintenance(state: ClusterState, group: GroupRecord, row: GroupRow): Reason | null {
  const used = volumeAccessOf(state, group).map(volumeNameOf);
  const volume = sharedVolumes(state).find(
    (one) => !one.isWanted && (used.includes(one.name) || (one.group.id === group.id && row.reason.rule === "offline")),
  );
  if (volume === undefined || row.reason.rule === "cluster stopped") return null;
  return {
    text: `Volume '${volume.name}' is in maintenance.`,
    rule: volume.group.id === group.id ? "offline" : "waits",
    sinceMs: row.reason.sinceMs,
    command: muster`volume resume ${volume.name}`,
  };
}

function waitsForVolume(state: ClusterState, group: GroupRecord): Reason | null {
  const rows = volumeAccessOf(state, group).map(({ id }) => state.tables.resourceRuntime.get(id));
  const waiting = rows.find((row) => row?.state === "Offline" && row.waitsFor === "copy");
  return waiting?.reason.rule === "waits" ? waiting.reason : null;
}

function waitsForCopy(state: ClusterState, group: GroupRecord, row: GroupRow): Reason | null {
  const own = resetWaitOf(state, group.id) ?? diskWaitOf(state, group);
  if (own !== null) return { rule: "waits", text: own.text, command: own.command, sinceMs: row.reason.sinceMs };
  const wait = copyWaitOf(state, group) ?? claimWaitOf(state, group);
  return wait === null ? null : { ...wait, rule: "unmanaged copy", sinceMs: row.reason.sinceMs };
}

/** Without a view the state of roles is unknown (Windows: group types and status bits, first test). */
export function groupStateOf(state: ClusterState, group: GroupRecord): GroupState {
  if (state.tables.view.get(ONLY) === undefined) return "StateUnknown";
  return deriveGroupState(group, resourcesOf(state, group.id), groupRow(state, group.id).movingTo !== null);
}

export function describeResources(state: ClusterState): ResourceView[] {
  return viewsOfResources(state, state.tables.resources.keys());
}

/** @param group its name or id; an unknown one has none */
export function describeResourcesOf(state: ClusterState, group: string): ResourceView[] {
  return viewsOfResources(state, state.resourceIdsOf(state.groupIdNamed(group) ?? group));
}

export function describeResourcesOfType(state: ClusterState, type: string): ResourceView[] {
  return viewsOfResources(
    state,
    state.resourcesOfType(type).map(({ id }) => id),
  );
}

function viewsOfResources(state: ClusterState, ids: readonly string[]): ResourceView[] {
  return ids.map((id) => viewOfResource(state, state.tables.resources.get(id)!)).sort(byName);
}

/** For a check that leaves the refusal of an unknown name to the core. */
export function describeResourceIfAny(state: ClusterState, name: string): ResourceView | undefined {
  const resource = state.tables.resources.get(state.resourceIdNamed(name) ?? name);
  return resource && viewOfResource(state, resource);
}

/** @throws MusterError MUSTER_RESOURCE_NOT_FOUND */
export function describeResource(state: ClusterState, name: string): ResourceView {
  return viewOfResource(state, findResource(state, name));
}

function viewOfResource(state: ClusterState, resource: ResourceRecord): ResourceView {
  const row = state.tables.resourceRuntime.get(resource.id) ?? initialResourceRow(resource.id);
  const group = state.tables.groups.get(resource.group) as GroupRecord;
  const { owner } = groupRow(state, group.id);
  const type = resourceTypes(state).find((candidate) => candidate.name === resource.type);
  const wanted = resourceWantedOnline(group, resource);
  const view: ResourceView = {
    id: resource.id,
    guid: guidOf(state, "resource", resource.id),
    name: resource.name,
    group: group.name,
    type: resource.type,
    state: state.tables.view.get(ONLY) === undefined ? "StateUnknown" : row.state,
    known: null,
    ownerNode: owner === null ? null : nodeName(state, owner),
    nodes: owner === null ? [] : [nodeName(state, owner)],
    wantedState: wanted ? "Online" : "Offline",
    dependency: printDependency(state, resource.dependencies),
    dependents: state.dependentIdsOf(resource.id).map((id) => state.tables.resources.get(id)?.name ?? id),
    possibleOwners: resource.possibleOwners?.map((id) => nodeName(state, id)) ?? null,
    processId: row.processId,
    reason: viewOfReason(state, incompleteReason(state, resource, row.reason) ?? row.reason),
    failures: countedFailures(resource, row, nowOf(state)),
    nextAttemptMs: row.restartAtMs,
    properties: {
      ...effectiveProperties(resourceProperties, resource.properties),
      EmbeddedFailureAction: embeddedFailureAction(state, resource),
      PersistentState: wanted ? 1 : 0,
      StatusInformation: row.status,
    },
    privateProperties: shownProperties(state, secretTableOf(type), resource.privateProperties),
    ...impliedOfAddress(state, resource),
    checkpoints: describeCheckpoints(state, resource),
    ...pendingOfResource(state, resource),
  };
  return resourceAsSeen(state, withConditions(state, view, [resource.id]), nameOfLastOwner(state, group));
}

function shownProperties(
  state: ClusterState,
  table: PropertyTable,
  bag: PropertyBag,
): Readonly<Record<string, PropertyValue>> {
  return shownValues(state, table, effectiveProperties(table, bag));
}

export function describeResourceTypes(state: ClusterState): ResourceTypeView[] {
  return resourceTypes(state).map(typeView);
}

/** @param type its name, or the description of one that is not registered @throws MusterError MUSTER_TYPE_NOT_FOUND */
export function describeResourceType(state: ClusterState, type: string | ResourceTypeRecord): ResourceTypeView {
  return typeView(typeof type === "string" ? findType(state, type) : withLimits(type));
}

function typeView(type: ResourceTypeRecord): ResourceTypeView {
  return {
    name: type.name,
    description: type.description,
    builtIn: builtInResourceTypes.some((one) => one === type),
    properties: effectiveProperties(resourceTypeProperties, type.properties),
    privateProperties: type.privateProperties.map(
      ({ upgrade: _upgrade, atStandby: _atStandby, ...shown }: PrivateProperty) => shown,
    ),
  };
}

/** Monitors make the type of an OCF agent from what the cluster knows of it; undefined = it is none, or not known. */
export function agentTypeOf(state: ClusterState, type: string): ResourceTypeRecord | undefined {
  return parseAgentName(type) === null ? undefined : state.tables.resourceTypes.get(foldName(type));
}

/** One value of the key-value store of the Cluster Database. */
export function databaseValue(state: ClusterState, key: string): DatabaseValue | undefined {
  return state.tables.keys.get(key);
}

/** Keys that begin with the prefix, sorted. */
export function databaseKeys(state: ClusterState, prefix = ""): string[] {
  return state.tables.keys.keys().filter((key) => key.startsWith(prefix));
}

/** The events kept, oldest first. */
export function events(state: ClusterState): readonly ClusterEvent[] {
  const ring = state.tables.eventRing.get(ONLY);
  const kept: ClusterEvent[] = [];
  for (let number = ring?.first ?? 0; number < (ring?.next ?? 0); number++) {
    const event = state.tables.events.get(String(number));
    if (event !== undefined) kept.push(event);
  }
  return kept;
}

// ---- parts ---------------------------------------------------------------------

export function nameOfProvider(state: ClusterState, id: string): string {
  return nameOfSet(state, id) ?? state.tables.groups.get(id)?.name ?? id;
}

function nameOfSet(state: ClusterState, id: string | undefined): string | null {
  return id === undefined ? null : (state.tables.groupSets.get(id)?.name ?? null);
}

export function nodeName(state: ClusterState, id: NodeId): string {
  return state.tables.nodes.get(String(id))?.name ?? nodeRow(state, id).evictedName ?? `node ${id}`;
}

export function nodeRow(state: ClusterState, id: NodeId): NodeRow {
  return state.tables.nodeRuntime.get(String(id)) ?? initialNodeRow(id);
}

export function groupRow(state: ClusterState, id: GroupId): GroupRow {
  return state.tables.groupRuntime.get(id) ?? initialGroupRow(id);
}

export function resourcesOf(state: ClusterState, group: GroupId): ResourceWithRow[] {
  return state.resourceIdsOf(group).map((id) => ({
    record: state.tables.resources.get(id) as ResourceRecord,
    row: state.tables.resourceRuntime.get(id) ?? initialResourceRow(id),
  }));
}

export function viewOfReason(state: ClusterState, reason: Reason): ReasonView {
  return {
    text: reason.text,
    rule: reason.rule,
    sinceMs: reason.sinceMs,
    forMs: Math.max(0, nowOf(state) - reason.sinceMs),
    command: reason.command ?? null,
  };
}

/** Lists roles, not their instances. */
function namesOf(state: ClusterState, ids: readonly GroupId[]): string[] {
  const { groups } = state.tables;
  const names = ids.map((id) => groups.get(groups.get(id)?.instance?.of ?? id)?.name);
  return [...new Set(names.filter((name) => name !== undefined))].sort(compareText);
}

/** The sort order of lists. */
export function byName(left: { readonly name: string }, right: { readonly name: string }): number {
  return compareText(foldName(left.name), foldName(right.name)) || compareText(left.name, right.name);
}
