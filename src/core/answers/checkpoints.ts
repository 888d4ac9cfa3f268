import type { CheckpointsView } from "../../model/checkpoints.ts";
import type { HealthLine } from "../../model/health.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { muster } from "../../model/text/quote.ts";
import { versionOf, versionsOf } from "../state/checkpoint-versions.ts";
import type { ClusterState } from "../state/state.ts";

/** Read-only views of checkpoints. */

export function describeCheckpoints(
  { tables }: ClusterState,
  { id, checkpoints }: ResourceRecord,
): CheckpointsView | null {
  if (checkpoints === undefined) return null;
  const record = tables.checkpoints.get(id);
  const [saved = null, ...earlier] = versionsOf(record).map((one) => ({
    version: versionOf(one),
    node: tables.nodes.get(String(one.node))?.name ?? `node ${one.node}`,
    atWallMs: one.atWallMs,
    files: one.files,
    bytes: one.bytes,
    hasWorked: one.hasWorked === true,
  }));
  return { paths: checkpoints, saved, earlier, problem: record?.problem ?? null };
}

/** The problem and its rollback command, if the resource has failed with files that never worked; otherwise null. */
export function changedFiles(state: ClusterState, resource: ResourceRecord): HealthLine | null {
  const { groupRuntime, nodes, resourceRuntime } = state.tables;
  if (resourceRuntime.get(resource.id)?.state !== "Failed") return null;
  const { saved = null, earlier = [] } = describeCheckpoints(state, resource) ?? {};
  const good = earlier.find(({ hasWorked }) => hasWorked);
  if (saved === null || saved.hasWorked || good === undefined) return null;
  const owner = nodes.get(String(groupRuntime.get(resource.group)?.owner))?.name ?? saved.node;
  return {
    text:
      `The files of '${resource.name}' were changed on ${saved.node} since it last worked. Fix them on ${owner}, ` +
      `which has the role now, or go back to version ${good.version}.`,
    command: muster`resource rollback ${resource.name}`,
  };
}

/** The same for all resources. */
export function failedWithNewFiles(state: ClusterState): HealthLine[] {
  const { checkpoints, resources } = state.tables;
  return checkpoints.keys().flatMap((id) => (resources.has(id) ? (changedFiles(state, resources.get(id)!) ?? []) : []));
}

/** For `why`. */
export function checkpointFact({ paths, saved, problem }: CheckpointsView): string {
  const what = `Checkpointed files: ${paths.join(", ")}.`;
  if (problem !== null) return `${what} The newest are not saved: ${problem}`;
  if (saved === null) return `${what} They are saved when it is online.`;
  return `${what} ${saved.node} saved them last.`;
}

/** A resource that runs, and would be without its newest files on another node. */
export function unsavedFiles({ tables: { checkpoints, resources } }: ClusterState): HealthLine[] {
  return checkpoints.keys().flatMap((id) => {
    const problem = checkpoints.get(id)?.problem ?? null;
    const name = resources.get(id)?.name;
    if (problem === null || name === undefined) return [];
    return [{ text: `The files of '${name}' are not saved: ${problem}`, command: muster`resource show ${name}` }];
  });
}
