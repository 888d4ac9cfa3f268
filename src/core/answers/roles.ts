import type { NodeId } from "../../model/identifiers.ts";
import type { Effect } from "../../model/inputs.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import type { ReasonView } from "../../model/reasons.ts";
import type { GroupState } from "../../model/states.ts";
import { outageView } from "../../model/status/outages.ts";
import type { GroupView, InstanceView, ResourceView } from "../../model/views.ts";
import type { StepContext } from "../context/context.ts";
import { groupWithAddresses } from "../networks/client-checks.ts";
import { violationsOfRole } from "../placement/affinity.ts";
import { obstacleFor } from "../placement/eligibility.ts";
import { isElected } from "../placement/primary.ts";
import { hasInstances, idOfInstance, instancesOf, isOfPrimary, primaryOf, roleOf } from "../state/instances.ts";
import { describeLock, lockOfRole } from "../state/locks.ts";
import { sortedText } from "../state/order.ts";
import { WAITING } from "../state/placement-indices.ts";
import { findGroup, findResource } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { describeClientCheck } from "./client-checks.ts";
import { describeGroup, describeGroups, describeResource, describeResources, groupRow, withHold } from "./describe.ts";
import { failoverTimeOf } from "./failover-time.ts";
import { contextOf } from "./query-context.ts";

/**
 * Roles as people see them: one that runs on several nodes is one role, whatever groups the core keeps for it. Reads
 * only.
 */

export function describeRoles(state: ClusterState): GroupView[] {
  const { groups, clientChecks } = state.tables;
  const context = contextOf(state);
  const isProbed = ({ id }: GroupView): boolean => clientChecks.has(groupWithAddresses(state, groups.get(id)!).id);
  return describeGroups(state)
    .filter(({ id }) => state.tables.groups.get(id)?.instance === undefined)
    .map((view) => withViolations(context, withInstances(state, view)))
    .map((view) => (isProbed(view) ? withClientCheck(context, view) : view));
}

/** A node without a majority does not know where roles run. */
function withViolations(context: StepContext, view: GroupView): GroupView {
  const found = context.state.sight === null ? violationsOfRole(context, view.id) : [];
  if (found.length === 0) return view;
  return { ...view, violations: found.map(({ text }) => text), violators: found.map(({ violator }) => violator) };
}

function withClientCheck(context: StepContext, view: GroupView): GroupView {
  if (view.state !== "Online" && view.state !== "PartialOnline") return view;
  return { ...view, clientCheck: describeClientCheck(context, context.state.tables.groups.get(view.id)!) };
}

/**
 * A role; or one instance of it, when it is asked for by its own name, such as web#2.
 *
 * @throws MusterError MUSTER_GROUP_NOT_FOUND
 */
export function describeRole(state: ClusterState, name: string): GroupView {
  const group = findGroup(state, name);
  const failoverTime = canFailOver(state, group) ? failoverTimeOf(state, group) : null;
  const { lastOutage } = groupRow(state, (primaryOf(state, group.id) ?? group).id);
  const lock = lockOfRole(state, roleOf(group));
  const view = {
    ...describeGroup(state, group.id),
    ...(lock && { lock: describeLock(state, lock) }),
    ...(failoverTime && { failoverTime }),
    ...(lastOutage && { lastOutage: outageView(lastOutage) }),
  };
  if (group.instance !== undefined) return view;
  const context = contextOf(state);
  return withClientCheck(context, withViolations(context, withInstances(state, view)));
}

/** A primary moves between the instances that run already. */
function canFailOver(state: ClusterState, group: GroupRecord): boolean {
  const { owner } = groupRow(state, group.id);
  const context = contextOf(state);
  const canRun = (node: NodeId): boolean =>
    primaryOf(state, group.id) !== undefined || obstacleFor(context, group, node) === null;
  return state.nodeIds().some((node) => node !== owner && canRun(node));
}

