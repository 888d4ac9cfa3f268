import type { EffectId } from "../../model/identifiers.ts";
import { compareOrdinalIds } from "../../model/identifiers.ts";
import type { ReportInput } from "../../model/inputs.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { traitsOf } from "../../model/resource-types.ts";
import type { StepContext } from "../context/context.ts";
import { isCurrent } from "../context/context.ts";
import { endStray } from "../roles/copies.ts";
import { failResource } from "../roles/failure.ts";
import { copyReportedGone, endCopy } from "../roles/leftovers.ts";
import { orderPendingAgain } from "../roles/orders.ts";
import { endedWithPermit } from "../roles/permit-end.ts";
import { noteStatus, trimEnd } from "../roles/reported-status.ts";
import { isRunning } from "../state/group-state.ts";
import type { ResourceRow } from "../state/records.ts";
import { noteDiskOnline } from "../storage/claims.ts";
import { failedAtLimit, raise, startTakesTime, stopFailed, wasKilled } from "./limits.ts";
import { noteIncoming, noteSending } from "./migration.ts";
import { seenRunning } from "./released.ts";
import { noteProcessCopy } from "./unmanaged-copies.ts";

/**
 * Handles a monitor's report about a resource. Reports are level-triggered, so a repeated one changes nothing. The
 * answer to an older order is out of date.
 */
export function reactToReport(context: StepContext, input: ReportInput): void {
  if (!isCurrent(context, input.from)) return;
  const node = input.from.node;
  if (noteIncoming(context, node, input)) return;
  const gone = input.state === "offline" || input.state === "failed";
  const resource = context.state.tables.resources.get(input.resource);
  const group = resource === undefined ? undefined : context.group(resource.group);
  if (
    resource === undefined ||
    group === undefined ||
    group.owner !== node ||
    (group.generation !== input.generation && !(gone && answersOrder(context, input)))
  ) {
    if (gone) copyReportedGone(context, input.resource, node, input.effect);
    else endStray(context, input.resource, input.generation, node);
    return;
  }
  const row = context.resource(resource.id);
  if (gone && copyReportedGone(context, resource.id, node, input.effect) && !isRunning(row)) return;
  if (input.effect !== null && row.lastEffect !== null && compareOrdinalIds(input.effect, row.lastEffect) < 0) return;
  context.touched.add(resource.group);
  apply(context, input, resource, row);
  if (input.state === "online") seenRunning(context, resource);
  if (input.state === "online") noteDiskOnline(context, resource);
  if (input.status !== undefined)
    noteStatus(context, resource, input.status, { node, generation: input.generation, reason: input.reason });
  if (input.state === "online") noteSending(context, resource, input.status?.sending);
}

/**
 * A copy of an earlier generation that was stopped by the owner's order, or by a later one, reports its own generation.
 * Without this, a role that left a node and came back before anything was started there would be stopping forever.
 */
function answersOrder(context: StepContext, input: ReportInput): boolean {
  const row = context.state.tables.resourceRuntime.get(input.resource);
  return row !== undefined && row.pendingEffect !== null && answers(input.effect, row.pendingEffect);
}

function apply(context: StepContext, input: ReportInput, resource: ResourceRecord, row: ResourceRow): void {
  switch (input.state) {
    case "online":
      return reportedOnline(context, input, resource, row);
    case "offline":
      return reportedOffline(context, input, resource, row);
    case "failed":
      return reportedFailed(context, input, resource, row);
    default:
      // Progress: only the process may be news, and what a start waits for.
      if (input.processId !== null && row.processId !== input.processId && isRunning(row))
        context.setResource(row.id, { processId: input.processId });
      if (input.waits !== undefined && row.state === "OnlinePending" && input.effect === row.pendingEffect)
        startTakesTime(context, row, context.nodeName(input.from.node), trimEnd(input.waits));
  }
}

