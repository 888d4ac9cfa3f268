import type { EventId, GroupId, NodeId } from "../../model/identifiers.ts";
import type { ViewInput } from "../../model/inputs.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { Onset } from "../../model/status/availability.ts";
import { muster } from "../../model/text/quote.ts";
import { divergenceText } from "../../model/version.ts";
import type { StepContext } from "../context/context.ts";
import { askAgain } from "../context/recording.ts";
import { noteArrival, noteDeparture, restoreQuarantines } from "../nodes/quarantine.ts";
import { expectDowntime, gapOf, gapOn, noteGap } from "../roles/downtime.ts";
import { copiesLost } from "../roles/leftovers.ts";
import { migrationsLost } from "../roles/migration.ts";
import { targetLost } from "../roles/moving.ts";
import { ownerGone, ownerLostOrHeld, ownerUnheard } from "../roles/on-hold.ts";
import { beginOutage, wasServing } from "../roles/outage.ts";
import type { OutageCause } from "../roles/outage.ts";
import { awaitRestart, beginOwnerWaits, restartWaitMs } from "../roles/owner-wait.ts";
import { rebalanceRegularly } from "../roles/rebalancing.ts";
import { closeAtColdStart } from "../roles/start-order.ts";
import { INVENTORY_WAIT_MS } from "../state/limits.ts";
import { clusterHold, mayRunOn, roleOnHold } from "../state/on-hold.ts";
import { mayBeSuperseded, pairingOf } from "../state/pairing.ts";
import { isolationOfRole } from "../state/resiliency.ts";
import { compareStart } from "../state/start-priority.ts";
import { ONLY } from "../state/state.ts";
import { isResetAtOnce } from "../state/virtual-nodes.ts";
import { recordForcedStart } from "../storage/lost-claims.ts";
import { startResetTimes } from "../storage/watchdogs.ts";
import { recheckNetworks } from "./connectivity.ts";
import { forgetFindings } from "./findings.ts";
import { noteIsolations } from "./isolation.ts";
import { account, expectHoldEnd } from "./on-hold.ts";
import { noteQuorum } from "./quorum.ts";
import { beginResetWait, endResetWait, noteTakeoverWaits } from "./released.ts";
import { restoreCopies, touchRolesWithCopies } from "./unmanaged-copies.ts";

/** The membership change is an input: in its own step every node computes the same new owners. */
export function reactToView(context: StepContext, input: ViewInput): void {
  const before = context.view;
  const lost: LostNode[] = [];
  const incarnations = new Map(input.members.map((member) => [member.node, member.incarnation]));
  const members = input.members
    .filter((member) => !input.learners.includes(member.node))
    .sort((left, right) => left.node - right.node);
  const learners = [...input.learners].sort((left, right) => left - right);

  const cause = logViewActive(context, input);
  if (before === undefined) {
    restoreQuarantines(context);
    restoreCopies(context);
    expectHoldEnd(context);
    awaitStandby(context);
  }
  noteQuorum(context, input);
  noteTakeoverWaits(context, input);
  const gap = gapOf(context, input);
  context.state.tables.view.put(ONLY, {
    ...(gap && { gap }),
    ...(before?.hasDowntimes && { hasDowntimes: true }),
    epoch: context.stamp.epoch,
    members,
    learners,
    orderer: input.orderer,
    // The run-time state is unknown: wait for the inventories of all members first.
    open: before?.open ?? false,
    inventoryDeadlineMs: before === undefined ? context.now + INVENTORY_WAIT_MS : before.inventoryDeadlineMs,
  });

  for (const id of knownNodes(context)) {
    const row = context.node(id);
    const present = incarnations.has(id) || learners.includes(id);
    const incarnation = incarnations.get(id) ?? null;
    // A learner may be known by its number alone; its incarnation shows when it becomes a member.
    const sameIncarnation =
      row.state !== "Down" && (row.incarnation === incarnation || row.incarnation === null || incarnation === null);
    if (row.state !== "Down" && !(present && sameIncarnation)) {
      const why = present
        ? `the Cluster Service of ${context.nodeName(id)} was restarted`
        : `${context.nodeName(id)} is down`;
      const graceful = row.leaving && !present;
      const wasSilent = !graceful && statedReason(context, input, id) === null;
      if (row.incarnation !== null && (clusterHold(context.state) !== null || mayRunOn(context.state, id)))
        context.state.tables.away.put(String(id), { incarnation: row.incarnation });
      else if (row.incarnation !== null && wasSilent && !present && isResetAtOnce(context.state, id))
        beginResetWait(context, { node: id, incarnation: row.incarnation }, input.detectionMs ?? 0);
      const event = nodeLost(context, id, present, cause, statedReason(context, input, id));
      lost.push({ id, why, cause: event, hasLeft: graceful, detectionMs: wasSilent ? (input.detectionMs ?? 0) : 0 });
      if (!graceful) noteDeparture(context, id, event);
    }
    if (present) nodePresent(context, id, incarnation, learners.includes(id), sameIncarnation, cause);
  }

  noteIsolations(context, input);
  for (const { id, why } of lost) migrationsLost(context, id, why);
  // All states of nodes are settled before the first group is placed.
  for (const node of lost) {
    const { id } = node;
    startResetTimes(context, id);
    rolesLost(context, node);
    if (!context.state.tables.nodes.has(String(id))) context.state.tables.nodeRuntime.remove(String(id));
  }
  noteGap(
    context,
    lost.map(({ id }) => id),
  );
  recordForcedStart(context);
  forgetFindings(context);
  touchRolesWithCopies(context);
  recheckNetworks(context);
  touchWaitingGroups(context);
  openWhenAllReported(context);
  askAgain(context);
}