function withInstances(state: ClusterState, view: GroupView): GroupView {
  const role = state.tables.groups.get(view.id) as GroupRecord;
  const ofPrimary = primaryOf(state, role.id);
  if (role.instances === undefined && ofPrimary === undefined && !hasInstances(state, role.id)) return view;
  const primary = ofPrimary === undefined ? null : describeGroup(state, ofPrimary.id);
  const all = instancesOf(state, role.id).map((id) => (id === role.id ? view : describeGroup(state, id)));
  const instances = all
    .map((one, place) => instanceOf(one, place, ofPrimary === undefined || isChosen(state, ofPrimary) ? primary : null))
    .filter((one) => role.instances !== "all" || isSomewhere(one));
  // A database serves while one of its replicas starts.
  const isServing =
    state.tables.replicaSets.has(role.id) && view.wantedState === "Online" && primary?.state === "Online";
  const deciding = instances.filter((one) => !isServing || one.isPrimary || one.state !== "Pending");
  const groupState = stateOfAll([...deciding, ...(primary === null ? [] : [primary])].map((one) => one.state));
  const lastStates = [...all, ...(primary === null ? [] : [primary])].flatMap(({ known }) => known?.lastState ?? []);
  const conditions = [...all, ...(primary === null ? [] : [primary])].flatMap((one) => one.conditions ?? []);
  const ailing = groupState === "Online" ? [...all, primary].find((one) => one?.conditions !== undefined) : undefined;
  return {
    ...view,
    ...(conditions.length > 0 && { conditions }),
    state: groupState,
    known: view.known && { ...view.known, lastState: stateOfAll(lastStates as GroupState[]) },
    instances,
    resources: sortedText([...view.resources, ...(primary?.resources ?? [])]),
    ownerNode: mainNode(instances, primary),
    movingTo: [...(primary === null ? [] : [primary]), ...all].find((one) => one.movingTo !== null)?.movingTo ?? null,
    reason:
      ailing?.reason ?? reasonOf(instances, primary, groupState, (own) => withHold(state, role, own)) ?? view.reason,
  };
}

/** With scores or replicas, the node that the primary has is provisional until it is started there. */
function isChosen(state: ClusterState, primary: GroupRecord): boolean {
  const hasElection = isElected(contextOf(state), primary) || state.tables.replicaSets.has(roleOf(primary));
  return !hasElection || groupRow(state, primary.id).election === "done";
}

function instanceOf(view: GroupView, place: number, primary: GroupView | null): InstanceView {
  const { name, ownerNode: node, state, reason } = view;
  const isPrimary = node !== null && node === primary?.ownerNode;
  return { name: place === 0 ? `${name}#1` : name, node, isPrimary, state, reason };
}

/** The node of the primary, or of a serving instance. */
function mainNode(instances: readonly InstanceView[], primary: GroupView | null): string | null {
  const main = instances.find((one) => one.state === "Online") ?? instances.find(isSomewhere);
  return primary?.ownerNode ?? main?.node ?? null;
}

function isUnknown({ state }: Pick<InstanceView, "state">): boolean {
  return state === "StateUnknown";
}

/** For a role that runs on every possible node, an instance without a node does not count. */
function isSomewhere({ node, reason }: InstanceView): boolean {
  return node !== null && reason.rule !== WAITING;
}

/**
 * The combined state of several groups: their common state if they all agree, and PartialOnline if they differ and none
 * is pending or unknown.
 */
function stateOfAll(states: readonly GroupState[]): GroupState {
  const [first = "Offline"] = states;
  if (states.every((state) => state === first)) return first;
  if (states.includes("StateUnknown")) return "StateUnknown";
  return states.includes("Pending") ? "Pending" : "PartialOnline";
}

/** Where it is online, or what is missing; null = it has no instance at all. */
function reasonOf(
  instances: readonly InstanceView[],
  primary: GroupView | null,
  state: GroupState,
  addHold: (reason: ReasonView) => ReasonView,
): ReasonView | null {
  if (primary?.reason.rule === "resting") return primary.reason;
  const online = instances.filter((one) => one.state === "Online");
  const missing = instances.filter((one) => one.state !== "Online");
  const shown = missing.find(isUnknown) ?? missing.find(isSomewhere) ?? missing[0];
  if (online.length === 0 || (instances.length === 1 && primary === null))
    return shown?.reason ?? online[0]?.reason ?? null;
  const nodes = sortedText(
    online.map((one) => `${one.node}${one.isPrimary && instances.length > 1 ? " (primary)" : ""}`),
  ).join(", ");
  const rule = state === "PartialOnline" ? "partial" : null;
  if (shown !== undefined) {
    const count = `${online.length} of ${instances.length} instances are online: ${nodes}`;
    if (primary !== null && (primary.reason.rule === WAITING || primary.state === "Failed"))
      return {
        ...primary.reason,
        rule: rule ?? primary.reason.rule,
        text: `${count}. There is no primary: ${primary.reason.text}`,
      };
    const text = `${count}. ${shown.name}: ${shown.reason.text}`;
    return { ...shown.reason, rule: rule ?? shown.reason.rule, text };
  }
  if (primary === null || primary.state === "Online")
    return addHold({ ...online[0]!.reason, text: `It is online on ${nodes}.` });
  const text = `It is online on ${nodes}, but the primary's resources are not: ${primary.reason.text}`;
  return { ...primary.reason, rule: rule ?? primary.reason.rule, text };
}

