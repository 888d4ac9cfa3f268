import { numberPropertyOf, propertyOf } from "../../model/properties.ts";
import { updateProperties } from "../../model/properties/update.ts";
import type { UpdateOption } from "../../model/properties/update.ts";
import type { NodeUpdate, RestartKind, UpdateRun, UpdateSettings } from "../../model/updates/records.ts";
import { ONLY } from "./state.ts";
import type { ClusterState } from "./state.ts";

/** Queries about update runs. They read only durable tables. */

export function updateSettings(state: ClusterState): UpdateSettings {
  return state.tables.updateSettings.get(ONLY) ?? { properties: {}, dueUntilWallMs: 0 };
}

/** Oldest first. */
export function updateRuns({ tables }: ClusterState): UpdateRun[] {
  const runs = tables.updateRuns.keys().map((key) => tables.updateRuns.get(key)!);
  return runs.sort((left, right) => left.id - right.id);
}

/** The run or preview that is in progress. There is at most one. */
export function runningUpdate(state: ClusterState): UpdateRun | null {
  const last = updateRuns(state).at(-1);
  return last !== undefined && state.tables.operations.get(String(last.id))?.status === "running" ? last : null;
}

export const nodeUpdateKey = (run: number, node: number): string => `${run}.${node}`;

export function nodesOfRun(state: ClusterState, run: UpdateRun): NodeUpdate[] {
  return run.nodes.map((node) => state.tables.nodeUpdates.get(nodeUpdateKey(run.id, node))!);
}

export function numberOption(run: UpdateRun, name: UpdateOption): number {
  return numberPropertyOf(updateProperties, run.options, name);
}

export function textOption(run: UpdateRun, name: UpdateOption): string {
  return String(propertyOf(updateProperties, run.options, name));
}

export function listOption(run: UpdateRun, name: UpdateOption): readonly string[] {
  return propertyOf(updateProperties, run.options, name) as readonly string[];
}

const REBOOT_NEVER = 0;
const REBOOT_ALWAYS = 2;

/** The restart that the node needs, by its last report; null = none. */
export function restartOf(run: UpdateRun, { restarts, restarted }: NodeUpdate): RestartKind | null {
  const reboot = numberOption(run, "Reboot");
  if (reboot === REBOOT_ALWAYS && restarted !== "reboot") return "reboot";
  if (reboot !== REBOOT_NEVER && restarts.reboot !== null) return "reboot";
  // After the drain, only roles that could not leave still run old code. They restart with the service.
  return restarts.service !== null || restarts.resources.length > 0 ? "service" : null;
}
