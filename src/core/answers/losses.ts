import type { RiskLine, Risks } from "../../model/health.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { ObstacleCode } from "../../model/reasons.ts";
import { volumeNameOf } from "../../model/storage/volumes.ts";
import { muster } from "../../model/text/quote.ts";
import { quoted, wholeRole } from "../context/text.ts";
import { hostsOf } from "../networks/links.ts";
import { obstacleFor } from "../placement/eligibility.ts";
import { survivalOf } from "../quorum/survival.ts";
import { clusterNumber, steppedMembers } from "../state/cluster-properties.ts";
import { hasInstances, instancesOf, primaryOf, roleOf } from "../state/instances.ts";
import { claimedFilesOf } from "../state/network-files.ts";
import { clusterHold, roleOnHold } from "../state/on-hold.ts";
import { whyNotReady } from "../state/readiness.ts";
import { replicaSetOf, sourceOf } from "../state/replicas.ts";
import { requiresFencing } from "../state/role-claims.ts";
import type { ClusterState } from "../state/state.ts";
import { runningServer, volumeAccessOf, volumeNamed } from "../state/volumes.ts";
import { claimWaitOf } from "../storage/claims.ts";
import { isWatchdogTrusted } from "../storage/watchdogs.ts";
import { whyMayForm } from "../votes/may-form.ts";
import { configuredWitness, knownWeights, votingRules } from "../votes/votes.ts";
import { groupRow, nodeName, nodeRow } from "./describe.ts";
import { faultOf, isLostForAll } from "./faults.ts";
import { linksOnOneCable, onlyOneNetwork } from "./one-network.ts";
import { rehearse } from "./plan.ts";
import { contextOf } from "./query-context.ts";
import { readinessRisks } from "./readiness.ts";
import { completeMembers, listCommand } from "./replica-health.ts";
import { dependentsOf, storageText, witnessHost } from "./shared-fates.ts";
import { acceptsRisk, storageRisks, wantedRoles } from "./storage-risks.ts";

/**
 * Predicts the effect of each single loss: whether the cluster survives, and whether each online role still has a node.
 * This runs the real decision code on a fork, so each loss is a separate task that can run in idle time.
 */

type Loss = NodeId | "witness";

export interface LossOutcome {
  readonly loss: Loss;
  readonly stops: boolean;
  /** Roles that would have no node. */
  readonly stranded: readonly StrandedRole[];
}

interface StrandedRole {
  readonly name: string;
  readonly isAccepted: boolean;
  /** Why the other nodes cannot run the role, as a clause. */
  readonly why: string;
  readonly command: string;
}

/** The parts of the cluster that can currently fail. */
export function lossesOf(state: ClusterState): readonly Loss[] {
  // A node that was removed stays in the view until its service has stopped.
  const nodes = steppedMembers(state).flatMap(({ node }) => (state.tables.nodes.has(String(node)) ? [node] : []));
  return configuredWitness(state) === null ? nodes : [...nodes, "witness"];
}

export function checkLoss(state: ClusterState, loss: Loss): LossOutcome {
  if (loss === "witness") return { loss, stops: !survivesWitness(state), stranded: [] };
  if (!goesOnWithout(state, loss)) return { loss, stops: true, stranded: [] };
  const waiting = withoutStorage(state, loss);
  // A node without roles needs no placement rehearsal.
  if (state.groupIdsOwnedBy(loss).length === 0 && state.groupIdsMovingTo(loss).length === 0)
    return { loss, stops: false, stranded: waiting };
  const { plan, after } = rehearse(state, [{ what: "nodeDown", node: nodeName(state, loss) }]);
  const stranded = plan.groups.flatMap(({ group, before, after: then, ownerNode }) => {
    const record = after.tables.groups.get(after.groupIdNamed(group) ?? "");
    // A role on hold is already known to stay where it is.
    if (record === undefined || !isServed(before) || roleOnHold(state, record)) return [];
    // A single copy is a risk of its own.
    const set = replicaSetOf(state, record) ?? sourceOf(state, record);
    if (set !== null && completeMembers(state, set).length < 2) return [];
    const isPlaced = isServed(then) && ownerNode !== null && hasPrimary(after, record);
    return isPlaced ? [] : [strandedRole(after, record, loss)];
  });
  return { loss, stops: plan.stopped, stranded: [...waiting, ...stranded] };
}

