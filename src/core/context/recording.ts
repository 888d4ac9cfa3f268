import type { NodeId } from "../../model/identifiers.ts";
import type { CoreRequest } from "../../model/inputs.ts";
import type { UnmanagedCopy } from "../../model/unmanaged-copies.ts";
import { RECORDS_PER_REQUEST_MAX, RECORD_TRIES_MAX, RECORD_WAIT_MS } from "../state/limits.ts";
import { unheardOf } from "../state/on-hold.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { copiesOnNode } from "../state/unmanaged-copies.ts";
import type { StepContext } from "./context.ts";

/**
 * Run-time facts that must become durable: where each role ran last (Windows: choice of a node "DefaultOwner"),
 * quarantines (1.8), and copies that the cluster did not start. Only a command may write durable tables, so the state
 * asks for one a moment later: many changes make one command.
 */

/** The object to record may have been deleted. */
export function stopAskingIfDone(context: StepContext): void {
  const { unrecorded, recording } = context.state.tables;
  if (unrecorded.size === 0 && !hasMore(context.state)) recording.remove(ONLY);
}

/** Whether anything but the owners of roles is unrecorded. */
export function hasMore(state: ClusterState): boolean {
  return [unrecordedQuarantines, unrecordedAccounts, unrecordedCopies].some((facts) => facts(state).length > 0);
}

/** A command that was asked for may have been lost with the orderer: a new view asks again. */
export function askAgain(context: StepContext): void {
  const { unrecorded, recording } = context.state.tables;
  if (unrecorded.size === 0 && !hasMore(context.state)) return;
  recording.put(ONLY, { atMs: context.now + RECORD_WAIT_MS, tries: 0 });
}

export function recordDeadline(state: ClusterState): number | null {
  return state.tables.recording.get(ONLY)?.atMs ?? null;
}

/**
 * Requests a bounded batch of unrecorded facts. Retries with backoff and gives up after a few attempts, until the next
 * change or view.
 */
export function recordWhenDue(context: StepContext): void {
  const { recording } = context.state.tables;
  const row = recording.get(ONLY);
  if (row === undefined || context.now < row.atMs) return;
  const request = recordRequest(context.state);
  if (request !== null) context.requests.push(request);
  const tries = row.tries + 1;
  if (request === null || tries >= RECORD_TRIES_MAX) recording.remove(ONLY);
  else recording.put(ONLY, { atMs: context.now + RECORD_WAIT_MS * 10 * tries, tries });
}

function recordRequest(state: ClusterState): CoreRequest | null {
  const { unrecorded } = state.tables;
  const defaultOwners = unrecorded
    .keys()
    .slice(0, RECORDS_PER_REQUEST_MAX)
    .map((id) => [id, unrecorded.get(id)!.node] as const);
  const quarantines = unrecordedQuarantines(state);
  const accounted = unrecordedAccounts(state);
  const copies = unrecordedCopies(state);
  if (defaultOwners.length === 0 && !hasMore(state)) return null;
  return {
    verb: "core.record",
    ...(defaultOwners.length === 0 ? {} : { defaultOwners }),
    ...(quarantines.length === 0 ? {} : { quarantines }),
    ...(accounted.length === 0 ? {} : { accounted }),
    ...(copies.length === 0 ? {} : { copies }),
  };
}

function unrecordedCopies(state: ClusterState): (readonly [NodeId, readonly UnmanagedCopy[]])[] {
  const textOf = (copies: readonly UnmanagedCopy[] = []): string =>
    JSON.stringify(copies.map(({ resource, name, process }) => [resource, name, process?.startTicks]));
  return state
    .nodeIds()
    .map((node) => [node, copiesOnNode(state, node)] as const)
    .filter(([node, copies]) => textOf(copies) !== textOf(state.tables.nodes.get(String(node))?.unmanagedCopies));
}

/** Nodes that, according to the configuration, may still run roles that a hold left on them. */
function unrecordedAccounts(state: ClusterState): readonly NodeId[] {
  return unheardOf(state).filter((node) => state.tables.accounted.has(String(node)));
}

function unrecordedQuarantines(state: ClusterState): { readonly node: NodeId; readonly untilWallMs: number | null }[] {
  const { quarantines } = state.tables;
  if (quarantines.size === 0) return [];
  return quarantines
    .keys()
    .map((key) => ({ node: Number(key), row: quarantines.get(key)! }))
    .filter(({ row }) => !row.recorded)
    .map(({ node, row }) => ({ node, untilWallMs: row.untilWallMs }));
}
