import type { HealthLine } from "../../model/health.ts";
import type { ResourceId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { limitsKey } from "../../model/properties/program-limits.ts";
import type { ReasonView } from "../../model/reasons.ts";
import { ResourceStatus } from "../../model/states.ts";
import { RISK_CONDITIONS } from "../../model/status/conditions.ts";
import type { ConditionView, WithConditions } from "../../model/status/conditions.ts";
import { diskOf, repairCommand } from "../../model/storage/disks.ts";
import { muster } from "../../model/text/quote.ts";
import { isInCeph } from "../../model/vms/spec.ts";
import { damageOf } from "../state/disks.ts";
import { originalId, roleOf } from "../state/instances.ts";
import { isStalled, lacksStorage } from "../state/stalled-storage.ts";
import type { ClusterState } from "../state/state.ts";
import { runningSpecOf } from "../state/vms.ts";
import { nowOf } from "./query-context.ts";

/** Lasting conditions as people see them. Every view takes them from here. Reads only. */

/** None on a node without a majority, whose knowledge is old. */
export function conditionsOf(state: ClusterState, id: ResourceId): ConditionView[] {
  const running = whileRunning(state, id);
  return state.sight === null && state.tables.memos.has(id) ? [...running, ...damageCondition(state, id)] : running;
}

/** The condition of a damaged file system. It lasts until the repair, whether or not the disk is online. */
function damageCondition(state: ClusterState, id: ResourceId): ConditionView[] {
  const resource = state.tables.resources.get(id)!;
  const damage = damageOf(state, resource);
  if (damage === null) return [];
  const { name } = resource;
  const sinceMs = state.tables.resourceRuntime.get(id)?.reason.sinceMs ?? nowOf(state);
  const text = `Disk '${name}' may fail at its next start: ${damage}.`;
  return [{ kind: "fileSystemDamaged", resource: name, text, command: repairCommand(name), sinceMs }];
}

function whileRunning(state: ClusterState, id: ResourceId): ConditionView[] {
  const row = state.tables.resourceRuntime.get(id);
  const stalled = isStalled(state, id);
  if (state.sight !== null || row === undefined || (row.conditions === undefined && !stalled)) return [];
  const resource = state.tables.resources.get(id)!;
  const present = (row.conditions ?? []).filter(({ kind }) => !RISK_CONDITIONS.includes(kind));
  const found = present.map((one): ConditionView => {
    // A clause may begin with a path or a name, which keeps its case.
    const text = `${one.text.replace(/^(?=(its?|the|an?) )./, (letter) => letter.toUpperCase())}.`;
    const restart = one.kind === "limitReached" ? restartForLimits(state, resource) : null;
    return { ...one, resource: resource.name, text, command: restart ?? one.command };
  });
  return stalled ? [...found, stallOf(state, resource, row.stalledSinceMs ?? row.reason.sinceMs)] : found;
}

/** The command that puts changed limits into effect; null = the resource runs with those that are set. */
export function restartForLimits(state: ClusterState, { id, name, privateProperties }: ResourceRecord): string | null {
  const running = { ...privateProperties, ...state.tables.resourceRuntime.get(id)?.startedWith };
  return limitsKey(running) === limitsKey(privateProperties) ? null : muster`resource restart ${name}`;
}

function stallOf(state: ClusterState, resource: ResourceRecord, sinceMs: number): ConditionView {
  const { nodes, groupRuntime } = state.tables;
  const images = runningSpecOf(state, resource)?.disks.flatMap((disk) => (isInCeph(disk) ? [disk.source] : []));
  const storage = diskOf(resource)?.id ?? images?.join(", ") ?? resource.type;
  const names = state
    .nodeIds()
    .filter((node) => node === groupRuntime.get(resource.group)?.owner || lacksStorage(state, resource, node))
    .map((node) => nodes.get(String(node))!.name);
  const text = `The storage of '${resource.name}' (${storage}) does not answer on ${names.join(", ")}.`;
  return {
    kind: "storageStalled",
    resource: resource.name,
    text: `${text} The role waits for it.`,
    command: "muster node check",
    sinceMs,
  };
}

/** A view with the conditions of these resources. They replace a reason that only repeats the state. */
export function withConditions<View extends WithConditions & { readonly reason: ReasonView }>(
  state: ClusterState,
  view: View,
  resources: readonly ResourceId[],
): View {
  const conditions = resources.flatMap((id) => conditionsOf(state, id));
  const [first] = conditions;
  if (first === undefined) return view;
  const { reason } = view;
  const texts = new Set(conditions.map(({ text }) => text));
  const isPlain = reason.rule === "online" && reason.command === null && !resources.some((id) => isUnwell(state, id));
  const since = isPlain && { sinceMs: first.sinceMs, forMs: Math.max(0, nowOf(state) - first.sinceMs) };
  const text = [...(isPlain ? [] : [reason.text]), ...texts].join(" ");
  return { ...view, conditions, reason: { ...reason, ...since, text, command: first.command } };
}

/** Whether a check of the resource, or something embedded in it, has failed. Its reason then describes the failure. */
function isUnwell(state: ClusterState, id: ResourceId): boolean {
  const bits = state.tables.resourceRuntime.get(id)?.status ?? 0;
  return (bits & (ResourceStatus.EmbeddedFailure | ResourceStatus.CheckFailed)) !== 0;
}

/** For `status`: one problem for each condition. */
export function conditionLines(state: ClusterState): HealthLine[] {
  const { resources, groups } = state.tables;
  return resources.keys().flatMap((id) =>
    conditionsOf(state, id).map(({ resource, text, command }) => {
      const role = groups.get(resources.get(id)!.group)!.name;
      return { text: `'${resource}' of role ${role}: ${text}`, command };
    }),
  );
}

/**
 * For `status`: one risk for each condition that is not a problem yet. The instances of a role share one line for the
 * same condition.
 */
export function conditionRisks({ tables: { resources, resourceRuntime, groups } }: ClusterState): HealthLine[] {
  const lines = resources.keys().flatMap((id) =>
    (resourceRuntime.get(id)?.conditions ?? [])
      .filter(({ kind }) => RISK_CONDITIONS.includes(kind))
      .map(({ text, command }) => {
        const { name, group } = resources.get(originalId(id))!;
        return { text: `'${name}' of role ${groups.get(roleOf(groups.get(group)!))!.name}: ${text}.`, command };
      }),
  );
  return [...new Map(lines.map((line) => [line.text, line])).values()];
}
