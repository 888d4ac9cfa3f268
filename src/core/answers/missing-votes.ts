import type { QuorumExplanation } from "../../model/explanations.ts";
import { muster } from "../../model/text/quote.ts";
import type { QuorumNodeView, QuorumView, QuorumWitnessView } from "../../model/views.ts";
import { hostsOf } from "../networks/links.ts";
import type { Sight } from "../state/sight.ts";
import type { ClusterState } from "../state/state.ts";
import { knownOf, notKnownSince } from "./sight.ts";

/** The votes as a node without a majority sees them: who is missing, and what to do. Reads only. */

/** @param view as it was when the node was in a view last */
export function quorumAsSeen(state: ClusterState, sight: Sight, view: QuorumView): QuorumView {
  const isHeard = new Set(sight.heard.map((id) => state.tables.nodes.get(String(id))?.name));
  const { empty } = waitedFor(state, sight);
  const nodes = view.nodes.map((one) =>
    empty.includes(one.node)
      ? { ...one, present: true, reason: "It came back with an empty database, so its vote does not count." }
      : voterAsSeen(one, isHeard.has(one.node)),
  );
  const held = nodes.reduce((sum, one) => sum + (one.present && !empty.includes(one.node) ? one.vote : 0), 0);
  const seen: QuorumView = {
    ...view,
    nodes,
    witness: view.witness && witnessAsSeen(state, sight, view.witness),
    needed: Math.floor(view.votes / 2) + 1,
    held,
    claimed: false,
    survives: null,
    known: knownOf(state),
  };
  const waited = waitedFor(state, sight);
  return { ...seen, sentences: [situation(seen, waited), ...whatToDo(state, seen, waited)] };
}

/** The nodes without which no view forms, by name. */
interface Waited {
  readonly absent: readonly string[];
  /** Nodes that are present, but whose vote belongs to the copy of the database that they lost. */
  readonly empty: readonly string[];
}

function waitedFor(state: ClusterState, { waitsFor, heard }: Sight): Waited {
  const names = (areHeard: boolean): string[] =>
    waitsFor
      .filter((id) => heard.includes(id) === areHeard)
      .map((id) => state.tables.nodes.get(String(id))?.name ?? `node ${id}`);
  return { absent: names(false), empty: names(true) };
}

function voterAsSeen(one: QuorumNodeView, present: boolean): QuorumNodeView {
  const vote = one.vote > 0 ? "It has a vote" : "It has no vote";
  return { ...one, present, reason: present ? `${vote}.` : `${vote}, but is unreachable.` };
}

function witnessAsSeen(state: ClusterState, sight: Sight, witness: QuorumWitnessView): QuorumWitnessView {
  const last = witness.state === "Unknown" ? "" : ` Last known: ${witness.state}.`;
  return { ...witness, state: "Unknown", reason: `${notKnownSince(state, sight)}${last}` };
}

function situation({ held, votes, needed, ...view }: QuorumView, { absent: waited, empty }: Waited): string {
  if (empty.length > 0)
    return (
      `No majority: ${empty.join(", ")} came back with an empty database, and an empty node cannot vote.` +
      (waited.length === 0 ? "" : ` Missing: ${waited.join(", ")}.`)
    );
  if (held >= needed && waited.length > 0)
    return `No majority: the votes have changed since this node was a member. Missing: ${waited.join(", ")}.`;
  const counts = `${held} of ${votes} ${votes === 1 ? "vote" : "votes"} ${held === 1 ? "is" : "are"} here`;
  if (held >= needed) return `${counts}, which is a majority: the nodes are about to form the cluster.`;
  return `No majority: ${counts}, and ${needed} are needed. Missing: ${missingOf(view).join(", ")}.`;
}

/** The voters that are not here, by name. */
function missingOf({ nodes, witness }: Pick<QuorumView, "nodes" | "witness">): string[] {
  const missing = nodes.filter((one) => !one.present && one.vote > 0).map((one) => one.node);
  return witness !== null && witness.vote > 0 ? [...missing, "the witness"] : missing;
}

const FORCED_START = [
  "  muster node stop",
  "  muster node start --force-quorum --dry-run",
  "  muster node start --force-quorum",
];

/** Lists the steps that lose no data first. */
function whatToDo(state: ClusterState, view: QuorumView, { absent: waited, empty }: Waited): string[] {
  if (empty.length > 0)
    return [
      ...(waited.length === 0 ? [] : [`Start ${waited.join(", ")}. Only if that gives no majority:`]),
      "Force a node that still has its database to continue. The empty nodes then copy it. " +
        "Changes that only they had are lost.",
      ...FORCED_START,
    ];
  if (view.held >= view.needed && waited.length === 0) return [];
  const start = startOf(state, view);
  const sentences =
    start === null
      ? ["Start the missing nodes, in any order. Nothing is lost."]
      : [
          "If the missing nodes are running, this one is cut off from them: check its network.",
          `Otherwise start them, in any order. Nothing is lost. ${start}`,
        ];
  if ((view.witness?.vote ?? 0) > 0) sentences.push("Or make the witness reachable again: its vote counts as well.");
  if (start !== null)
    sentences.push(
      "Only if they will not come back: switch them off, choose the node that was up last, and let it continue alone:",
      ...FORCED_START,
    );
  return sentences;
}

/** null where all nodes are processes of one machine: these start again by themselves. */
function startOf(state: ClusterState, { nodes }: QuorumView): string | null {
  const missing = nodes.filter((one) => !one.present).map((one) => one.node);
  return hostsOf(state).length > 0 && missing.length > 0 ? muster`node start ${missing}` : null;
}

export function explainMissing(state: ClusterState, sight: Sight, view: QuorumView): QuorumExplanation {
  const waited = waitedFor(state, sight);
  return {
    known: view.known,
    summary: situation(view, waited),
    rule: view.held >= view.needed && sight.waitsFor.length === 0 ? "forming" : "noMajority",
    sinceMs: view.sinceMs,
    forMs: sight.lostForMs ?? 0,
    nodes: view.nodes,
    witness: view.witness,
    canBeLost: [],
    whatWouldChangeIt: whatToDo(state, view, waited),
    command: startOf(state, view),
  };
}
