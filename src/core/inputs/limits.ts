import type { NodeId } from "../../model/identifiers.ts";
import type { ExceededLimit } from "../../model/inputs.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { limitsKey } from "../../model/properties/program-limits.ts";
import type { Condition } from "../../model/status/conditions.ts";
import { writeDuration } from "../../model/text/durations.ts";
import { muster } from "../../model/text/quote.ts";
import { writeSize } from "../../model/text/sizes.ts";
import type { StepContext } from "../context/context.ts";
import { duration, wholeRole } from "../context/text.ts";
import type { ResourceRow } from "../state/records.ts";
import { findType } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";

/** Reports slow resources and exceeded limits, with the command that raises the limit. */

/** The resource runs but is not ready: `why` shows what it waits for. */
export function startTakesTime(context: StepContext, row: ResourceRow, where: string, waits: string): void {
  const text = `It is being brought online on ${where} and is not ready yet: ${waits}.`;
  if (row.reason.text !== text)
    context.setResource(row.id, { waitsFor: "program", reason: context.reason("starting", text) });
}

/** A program that is killed may need a recovery, or lose data: that is worth a warning. */
export function wasKilled(context: StepContext, resource: ResourceRecord, node: NodeId, limit: ExceededLimit): void {
  const allowed = limitOf(context.state, resource, limit);
  const where = context.nodeName(node);
  const how = isTime(limit)
    ? `did not stop within ${limit} (${duration(allowed)}) on ${where} and was killed`
    : `was killed on ${where} because it reached ${limit} (${asText(allowed, limit)})`;
  context.event("ResourceKilled", {
    node,
    group: context.state.tables.groups.get(resource.group)?.name ?? null,
    resource: resource.name,
    text: `Resource '${resource.name}' ${how}.`,
    next: raise(context.state, resource, limit),
    cause: context.group(resource.group).cause,
  });
}

/**
 * Logs that the resource's type could not stop it, so that its processes got SIGTERM, and SIGKILL if they did not exit.
 */
export function stopFailed(context: StepContext, resource: ResourceRecord, node: NodeId, problem: string): void {
  const group = context.state.tables.groups.get(resource.group)?.name ?? "";
  const where = context.nodeName(node);
  context.event("StopFailed", {
    node,
    group,
    resource: resource.name,
    text: `The orderly stop of '${resource.name}' failed on ${where}, so it was stopped by signals: ${problem}.`,
    next: muster`role log ${group}`,
    cause: context.group(resource.group).cause,
  });
}

/** Keeps the limit that made a resource fail, so that `why` still names it after a restart or a failover. */
export function failedAtLimit(
  context: StepContext,
  { id, name, privateProperties }: ResourceRecord,
  node: NodeId,
  limit: Condition,
): void {
  const text = `'${name}' failed on ${context.nodeName(node)} after ${limit.text}.`;
  const limits = limitsKey({ ...privateProperties, ...context.state.tables.resourceRuntime.get(id)?.startedWith });
  context.setResource(id, { limitFailure: { text, limits, command: limit.command ?? null, atMs: context.now } });
}

/** The command that allows twice as much. */
export function raise(state: ClusterState, resource: ResourceRecord, limit: ExceededLimit): string {
  const doubled = asText(2 * limitOf(state, resource, limit), limit);
  return muster`resource set ${wholeRole(resource.name)} ${limit}=${doubled}`;
}

function isTime(limit: ExceededLimit): boolean {
  return limit === "PendingTimeout" || limit === "StopTimeout";
}

/** As it is written on the command line. */
function asText(value: number, limit: ExceededLimit): string {
  if (limit === "MemoryMax") return writeSize(value);
  return isTime(limit) ? writeDuration(value) : String(value);
}

function limitOf(
  state: ClusterState,
  { type, properties, privateProperties }: ResourceRecord,
  limit: ExceededLimit,
): number {
  if (limit === "PendingTimeout") return numberPropertyOf(resourceProperties, properties, limit);
  const definition = findType(state, type).privateProperties.find((property) => property.name === limit);
  return Number(privateProperties[limit] ?? definition?.default ?? 0);
}
