import type { Generation, NodeId } from "../../model/identifiers.ts";
import type { ReportedStatus, ResourceWarning } from "../../model/inputs.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { traitsOf } from "../../model/resource-types.ts";
import { EmbeddedFailureAction, ResourceStatus } from "../../model/states.ts";
import type { Condition } from "../../model/status/conditions.ts";
import { diskOf } from "../../model/storage/disks.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { withReported } from "../context/status-bits.ts";
import { isFull } from "../state/disks.ts";
import { embeddedFailureAction } from "../state/embedded-failure.ts";
import { isRunning } from "../state/group-state.ts";
import { isOnHold } from "../state/on-hold.ts";
import { noteNetworkFiles } from "../storage/claims.ts";
import { failResource } from "./failure.ts";
import { endCopy } from "./leftovers.ts";
import { stopRefused } from "./migration.ts";
import { companionsOf } from "./moving.ts";
import { storageIsFull, storageWorksAgain } from "./repairs.ts";
import { noteReplica } from "./replicas.ts";

/**
 * The status that a type reports in addition to the state (Windows: resource states and flags, restart and failover
 * policy), by a report or, after a new view, by an inventory.
 */

export interface StatusSource {
  readonly node: NodeId;
  readonly generation: Generation;
  /** Why, for people; of interest when the application inside failed. */
  readonly reason: string;
}

/** Bits of a resource that is online and does not do its work. */
const UNHEALTHY = ResourceStatus.EmbeddedFailure | ResourceStatus.CheckFailed;

/** Only a running resource has a status. */
export function noteStatus(
  context: StepContext,
  resource: ResourceRecord,
  status: ReportedStatus,
  source: StatusSource,
): void {
  const { state, pendingEffect } = context.resource(resource.id);
  if (state === "OfflinePending" && status.refusedStop?.effect === pendingEffect)
    stopRefused(context, resource, trimEnd(status.refusedStop.reason));
  const row = context.resource(resource.id);
  if (!isRunning(row)) return;
  const { warning, checkFailed, memo } = status;
  // If the request is lost with the orderer, the inventory of the next view repeats it.
  if (memo !== undefined && memo !== context.state.tables.memos.get(resource.id)?.text)
    context.requests.push({ verb: "core.record", memos: [[resource.id, memo]] });
  if (status.networkFiles !== undefined) noteNetworkFiles(context, resource, status.networkFiles);
  if (status.wantsOffline === true && row.state === "Online") {
    context.requests.push({ verb: "group.offline", group: resource.group });
    if (status.offlineReason !== undefined) context.setGroup(resource.group, { ownStop: status.offlineReason });
  }
  if (warning !== undefined && (warning.source !== "check" || checkFailed === true))
    noteWarning(context, resource, warning, source.node);
  const conditions = status.conditions?.map((one) => ({ ...one, text: trimEnd(one.text) }));
  if (conditions !== undefined) noteConditions(context, resource, conditions, source.node);
  const { score, freezeProblem, saveProblem } = status;
  if (saveProblem !== undefined && saveProblem !== (row.saveProblem ?? "") && row.state === "Online")
    context.setResource(row.id, { saveProblem });
  if (row.state === "Online") noteGuest(context, resource, status);
  if (freezeProblem !== undefined && freezeProblem !== row.freezeProblem && row.state === "Online")
    context.setResource(row.id, { freezeProblem });
  if (score !== undefined && (score.value !== row.score?.value || score.reason !== row.score.reason))
    context.setResource(row.id, { score });
  if (status.replica !== undefined) noteReplica(context, resource, status.replica);
  const action = embeddedFailureAction(context.state, resource);
  const heeded = action === EmbeddedFailureAction.None ? { ...status, embeddedFailure: false } : status;
  const bits = withReported(row.status, heeded);
  if (bits === row.status) return;
  const failed = (bits & ~row.status & ResourceStatus.EmbeddedFailure) !== 0;
  if ((bits & ~row.status & ResourceStatus.StorageStalled) !== 0)
    context.setResource(row.id, { stalledSinceMs: context.now });
  const cleared = row.status & ~bits;
  if ((cleared & ResourceStatus.CheckFailed) !== 0) checkPassed(context, resource, source.node);
  const isOver = (cleared & UNHEALTHY) !== 0 && (bits & UNHEALTHY) === 0 && row.state === "Online";
  const reason = isOver
    ? { reason: context.reason("online", `It is online on ${context.nodeName(source.node)}.`) }
    : {};
  context.setResource(row.id, { status: bits, ...reason });
  if (isOver && diskOf(resource) !== null)
    storageWorksAgain(context, resource.group, `disk '${resource.name}' no longer has a problem`);
  context.touchWaiters(resource.group);
  // The role's companions cannot leave while it is locked, so check them again.
  const group = context.state.tables.groups.get(resource.group);
  if (group !== undefined) for (const { id } of companionsOf(context, group)) context.touched.add(id);
  const isHeld = group !== undefined && isOnHold(context.state, group);
  if (failed) embeddedFailure(context, resource, source, action === EmbeddedFailureAction.Recover && !isHeld);
}

