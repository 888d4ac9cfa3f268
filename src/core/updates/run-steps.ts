import { EventCatalogue } from "../../model/events.ts";
import type { Command } from "../../model/inputs.ts";
import type { OperationOutcome } from "../../model/operations.ts";
import { UNSET } from "../../model/states.ts";
import { hasTurn, isFinal } from "../../model/updates/records.ts";
import type { NodeUpdate, UpdatePhase, UpdateRun, UpdateStop } from "../../model/updates/records.ts";
import { events, groupStateOf } from "../answers/describe.ts";
import { domainsOf } from "../placement/fault-domains.ts";
import { foldName } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";
import { listOption, nodesOfRun, numberOption } from "../state/updates.ts";
import { isNodeInView } from "../state/volumes.ts";
import { wantsAnything } from "../state/wanted.ts";
import { nextNodeStep, wasDownAtStart } from "./node-steps.ts";

/** An update run as a whole: when it stops, which node is next, and its result. */

const TOLERATED_MAX = 1_000;
const NAMED_MAX = 8;
/** How long a run waits for Ceph's flag noout to be cleared. After the run, `status` reports it. */
const CLEARING_MS = 60_000;

/**
 * The command that the orderer is to send now; null = the run waits. It depends only on the state and the time, so a
 * new orderer continues where the last one was lost. A command that is sent twice, or late, does nothing.
 *
 * @param run the one that is in progress
 */
export function nextUpdateCommand(state: ClusterState, run: UpdateRun, nowWallMs: number): Command | null {
  const record = { verb: "update.record", run: run.id } as const;
  if (run.tolerated === null) return { ...record, tolerated: unhealthyRoles(state) };
  const nodes = nodesOfRun(state, run);
  if (nodes.every(({ phase }) => isFinal(phase))) {
    const isClearing = nodes.some(({ noout, sinceWallMs }) => noout && Math.abs(nowWallMs - sinceWallMs) < CLEARING_MS);
    return isClearing ? null : { verb: "operation.finish", id: run.id, ...outcomeOf(run, nodes) };
  }
  const tookMs = nowWallMs - state.tables.operations.get(String(run.id))!.beganAtWallMs;
  const stop = run.isPreview ? null : whyStop(state, run, nodes, tookMs);
  if (stop !== null) return { ...record, stop };
  const warnAfterMs = numberOption(run, "WarnAfter");
  if (warnAfterMs > 0 && tookMs > warnAfterMs && !run.hasWarned) return { ...record, warn: true };
  const advance = ({ id, step }: NodeUpdate) => ({ verb: "update.advance", run: run.id, node: id, step }) as const;
  for (const node of nodes) {
    const step = nextNodeStep({ state, run, node, nowWallMs });
    if (step.kind === "advance") return { ...advance(node), ...step.to };
  }
  // All nodes are scanned first: an unreachable repository is found before any role has moved.
  if (nodes.some(({ phase }) => phase === "Scanning" || hasTurn(phase))) return null;
  return { ...advance(nextNode(state, run, nodes)), phase: "Staging" };
}

function unhealthyRoles(state: ClusterState): string[] {
  const { groups } = state.tables;
  const wanted = groups.keys().flatMap((id) => (wantsAnything(state, id) ? groups.get(id)! : []));
  const unhealthy = wanted.filter((group) => !["Online", "Pending"].includes(groupStateOf(state, group)));
  return unhealthy.slice(0, TOLERATED_MAX).map(({ name }) => name);
}

/** @returns null = there is no new reason */
function whyStop(state: ClusterState, run: UpdateRun, nodes: readonly NodeUpdate[], tookMs: number): UpdateStop | null {
  if (run.stop?.cause === "failure") return null;
  const why = failureIn(state, run, nodes);
  if (why !== null) return { cause: "failure", why };
  const stopAfterMs = numberOption(run, "StopAfter");
  const isLate = run.stop === null && stopAfterMs > 0 && tookMs > stopAfterMs;
  return isLate ? { cause: "late", why: "The StopAfter limit was reached." } : null;
}

