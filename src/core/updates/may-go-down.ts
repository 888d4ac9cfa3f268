import { EventCatalogue } from "../../model/events.ts";
import type { ClusterEvent } from "../../model/events.ts";
import type { Hypothesis } from "../../model/explanations.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { finish } from "../../model/sliced.ts";
import { copyOn } from "../../model/storage/ledger.ts";
import { muster } from "../../model/text/quote.ts";
import { restartsGuest } from "../../model/updates/records.ts";
import type { PlannedPlace } from "../../model/updates/records.ts";
import { UPDATE_LIST_MAX, UPDATE_TEXT_MAX } from "../../model/updates/tasks.ts";
import { groupRow, groupStateOf, nodeName, nodeRow } from "../answers/describe.ts";
import { Rehearsal } from "../answers/rehearsal.ts";
import { howItMoves } from "../roles/move-method.ts";
import { replicatedDisks } from "../state/disk-copies.ts";
import { clusterHold } from "../state/on-hold.ts";
import { whyReplicasLag } from "../state/replicas.ts";
import { isClusterStopped, runningOn } from "../state/shutdown.ts";
import type { ClusterState } from "../state/state.ts";
import { runningUpdate } from "../state/updates.ts";
import { sharedVolumes, volumeStateOn } from "../state/volumes.ts";
import { votesAreSettled } from "../votes/votes.ts";

/** Whether a node may go down on purpose, and whether it is fully back. Reasons are clauses. Reads only. */

/**
 * Why the node does not count as a member; null = it is a member that has caught up, and the votes include it. "Up"
 * alone is too early for the next node.
 */
export function whyNotMember(state: ClusterState, node: NodeId): string | null {
  const row = nodeRow(state, node);
  const name = nodeName(state, node);
  if (row.state !== "Up") return `${name} is down`;
  if (!row.inventoryKnown) return `${name} has not caught up`;
  if (row.leaving) return `${name} is about to stop`;
  return votesAreSettled(state) ? null : "the votes are still changing";
}

/**
 * Why the node's storage is behind; null = its copies of replicated disks and databases are complete, and it has all
 * shared volumes.
 */
export function whyStorageLags(state: ClusterState, node: NodeId): string | null {
  const name = nodeName(state, node);
  for (const { resource, copies, ledger } of replicatedDisks(state))
    if (copyOn(copies, name) !== undefined && ledger.complete.length < copies.length)
      return `disk '${resource.name}' does not have two complete copies`;
  for (const volume of sharedVolumes(state).filter(({ isWanted }) => isWanted)) {
    const [now, why] = volumeStateOn(state, volume, node);
    if (now !== "Active") return `volume '${volume.name}' is not active on ${name}: ${why}`;
  }
  return whyReplicasLag(state, node);
}

/** Why the node is not drained; null = nothing runs on the node, and what has left it is online again. */
export function whyNotDrained(state: ClusterState, node: NodeId): string | null {
  const { drainAwaits = [] } = nodeRow(state, node);
  const [stays] = runningOn(state, node);
  const group = state.tables.groups.get(stays ?? drainAwaits[0] ?? "");
  if (group === undefined) return null;
  const what = stays === undefined ? "has left it and is not online again" : "has not left it";
  return `role '${group.name}' ${what} (${muster`why ${group.name}`})`;
}

export interface Verdict {
  /** Why the node must stay up; null = it may go down. */
  readonly why: string | null;
  /** The reason is in the configuration, so waiting will not help. */
  readonly isLasting: boolean;
  readonly places: readonly PlannedPlace[];
}

/**
 * Drains and stops the node on a fork of the state, with the code that would do so for real.
 *
 * @param members the nodes that must be full members meanwhile
 * @param allowsDowntime roles may stop, and the cluster may lose its quorum
 */
