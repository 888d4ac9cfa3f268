import { beyond, invalid, MusterError } from "../../model/errors.ts";
import { limits } from "../../model/limits.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { groupProperties, numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { GroupType } from "../../model/states.ts";
import { AVAILABLE_STORAGE, diskOf } from "../../model/storage/disks.ts";
import { muster } from "../../model/text/quote.ts";
import { vmValue } from "../../model/vms/spec.ts";
import { refuseStartOnMixedData } from "../backups/former-data.ts";
import type { StepContext } from "../context/context.ts";
import { quoted } from "../context/text.ts";
import { continueDrainsOfUntied } from "../nodes/drain.ts";
import { endCopy } from "../roles/leftovers.ts";
import { forgetMigration } from "../roles/migration.ts";
import { forgetPlacement } from "../roles/placing.ts";
import { rebalanceRegularly, mayBalance } from "../roles/rebalancing.ts";
import { askForStart } from "../roles/start-order.ts";
import { forgetClientChecks } from "../roles/unreachable.ts";
import { providersFirst } from "../state/dependency.ts";
import { isRunning } from "../state/group-state.ts";
import { checkInstances, primaryOf } from "../state/instances.ts";
import { withFormerKeyPrefix } from "../state/key-prefixes.ts";
import { foldName } from "../state/order.ts";
import { replicaSetOf, whereDataStay } from "../state/replicas.ts";
import { checkName, checkNodes, findGroup, mergeProperties, withProperty } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { vmOf } from "../state/vms.ts";
import { groupWantedOnline, wantsAnything } from "../state/wanted.ts";
import { leaveAffinityRules } from "./affinity-rules.ts";
import { renameParts, reportParts } from "./derived-names.ts";
import { checkPreferredSite } from "./fault-domains.ts";
import { checkProviders, forgetInStartOrder } from "./group-sets.ts";
import { logChanged, logRoleChanged } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { refuseCycles } from "./start-cycles.ts";
import { leaveUsers } from "./users.ts";
import { refuseUsedVolumes } from "./volume-users.ts";

/** Commands on groups (Windows: group properties, choice of a node, moving groups). */

export const groupsHandlers = {
  "group.create": createGroup,
  "group.delete": deleteGroup,
  "group.set": setGroup,
} satisfies Partial<Handlers>;

function createGroup({ state, stamp }: Configuring, command: CommandOf<"group.create">): Reaction {
  checkPreferredSite(state, command.properties);
  const name = freeGroupName(state, command.name, null);
  if (state.tables.groups.size >= limits.roles.max) throw beyond(limits.roles);
  const group: GroupRecord = {
    id: `g${stamp.epoch}.${stamp.index}`,
    name,
    preferredOwners:
      command.preferredOwners === undefined ? [] : checkNodes(state, command.preferredOwners, "preferredOwners"),
    properties: mergeProperties(groupProperties, {}, command.properties, "properties", "a group"),
    ...(command.instances === undefined ? {} : checkInstances(command.instances)),
    ...(command.isPrepared === true && { isPrepared: true }),
  };
  state.tables.groups.put(group.id, group);
  return (context) => {
    logRole(context, group, "created");
    context.setGroup(group.id, {});
    context.touched.add(group.id);
    if (mayBalance(state, group)) rebalanceRegularly(context);
    return null;
  };
}

function deleteGroup({ state }: Configuring, command: CommandOf<"group.delete">): Reaction {
  const group = findGroup(state, command.group);
  const resources = state.resourceIdsOf(group.id).map((id) => state.tables.resources.get(id) as ResourceRecord);
  refuseUsedVolumes(state, resources);
  if (command.force !== true && (groupWantedOnline(group) || wantsAnything(state, group.id))) {
    throw new MusterError("MUSTER_GROUP_NOT_OFFLINE", { field: "group", name: group.name });
  }
  if (numberPropertyOf(groupProperties, group.properties, "GroupType") === GroupType.CoreCluster)
    throw invalid(
      "group",
      `'${group.name}' is the core group, with the cluster's own address. To delete it anyway, first run: ` +
        muster`role set ${group.name} GroupType=9999`,
    );
  const guestFiles = vmValue(vmOf(state, group.id)?.privateProperties ?? {}, "CreatedFiles") as readonly string[];
  // Afterwards nothing would know its files, the snapshots of its backups, or its access to shared disks.
  if (command.force !== true && guestFiles.length > 0)
    throw invalid("group", `'${group.name}' is a virtual machine. To delete it: ${muster`vm delete ${group.name}`}`);
  const replicas = replicaSetOf(state, group);
  for (const resource of resources) state.tables.resources.remove(resource.id);
  const set = state.setIdOf(group.id);
  state.tables.groups.remove(group.id);
  const primary = primaryOf(state, group.id);
  const ofPrimary = state.resourceIdsOf(primary?.id ?? "").map((id) => state.tables.resources.get(id)!);
  const disks = returnDisks(state, [...resources, ...ofPrimary]);
  forgetInStartOrder(state, group.id);
  const partners = leaveAffinityRules(state, group.id);
  leaveUsers(state, group.id);
  return (context) => {
    for (const disk of ofPrimary.filter(({ name }) => disks.includes(name))) forgetResource(context, primary!, disk);
    forgetGroup(context, group, resources, set);
    logRole(context, group, "deleted");
    continueDrainsOfUntied(context, partners);
    if (replicas !== null) return whereDataStay(replicas);
    return disks.length === 0 ? null : `Now unused, with the data on it: ${quoted(disks)}.`;
  };
}

