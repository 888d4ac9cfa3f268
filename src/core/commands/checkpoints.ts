import {
  CHECKPOINT_KEPT_MAX,
  CHECKPOINT_PATHS_MAX,
  CHECKPOINTS_BYTES_MAX,
  overlap,
  pathProblem,
} from "../../model/checkpoints.ts";
import type { CheckpointRecord, SavedFiles } from "../../model/checkpoints.ts";
import { MusterError, invalid } from "../../model/errors.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { muster, sh } from "../../model/text/quote.ts";
import { writeSize } from "../../model/text/sizes.ts";
import { rollbackTarget, versionOf, versionsOf, withNewVersion } from "../state/checkpoint-versions.ts";
import { TEXT_LENGTH_MAX } from "../state/limits.ts";
import { findNode, findResource, groupOf, requireBag, requireText } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { whyCopyForbidsStop } from "../state/unmanaged-copies.ts";
import { logChanged } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { runningHandlers } from "./running.ts";

/** Configures checkpointed files and records their state (Windows: checkpoints). */

export const checkpointHandlers = {
  "checkpoint.record": recordCheckpoint,
  "resource.rollback": rollBack,
} satisfies Partial<Handlers>;

/**
 * The resource with its checkpoint paths.
 *
 * @param value absent = as before @throws MusterError naming the invalid path
 */
export function withCheckpoints(state: ClusterState, resource: ResourceRecord, value: unknown): ResourceRecord {
  if (value === undefined) return resource;
  const field = "checkpoints";
  if (!Array.isArray(value) || value.length > CHECKPOINT_PATHS_MAX)
    throw invalid(field, `a list of at most ${CHECKPOINT_PATHS_MAX} paths is required`);
  const paths = value.map((path) => requireText(path, field).replace(/(?<=.)\/$/, ""));
  for (const [position, path] of paths.entries()) {
    const problem = pathProblem(path);
    if (problem !== null) throw invalid(field, problem);
    const twice = paths.find((other, at) => at < position && overlap(path, other));
    if (twice !== undefined) throw invalid(field, `${path} and ${twice} overlap: one is enough`);
  }
  refuseShared(state, resource, paths);
  const { checkpoints: _before, ...rest } = resource;
  return paths.length === 0 ? rest : { ...rest, checkpoints: paths };
}

/** Two overlapping paths would each restore their own files and destroy the other's. */
function refuseShared({ tables: { resources } }: ClusterState, own: ResourceRecord, paths: readonly string[]): void {
  if (paths.length === 0) return;
  for (const id of resources.keys()) {
    const other = resources.get(id)!;
    const taken =
      id === own.id ? undefined : other.checkpoints?.find((path) => paths.some((one) => overlap(one, path)));
    if (taken !== undefined) throw invalid("checkpoints", `${taken} follows '${other.name}' already`);
  }
}

/** Removes the records of a resource that is deleted or no longer has checkpoints. */
export function forgetCheckpoints({ tables: { resources, checkpoints } }: ClusterState): void {
  for (const id of resources.former.keys()) if (resources.get(id)?.checkpoints === undefined) checkpoints.remove(id);
}

/**
 * Records a node's report about the files. The role's owner cannot be checked here, because it is not durable. But each
 * owner has a higher generation and records it before it reads the files, so later reports of a former owner are
 * rejected.
 */
function recordCheckpoint({ state, stamp }: Configuring, command: CommandOf<"checkpoint.record">): Reaction {
  const resource = findResource(state, command.resource);
  const node = findNode(state, String(command.node), "node").id;
  const { generation } = command;
  if (!Number.isSafeInteger(generation) || generation < 0) throw invalid("generation", "a whole number is required");
  if (resource.checkpoints === undefined) throw invalid("resource", `'${resource.name}' has no checkpointed files`);
  const before = state.tables.checkpoints.get(resource.id) ?? null;
  if (before !== null && isOutdated(before, command))
    throw new MusterError("MUSTER_CHECKPOINT_OUTDATED", { resource: resource.name });
  const saved = command.saved === undefined ? null : checkSaved(command.saved, node, stamp.wallTimeMs);
  const kept = command.restored === undefined ? null : checkKept(command.restored);
  const problem = command.problem === undefined ? null : requireText(command.problem, "problem");
  if (saved !== null) refuseTooMuch(state, resource, saved);
  const [current = null, ...earlier] = versionsOf(before).map((one): SavedFiles =>
    one.digest === command.worked ? { ...one, hasWorked: true } : one,
  );
  const after: CheckpointRecord = {
    generation,
    holder: command.isSeed === true ? null : saved === null && kept === null ? (before?.holder ?? null) : node,
    ...(saved === null ? { saved: current, earlier } : withNewVersion(state, resource.id, saved)),
    problem: saved === null ? (problem?.slice(0, TEXT_LENGTH_MAX) ?? before?.problem ?? null) : null,
    ...(before?.isRolledBack === true && kept === null ? { isRolledBack: true } : {}),
  };
  state.tables.checkpoints.put(resource.id, after);
  return (context) => {
    const of = { node, group: groupOf(state, resource).name, resource: resource.name };
    const where = context.nodeName(node);
    if (kept !== null)
      context.event("CheckpointRestored", { ...of, text: `The files of '${resource.name}' are on ${where} now.` });
    if (kept !== null && kept.length > 0)
      context.event("CheckpointKept", {
        ...of,
        text:
          `On ${where}, files of '${resource.name}' had been changed while it ran elsewhere. ` +
          `They were kept beside the newer ones: ${kept.join(", ")}.`,
        next: sh`ls -l ${kept[0]!}`,
      });
    if (after.problem !== null && after.problem !== before?.problem)
      context.event("CheckpointNotSaved", {
        ...of,
        text: `The files of '${resource.name}' are not saved: ${after.problem}`,
        next: muster`resource show ${resource.name}`,
      });
    return null;
  };
}

