import { MusterError } from "../../model/errors.ts";
import { isFinal } from "../../model/updates/records.ts";
import type {
  NodeUpdate,
  NodeUpdateView,
  UpdateRun,
  UpdateRunSummary,
  UpdateRunView,
} from "../../model/updates/records.ts";
import type { ClusterState } from "../state/state.ts";
import { nodesOfRun, runningUpdate, updateRuns } from "../state/updates.ts";
import { nextNodeStep } from "./node-steps.ts";

/** Update runs as people see them. Reads only. */

/** Oldest first. */
export function describeUpdateRuns(state: ClusterState): UpdateRunSummary[] {
  return updateRuns(state).map((run) => summaryOf(state, run));
}

/** The run or preview in progress, or else the last run; null = there was none. */
export function describeLatestUpdate(state: ClusterState, nowWallMs: number): UpdateRunView | null {
  const run = runningUpdate(state) ?? updateRuns(state).findLast(({ isPreview }) => !isPreview);
  return run === undefined ? null : viewOf(state, run, nowWallMs);
}

/** @throws MusterError MUSTER_UPDATE_NOT_FOUND */
export function describeUpdateRun(state: ClusterState, id: string, nowWallMs: number): UpdateRunView {
  const run = state.tables.updateRuns.get(id);
  if (run === undefined) throw new MusterError("MUSTER_UPDATE_NOT_FOUND", { name: id });
  return viewOf(state, run, nowWallMs);
}

function summaryOf(state: ClusterState, { id, isPreview, isScheduled }: UpdateRun): UpdateRunSummary {
  const { status, beganAtWallMs, finishedAtWallMs, result } = state.tables.operations.get(String(id))!;
  return { id, isPreview, isScheduled, status, beganAtWallMs, finishedAtWallMs, result };
}

function viewOf(state: ClusterState, run: UpdateRun, nowWallMs: number): UpdateRunView {
  const nodes = nodesOfRun(state, run).map((node) => viewOfNode(state, run, node, nowWallMs));
  return { ...summaryOf(state, run), options: run.options, stop: run.stop, nodes };
}

function viewOfNode(state: ClusterState, run: UpdateRun, node: NodeUpdate, nowWallMs: number): NodeUpdateView {
  const { id: _id, step: _step, outcome: _outcome, marks: _marks, restarts: all, ...shown } = node;
  const { resources, ...restarts } = all;
  const { groups, resources: records } = state.tables;
  const roles = new Set(resources.flatMap((id) => groups.get(records.get(id)?.group ?? "")?.name ?? []));
  // The step of a scanned node is a rehearsal, which is too much work for each query.
  const step = isFinal(node.phase) || node.phase === "Scanning" ? null : nextNodeStep({ state, run, node, nowWallMs });
  const waitsFor = step?.kind === "wait" ? step.why : null;
  return { ...shown, restarts: { ...restarts, roles: [...roles] }, waitsFor, activity: null };
}