/** The roles whose storage the node serves. */
function withoutStorage(state: ClusterState, lost: NodeId): StrandedRole[] {
  const node = nodeName(state, lost);
  const fault = faultOf(state, { what: "nodeDown", node });
  return [...new Set(fault.lostAccess.map(({ storage }) => storage))]
    .filter((storage) => isLostForAll(state, fault, storage))
    .flatMap((storage) =>
      wantedRoles(state, dependentsOf(state, storage)).map((role) => ({
        name: role.name,
        isAccepted: acceptsRisk(role),
        why: `it serves ${storageText(storage)}`,
        command: muster`what-if node ${node} down`,
      })),
    );
}

/**
 * For "why": what becomes of a role that is online. The nodes that can run it now do not decide that alone, because
 * other roles move as well.
 *
 * @param able other nodes that can run it now
 */
export function ifNodeFails(state: ClusterState, group: GroupRecord, able: readonly string[]): string {
  const { owner } = groupRow(state, group.id);
  // With many instances, each would need a rehearsal.
  if (owner === null || hasInstances(state, roleOf(group))) return goesTo(able);
  if (!goesOnWithout(state, owner)) return "If its node fails, the cluster stops.";
  const { after } = rehearse(state, [{ what: "nodeDown", node: nodeName(state, owner) }]);
  if (claimWaitOf(after, group) !== null) return `${WAITS_FOR_NODE}, because ${whyClaimed(state, group)}.`;
  const next = groupRow(after, group.id).owner;
  const to = next === null || whyNotReady(after, group, next) !== null ? null : nodeName(after, next);
  return goesTo(to === null ? [] : able.includes(to) ? able : [to]);
}

/** The beginning of {@link ifNodeFails} for a role that nothing fences. */
export const WAITS_FOR_NODE = "If its node fails, it waits until that node is known to be off";

function whyClaimed(state: ClusterState, role: GroupRecord): string {
  if (requiresFencing(role)) return "it has RequireFencing=yes";
  const [path] = state
    .resourceIdsOf(role.id)
    .flatMap((id) => claimedFilesOf(state, state.tables.resources.get(id)!) ?? []);
  return path === undefined ? "its disk has no fence" : `it writes to ${path}, which has no fence`;
}

function goesTo(nodes: readonly string[]): string {
  if (nodes.length === 0) return "If its node fails, no other node can run it now.";
  return `If its node fails, it goes to ${nodes.length === 1 ? nodes[0] : `one of ${nodes.join(", ")}`}.`;
}

function goesOnWithout(state: ClusterState, node: NodeId): boolean {
  // A member that has not caught up may never do so.
  const others = steppedMembers(state).filter((one) => one.node !== node && nodeRow(state, one.node).inventoryKnown);
  const how = others.length === 0 ? null : whyMayForm(state, others);
  return how === "votes" || (how === "witness" && witnessHost(state)?.node !== node);
}

function survivesWitness(state: ClusterState): boolean {
  const rules = votingRules(state, knownWeights(state));
  return rules === null || survivalOf(rules).survivesWitness !== false;
}

function isServed(groupState: string | null): boolean {
  return groupState === "Online" || groupState === "PartialOnline";
}

/** The primary's resources, if there are any, have a node. */
function hasPrimary(state: ClusterState, role: GroupRecord): boolean {
  const primary = primaryOf(state, role.id);
  return primary === undefined || groupRow(state, primary.id).owner !== null;
}

/** A quarantined node takes a role that has no other, so it strands none. */
type StrandingCode = Exclude<ObstacleCode, "quarantined">;

const AGAINST: Readonly<Record<StrandingCode, string>> = {
  notPossibleOwner: "not a possible owner",
  down: "down",
  joining: "joining",
  paused: "paused",
  stopping: "about to stop",
  notReported: "has just joined",
  noAdapter: "no adapter for its address",
  adapterFailed: "adapter failed",
  instance: "already has an instance",
  noInstance: "has no instance",
  score: "cannot be the primary now",
  affinity: "kept away by a rule",
  room: "no capacity",
  tooSmall: "too few processors",
  staleCopy: "no complete copy of its disk",
  staleReplica: "its replica is not complete",
  noVolume: "cannot mount its volume",
  notReady: "could not start it",
  noMajority: "no majority",
};

