import type { HealthLine } from "../../model/health.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { KEY_PHASE_LABELS } from "../../model/keys.ts";
import type { KeyRotation, KeysView } from "../../model/keys.ts";
import { muster } from "../../model/text/quote.ts";
import { hostsOf } from "../networks/links.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { nodeName } from "./describe.ts";

/** How far a rotation of keys is, and what each node does next. Reads only. */

/** The keys that a node has. */
export interface HeldKeys {
  /** Refers to the keys in use. */
  readonly generation: number;
  /** Ids of keys that it has stored or made itself, and does not use yet. */
  readonly prepared: string | null;
  readonly proposed: string | null;
}

/** The phases of a rotation stand for this node's part in them. */
export type KeyDuty = "identify" | "propose" | "advance" | "distributing" | "switching" | "retiring";

export function keyRotation(state: ClusterState): KeyRotation | null {
  return state.tables.cluster.get(ONLY)?.keys ?? null;
}

/** The nodes in the active view, those that catch up included. */
export function nodesInView(state: ClusterState): NodeId[] {
  const view = state.tables.view.get(ONLY);
  return view === undefined ? [] : [...view.members.map(({ node }) => node), ...view.learners];
}

/** The next key rotation step of a node in the active view; null = nothing. */
export function keyDuty(state: ClusterState, self: NodeId, held: HeldKeys): KeyDuty | null {
  const node = state.tables.nodes.get(String(self));
  if (node === undefined) return null;
  if (node.machine === undefined) return "identify";
  const rotation = keyRotation(state);
  if (rotation === null) return null;
  const { phase, id, pending } = rotation;
  const isOrderer = state.tables.view.get(ONLY)?.orderer === self;
  if (phase === "requested") return isOrderer ? "propose" : null;
  // The node that made the keys may be gone.
  if (phase === "distributing" && isOrderer && held.prepared !== id && held.proposed !== id) return "propose";
  const hasKeys = phase === "distributing" ? held.prepared === id : held.generation >= rotation.generation;
  if (!hasKeys || pending.includes(self)) return phase === "done" ? "retiring" : phase;
  return isOrderer && phase !== "done" && waitedFor(state, rotation).length === 0 ? "advance" : null;
}

/** A removed node gets no keys, and is waited for until its roles have left. */
function waitedFor(state: ClusterState, { pending }: KeyRotation): NodeId[] {
  return nodesInView(state).filter((node) => pending.includes(node) || !state.tables.nodes.has(String(node)));
}

export function describeKeys(state: ClusterState): KeysView {
  const rotation = keyRotation(state);
  if (rotation === null) return { rotation: 0, phase: "done", waitingFor: [], behind: [] };
  const present = nodesInView(state);
  const behind = hostsOf(state)
    .map(({ id }) => id)
    .filter((node) => rotation.pending.includes(node) && !present.includes(node));
  return {
    rotation: rotation.number,
    phase: rotation.phase,
    waitingFor: rotation.phase === "done" ? [] : waitedFor(state, rotation).map((node) => nodeName(state, node)),
    behind: behind.map((node) => nodeName(state, node)),
  };
}

/** A rotation that is not complete on all nodes. */
export function unfinishedRotation(state: ClusterState): HealthLine[] {
  const { phase, waitingFor, behind } = describeKeys(state);
  if (phase === "done")
    return behind.map((name) => ({
      text: `Node ${name} still has old keys. It fetches the new ones when it starts.`,
      command: muster`node start ${name}`,
    }));
  const waiting = waitingFor.length === 0 ? "" : ` Waiting for ${waitingFor.join(", ")}.`;
  const text = `The rotation of keys is not complete: ${KEY_PHASE_LABELS[phase]}.${waiting}`;
  return [{ text, command: "muster cluster rotate-keys" }];
}

/** A forced removal that no rotation has followed. It is no fault: the disk may have been destroyed. */
export function rotationReminder(state: ClusterState): HealthLine[] {
  const name = state.tables.cluster.get(ONLY)?.keysLeftOn;
  if (name === undefined) return [];
  const text = `Node ${name} was removed by force. Its disk may still hold the cluster's keys, which give full access.`;
  return [{ text, command: "muster cluster rotate-keys" }];
}
