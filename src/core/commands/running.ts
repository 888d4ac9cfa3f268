import type { CommandOf } from "../../model/commands/index.ts";
import { invalid, MusterError, notNow } from "../../model/errors.ts";
import type { EventId } from "../../model/identifiers.ts";
import type { MoveFlags } from "../../model/inputs.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { ownPropertyOf } from "../../model/properties.ts";
import { groupProperties } from "../../model/properties/group.ts";
import { resourceProperties } from "../../model/properties/resource.ts";
import { clientAddressOf, traitsOf } from "../../model/resource-types.ts";
import { muster } from "../../model/text/quote.ts";
import { STOP_MODES } from "../../model/vms/migrations.ts";
import { refuseStartOnMixedData } from "../backups/former-data.ts";
import { StepContext } from "../context/context.ts";
import { wholeRole } from "../context/text.ts";
import { refuseHeldAddresses } from "../networks/address-handover.ts";
import { ignoreAffinityOn } from "../placement/affinity.ts";
import { choose } from "../placement/placement.ts";
import { failResource } from "../roles/failure.ts";
import { endCopy } from "../roles/leftovers.ts";
import { offlineReason, restartHere } from "../roles/moving.ts";
import { endOwnerWait } from "../roles/owner-wait.ts";
import { askForStart } from "../roles/start-order.ts";
import { allProviders } from "../state/dependency.ts";
import { isRunning } from "../state/group-state.ts";
import { incompleteBlocker, incompleteError } from "../state/incomplete.ts";
import { instancesOf, isOfPrimary, originalId, primaryOf, roleOf } from "../state/instances.ts";
import { replicaSetOf, runningPrimary, whySlotsStay } from "../state/replicas.ts";
import type { ReplicaSet } from "../state/replicas.ts";
import { findGroup, findNode, findResource, groupOf, withProperty } from "../state/resolve.ts";
import { staleSharedValues } from "../state/shared-values.ts";
import { asRunning } from "../state/started-values.ts";
import { ClusterState } from "../state/state.ts";
import { whyCopyForbidsStop } from "../state/unmanaged-copies.ts";
import { vmOf } from "../state/vms.ts";
import { groupWantedOnline } from "../state/wanted.ts";
import { logChanged } from "./handler.ts";
import type { Configuring, Handlers, Reaction } from "./handler.ts";
import { moveAsAsked, moveFlagsOf } from "./moves.ts";

/** Commands that start, stop and fail roles and resources. */

export const runningHandlers = {
  "group.online": groupOnline,
  "group.offline": groupOffline,
  "group.restart": groupRestart,
  "resource.online": resourceOnline,
  "resource.offline": resourceOffline,
  "resource.restart": resourceRestart,
  "resource.fail": failByHand,
} satisfies Partial<Handlers>;

/** A change to all instances is logged once, for the role. */
function logWantedState(
  context: StepContext,
  group: GroupRecord,
  text: string,
  resource: string | null = null,
): EventId {
  return group.instance === undefined ? logChanged(context, group.name, text, resource) : context.entry;
}

/** Wanted online from now on, with every resource; a role that had failed gets a new attempt with counters at zero. */
function groupOnline({ state }: Configuring, command: CommandOf<"group.online">): Reaction {
  refuseStartOnMixedData(state, findGroup(state, command.group));
  const group = withWantedState(state, findGroup(state, command.group), 1);
  const node = command.node === undefined ? null : findNode(state, command.node);
  return (context) => {
    askForStart(context, group);
    endOwnerWait(context, group.id);
    if (context.group(group.id).stopMode != null) context.setGroup(group.id, { stopMode: null });
    const { owner, movingTo } = context.group(group.id);
    const target = node?.id ?? owner;
    // For any other node the move grants the exemption, unless that node is refused.
    if (command.ignoreAffinity === true && (target === owner || target === movingTo))
      ignoreAffinityOn(context, group.id, target);
    const nowhere = command.ignoreAffinity === true && owner === null;
    if (node !== null || command.bestPossible === true || nowhere)
      moveBefore(context, group, node?.name, moveFlagsOf(command));
    const row = context.group(group.id);
    const busy =
      row.announced === "Online" &&
      context.resourcesOf(group.id).every((resource) => context.resource(resource.id).state === "Online");
    if (busy && row.owner !== null) return `Role '${group.name}' is already online.`;
    const cause = logWantedState(context, group, `Role '${group.name}' is set to online.`);
    restartHere(context, group);
    context.setGroup(group.id, {
      failoversMs: [],
      ...(context.group(group.id).faultMovesMs && { faultMovesMs: [] }),
      cause,
      reason: context.reason("asked online", "An administrator set it to online."),
    });
    context.touched.add(group.id);
    return null;
  };
}