function strandedRole(after: ClusterState, role: GroupRecord, lost: NodeId): StrandedRole {
  const isAccepted = acceptsRisk(role);
  if (claimWaitOf(after, role) !== null) {
    const name = nodeName(after, lost);
    const watchdog = isWatchdogTrusted(after, lost) ? " or a watchdog" : ", as a virtual watchdog pauses with its node";
    const remedy = `use a fence agent${requiresFencing(role) ? "" : watchdog}`;
    const why = `${whyClaimed(after, role)}, so it waits until you declare ${name} off; ${remedy}`;
    return { name: role.name, isAccepted, why, command: muster`node set ${name} --help` };
  }
  // If instances are left, it is their primary that has no node.
  const hasOthers = instancesOf(after, role.id).some((id) => groupRow(after, id).owner !== null);
  const group = (hasOthers ? primaryOf(after, role.id) : undefined) ?? role;
  const context = contextOf(after);
  const byCode = new Map<StrandingCode, NodeId[]>();
  let isOpen = false;
  for (const node of after.nodeIds()) {
    const code = node === lost ? null : (obstacleFor(context, group, node)?.code ?? unreadyCode(after, group, node));
    if (code !== null && code !== "quarantined") byCode.set(code, [...(byCode.get(code) ?? []), node]);
    else if (node !== lost) isOpen = true;
  }
  const nodes = (ids: readonly NodeId[]): string => ids.map((id) => nodeName(after, id)).join(", ");
  const obstacles = [...byCode].map(([code, ids]) => `${nodes(ids)}: ${AGAINST[code]}`).join("; ");
  return {
    name: role.name,
    isAccepted,
    why: isOpen ? whyNotStarted(after, group) : obstacles,
    command: commandFor(after, role, byCode) ?? muster`what-if node ${nodeName(after, lost)} down`,
  };
}

/** Why a role is not online although a node may take it, as a clause. */
function whyNotStarted(after: ClusterState, group: GroupRecord): string {
  const unserved = volumeAccessOf(after, group)
    .flatMap((access) => volumeNamed(after, volumeNameOf(access)) ?? [])
    .find((volume) => runningServer(after, volume) === null);
  if (unserved !== undefined) return `its volume '${unserved.name}' would not be served`;
  return groupRow(after, group.id).reason.text.replace(/\.$/, "");
}

/** A last resort is no obstacle, but the role would fail there. */
function unreadyCode(state: ClusterState, role: GroupRecord, node: NodeId): ObstacleCode | null {
  return whyNotReady(state, role, node) === null ? null : "notReady";
}

/** The quickest fix comes first. */
function commandFor(
  state: ClusterState,
  role: GroupRecord,
  byCode: ReadonlyMap<ObstacleCode, readonly NodeId[]>,
): string | null {
  const first = (code: ObstacleCode): string | null => {
    const [node] = byCode.get(code) ?? [];
    return node === undefined ? null : nodeName(state, node);
  };
  const paused = first("paused") ?? first("stopping");
  if (paused !== null) return muster`node resume ${paused}`;
  const away = first("down");
  if (away !== null) return muster`why ${away}`;
  const unready = first("notReady");
  if (unready !== null) return muster`node check ${unready}`;
  const set = replicaSetOf(state, role) ?? sourceOf(state, role);
  if (set !== null) return listCommand(set);
  const bound = state
    .resourceIdsOf(role.id)
    .map((id) => state.tables.resources.get(id)!)
    .find(({ possibleOwners }) => possibleOwners !== null);
  return byCode.has("notPossibleOwner") && bound !== undefined
    ? muster`resource set ${wholeRole(bound.name)} --possible-owners all`
    : null;
}

/** Risks by what would be lost: the majority, the contact between the nodes, or single roles. */
export type RisksByKind = Readonly<Record<"quorum" | "network" | "roles", Risks>>;

/** Summarizes all outcomes. Those with the same reason share a line. */
export function risksOf(state: ClusterState, outcomes: readonly LossOutcome[]): Risks {
  // The administrator has asked for roles not to move.
  if (clusterHold(state) !== null) return { risks: [], accepted: 0 };
  const { quorum, network, roles } = risksByKind(state, outcomes);
  const all = [quorum, network, readinessRisks(state), roles];
  return { risks: all.flatMap(({ risks }) => risks), accepted: all.reduce((sum, one) => sum + one.accepted, 0) };
}