function failureIn(state: ClusterState, run: UpdateRun, nodes: readonly NodeUpdate[]): string | null {
  const down = nodes.filter(({ id }) => state.tables.nodes.has(String(id)) && !isNodeInView(state, id));
  const lost = down.find((node) => !wasDownAtStart(node) && !hasTurn(node.phase));
  if (lost !== undefined) return `${lost.name} went down during the run.`;
  const absent = down.find(({ phase }) => phase === "Scanning");
  if (absent !== undefined && numberOption(run, "RequireAllNodesOnline") === 1)
    return `${absent.name} is down, and RequireAllNodesOnline is set.`;
  const allowed = numberOption(run, "MaxFailedNodes");
  const failed = nodes.filter(({ phase }) => phase === "Failed").length;
  const limit = allowed === UNSET ? Math.floor(nodes.length / 3) : allowed;
  // A node that is still scanning may have an error of its own to report.
  if (failed > limit && nodes.every(({ phase }) => phase !== "Scanning"))
    return `More than ${limit} of the nodes failed (MaxFailedNodes).`;
  const failure = events(state).find(
    ({ id, code, group }) =>
      code === EventCatalogue.ResourceFailed.code && isAfter(id, run.entry) && !run.tolerated!.includes(group ?? ""),
  );
  return failure === undefined ? null : `Role '${failure.group}' failed during the run. ${failure.text}`;
}

/** By the order of the log, because clocks can be set. */
function isAfter(event: string, [epoch, index]: UpdateRun["entry"]): boolean {
  const [itsEpoch = 0, itsIndex = 0] = event.split(".").map(Number);
  return itsEpoch === epoch ? itsIndex > index : itsEpoch > epoch;
}

/** By NodeOrder, then by SiteAwareUpdatingOrder, then the one with the fewest roles. */
function nextNode(state: ClusterState, run: UpdateRun, nodes: readonly NodeUpdate[]): NodeUpdate {
  const rank = (order: readonly string[], names: readonly string[]): number => {
    const at = order.findIndex((one) => names.some((name) => foldName(name) === foldName(one)));
    return at < 0 ? order.length : at;
  };
  const byName = ({ id, name }: NodeUpdate): number => rank(listOption(run, "NodeOrder"), [name, String(id)]);
  const bySite = ({ id }: NodeUpdate): number =>
    rank(
      listOption(run, "SiteAwareUpdatingOrder"),
      domainsOf(state, id).map(({ name }) => name),
    );
  const roles = ({ id }: NodeUpdate): number => state.groupIdsOwnedBy(id).length;
  return nodes
    .filter(({ phase }) => phase === "Waiting")
    .sort((a, b) => byName(a) - byName(b) || bySite(a) - bySite(b) || roles(a) - roles(b) || a.id - b.id)[0]!;
}

/** A run has succeeded only if every node is known to be up to date. */
function outcomeOf(run: UpdateRun, nodes: readonly NodeUpdate[]): { status: OperationOutcome; result: string } {
  const those = (phase: UpdatePhase, text: string): string[] => {
    const names = nodes.filter((node) => node.phase === phase).map(({ name }) => name);
    if (names.length === 0) return [];
    return [`${text}: ${names.length > NAMED_MAX ? `${names.length} nodes` : names.join(", ")}.`];
  };
  const open = [...those("Failed", "Failed"), ...those("Skipped", run.isPreview ? "Not scanned" : "Not updated")];
  const isClean = open.length === 0 && run.stop?.cause !== "failure";
  const result = [
    ...(isClean || run.stop === null ? [] : [run.stop.why]),
    ...those("Succeeded", "Updated"),
    ...those("Scanned", "To be updated"),
    ...those("UpToDate", "Up to date"),
    ...open,
  ].join(" ");
  return { status: isClean ? "succeeded" : run.stop?.cause === "cancelled" ? "cancelled" : "failed", result };
}