/**
 * Moves the role to the named or best node before it starts. Its desired state is already written, so an unsuitable
 * node only causes a remark here. The caller gets an error earlier (`service/admission/command-check.ts`).
 */
function moveBefore(context: StepContext, group: GroupRecord, requested: string | undefined, flags: MoveFlags): void {
  const { owner } = context.group(group.id);
  // The best one may be the one where it is.
  const best =
    requested === undefined && owner !== null ? choose(context, group, { situation: "best", ...flags }) : null;
  const node = requested ?? (best === null ? undefined : context.nodeName(best));
  if (node !== undefined && owner !== null && context.nodeName(owner) === node) return;
  try {
    moveAsAsked(context, group, node, flags);
  } catch (error) {
    const problem = MusterError.from(error);
    const remarks = ["MUSTER_NODE_NOT_AVAILABLE", "MUSTER_NO_NODE_AVAILABLE", "MUSTER_MIGRATION_IMPOSSIBLE"];
    if (!remarks.includes(problem.code)) throw error;
    context.event("GroupMoveGivenUp", {
      node: owner,
      group: group.name,
      text: `Role '${group.name}' is started where it is: ${problem.message}`,
      next: muster`why ${group.name}`,
    });
  }
}

function groupOffline({ state }: Configuring, command: CommandOf<"group.offline">): Reaction {
  const group = withWantedState(state, findGroup(state, command.group), 0);
  const { mode = null } = command;
  const vm = vmOf(state, group.id);
  if (mode !== null && !STOP_MODES.includes(mode)) throw invalid("mode", `one of ${STOP_MODES.join(", ")} is required`);
  if (mode !== null && vm === undefined) throw invalid("mode", `'${group.name}' is not a virtual machine`);
  if (mode === "save" && vm?.privateProperties["StateDirectory"] === undefined)
    throw invalid("mode", `'${group.name}' has no StateDirectory to be saved in`);
  return (context) => {
    if (vm !== undefined) context.setGroup(group.id, { stopMode: mode });
    if (context.group(group.id).savedOn != null) context.setGroup(group.id, { savedOn: null, returnTo: null });
    // An impatient administrator does not wait for a shutdown that is under way.
    if (mode === "turnOff" && context.resource(vm!.id).state === "OfflinePending") turnOff(context, group, vm!);
    if (
      context.resourcesOf(group.id).every((resource) => context.resource(resource.id).state === "Offline") &&
      context.group(group.id).announced === "Offline"
    ) {
      context.setGroup(group.id, { reason: offlineReason(context, group) });
      return `Role '${group.name}' is already offline.`;
    }
    const { ownStop = null } = context.group(group.id);
    const text = ownStop === null ? "An administrator set it to offline." : offlineReason(context, group).text;
    const cause = logWantedState(context, group, `Role '${group.name}' is set to offline.`);
    context.setGroup(group.id, {
      cause,
      ignoreLocked: command.ignoreLocked === true,
      reason: context.reason("asked offline", text),
    });
    context.touched.add(group.id);
    return null;
  };
}

function turnOff(context: StepContext, group: GroupRecord, resource: ResourceRecord): void {
  const { owner, generation } = context.group(group.id);
  const order = { node: owner!, action: "terminate", group: group.id, groupName: group.name, generation } as const;
  const effect = context.order({ ...order, resource, reason: "An administrator turned it off." });
  context.setResource(resource.id, { pendingEffect: effect, lastEffect: effect, pendingAction: "terminate" });
}

/** Setting the desired state of the group clears that of its resources. */
function withWantedState(state: ClusterState, before: GroupRecord, value: 0 | 1): GroupRecord {
  const group =
    groupWantedOnline(before) === (value === 1)
      ? before
      : { ...before, properties: withProperty(groupProperties, before.properties, "PersistentState", value) };
  state.tables.groups.put(group.id, group);
  for (const id of state.resourceIdsOf(group.id)) {
    const resource = state.tables.resources.get(id) as ResourceRecord;
    if (ownPropertyOf(resourceProperties, resource.properties, "PersistentState") === undefined) continue;
    state.tables.resources.put(id, {
      ...resource,
      properties: withProperty(resourceProperties, resource.properties, "PersistentState", undefined),
    });
  }
  return group;
}

