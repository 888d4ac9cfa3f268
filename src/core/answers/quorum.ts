import type { QuorumExplanation } from "../../model/explanations.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { nodeProperties, numberPropertyOf } from "../../model/properties.ts";
import { witnessProperties } from "../../model/properties/witness.ts";
import { hideSecrets } from "../../model/secrets.ts";
import { QuorumType } from "../../model/states.ts";
import { effectiveProperties } from "../../model/views.ts";
import type { QuorumNodeView, QuorumView, QuorumWitnessView } from "../../model/views.ts";
import { areOrIs } from "../context/text.ts";
import { survivalOf } from "../quorum/survival.ts";
import type { Survival } from "../quorum/survival.ts";
import { clusterNumber } from "../state/cluster-properties.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { nodesWithoutWitness } from "../votes/may-form.ts";
import { configuredWitness, knownWeights, votingRules, witnessState } from "../votes/votes.ts";
import { nodeName, nodeRow } from "./describe.ts";
import { explainMissing, quorumAsSeen } from "./missing-votes.ts";
import { nowOf } from "./query-context.ts";
import { witnessHost } from "./shared-fates.ts";

/** The votes as people see them: who has one and why, and what can be lost next (Windows: quorum). Reads only. */

export function describeQuorum(state: ClusterState): QuorumView {
  const view = quorumOfView(state);
  return state.sight === null ? view : quorumAsSeen(state, state.sight, view);
}

function quorumOfView(state: ClusterState): QuorumView {
  const weights = knownWeights(state);
  const quorum = state.tables.quorum.get(ONLY);
  const rules = votingRules(state, weights);
  // A witness on a node is of use only while that node survives.
  const host = witnessHost(state)?.node ?? null;
  const besideHost = host === null ? [] : state.nodeIds().filter((id) => id !== host);
  // A node that is about to stop still counts as present.
  const survival =
    rules === null
      ? null
      : survivalOf({ ...rules, nodes: rules.nodes.map((node) => ({ ...node, active: node.store !== null })) }, [
          ...nodesWithoutWitness(state),
          ...besideHost,
        ]);
  const witness = describeWitness(state);
  const name = (id: NodeId): string => nodeName(state, id);
  return {
    type: witness === null ? "NodeMajority" : "NodeAndWitnessMajority",
    typeNumber: witness === null ? QuorumType.NodeMajority : QuorumType.NodeAndWitnessMajority,
    dynamicQuorum: isDynamic(state),
    votes: survival?.total ?? weights.votes.reduce((sum, vote) => sum + vote.votes, weights.witness?.votes ?? 0),
    needed: survival?.needed ?? 0,
    held: survival?.held ?? 0,
    nodes: state.nodeIds().map((id) => describeVoter(state, id)),
    witness,
    claimed: quorum?.claimed ?? false,
    forced: quorum?.forced ?? false,
    change: weights.version,
    sinceMs: quorum?.sinceMs ?? 0,
    forMs: Math.max(0, nowOf(state) - (quorum?.sinceMs ?? 0)),
    survives:
      survival === null
        ? null
        : {
            nodes: survival.spare.map(name),
            notNodes: survival.fatal.map(name),
            witness: survival.survivesWitness,
            pairs: survival.pairs.survived,
            pairsTotal: survival.pairs.total,
            oneByOneAtLeast: survival.oneByOne.atLeast,
            oneByOneAtMost: survival.oneByOne.atMost,
          },
    known: null,
    sentences:
      survival === null
        ? ["This node is not an active member, so it is not known which nodes could be lost."]
        : [
            ...sentencesOf(survival, name),
            ...nodesWithoutWitness(state).map((id) => `${name(id)} does not see the witness, and cannot use its vote.`),
          ],
  };
}

function describeVoter(state: ClusterState, id: NodeId): QuorumNodeView {
  const node = state.tables.nodes.get(String(id));
  const vote = knownWeights(state).votes.find((one) => one.node === id);
  const weight = numberPropertyOf(nodeProperties, node?.properties ?? {}, "NodeWeight");
  const present = new Map(state.tables.quorum.get(ONLY)?.stores ?? []).has(id);
  return {
    node: nodeName(state, id),
    present,
    weight,
    vote: vote?.votes ?? 0,
    reason: whyVote(state, id, weight, present, vote?.votes ?? 0),
  };
}

function whyVote(state: ClusterState, id: NodeId, weight: number, present: boolean, vote: number): string {
  const row = nodeRow(state, id);
  if (weight === 0) return "It never votes: its NodeWeight is 0.";
  if (row.state === "Joining") return "It is catching up, and gets its vote when its copy is complete.";
  if (vote > 0) return present ? "It votes." : "It keeps its vote although it is down.";
  if (!present) return "It has no vote while it is down.";
  if (row.leaving) return "It gave up its vote, because it is about to stop.";
  const lower = clusterNumber(state, "LowerQuorumPriorityNodeID");
  if (lower === id) return "The number of votes would be even, so it gives up its vote (LowerQuorumPriorityNodeID).";
  return "The number of votes would be even, so one node gives up its vote: this one.";
}

