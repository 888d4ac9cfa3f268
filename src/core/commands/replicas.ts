import type { Command } from "../../model/commands/index.ts";
import { invalid } from "../../model/errors.ts";
import type { GroupId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import {
  changeReplicaLedger,
  UNKNOWN_REPLICAS,
  withChoice,
  withMembers,
  withoutCopyOn,
  withUpgradeRequest,
} from "../../model/replicas/ledger.ts";
import type { ReplicaChange, ReplicaLedger } from "../../model/replicas/ledger.ts";
import { MEMBERS_MAX, OWN_DATA, READS_FROM, SOURCE, SOURCE_PASSWORD } from "../../model/replicas/members.ts";
import { replicationPartOf } from "../../model/resource-types.ts";
import { copyOn, nodeOfCopy } from "../../model/storage/ledger.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { retryDrains } from "../nodes/drain.ts";
import { nodeAvailable } from "../roles/failback.ts";
import { touchReplicaSet } from "../roles/replicas.ts";
import { isOfPrimary } from "../state/instances.ts";
import { foldName } from "../state/order.ts";
import { requireConfiguredOwnership } from "../state/ownership.ts";
import { isFollowing, membersOf, replicaSetOf, replicaSets } from "../state/replicas.ts";
import type { Member, ReplicaSet } from "../state/replicas.ts";
import { findGroup, findNode, findType, mergeProperties, requireBag, requireText } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { logChanged } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { followRoles } from "./instances.ts";
import { restartServers } from "./running.ts";
import { followStartedValues } from "./started-values.ts";

/** The ledgers of replicated roles: requests of members and administrators, and what follows from other commands. */

export const replicasHandlers = {
  "replica.choose": chooseReplica,
  "replica.rebuild": rebuildReplica,
  "replica.upgrade": requestUpgrade,
  "replica.ledger": recordChange,
} satisfies Partial<Handlers>;

/** @throws MusterError MUSTER_GROUP_NOT_FOUND, MUSTER_INVALID_ARGUMENT */
export function findReplicaSet(state: ClusterState, name: unknown): ReplicaSet {
  const group = findGroup(state, name);
  const set = replicaSetOf(state, group);
  if (set === null) throw invalid("group", `role '${group.name}' has no replicas. See: muster replica list`);
  return set;
}

/** @throws MusterError MUSTER_NODE_NOT_FOUND, MUSTER_INVALID_ARGUMENT */
export function findMember(state: ClusterState, { role, members }: ReplicaSet, node: unknown): Member {
  const { id } = findNode(state, node);
  const member = members.find((one) => one.id === id);
  if (member !== undefined) return member;
  throw invalid("node", `the copies of '${role.name}' are on ${members.map((one) => one.node).join(", ")}`);
}

/** @returns the reaction to the change */
function putLedger(state: ClusterState, before: ReplicaSet, ledger: ReplicaLedger): (context: StepContext) => null {
  const { replicaSets: rows } = state.tables;
  rows.put(before.role.id, { ...rows.get(before.role.id)!, ledger });
  return (context) => followLedger(context, before.role.id, before.ledger);
}

/** For a node that gets another machine. A role without a running primary would still count its copy as complete. */
export function strikeReplicasOn({ state, stamp }: Configuring, node: string): Reaction[] {
  return replicaSets(state)
    .filter(({ ledger }) => copyOn(ledger.complete, node) !== undefined)
    .map((set) => putLedger(state, set, withoutCopyOn(set.ledger, node, stamp.wallTimeMs)));
}

function chooseReplica({ state, stamp }: Configuring, command: CommandOf<"replica.choose">): Reaction {
  const set = findReplicaSet(state, command.group);
  const { node, isSynchronous } = findMember(state, set, command.node);
  if (!isSynchronous) throw invalid("node", `${node} is listed in AsynchronousReplicas. Remove it there first`);
  const { source } = command;
  if (source !== undefined && typeof source !== "string") throw invalid("source", "a path is required");
  const choice = { node, ...(source !== undefined && { source }) };
  // In the same entry, so that no backup of the configuration has a promoted role that would follow again.
  const { [SOURCE]: followed, [SOURCE_PASSWORD]: _password, ...others } = set.resource.privateProperties;
  const { [OWN_DATA]: _handled, ...privateProperties } = others;
  if (followed !== undefined) state.tables.resources.put(set.resource.id, { ...set.resource, privateProperties });
  const follow = putLedger(state, set, withChoice(set.ledger, choice, set.members, stamp.wallTimeMs));
  return (context) => {
    logChanged(context, set.role.name, `Role '${set.role.name}' continues with the data on ${node}.`);
    return follow(context);
  };
}

function rebuildReplica({ state }: Configuring, command: CommandOf<"replica.rebuild">): Reaction {
  const set = findReplicaSet(state, command.group);
  const { node } = findMember(state, set, command.node);
  const { ledger, role } = set;
  if (ledger.node === null) throw invalid("group", `role '${role.name}' has no primary to copy from`);
  if (ledger.node === node)
    throw invalid("node", `${node} is the primary. Move that first: ${muster`role move ${role.name}`}`);
  requireConfiguredOwnership(state, role.id, [`${set.resource.privateProperties["Directory"]}/data`]);
  const follow = putLedger(state, set, { ...ledger, rebuilds: [...new Set([...ledger.rebuilds, node])] });
  return (context) => {
    logChanged(context, role.name, `The replica of '${role.name}' on ${node} gets a fresh copy.`);
    follow(context);
    return `Follow it with: ${muster`replica list ${role.name}`}`;
  };
}

function requestUpgrade({ state }: Configuring, { group, version, programs }: CommandOf<"replica.upgrade">): Reaction {
  const set = findReplicaSet(state, group);
  const { role, resource } = set;
  if (!Number.isSafeInteger(version) || version <= Number(resource.privateProperties["Version"]))
    throw invalid("version", "it must be above the present one");
  if (typeof programs !== "string") throw invalid("programs", "a path is required");
  // The commit must not fail.
  upgradedValues(state, resource, version, programs);
  const ledger = withUpgradeRequest(set.ledger, version, programs);
  if (typeof ledger === "string") throw invalid("group", ledger);
  const follow = putLedger(state, set, ledger);
  return (context) => {
    logChanged(context, role.name, `Role '${role.name}' is being upgraded to version ${version}.`);
    return follow(context);
  };
}

function upgradedValues(state: ClusterState, server: ResourceRecord, Version: number, Programs: string): PropertyBag {
  const { privateProperties: before, type } = server;
  const values = { Version, Programs, UpgradedFrom: before["Version"]! };
  return mergeProperties(findType(state, type).privateProperties, before, values, "privateProperties", type);
}

/** In the entry that strikes the old copies, so that no member is ever started with the old version again. */
function commitUpgrade(state: ClusterState, set: ReplicaSet, ledger: ReplicaLedger): Reaction {
  const { role, resource } = set;
  const { version, programs } = ledger.upgrade!;
  const privateProperties = upgradedValues(state, resource, version, programs);
  const follow = putLedger(state, set, ledger);
  state.tables.resources.put(resource.id, { ...resource, privateProperties });
  // A request of a member skips what follows other commands, so that nothing can refuse it.
  const followInstances = followRoles(state);
  const noteStartedValues = followStartedValues(state);
  return (context) => {
    noteStartedValues(context);
    followInstances(context);
    const text = `Role '${role.name}' now has version ${version}. Its earlier copies can no longer be promoted.`;
    restartServers(context, set, logChanged(context, role.name, text));
    return follow(context);
  };
}

function recordChange({ state, stamp }: Configuring, command: CommandOf<"replica.ledger">): Reaction {
  const set = replicaSetOf(state, state.tables.groups.get(requireText(command.id, "id")));
  if (set === null) throw invalid("id", "it is no longer a replicated role");
  if (!Number.isSafeInteger(command.lineage)) throw invalid("lineage", "a whole number is required");
  const from = { node: requireText(command.node, "node"), lineage: command.lineage };
  const about = { members: set.members, wallMs: stamp.wallTimeMs };
  const ledger = changeReplicaLedger(set.ledger, from, checkChange(command.change), about);
  if (typeof ledger === "string") throw invalid("change", ledger);
  if (command.change.kind === "commitUpgrade") return commitUpgrade(state, set, ledger);
  return putLedger(state, set, ledger);
}

function checkChange(value: unknown): ReplicaChange {
  const { kind, start, copy, atLeast, generation, version, copies, id, problem } = requireBag(value, "change");
  const areNumbers = (...all: unknown[]): boolean => all.every(Number.isSafeInteger);
  const areCopies =
    Array.isArray(copies) && copies.length <= MEMBERS_MAX && copies.every((one) => typeof one === "string");
  const isValid: Readonly<Record<ReplicaChange["kind"], boolean>> = {
    take: areNumbers(start, atLeast) && typeof copy === "string",
    drop: areNumbers(generation) && areCopies,
    add: areNumbers(generation, version) && areCopies,
    rebuild: areNumbers(generation),
    commitUpgrade: areNumbers(id) && typeof copy === "string",
    abortUpgrade: areNumbers(id) && typeof problem === "string",
    lineage: true,
  };
  if (typeof kind !== "string" || isValid[kind as ReplicaChange["kind"]] !== true)
    throw invalid("change", "it is not a change of a role's ledger");
  return value as ReplicaChange;
}

function followLedger(context: StepContext, id: GroupId, before: ReplicaLedger): null {
  const set = replicaSetOf(context.state, context.state.tables.groups.get(id))!;
  const { ledger, role, members } = set;
  const next = muster`replica list ${role.name}`;
  const count = `${ledger.complete.length} of ${members.filter(({ isSynchronous }) => isSynchronous).length}`;
  const isLost = ledger.complete.length === 0 && ledger.chosen === null;
  if (isLost && (before.complete.length > 0 || before.chosen !== null)) {
    const text = `No copy of role '${role.name}' is known to have every commit. It waits until you choose one.`;
    context.event("NoCompleteCopy", { group: role.name, text, next });
  }
  for (const { id: node, node: name } of members) {
    const had = copyOn(before.complete, name) !== undefined;
    const has = copyOn(ledger.complete, name) !== undefined;
    if (had === has || ledger.complete.length === 0) continue;
    const what = has ? "is complete" : "is no longer complete, and cannot be promoted";
    const text = `The copy of '${role.name}' on ${name} ${what}. Complete copies: ${count}.`;
    const about = { node, group: role.name, subject: name, text };
    if (!has) context.event("ReplicaDropped", { ...about, next });
    else {
      retryDrains(context, context.event("ReplicaComplete", about));
      nodeAvailable(context, node);
    }
  }
  touchReplicaSet(context, set);
  return null;
}

// ---- what follows from other commands ----------------------------------------------------

/** The roles for the readers of a replicated role are started, stopped and deleted with it. */
export function withReaders(state: ClusterState, command: Command): readonly Command[] {
  const { verb } = command;
  if (verb !== "group.online" && verb !== "group.offline" && verb !== "group.delete") return [command];
  const role = typeof command.group === "string" ? (state.groupIdNamed(command.group) ?? command.group) : "";
  const readers = state.tables.replicaSets.get(role)?.readers ?? [];
  return [command, ...readers.map((group) => ({ verb, group, ...(verb === "group.delete" && { force: true }) }))];
}

/**
 * To be called when a command has changed the configuration: checks the members, however they were set, and keeps the
 * ledgers and the lists of readers in step.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export function followReplicaSets(configuring: Configuring): (context: StepContext) => void {
  const { state } = configuring;
  const { groups, resources, replicaSets: rows } = state.tables;
  const reactions: ((context: StepContext) => unknown)[] = [];
  for (const [key, before] of resources.former) {
    const after = resources.get(key);
    if (before !== undefined && rows.get(before.group)?.resource === key && after?.group !== before.group) {
      if (after !== undefined)
        throw invalid(
          "resource",
          `'${before.name}' holds the replicated data of its role, so it cannot move to another role`,
        );
      rows.remove(before.group);
    }
    if (after !== undefined && replicationPartOf(after.type) === "member")
      reactions.push(followMembers(configuring, before, after));
  }
  if (groups.former.size > 0 || rows.former.size > 0) followReaders(state);
  return (context) => reactions.forEach((reaction) => reaction(context));
}

function followMembers({ state, stamp }: Configuring, before: ResourceRecord | undefined, server: ResourceRecord) {
  const { groups, nodes, replicaSets: rows } = state.tables;
  const role = groups.get(server.group)!;
  // The copies in further instances follow the first.
  if (role.instance !== undefined && !isOfPrimary(role)) return () => null;
  if (role.instances !== "all" || (rows.get(role.id)?.resource ?? server.id) !== server.id)
    throw invalid("type", `a ${server.type} needs a role of its own. See: muster role create --help`);
  if (!rows.has(role.id)) rows.put(role.id, { resource: server.id, ledger: UNKNOWN_REPLICAS, readers: [] });
  const set = replicaSetOf(state, role)!;
  // A node that is evicted takes its copy along, whatever that leaves.
  const isEviction = before?.possibleOwners?.some((id) => !nodes.has(String(id))) === true;
  if (!isEviction) checkMembers(set, before);
  if (isFollowing(set) && (set.ledger.generation > 0 || set.ledger.chosen !== null))
    throw invalid(SOURCE, `role '${role.name}' has data of its own, so it cannot follow another server. Leave it out`);
  const isSame = before !== undefined && JSON.stringify(membersOf(state, before)) === JSON.stringify(set.members);
  return putLedger(state, set, isSame ? set.ledger : withMembers(set.ledger, set.members, stamp.wallTimeMs));
}

function checkMembers({ role, resource, members, ledger, minimumCopies }: ReplicaSet, before?: ResourceRecord): void {
  if (members.length === 0 || members.length > MEMBERS_MAX)
    throw invalid("possibleOwners", `each of them keeps a copy of the database, so name 1 to ${MEMBERS_MAX} nodes`);
  const listed = (one?: ResourceRecord) => (one?.privateProperties["AsynchronousReplicas"] ?? []) as readonly string[];
  const stranger = listed(resource).find(
    (name) => !listed(before).includes(name) && !members.some(({ node }) => foldName(node) === foldName(name)),
  );
  if (stranger !== undefined) throw invalid("AsynchronousReplicas", `${stranger} has no replica of '${role.name}'`);
  const synchronous = members.filter(({ isSynchronous }) => isSynchronous).map(({ node }) => node);
  const needed = ledger.node ?? ledger.chosen?.node ?? ledger.complete.map(nodeOfCopy)[0];
  if (needed !== undefined && !synchronous.includes(needed))
    throw invalid("node", `${needed} has the primary's copy. Move that first: ${muster`role move ${role.name}`}`);
  if (synchronous.length < minimumCopies)
    throw invalid(
      "MinimumCopies",
      `only ${synchronous.length} of the members are synchronous, so no commit could finish`,
    );
}

function followReaders(state: ClusterState): void {
  const { groups, replicaSets: rows } = state.tables;
  const changed = [...groups.former.keys()].flatMap((id) => groups.get(id) ?? []);
  for (const { role, readers } of replicaSets(state)) {
    if (role.instances !== "all")
      throw invalid(
        "instances",
        "a replicated role has one instance for each member, so add or remove replicas instead. " +
          "See: muster replica add --help",
      );
    // Readers follow a new name of their role.
    const isRenamed = (groups.former.get(role.id)?.name ?? role.name) !== role.name;
    for (const reader of isRenamed ? readers.map((id) => groups.get(id)!) : [])
      groups.put(reader.id, { ...reader, properties: { ...reader.properties, [READS_FROM]: role.name } });
    const now = [...new Set([...readers, ...changed.map(({ id }) => id)])].filter(
      (id) => state.groupIdNamed(String(groups.get(id)?.properties[READS_FROM] ?? "")) === role.id,
    );
    if (String(now) !== String(readers)) rows.put(role.id, { ...rows.get(role.id)!, readers: now });
  }
  for (const { id, properties, instances } of changed) {
    const source = properties[READS_FROM];
    if (source === undefined || source === groups.former.get(id)?.properties[READS_FROM]) continue;
    if (instances !== undefined) throw invalid(READS_FROM, "it is for a role that runs on one node");
    if (!rows.has(state.groupIdNamed(String(source)) ?? ""))
      throw invalid(READS_FROM, `'${source}' is not a role with replicas. See: muster replica list`);
  }
}