export function mayGoDown(
  state: ClusterState,
  node: NodeId,
  members: readonly NodeId[],
  allowsDowntime: boolean,
): Verdict {
  const passing = whyNotNow(state, members) ?? (allowsDowntime ? null : whyStorageLags(state, node));
  if (passing !== null) return { why: passing, isLasting: false, places: [] };
  const gentle = rehearseStop(state, node, false);
  const { plan, notDrained, running, places } = gentle;
  if (allowsDowntime) {
    const forced = restartsGuest(places) ? rehearseStop(state, node, true) : gentle;
    return { why: null, isLasting: false, places: forced.places };
  }
  const refusal = plan.events.find((event) => running.some((group) => isStuck(event, group.name)));
  const stays = notDrained && (refusal?.text.replace(/^Role/, "role").replace(/\.$/, "") ?? notDrained);
  const why = plan.stopped ? `the cluster would lose its quorum without ${nodeName(state, node)}` : stays;
  return { why, isLasting: why !== null, places };
}

/** Why a drained node may not be reset without notice; null = the cluster would lose only its vote and its copies. */
export function whyNotResettable(state: ClusterState, node: NodeId): string | null {
  if (runningUpdate(state) !== null) return "an update run is under way";
  const why = whyNotNow(state, [node]) ?? whyNotDrained(state, node) ?? whyStorageLags(state, node);
  // Nothing runs in a cluster whose only node is drained.
  if (why !== null || state.tables.nodes.size === 1) return why;
  // Another drained node may be reset at the same moment.
  const isDrained = (id: NodeId): boolean =>
    state.tables.nodes.get(String(id))!.paused && whyNotMember(state, id) === null && runningOn(state, id).length === 0;
  const nodes = state.nodeIds().flatMap((id) => (id === node || isDrained(id) ? [nodeName(state, id)] : []));
  const rehearsal = new Rehearsal(state);
  rehearsal.assume({ what: "nodesDown", nodes });
  finish(rehearsal.settle());
  const { stopped, outages } = rehearsal.plan();
  const which = nodes.length === 1 ? nodes[0] : `the drained nodes ${nodes.join(", ")}`;
  if (stopped) return `the cluster would lose its quorum without ${which}`;
  return outages.length === 0 ? null : `role '${outages[0]!.group}' would be interrupted`;
}

/** @param force the drain shuts down guests that cannot migrate */
function rehearseStop(state: ClusterState, node: NodeId, force: boolean) {
  const name = nodeName(state, node);
  const rehearsal = new Rehearsal(state);
  const assume = (hypothesis: Hypothesis): void => {
    rehearsal.assume(hypothesis);
    finish(rehearsal.settle());
  };
  const { after } = rehearsal;
  assume({ what: "command", command: { verb: "node.pause", node: name, drain: true, force } });
  const notDrained = whyNotDrained(after, node);
  assume({ what: "command", command: { verb: "node.shutdown", node: name, final: true } });
  assume({ what: "nodeDown", node: name });
  const plan = rehearsal.plan();
  const running = runningOn(state, node).map((id) => state.tables.groups.get(id)!);
  const all = running.map((group): PlannedPlace => {
    const { owner } = groupRow(after, group.id);
    const isServed = !plan.stopped && owner !== null && owner !== node && groupStateOf(after, group) !== "Offline";
    if (!isServed) return { role: group.name, node: null };
    return { role: group.name, node: nodeName(after, owner), ...guestMove(state, group, owner) };
  });
  // The list is cut, and the restart of a guest must not be what is left out.
  const places = all.toSorted((a, b) => Number(restartsGuest([b])) - Number(restartsGuest([a])));
  return { plan, notDrained, running, places: places.slice(0, UPDATE_LIST_MAX) };
}

function guestMove(state: ClusterState, group: GroupRecord, to: NodeId): Pick<PlannedPlace, "guest"> {
  const method = howItMoves(state, group, to);
  if (method === null || (method.kind === "restart" && !method.stopsGuest)) return {};
  const back = method.stopsGuest ? " It does not move back." : "";
  return { guest: { migration: method.kind, text: `${method.text.slice(0, UPDATE_TEXT_MAX)}${back}` } };
}

function whyNotNow(state: ClusterState, members: readonly NodeId[]): string | null {
  if (clusterHold(state) !== null) return "the cluster is on hold (muster cluster release)";
  if (isClusterStopped(state)) return "the cluster is stopped (muster cluster start)";
  return members.map((one) => whyNotMember(state, one)).find((why) => why !== null) ?? null;
}

function isStuck({ code, group }: ClusterEvent, role: string): boolean {
  return code === EventCatalogue.DrainMoveFailed.code && group === role;
}