/** The standby may have been promoted while all nodes were down (docs/proofs/standby.md, "A site that returns"). */
function awaitStandby({ state, stamp }: StepContext): void {
  const pairing = pairingOf(state);
  if (pairing !== undefined && mayBeSuperseded(pairing)) state.tables.standbyWait.put(ONLY, { epoch: stamp.epoch });
}

interface LostNode {
  readonly id: NodeId;
  readonly why: string;
  readonly cause: EventId;
  /** The node's service was stopped gracefully, so nothing runs there. */
  readonly hasLeft: boolean;
  /** How long it may have been silent before this view. */
  readonly detectionMs: number;
}

function rolesLost(context: StepContext, { id, why, cause, hasLeft, detectionMs }: LostNode): void {
  const { state } = context;
  if (hasLeft) account(context, id);
  const staysOwned = clusterHold(state) !== null || mayRunOn(state, id);
  const owned = inPriority(context, state.groupIdsOwnedBy(id));
  const { onset, ...loss } = lossOf(context, id, detectionMs);
  for (const group of owned) expectDowntime(context, group, onset);
  if (staysOwned) {
    for (const group of owned) (hasLeft ? ownerGone : ownerUnheard)(context, group, id);
    return;
  }
  copiesLost(context, id);
  for (const group of owned)
    if (wasServing(context, group) && isolationOfRole(state, group.id) === null) beginOutage(context, group, loss);
  for (const group of owned)
    if (hasLeft && restartWaitMs(group) > 0 && !roleOnHold(state, group) && isolationOfRole(state, group.id) === null)
      awaitRestart(context, group, id);
    else ownerLostOrHeld(context, group, why, cause);
  for (const group of inPriority(context, state.groupIdsMovingTo(id))) targetLost(context, group, why, cause);
}

/** One start for both the downtime of a lost node's roles and the account of their failovers. */
function lossOf(context: StepContext, id: NodeId, silentMs: number): OutageCause & { readonly onset: Onset } {
  const { wallTimeMs } = context.stamp;
  const { sinceMs = wallTimeMs, lackedQuorum = false } = gapOn(context, id) ?? {};
  const quorumMs = lackedQuorum ? wallTimeMs - sinceMs : 0;
  // The forming of the view completes the detection of a silent node.
  const detectionMs = silentMs === 0 ? 0 : silentMs + wallTimeMs - sinceMs - quorumMs;
  const lostNode = context.nodeName(id);
  const cause = lackedQuorum
    ? ({ cause: "quorum", subject: "" } as const)
    : ({ cause: "node", subject: lostNode } as const);
  return { lostNode, detectionMs, quorumMs, onset: { fromMs: wallTimeMs - quorumMs - detectionMs, ...cause } };
}

/** Configured nodes, and evicted ones that have not left yet. */
function knownNodes(context: StepContext): NodeId[] {
  return [...new Set([...context.state.nodeIds(), ...context.state.tables.nodeRuntime.keys().map(Number)])].sort(
    (left, right) => left - right,
  );
}