function reportedOnline(context: StepContext, input: ReportInput, resource: ResourceRecord, row: ResourceRow): void {
  if (row.state === "Online") {
    if (row.processId !== input.processId) context.setResource(row.id, { processId: input.processId });
    return;
  }
  // The resource is stopping, and its stop will be reported. Only the answer to a start order counts as a start.
  if (row.state === "OfflinePending" || (row.pendingEffect !== null && input.effect !== row.pendingEffect)) return;
  const group = context.group(resource.group);
  const where = context.nodeName(input.from.node);
  if (group.savedOn != null && traitsOf(resource.type).savesMemory) context.setGroup(resource.group, { savedOn: null });
  context.setResource(row.id, {
    state: "Online",
    pendingEffect: null,
    lastEffect: input.effect ?? row.lastEffect,
    processId: input.processId,
    restartAtMs: null,
    waitsFor: null,
    ...(row.hasFailedStart === true ? { hasFailedStart: false } : {}),
    reason: context.reason("online", `It is online on ${where}.`),
  });
  context.event("ResourceOnline", {
    node: input.from.node,
    group: context.state.tables.groups.get(resource.group)?.name ?? null,
    resource: resource.name,
    text: `Resource '${resource.name}' is online on ${where}.`,
    cause: group.cause,
  });
}

/**
 * While an order is under way, only its own answer proves that nothing runs: any other report may be from before it.
 * Then the stop is confirmed before the resource may start anywhere.
 */
function reportedFailed(context: StepContext, input: ReportInput, resource: ResourceRecord, row: ResourceRow): void {
  if (!isRunning(row)) return;
  const unproven = row.pendingEffect !== null && !answers(input.effect, row.pendingEffect);
  if (unproven && row.state === "OfflinePending") {
    orderPendingAgain(context, resource, input.from.node);
    return;
  }
  if (unproven) {
    const group = context.state.tables.groups.get(resource.group);
    const effect = endCopy(
      context,
      { resource, group: resource.group, groupName: group?.name ?? "", generation: input.generation },
      input.from.node,
      "It failed while it was being brought online.",
    );
    context.setResource(row.id, { lastEffect: effect });
  }
  if (row.state === "OnlinePending") context.setResource(row.id, { hasFailedStart: true });
  if (input.copy !== undefined) noteProcessCopy(context, input.from.node, row.id, input.copy);
  const limit = input.status?.conditions?.find(({ kind }) => kind === "limitReached");
  if (limit !== undefined) failedAtLimit(context, resource, input.from.node, limit);
  const next = input.exceeded === undefined ? (limit?.command ?? null) : raise(context.state, resource, input.exceeded);
  failResource(context, row.id, input.reason === "" ? "no reason was given" : trimEnd(input.reason), next);
}

function reportedOffline(context: StepContext, input: ReportInput, resource: ResourceRecord, row: ResourceRow): void {
  const mayBeOnline = row.state === "Online" || row.state === "StateUnknown";
  if (mayBeOnline || (row.state === "OnlinePending" && input.effect !== null)) {
    if (input.permitEnded === true) endedWithPermit(context, resource);
    else failResource(context, row.id, input.reason === "" ? "it went offline by itself" : trimEnd(input.reason));
    return;
  }
  if (row.state !== "OfflinePending") return;
  if (row.pendingEffect !== null && !answers(input.effect, row.pendingEffect)) {
    orderPendingAgain(context, resource, input.from.node);
    return;
  }
  const where = context.nodeName(input.from.node);
  if (input.exceeded !== undefined) wasKilled(context, resource, input.from.node, input.exceeded);
  if (input.isSaved === true && context.group(resource.group).movingTo !== null)
    context.setGroup(resource.group, { savedOn: input.from.node, returnTo: input.from.node });
  if (input.stopProblem !== undefined) stopFailed(context, resource, input.from.node, trimEnd(input.stopProblem));
  context.setResource(row.id, {
    state: "Offline",
    status: 0,
    pendingEffect: null,
    processId: null,
    reason: context.reason(
      "offline",
      row.reason.rule === "provider failed"
        ? "It was stopped because a resource it depends on failed."
        : "It was taken offline.",
    ),
  });
  context.event("ResourceOffline", {
    node: input.from.node,
    group: context.state.tables.groups.get(resource.group)?.name ?? null,
    resource: resource.name,
    text: `Resource '${resource.name}' is offline on ${where}.`,
    cause: context.group(resource.group).cause,
  });
}

/** The orders of a resource run in sequence, so the outcome of a later one is equally good proof. */
function answers(effect: EffectId | null, order: EffectId): boolean {
  return effect !== null && compareOrdinalIds(effect, order) >= 0;
}
