import { CHECKPOINT_VERSIONS, CHECKPOINTS_BYTES_MAX } from "../../model/checkpoints.ts";
import type { CheckpointRecord, SavedFiles } from "../../model/checkpoints.ts";
import type { ResourceId } from "../../model/identifiers.ts";
import type { ClusterState } from "./state.ts";

/** The versions of the files that follow a resource: which are kept, and which one a rollback means. */

export function versionOf(files: SavedFiles): number {
  return files.version ?? 1;
}

/** Current and earlier versions, newest first. */
export function versionsOf(record: CheckpointRecord | null | undefined): readonly SavedFiles[] {
  return record?.saved === undefined || record.saved === null ? [] : [record.saved, ...(record.earlier ?? [])];
}

/** Makes `files` the current version. Contents that were saved before are listed once, and keep their mark. */
export function withNewVersion(
  state: ClusterState,
  resource: ResourceId,
  files: SavedFiles,
): Pick<CheckpointRecord, "saved" | "earlier"> {
  const all = versionsOf(state.tables.checkpoints.get(resource));
  const [current, ...before] = all;
  if (current?.digest === files.digest) return { saved: { ...current, ...files }, earlier: before };
  const hasWorked = all.some((one) => one.digest === files.digest && one.hasWorked === true);
  const others = all.filter(({ digest }) => digest !== files.digest);
  const worked = others.filter((one) => one.hasWorked === true).slice(0, CHECKPOINT_VERSIONS.worked);
  const newest = others.slice(0, CHECKPOINT_VERSIONS.newest);
  // If the cluster's space for earlier versions runs out, those that worked are kept first.
  let freeBytes = CHECKPOINTS_BYTES_MAX - earlierBytesOfOthers(state, resource);
  const kept = [...new Set([...worked, ...newest])].filter(({ bytes }) => {
    if (bytes > freeBytes) return false;
    freeBytes -= bytes;
    return true;
  });
  return {
    saved: { ...files, version: current === undefined ? 1 : versionOf(current) + 1, ...(hasWorked && { hasWorked }) },
    earlier: others.filter((one) => kept.includes(one)),
  };
}

function earlierBytesOfOthers({ tables: { checkpoints } }: ClusterState, resource: ResourceId): number {
  return checkpoints
    .keys()
    .flatMap((id) => (id === resource ? [] : (checkpoints.get(id)!.earlier ?? [])))
    .reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Where a rollback goes by default: the newest earlier version that has worked, or else the previous one. */
export function rollbackTarget({ earlier = [] }: CheckpointRecord): SavedFiles | undefined {
  return earlier.find(({ hasWorked }) => hasWorked === true) ?? earlier[0];
}