function inPriority(context: StepContext, ids: readonly GroupId[]): GroupRecord[] {
  return context.groupsByName(ids).sort(compareStart);
}

function logViewActive(context: StepContext, input: ViewInput): EventId {
  const names = input.members
    .filter((member) => !input.learners.includes(member.node))
    .map((member) => context.nodeName(member.node))
    .join(", ");
  const learners =
    input.learners.length === 0 ? "" : ` Catching up: ${input.learners.map((id) => context.nodeName(id)).join(", ")}.`;
  return context.event("ViewActive", {
    node: input.orderer,
    text: `View ${context.stamp.epoch} is active with ${names}.${learners}`,
  });
}

/** Why a node left, as a clause, if it could report that first. */
function statedReason(context: StepContext, { diverged, departures }: ViewInput, id: NodeId): string | null {
  const divergence = diverged?.find(({ node }) => node === id);
  if (divergence !== undefined) return divergenceText(divergence, (node) => context.nodeName(node));
  return departures?.find(({ node }) => node === id)?.reason ?? null;
}

function nodeLost(context: StepContext, id: NodeId, present: boolean, cause: EventId, stated: string | null): EventId {
  const { leaving, keepsMachines: keepsVms } = context.node(id);
  if (keepsVms === true) context.setNode(id, { keepsMachines: false });
  context.setNode(id, { leaving: false, stops: false, drain: null, failbackStatus: "NotInitiated" });
  if (leaving && !present) {
    const left = `${context.nodeName(id)} left: its Cluster Service was stopped.`;
    context.setNode(id, {
      state: "Down",
      incarnation: null,
      inventoryKnown: false,
      drainStatus: "NotInitiated",
      reason: context.reason("left", left, muster`node start ${context.nodeName(id)}`),
    });
    return context.event("NodeLeft", { node: id, text: left, cause });
  }
  const usual = present ? "its Cluster Service was restarted. Everything it ran has stopped" : "it stopped responding";
  const text = `${context.nodeName(id)} dropped out of the cluster: ${stated ?? usual}.`;
  context.setNode(id, {
    state: "Down",
    incarnation: null,
    inventoryKnown: false,
    drainStatus: "NotInitiated",
    reason: context.reason("left", text),
  });
  return context.event("NodeDown", { node: id, text, next: "muster node list", cause });
}

function nodePresent(
  context: StepContext,
  id: NodeId,
  incarnation: number | null,
  learner: boolean,
  sameIncarnation: boolean,
  cause: EventId,
): void {
  const row = context.node(id);
  const state = learner ? "Joining" : "Up";
  if (sameIncarnation && row.state === state && row.incarnation === incarnation) return;
  // A new incarnation begins only when the roles of the last one have stopped.
  endResetWait(context, id);
  const text = learner
    ? `${context.nodeName(id)} is joining and is catching up.`
    : `${context.nodeName(id)} joined the cluster.`;
  context.setNode(id, {
    state,
    incarnation,
    inventoryKnown: sameIncarnation && row.inventoryKnown,
    reason: context.reason("joined", learner ? "It is catching up." : "It is an active member of the cluster."),
  });
  if (learner) return;
  const { accounted } = context.state.tables;
  if (clusterHold(context.state) !== null && accounted.has(String(id))) accounted.remove(String(id));
  context.event("NodeUp", { node: id, text, cause });
  noteArrival(context, id, cause);
}

/** Groups without an owner may find one now. */
export function touchWaitingGroups(context: StepContext): void {
  for (const id of context.state.groupIdsOwnedBy(null)) context.touched.add(id);
  context.touchWaiting();
}

/** After a start without run-time state: roles are started once all members have reported what they run. */
export function openWhenAllReported(context: StepContext): void {
  const view = context.view;
  if (view === undefined || view.open) return;
  const silent = view.members.filter((member) => !context.node(member.node).inventoryKnown);
  const expired = view.inventoryDeadlineMs !== null && context.now >= view.inventoryDeadlineMs;
  if (silent.length > 0 && !expired) return;
  context.state.tables.view.put(ONLY, { ...view, open: true, inventoryDeadlineMs: null });
  beginOwnerWaits(context);
  rebalanceRegularly(context);
  for (const id of context.state.tables.groups.keys()) {
    const group = context.state.tables.groups.get(id);
    if (group !== undefined) closeAtColdStart(context, group);
    context.touched.add(id);
  }
}