function logRole(context: StepContext, { id, name }: GroupRecord, what: "created" | "deleted"): void {
  logChanged(context, name, `Role '${name}' was ${what}.`, null, { groupId: id, change: { kind: "role", what, name } });
}

/** The disks of a deleted role stay in the cluster, as in Windows. @returns their names */
function returnDisks(state: ClusterState, resources: readonly ResourceRecord[]): string[] {
  const group = state.groupIdNamed(AVAILABLE_STORAGE);
  if (group === undefined) return [];
  const disks = resources.filter((resource) => diskOf(resource) !== null);
  for (const disk of disks) {
    const { MountPoint: _, ...privateProperties } = disk.privateProperties;
    const offline = withProperty(resourceProperties, disk.properties, "PersistentState", 0);
    const properties = withProperty(resourceProperties, offline, "OnHold", undefined);
    state.tables.resources.put(disk.id, { ...disk, group, dependencies: [], properties, privateProperties });
  }
  return disks.map(({ name }) => name);
}

/** Stops the running resources of a deleted group, and unblocks the groups that waited for it. */
export function forgetGroup(
  context: StepContext,
  group: GroupRecord,
  resources: readonly ResourceRecord[],
  set?: string,
): void {
  for (const resource of providersFirst(resources).reverse()) forgetResource(context, group, resource);
  const { owner } = context.group(group.id);
  for (const provider of set === undefined ? [group.id] : [group.id, set])
    for (const waiting of context.state.groupIdsWaitingFor(provider)) context.touched.add(waiting);
  forgetMigration(context, group.id);
  forgetClientChecks(context, group);
  context.state.tables.groupRuntime.remove(group.id);
  context.state.tables.downtimes.remove(group.id);
  forgetPlacement(context, group.id);
  if (owner !== null) context.relieved.add(owner);
}

/** Stops a deleted resource, and tracks it until it has stopped. */
export function forgetResource(context: StepContext, group: GroupRecord, resource: ResourceRecord): void {
  const { owner, generation } = context.group(group.id);
  const row = context.resource(resource.id);
  const copy = { resource, group: group.id, groupName: group.name, generation };
  if (owner !== null && isRunning(row)) endCopy(context, copy, owner, "It was deleted.", "offline");
  context.state.tables.resourceRuntime.remove(resource.id);
}

export function setGroup({ state }: Configuring, command: CommandOf<"group.set">): Reaction {
  const before = findGroup(state, command.group);
  checkPreferredSite(state, command.properties);
  const { instances: _instances, ...single } = before;
  const changed: GroupRecord = {
    ...(command.instances === undefined ? before : { ...single, ...checkInstances(command.instances) }),
    name: command.name === undefined ? before.name : freeGroupName(state, command.name, before),
    preferredOwners:
      command.preferredOwners === undefined
        ? before.preferredOwners
        : checkNodes(state, command.preferredOwners, "preferredOwners"),
    properties: mergeProperties(groupProperties, before.properties, command.properties, "properties", "a group"),
  };
  const keyed = withFormerKeyPrefix(state, before, changed);
  const group = command.startsAfter === undefined ? keyed : checkProviders(state, keyed, command.startsAfter);
  if (groupWantedOnline(group) && !groupWantedOnline(before)) refuseStartOnMixedData(state, before);
  state.tables.groups.put(group.id, group);
  const parts = renameParts(state, group, before.name);
  const readers = state.tables.replicaSets.get(group.id)?.readers ?? [];
  // These decide which role of an affinity rule follows the other.
  for (const field of ["instances", "name"] as const)
    if (group[field] !== before[field]) refuseCycles(state, [group.id, ...readers], field);
  return (context) => {
    const cause = logRoleChanged(context, before.name, group.name);
    if (groupWantedOnline(before) !== groupWantedOnline(group)) {
      const wanted = groupWantedOnline(group) ? "online" : "offline";
      if (groupWantedOnline(group)) askForStart(context, group);
      context.setGroup(group.id, {
        cause,
        reason: context.reason(`asked ${wanted}`, `An administrator set it to ${wanted}.`),
      });
    }
    context.touched.add(group.id);
    // The role's rules, weight or priority may have kept other roles waiting.
    context.touchWaiting();
    if (mayBalance(state, group) && !mayBalance(state, before)) rebalanceRegularly(context);
    return reportParts(context, parts);
  };
}

function freeGroupName(state: ClusterState, value: unknown, own: GroupRecord | null): string {
  const name = checkName(value);
  const taken = state.groupIdNamed(name);
  const isSet = state.tables.groupSets
    .keys()
    .some((id) => foldName(state.tables.groupSets.get(id)?.name ?? "") === foldName(name));
  if (isSet || (taken !== undefined && taken !== own?.id))
    throw new MusterError("MUSTER_NAME_IN_USE", { field: "name", name });
  return name;
}