function describeWitness(state: ClusterState): QuorumWitnessView | null {
  const record = configuredWitness(state);
  if (record === null) return null;
  const known = witnessState(state);
  const weights = knownWeights(state);
  const vote = weights.witness?.id === record.id ? weights.witness.votes : 0;
  const stateName = known === null ? "Unknown" : known.state === "online" ? "Online" : "Failed";
  const reason =
    known === null
      ? "Not checked yet."
      : known.state === "failed"
        ? `It does not work: ${known.reason}.`
        : vote > 0
          ? isDynamic(state)
            ? "It votes: the number of nodes that vote is even."
            : "It votes, as configured."
          : "It has no vote: the number of nodes that vote is odd without it.";
  return {
    kind: record.kind,
    state: stateName,
    vote,
    reason,
    sinceMs: known?.sinceMs ?? 0,
    properties: hideSecrets(
      witnessProperties[record.kind],
      effectiveProperties(witnessProperties[record.kind], record.properties),
    ),
  };
}

function isDynamic(state: ClusterState): boolean {
  return clusterNumber(state, "DynamicQuorum") === 1;
}

function sentencesOf(survival: Survival, name: (id: NodeId) => string): string[] {
  const list = (ids: readonly NodeId[]): string => ids.map(name).join(" or ");
  const survives = "The cluster survives the loss of";
  const all = [...survival.spare, ...survival.fatal];
  if (all.length === 1) return [`${name(all[0]!)} is the last node and cannot be lost.`];
  const sentences: string[] = [];
  if (survival.fatal.length === 0) sentences.push(`${survives} any one node.`);
  else if (survival.spare.length === 0) sentences.push("The cluster does not survive the loss of a node.");
  else sentences.push(`${survives} ${list(survival.spare)}, but not of ${list(survival.fatal)}.`);
  const { pairs, oneByOne } = survival;
  if (pairs.survived === pairs.total && pairs.total > 0) sentences.push(`${survives} any two nodes at once.`);
  else if (pairs.survived > 0) {
    const fatal = pairs.fatal.slice(0, 3).map(([a, b]) => `${name(a)} and ${name(b)}`);
    sentences.push(
      `${survives} ${pairs.survived} of the ${pairs.total} possible pairs of nodes, but not of ${fatal.join(", or ")}.`,
    );
  } else if (survival.spare.length > 1) sentences.push("It does not survive the loss of two nodes at once.");
  if (survival.survivesWitness !== null)
    sentences.push(
      survival.survivesWitness
        ? `${survives} the witness.`
        : "The cluster does not survive the loss of the witness: the nodes that are up need its vote.",
    );
  const range =
    oneByOne.atLeast === oneByOne.atMost
      ? String(oneByOne.atLeast)
      : `at least ${oneByOne.atLeast} and at most ${oneByOne.atMost}`;
  sentences.push(`If nodes fail one after the other, the cluster survives the loss of ${range}.`);
  return sentences;
}

export function explainQuorum(state: ClusterState): QuorumExplanation {
  const view = describeQuorum(state);
  if (state.sight !== null) return explainMissing(state, state.sight, view);
  const voting = [
    ...view.nodes.filter((node) => node.vote > 0).map((node) => node.node),
    ...((view.witness?.vote ?? 0) > 0 ? ["the witness"] : []),
  ];
  const { rule, command } = ruleOf(view);
  const counts = `${view.votes} ${view.votes === 1 ? "vote" : "votes"} (${voting.join(", ")})`;
  const remarks = [
    ...(view.forced ? ["The cluster was started by force."] : []),
    ...(view.claimed ? ["The nodes that are up need the vote of the witness."] : []),
  ];
  return {
    known: null,
    summary: [`${counts}: ${view.needed} needed, ${view.held} present.`, ...remarks].join(" "),
    rule,
    sinceMs: view.sinceMs,
    forMs: view.forMs,
    nodes: view.nodes,
    witness: view.witness,
    canBeLost: view.sentences,
    whatWouldChangeIt: changesOf(view),
    command,
  };
}

function ruleOf(view: QuorumView): { readonly rule: string; readonly command: string | null } {
  if (view.forced) return { rule: "forced", command: "muster node list" };
  if (view.claimed) return { rule: "claim", command: "muster node list" };
  if (view.witness?.state === "Failed") return { rule: "witnessFailed", command: "muster witness set --help" };
  if (
    view.survives !== null &&
    view.survives.notNodes.length > 0 &&
    view.nodes.filter((node) => node.present).length > 1 &&
    view.witness === null
  )
    return { rule: "noWitness", command: "muster witness set --help" };
  return { rule: view.dynamicQuorum ? "dynamicQuorum" : "configured", command: null };
}

function changesOf(view: QuorumView): string[] {
  const sentences: string[] = [];
  const absent = view.nodes.filter((node) => !node.present && node.weight > 0).map((node) => node.node);
  if (absent.length > 0) {
    const get = absent.length === 1 ? "it gets its vote" : "they get their votes";
    sentences.push(`When ${absent.join(", ")} ${areOrIs(absent)} back, ${get} back.`);
  }
  if (view.witness === null && view.nodes.length > 1)
    sentences.push("A witness would vote whenever the number of nodes that vote is even.");
  if (view.witness?.state === "Failed")
    sentences.push("When the witness works again, it votes whenever its vote is needed.");
  if (view.forced) sentences.push("When a majority of the nodes is back, the usual rules of quorum apply again.");
  if (!view.dynamicQuorum) sentences.push("With DynamicQuorum=1 the votes would follow the nodes that are up.");
  return sentences;
}
