import type { EventId, NodeId } from "../../model/identifiers.ts";
import { UNSET } from "../../model/states.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { nodeAvailable } from "../roles/failback.ts";
import { clusterNumber } from "../state/cluster-properties.ts";
import { DEPARTURES_KEPT, QUARANTINE_WINDOW_MS } from "../state/limits.ts";
import { askSoon } from "../state/unrecorded.ts";

/**
 * Quarantine (Windows: quarantine): a node that drops out of the view too often within an hour is the last choice for a
 * while (`placement/quarantine.ts`), so that roles do not follow it up and down.
 */

/**
 * Counts a node's departure from the view, unless it was paused and had no roles. A restart of the service counts,
 * whatever caused it.
 */
export function noteDeparture(context: StepContext, id: NodeId, cause: EventId): void {
  const { nodes, departures, quarantines } = context.state.tables;
  const empty = context.state.groupIdsOwnedBy(id).length === 0;
  if ((nodes.get(String(id))?.paused === true && empty) || quarantines.has(String(id))) return;
  const times = [
    ...(departures.get(String(id))?.timesMs ?? []).filter((time) => context.now - time < QUARANTINE_WINDOW_MS),
    context.now,
  ].slice(-DEPARTURES_KEPT);
  departures.put(String(id), { timesMs: times });
  const threshold = clusterNumber(context.state, "QuarantineThreshold");
  if (threshold === 0 || times.length < threshold || quarantines.size >= quarantinesMax(context.state.nodeIds().length))
    return;
  quarantine(context, id, times.length, cause);
}

/**
 * How many nodes may be in quarantine at once: a quarter of them, but one in a cluster of two or three nodes. Windows
 * also makes an exception for small clusters, but does not document its exact rule (Windows: quarantine).
 */
function quarantinesMax(nodes: number): number {
  return Math.max(nodes >= 2 ? 1 : 0, Math.floor(nodes / 4));
}

function quarantine(context: StepContext, id: NodeId, times: number, cause: EventId): void {
  const seconds = clusterNumber(context.state, "QuarantineDuration");
  const forEver = seconds === UNSET;
  const untilMs = forEver ? null : context.now + seconds * 1_000;
  const untilWallMs = forEver ? null : context.stamp.wallTimeMs + seconds * 1_000;
  context.state.tables.quarantines.put(String(id), { untilMs, untilWallMs, recorded: false });
  askSoon(context);
  const length = forEver ? "until it is cleared" : `for ${seconds} seconds`;
  const name = context.nodeName(id);
  context.event("NodeQuarantined", {
    node: id,
    text: `${name} is quarantined ${length}: it dropped out ${times === 1 ? "once" : `${times} times`} within an hour.`,
    next: muster`node resume ${name}`,
    cause,
  });
}

/** A quarantined node came into the view: it is a member, and the last choice for roles. */
export function noteArrival(context: StepContext, id: NodeId, cause: EventId): void {
  if (!context.state.tables.quarantines.has(String(id))) return;
  const name = context.nodeName(id);
  const text = `${name} joined while it is quarantined: it takes only roles that have no other node.`;
  context.event("QuarantinedNodeJoined", { node: id, text, next: muster`node resume ${name}`, cause });
  context.setNode(id, { reason: context.reason("quarantined", text, muster`node resume ${name}`) });
}

/**
 * Called in the first view after a start without run-time state. Restores each quarantine that is stored in the
 * configuration, unless it has expired by the wall clock.
 */
export function restoreQuarantines(context: StepContext): void {
  const { nodes, quarantines } = context.state.tables;
  for (const id of context.state.nodeIds()) {
    const untilWallMs = nodes.get(String(id))?.quarantinedUntilWallMs;
    if (untilWallMs === undefined) continue;
    if (untilWallMs === null) quarantines.put(String(id), { untilMs: null, untilWallMs, recorded: true });
    else if (untilWallMs > context.stamp.wallTimeMs)
      quarantines.put(String(id), {
        untilMs: context.now + untilWallMs - context.stamp.wallTimeMs,
        untilWallMs,
        recorded: true,
      });
  }
}

export function quarantineOver(context: StepContext, id: NodeId): void {
  endQuarantine(context, id, "its quarantine time has passed");
}

/** Resets the count of a node that is evicted or may host roles again. */
export function forgetQuarantine(context: StepContext, id: NodeId): void {
  const { quarantines, departures } = context.state.tables;
  quarantines.remove(String(id));
  departures.remove(String(id));
}

export function endQuarantine(context: StepContext, id: NodeId, why: string): void {
  forgetQuarantine(context, id);
  const text = `${context.nodeName(id)} is no longer quarantined: ${why}.`;
  context.event("QuarantineEnded", { node: id, text });
  if (context.node(id).state !== "Up") return;
  context.setNode(id, { reason: context.reason("quarantine ended", text) });
  nodeAvailable(context, id);
}