/** Wanted online, with all it needs; the role's own wish stays. */
function resourceOnline({ state }: Configuring, command: CommandOf<"resource.online">): Reaction {
  const resource = findResource(state, command.resource);
  const group = groupOf(state, resource);
  refuseStartOnMixedData(state, group, resource);
  const blocker = incompleteBlocker(state, resource);
  if (blocker !== null) throw incompleteError(state, blocker);
  const all = [...allProviders(state, resource), resource];
  for (const wanted of all) setWantedState(state, group, wanted, 1);
  return (context) => {
    askForStart(context, group);
    if (context.resource(resource.id).state === "Online") return `Resource '${resource.name}' is already online.`;
    const cause = logWantedState(context, group, `Resource '${resource.name}' is set to online.`, resource.name);
    for (const { id } of all) {
      const row = context.resource(id);
      if (row.state === "Failed" || row.failuresMs.length > 0) {
        context.setResource(id, {
          failuresMs: [],
          restartAtMs: null,
          waitsFor: null,
          ...(row.state === "Failed" ? { state: "Offline" as const } : {}),
          reason: context.reason("new attempt", "A new attempt was requested."),
        });
      }
    }
    context.setGroup(group.id, {
      cause,
      reason: context.reason("asked online", `An administrator set '${resource.name}' to online.`),
    });
    context.touched.add(group.id);
    return null;
  };
}

/** Wanted offline; what depends on it goes offline too and comes back with it. */
function resourceOffline({ state }: Configuring, command: CommandOf<"resource.offline">): Reaction {
  const resource = findResource(state, command.resource);
  const group = groupOf(state, resource);
  setWantedState(state, group, resource, 0);
  return (context) => {
    if (context.resource(resource.id).state === "Offline") return `Resource '${resource.name}' is already offline.`;
    const cause = logWantedState(context, group, `Resource '${resource.name}' is set to offline.`, resource.name);
    context.setGroup(group.id, {
      cause,
      ignoreLocked: command.ignoreLocked === true,
      reason: context.reason(
        "asked offline",
        `An administrator set '${resource.name}' to offline.`,
        muster`resource start ${wholeRole(resource.name)}`,
      ),
    });
    context.touched.add(group.id);
    return null;
  };
}

/** A desired state that equals the group's is not stored on the resource (Windows: group properties). */
function setWantedState(state: ClusterState, group: GroupRecord, resource: ResourceRecord, value: 0 | 1): void {
  const own = groupWantedOnline(group) === (value === 1) ? undefined : value;
  if (ownPropertyOf(resourceProperties, resource.properties, "PersistentState") === own) return;
  state.tables.resources.put(resource.id, {
    ...resource,
    properties: withProperty(resourceProperties, resource.properties, "PersistentState", own),
  });
}

/** A simulated failure counts as a real one; unlike after a real one, its monitor has yet to stop the resource. */
function failByHand({ state }: Configuring, command: CommandOf<"resource.fail">): Reaction {
  const resource = findResource(state, command.resource);
  // It would flush its writes before the programs have stopped, and the role could move with later writes unsent.
  if (traitsOf(resource.type).stopsAfterDependents)
    throw invalid(
      "resource",
      `'${resource.name}' must stop after the programs that use it. ` +
        "Simulate the failure of one of those programs instead",
    );
  const group = groupOf(state, resource);
  return (context) => {
    const { owner, generation } = context.group(group.id);
    if (owner === null || context.resource(resource.id).state !== "Online")
      throw new MusterError("MUSTER_RESOURCE_NOT_ONLINE", { field: "resource", name: resource.name });
    const effect = endCopy(
      context,
      { resource, group: group.id, groupName: group.name, generation },
      owner,
      "A failure is simulated.",
    );
    context.setResource(resource.id, { lastEffect: effect });
    failResource(context, resource.id, "an administrator simulated a failure");
    return null;
  };
}

/** Running resources are restarted. Stopped and failed ones are started. */
function groupRestart(configuring: Configuring, command: CommandOf<"group.restart">): Reaction {
  const group = findGroup(configuring.state, command.group);
  const start = groupOnline(configuring, { verb: "group.online", group: group.id });
  return (context) => {
    refuseHeldAddresses(context.state, [...context.resourcesOf(group.id), ...resourcesOfPrimary(context, group)]);
    const resources = runningOf(context, context.resourcesOf(group.id));
    if (resources.length === 0) return start(context);
    refuseRestartBesideCopy(context, group, context.resourcesOf(group.id));
    refuseLossOfSlots(context, group, command.force);
    restartHere(context, group);
    const cause = logChanged(context, group.name, `An administrator is restarting role '${group.name}'.`);
    return restart(context, { group, resources, cause, ignoreLocked: command.ignoreLocked === true });
  };
}