function noteGuest(context: StepContext, { id, group }: ResourceRecord, status: ReportedStatus): void {
  const row = context.resource(id);
  const { guestAddresses, diskMove } = status;
  if (guestAddresses !== undefined && String(guestAddresses) !== String(row.guestAddresses ?? []))
    context.setResource(id, { guestAddresses });
  if (diskMove === undefined || JSON.stringify(diskMove) === JSON.stringify(row.diskMove)) return;
  context.setResource(id, { diskMove });
  context.touched.add(group);
}

function noteConditions(context: StepContext, resource: ResourceRecord, all: readonly Condition[], node: NodeId): void {
  const wasFull = isFull(context.state, resource);
  const wasStuck = context.resource(resource.id).conditions?.some(({ kind }) => kind === "stopStuck") === true;
  context.setConditions(resource.id, all);
  if (!wasFull && isFull(context.state, resource)) storageIsFull(context, resource.group);
  if (wasFull && !isFull(context.state, resource))
    storageWorksAgain(context, resource.group, `disk '${resource.name}' has space again`);
  const stuck = all.find(({ kind }) => kind === "stopStuck");
  if (stuck === undefined || wasStuck) return;
  const group = context.state.tables.groups.get(resource.group)?.name ?? "";
  const text = `Role '${group}' waits for '${resource.name}' on ${context.nodeName(node)}, but ${stuck.text}.`;
  context.event("StopStuck", { node, group, resource: resource.name, text, next: muster`why ${group}` });
}

function noteWarning(context: StepContext, resource: ResourceRecord, warning: ResourceWarning, node: NodeId): void {
  const row = context.resource(resource.id);
  if (warning.number <= (row.lastWarning ?? 0)) return;
  const group = context.state.tables.groups.get(resource.group)?.name ?? "";
  const where = context.nodeName(node);
  const why = trimEnd(warning.text);
  const isCheck = warning.source === "check";
  context.event(isCheck ? "HealthCheckFailed" : "ResourceWarning", {
    node,
    group,
    resource: resource.name,
    text: `Resource '${resource.name}' ${isCheck ? "failed a check " : ""}on ${where}: ${why}.`,
    next: muster`role log ${group}`,
  });
  context.setResource(row.id, { lastWarning: warning.number });
  if (isCheck && row.state === "Online")
    context.setResource(row.id, {
      reason: context.reason("online", `It runs on ${where}, but failed a check: ${why}.`),
    });
}

function checkPassed(context: StepContext, resource: ResourceRecord, node: NodeId): void {
  context.event("HealthCheckPassed", {
    node,
    group: context.state.tables.groups.get(resource.group)?.name ?? null,
    resource: resource.name,
    text: `Resource '${resource.name}' passes its health check on ${context.nodeName(node)} again.`,
  });
}

/** At the end of a hold: an application that failed inside its resource meanwhile is recovered now. */
export function recoverAfterHold(context: StepContext, group: GroupRecord): void {
  const { owner: node, generation } = context.group(group.id);
  if (node === null || isOnHold(context.state, group)) return;
  for (const resource of context.resourcesOf(group.id)) {
    const { state, status } = context.resource(resource.id);
    if (state !== "Online" || (status & ResourceStatus.EmbeddedFailure) === 0) continue;
    if (embeddedFailureAction(context.state, resource) === EmbeddedFailureAction.Recover)
      embeddedFailure(context, resource, { node, generation, reason: "it has not recovered during the hold" }, true);
  }
}

/**
 * The application inside failed although the resource runs (Windows: restart and failover policy): its monitor has
 * stopped nothing yet.
 */
function embeddedFailure(
  context: StepContext,
  resource: ResourceRecord,
  { node, generation, reason }: StatusSource,
  recover: boolean,
): void {
  const group = context.state.tables.groups.get(resource.group);
  const why = reason === "" ? "no reason was given" : trimEnd(reason);
  const isProblem = traitsOf(resource.type).reportsProblems === true;
  const text = isProblem
    ? `${diskOf(resource) === null ? "Resource" : "Disk"} '${resource.name}' has a problem: ${why}.`
    : `The application inside resource '${resource.name}' failed: ${why}.`;
  context.event("EmbeddedFailure", {
    node,
    group: group?.name ?? null,
    resource: resource.name,
    text,
    next: muster`why ${group?.name ?? ""}`,
  });
  if (context.resource(resource.id).state !== "Online") return;
  if (!recover) {
    const problem = isProblem ? why : `the application inside failed: ${why}`;
    const online = `It is online on ${context.nodeName(node)}, but ${problem}.`;
    return context.setResource(resource.id, { reason: context.reason("online", online) });
  }
  const effect = endCopy(
    context,
    { resource, group: resource.group, groupName: group?.name ?? "", generation },
    node,
    "The application inside failed.",
    "offline",
  );
  context.setResource(resource.id, { lastEffect: effect });
  failResource(context, resource.id, `the application inside failed: ${why}`);
}

/** Reasons become part of sentences: no full stop at their end. */
export function trimEnd(text: string): string {
  return text.trim().replace(/\.+$/, "");
}
