import type { NodeExplanation, ResourceExplanation } from "../../model/explanations.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { muster } from "../../model/text/quote.ts";
import type { NodeView } from "../../model/views.ts";
import { quoted, roughly } from "../context/text.ts";
import { allInterfaces } from "../networks/networks.ts";
import { findNode, findResource } from "../state/resolve.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { voteOf } from "../votes/votes.ts";
import { checkpointFact } from "./checkpoints.ts";
import { describeNode, describeResource, nodeRow } from "./describe.ts";
import { resourceAllows, WITH_A_MAJORITY } from "./explain.ts";
import { untilMs } from "./query-context.ts";
import { readinessFacts } from "./readiness.ts";

/** Explains the state of nodes and resources. */

export function explainNode(state: ClusterState, name: string): NodeExplanation {
  const node = findNode(state, name);
  const view = describeNode(state, node.name);
  const row = nodeRow(state, node.id);
  const view0 = state.tables.view.get(ONLY);
  const owned = `${view.groups.slice(0, 10).join(", ")}${view.groups.length > 10 ? "…" : ""}`;
  if (view.known !== null) return withoutMajority(view);
  const facts = [
    voteOf(state, node.id) > 0 ? "It votes." : "It has no vote now (muster quorum show).",
    view.groups.length === 0
      ? "It owns no roles."
      : `It owns ${view.groups.length === 1 ? "the role" : `${view.groups.length} roles:`} ${owned}.`,
  ];
  if (view0?.orderer === node.id) facts.push("It is the orderer: it numbers the changes that all nodes apply.");
  if (node.paused) facts.push("An administrator paused it: it takes no further roles.");
  if (row.state !== "Down" && !row.inventoryKnown)
    facts.push("It has not yet reported what it runs, so nothing is placed there.");
  if (row.drain !== null) {
    const to = view.drainTarget === null ? "" : ` to ${view.drainTarget}`;
    const how = `${row.drain.force ? ", by force" : ""}${row.drain.retry ? ", to be retried" : ""}`;
    facts.push(`A drain was requested${to}${how}. Its status is ${view.drainStatus}.`);
  }
  for (const { text } of state.tables.findings.get(String(node.id))?.findings ?? []) facts.push(text);
  facts.push(...failedInterfaces(state, node.id), ...readinessFacts(state, node.id).slice(0, 10));
  const changes: string[] = [];
  if (node.isVacant === true) changes.push(`It needs a new machine: ${muster`node replace ${node.name}`}`);
  else if (row.state === "Down")
    changes.push(
      `It is a member again as soon as its service runs and reaches the others: ${muster`node start ${node.name}`}`,
    );
  if (row.state === "Joining") changes.push("It becomes a member when its copy of the database is complete.");
  if (node.paused) changes.push(`It takes roles again after: ${muster`node resume ${node.name}`}`);
  if (row.leaving && row.stops !== true && row.evictedName === null)
    changes.push(`It takes roles again after: ${muster`node resume ${node.name}`}`);
  if (row.leaving)
    changes.push(
      view.mayStop
        ? "Its service can be stopped now."
        : "Its service can be stopped when its roles have left and its vote has moved.",
    );
  if (row.state === "Up" && view.groups.length > 0)
    changes.push(`To see what its loss would do: ${muster`what-if node ${node.name} down`}`);
  return {
    node: node.name,
    state: view.state,
    known: null,
    summary: `${node.name} is ${row.leaving ? "about to stop" : view.state}. ${view.reason.text}`,
    rule: view.reason.rule,
    sinceMs: view.reason.sinceMs,
    forMs: view.reason.forMs,
    facts,
    whatWouldChangeIt: changes,
    command: view.reason.command,
  };
}

/** The view has the answering node's own knowledge. The rest is the other nodes' conclusion. */
function withoutMajority({ name, state, known, reason, groups }: NodeView): NodeExplanation {
  return {
    node: name,
    state,
    known,
    summary: `${name}: ${reason.text}`,
    rule: reason.rule,
    sinceMs: reason.sinceMs,
    forMs: reason.forMs,
    facts: groups.length === 0 ? [] : [`It owned these roles: ${groups.join(", ")}.`],
    whatWouldChangeIt: [WITH_A_MAJORITY],
    command: reason.command,
  };
}

function failedInterfaces(state: ClusterState, node: NodeId): string[] {
  return allInterfaces(state)
    .filter((one) => one.node === node && state.tables.interfaceRuntime.get(one.id)?.state === "Failed")
    .map((one) => `Its adapter ${one.adapter} has failed. ${state.tables.interfaceRuntime.get(one.id)!.reason.text}`);
}

export function explainResource(state: ClusterState, name: string): ResourceExplanation {
  const record = findResource(state, name);
  const view = describeResource(state, record.id);
  const owner = view.ownerNode === null ? "which has no owner" : `which is on ${view.ownerNode}`;
  const facts = [`It is set to ${view.wantedState.toLowerCase()}, in role '${view.group}', ${owner}.`];
  if (view.dependency !== "") facts.push(`It depends on ${view.dependency}.`);
  for (const id of record.dependencies.flat()) {
    const provider = describeResource(state, id);
    if (provider.state !== "Online") facts.push(`'${provider.name}' is ${provider.state}: ${provider.reason.text}`);
  }
  if (view.dependents.length > 0)
    facts.push(`${quoted(view.dependents)} ${view.dependents.length === 1 ? "depends" : "depend"} on it.`);
  if (view.possibleOwners !== null) facts.push(`It can only run on ${view.possibleOwners.join(", ")}.`);
  if (view.checkpoints !== null) facts.push(checkpointFact(view.checkpoints));
  const changes: string[] = view.known === null ? [] : [WITH_A_MAJORITY];
  if (view.nextAttemptMs !== null && view.known === null)
    changes.push(`The next attempt is in ${roughly(untilMs(state, view.nextAttemptMs))}.`);
  if (view.state === "Online" && view.known === null) changes.push(`If it fails: ${resourceAllows(view.failures)}`);
  if (record.isIncomplete === true) changes.push("It can be started when its required properties are set.");
  else if (view.wantedState === "Offline")
    changes.push("It stays offline until an administrator brings it, or its role, online.");
  return {
    resource: view.name,
    group: view.group,
    state: view.state,
    known: view.known,
    summary: `'${view.name}' is ${view.state}. ${view.reason.text}`,
    rule: view.reason.rule,
    sinceMs: view.reason.sinceMs,
    forMs: view.reason.forMs,
    facts,
    whatWouldChangeIt: changes,
    command: view.reason.command,
  };
}