/** The instance details that a program gets at its start; empty if its role runs on one node. */
export function instanceInfo(
  state: ClusterState,
  { group: id, node }: Pick<Effect, "group" | "node">,
): { readonly instance?: { readonly number: number; readonly isPrimary: boolean } } {
  const group = state.tables.groups.get(id);
  if (group === undefined) return {};
  const role = roleOf(group);
  const primary = primaryOf(state, role);
  if (primary === undefined && !hasInstances(state, role)) return {};
  const host = isOfPrimary(group) ? instancesOf(state, role).find((one) => groupRow(state, one).owner === node) : id;
  const number = state.tables.groups.get(host ?? role)?.instance?.number ?? 1;
  const isPrimary =
    primary !== undefined &&
    groupRow(state, primary.id).owner === node &&
    (isOfPrimary(group) || isChosen(state, primary));
  return { instance: { number, isPrimary } };
}

// ---- resources -------------------------------------------------------------------------

/** Each once, however many instances its role has. */
export function describeRoleResources(state: ClusterState): ResourceView[] {
  return describeResources(state)
    .filter(({ id }) => !isCopy(state, state.tables.resources.get(id) as ResourceRecord))
    .map((view) => withCopies(state, view));
}

/**
 * A resource; or the copy of one instance, when it is asked for by its own name, such as app#2.
 *
 * @throws MusterError MUSTER_RESOURCE_NOT_FOUND
 */
export function describeRoleResource(state: ClusterState, name: string): ResourceView {
  const resource = findResource(state, name);
  const view = describeResource(state, resource.id);
  return isCopy(state, resource) ? view : withCopies(state, view);
}

/** The primary's resources exist only once. */
function isCopy(state: ClusterState, { group }: ResourceRecord): boolean {
  const record = state.tables.groups.get(group);
  return record?.instance !== undefined && !isOfPrimary(record);
}

/** If one of the copies is unhealthy, show that one. */
function withCopies(state: ClusterState, view: ResourceView): ResourceView {
  const { group } = state.tables.resources.get(view.id) as ResourceRecord;
  const record = state.tables.groups.get(group)!;
  if (isOfPrimary(record)) return { ...view, group: state.tables.groups.get(roleOf(record))?.name ?? view.group };
  const [, ...further] = instancesOf(state, group);
  if (further.length === 0) return withRestart(state, view);
  const copies = further.map((id) =>
    describeResource(state, idOfInstance(view.id, state.tables.groups.get(id)!.instance!.number)),
  );
  const placed = [view, ...copies].filter(({ ownerNode }) => ownerNode !== null).map((one) => withRestart(state, one));
  const isUnknownOne = ({ state: one }: ResourceView): boolean => one === "StateUnknown";
  const shown =
    placed.find(isUnknownOne) ??
    placed.find((one) => one.state !== view.wantedState) ??
    placed.find((one) => one.reason.rule === "restart") ??
    placed.find((one) => one.conditions !== undefined) ??
    placed[0] ??
    view;
  const { known, ownerNode, processId, reason, failures, nextAttemptMs } = shown;
  const nodes = sortedText(placed.flatMap((one) => one.nodes));
  const conditions = placed.flatMap((one) => one.conditions ?? []);
  const all = { ...view, ...(conditions.length > 0 && { conditions }) };
  return { ...all, state: shown.state, known, ownerNode, nodes, processId, reason, failures, nextAttemptMs };
}

/**
 * The view of a resource that is to be restarted. It is still online while it waits for its turn, or for a role that
 * follows it to leave.
 */
function withRestart(state: ClusterState, view: ResourceView): ResourceView {
  if (view.state !== "Online" || state.tables.resourceRuntime.get(view.id)?.isRestarting !== true) return view;
  return { ...view, reason: { ...view.reason, rule: "restart", text: "It is about to be restarted." } };
}