function resourceRestart(configuring: Configuring, command: CommandOf<"resource.restart">): Reaction {
  const { state } = configuring;
  const resource = findResource(state, command.resource);
  const group = groupOf(state, resource);
  const start = resourceOnline(configuring, { verb: "resource.online", resource: resource.id });
  return (context) => {
    const isServer = replicaSetOf(state, group)?.resource.id === originalId(resource.id);
    const stopped = [...withDependents(state, [resource])].map((id) => state.tables.resources.get(id)!);
    refuseHeldAddresses(context.state, [...stopped, ...(isServer ? resourcesOfPrimary(context, group) : [])]);
    const resources = runningOf(context, [resource]);
    if (resources.length === 0) return start(context);
    refuseRestartBesideCopy(context, group, resources);
    if (isServer) refuseLossOfSlots(context, group, command.force);
    const text = `An administrator is restarting resource '${resource.name}'.`;
    const cause = logChanged(context, group.name, text, resource.name);
    const servers = serversForNewAddress(context, resource);
    const ignoreLocked = command.ignoreLocked === true;
    for (const one of servers.length > 0 ? servers : resources)
      restart(context, { group: groupOf(state, one), resources: [one], cause, ignoreLocked });
    return null;
  };
}

/** The servers of a replicated role listen on a new address only after their restart, which also restarts that. */
function serversForNewAddress(context: StepContext, address: ResourceRecord): readonly ResourceRecord[] {
  const { state } = context;
  const set = replicaSetOf(state, groupOf(state, address));
  if (set === null || clientAddressOf(address) === clientAddressOf(asRunning(state, address))) return [];
  return runningServers(context, set);
}

function runningServers(context: StepContext, { role, resource }: ReplicaSet): readonly ResourceRecord[] {
  const all = instancesOf(context.state, role.id).flatMap((id) => context.resourcesOf(id));
  return runningOf(context, all).filter(({ id }) => originalId(id) === resource.id);
}

/** Restarts the servers of a replicated role that run. */
export function restartServers(context: StepContext, set: ReplicaSet, cause: EventId): void {
  for (const one of runningServers(context, set))
    restart(context, { group: groupOf(context.state, one), resources: [one], cause, ignoreLocked: true });
}

/** The restart of the member that has the primary is a switchover. */
function refuseLossOfSlots(context: StepContext, group: GroupRecord, force: boolean | undefined): void {
  const set = replicaSetOf(context.state, group);
  if (set === null || force === true || runningPrimary(context.state, set)?.node !== context.group(group.id).owner)
    return;
  const why = whySlotsStay(context.state, set);
  if (why !== null) throw notNow(`The restart switches over, but ${why}.`, "To accept that, add --force.");
}

/** The resources of the role's primary. They stop with the instance that they are on, and start again with another. */
function resourcesOfPrimary(context: StepContext, instance: GroupRecord): readonly ResourceRecord[] {
  const primary = primaryOf(context.state, roleOf(instance));
  return primary === undefined ? [] : context.resourcesOf(primary.id);
}

function withDependents(state: ClusterState, resources: readonly ResourceRecord[]): Set<string> {
  const all = new Set(resources.map(({ id }) => id));
  for (const id of all) for (const dependent of state.dependentIdsOf(id)) all.add(dependent);
  return all;
}

function refuseRestartBesideCopy(
  { state }: StepContext,
  group: GroupRecord,
  resources: readonly ResourceRecord[],
): void {
  const reason = whyCopyForbidsStop(state, group, null, withDependents(state, resources));
  if (reason !== null) throw new MusterError("MUSTER_UNMANAGED_COPY", { group: group.name, reason });
}

function runningOf(context: StepContext, resources: readonly ResourceRecord[]): readonly ResourceRecord[] {
  return resources.filter(({ id }) => isRunning(context.resource(id)));
}

interface Restart {
  readonly group: GroupRecord;
  /** The running resources. */
  readonly resources: readonly ResourceRecord[];
  readonly cause: EventId;
  readonly ignoreLocked: boolean;
}

function restart(context: StepContext, { group, resources, cause, ignoreLocked }: Restart): null {
  for (const { id } of resources)
    context.setResource(id, { isRestarting: true, reason: context.reason("restart", "It is being restarted.") });
  context.setGroup(group.id, {
    cause,
    ignoreLocked,
    reason: context.reason("restart", "An administrator is restarting it."),
  });
  context.touched.add(group.id);
  restartPrimaryToo(context, { group, resources, cause, ignoreLocked });
  return null;
}

/**
 * When all members restart together, the primary cannot leave first. Its member could then be back before the primary
 * has stopped, which would stay online without ever promoting the new server.
 */
function restartPrimaryToo(context: StepContext, { group, resources, ...rest }: Restart): void {
  const { state } = context;
  const set = isOfPrimary(group) ? null : replicaSetOf(state, group);
  if (set === null || runningPrimary(state, set)?.node !== context.group(group.id).owner) return;
  if (!resources.some((one) => staleSharedValues(state, one) !== null)) return;
  const primary = primaryOf(state, set.role.id)!;
  restart(context, { ...rest, group: primary, resources: runningOf(context, context.resourcesOf(primary.id)) });
}