/** After a rollback, what the resource writes while it stops must not become the newest version again. */
function isOutdated(before: CheckpointRecord, command: CommandOf<"checkpoint.record">): boolean {
  if (before.generation > command.generation) return true;
  if (before.isRolledBack !== true) return false;
  const { saved, restored } = command;
  return saved !== undefined || (restored !== undefined && restored?.digest !== before.saved?.digest);
}

/** Makes an earlier version the current one, and restarts the resource, which puts the files in place. */
function rollBack(configuring: Configuring, command: CommandOf<"resource.rollback">): Reaction {
  const { state, stamp } = configuring;
  const resource = findResource(state, command.resource);
  const record = state.tables.checkpoints.get(resource.id);
  const earlier = record?.earlier ?? [];
  if (record === undefined || earlier.length === 0)
    throw invalid("resource", `'${resource.name}' has no earlier version of its checkpointed files`);
  const target =
    command.version === undefined ? rollbackTarget(record) : earlier.find((one) => versionOf(one) === command.version);
  if (target === undefined) throw invalid("version", `the earlier versions are ${earlier.map(versionOf).join(", ")}`);
  const files = withNewVersion(state, resource.id, { ...target, atWallMs: stamp.wallTimeMs });
  state.tables.checkpoints.put(resource.id, { ...record, ...files, holder: null, problem: null, isRolledBack: true });
  const restart = runningHandlers["resource.restart"](configuring, { verb: "resource.restart", resource: resource.id });
  const note =
    `The files of '${resource.name}' are rolled back to version ${versionOf(target)}, as version ` +
    `${versionOf(files.saved!)}. The replaced files remain as version ${versionOf(record.saved!)}.`;
  return (context) => {
    const group = groupOf(state, resource);
    logChanged(context, group.name, note, resource.name);
    const copy = whyCopyForbidsStop(state, group);
    if (copy !== null) return `${note} They take effect at its next start, not now: ${copy}.`;
    restart(context);
    return note;
  };
}

function checkSaved(value: unknown, node: NodeId, atWallMs: number): SavedFiles {
  const { digest, files, bytes } = requireBag(value, "saved") as Readonly<Record<string, unknown>>;
  const isCount = (one: unknown): one is number => Number.isSafeInteger(one) && (one as number) >= 0;
  if (typeof digest !== "string" || !/^[0-9a-f]{64}$/.test(digest) || !isCount(files) || !isCount(bytes))
    throw invalid("saved", "a digest and the numbers of files and bytes are required");
  return { digest, node, atWallMs, files, bytes };
}

function checkKept(value: unknown): readonly string[] {
  const { kept } = requireBag(value, "restored") as Readonly<Record<string, unknown>>;
  if (!Array.isArray(kept) || kept.length > CHECKPOINT_KEPT_MAX || kept.some((name) => typeof name !== "string"))
    throw invalid("restored", `a list of at most ${CHECKPOINT_KEPT_MAX} kept files is required`);
  return kept as string[];
}

function refuseTooMuch({ tables: { checkpoints } }: ClusterState, { id }: ResourceRecord, { bytes }: SavedFiles): void {
  const others = checkpoints
    .keys()
    .reduce((sum, key) => sum + (key === id ? 0 : (checkpoints.get(key)?.saved?.bytes ?? 0)), 0);
  if (others + bytes > CHECKPOINTS_BYTES_MAX)
    throw new MusterError("MUSTER_LIMIT", {
      what: "The size of all checkpointed files",
      limit: writeSize(CHECKPOINTS_BYTES_MAX),
    });
}