/** The parts of {@link risksOf} other than readiness. */
export function risksByKind(state: ClusterState, outcomes: readonly LossOutcome[]): RisksByKind {
  const stops = outcomes.filter((one) => one.stops).map(({ loss }) => loss);
  const isAccepted = clusterNumber(state, "AcceptedRisk") === 1;
  const ofCluster = (line: RiskLine | null): Risks => ({
    risks: line === null || isAccepted ? [] : [line],
    accepted: line !== null && isAccepted ? 1 : 0,
  });
  const all = outcomes.flatMap(({ loss, stranded }) => stranded.map((role) => ({ loss, role })));
  const lines = new Map<string, { readonly loss: Loss; readonly roles: StrandedRole[] }>();
  for (const { loss, role } of all) {
    if (role.isAccepted) continue;
    const key = `${loss} ${role.why}`;
    const line = lines.get(key) ?? { loss, roles: [] };
    line.roles.push(role);
    lines.set(key, line);
  }
  const storage = storageRisks(state);
  // An acceptance has no end, so it would hide the risk long after the node is back.
  const isNodeAway = steppedMembers(state).length < state.nodeIds().length;
  const offered = (line: RiskLine): RiskLine => (isNodeAway ? { text: line.text, command: line.command } : line);
  return {
    quorum: ofCluster(stops.length === 0 ? null : offered(clusterStops(state, stops))),
    network: ofCluster(onlyOneNetwork(state) ?? linksOnOneCable(state)),
    roles: {
      risks: [...lines.values()]
        .map(({ loss, roles }) => offered(rolesStranded(nameOf(state, loss), roles)))
        .concat(storage.risks),
      accepted: all.filter(({ role }) => role.isAccepted).length + storage.accepted,
    },
  };
}

function nameOf(state: ClusterState, loss: Loss): string {
  return loss === "witness" ? "the witness" : nodeName(state, loss);
}

function clusterStops(state: ClusterState, losses: readonly Loss[]): RiskLine {
  const names = losses.map((loss) => nameOf(state, loss)).join(" or ");
  const { why, command } = whyItStops(state, losses);
  return {
    text: `If ${names} is lost, the cluster stops: ${why}.`,
    command,
    accept: "muster cluster set AcceptedRisk=yes",
  };
}

function whyItStops(
  state: ClusterState,
  losses: readonly Loss[],
): { readonly why: string; readonly command: string | null } {
  const members = steppedMembers(state).map(({ node }) => node);
  const absent = state.nodeIds().find((id) => !members.includes(id));
  // On one machine there are neither further nodes nor witnesses.
  const hasHosts = hostsOf(state).length > 0;
  if (state.nodeIds().length === 1)
    return { why: "it has no other node", command: hasHosts ? "muster node token" : null };
  const host = witnessHost(state);
  if (host !== null && losses.length === 1 && losses[0] === host.node)
    return { why: `the witness is on ${host.text}, and is lost with it`, command: "muster witness set --help" };
  if (absent !== undefined)
    return { why: "too few nodes are up for a majority without it", command: muster`why ${nodeName(state, absent)}` };
  const leaving = members.find((id) => state.tables.nodeRuntime.get(String(id))?.leaving === true);
  if (leaving !== undefined) {
    const name = nodeName(state, leaving);
    return { why: `${name} gave up its vote, because it is about to stop`, command: muster`node resume ${name}` };
  }
  const why = members.length === 2 ? "the other one alone has no majority" : "the others have no majority without it";
  return hasHosts && configuredWitness(state) === null
    ? { why: `${why}. A witness would help`, command: "muster witness set --help" }
    : { why, command: "muster quorum show" };
}

const NAMED_MAX = 3;

function rolesStranded(node: string, roles: readonly StrandedRole[]): RiskLine {
  const [first] = roles;
  const names = roles.map(({ name }) => name);
  const more = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : "";
  return {
    text:
      `If ${node} is lost, ${quoted(names.slice(0, NAMED_MAX))}${more} ${names.length === 1 ? "has" : "have"} ` +
      `no other node (${first!.why}).`,
    command: first!.command,
    accept: muster`role set ${names} AcceptedRisk=yes`,
  };
}
