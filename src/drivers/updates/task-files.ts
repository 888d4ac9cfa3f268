import { readFileSync, readlinkSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import type { UpdateTask, UpdateTaskResult } from "../../model/updates/tasks.ts";
import { NO_RESTARTS, UPDATE_LIST_MAX, UPDATE_TEXT_MAX } from "../../model/updates/tasks.ts";

/** The service and the worker communicate through files only, so that each can outlast the other. */

/** The worker's input. */
export interface Order {
  readonly task: UpdateTask;
  readonly nodeName: string;
  readonly clusterId: string;
  /** For what must be remembered from one task to the next. */
  readonly directory: string;
  /** The mark of the service's process (marks.ts). */
  readonly service: string;
  readonly boot: string;
  /** Both on the monotonic clock. */
  readonly createdMs: number;
  readonly deadlineMs: number;
}

export interface TaskFiles {
  readonly directory: string;
  readonly order: string;
  /** A symbolic link to the mark of the worker: it is created once, and together with its content. */
  readonly claim: string;
  readonly log: string;
  readonly result: string;
}

/** The files in the directory of one task. */
export function taskFiles(directory: string): TaskFiles {
  return {
    directory,
    order: join(directory, "task.json"),
    claim: join(directory, "worker"),
    log: join(directory, "output.log"),
    result: join(directory, "result.json"),
  };
}

/** @returns false if another process has claimed the task */
export function claimTask(files: TaskFiles, mark: string): boolean {
  try {
    symlinkSync(mark, files.claim);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EEXIST") return false;
    throw error;
  }
}

/** The mark of the process that has claimed the task; null = none has. */
export function claimant(files: TaskFiles): string | null {
  try {
    return readlinkSync(files.claim);
  } catch {
    return null;
  }
}

/** Reads a file that was written with `writeWhole`; null = it does not exist. */
export function readJson<T>(path: string): T | null {
  try {
    return JSON.parse(readFileSync(path, "utf8")) as T;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw error;
  }
}

/** The result of a task that did nothing. */
export function failure(error: string): UpdateTaskResult {
  return bounded({ error, updates: [], count: 0, restarts: NO_RESTARTS, warnings: [] });
}

/** Cuts a result to what the replicated log accepts. */
export function bounded(result: UpdateTaskResult): UpdateTaskResult {
  const { error, updates, count, restarts, warnings, cephDaemons, withoutNoout } = result;
  const list = (texts: readonly string[]): string[] => [...new Set(texts)].slice(0, UPDATE_LIST_MAX).map(cut);
  const optional = (text: string | null): string | null => (text === null ? null : cut(text));
  return {
    error: optional(error),
    updates: updates
      .slice(0, UPDATE_LIST_MAX)
      .map(({ name, from, to }) => ({ name: cut(name), from: optional(from), to: cut(to) })),
    count,
    restarts: {
      reboot: optional(restarts.reboot),
      service: optional(restarts.service),
      units: list(restarts.units),
      resources: list(restarts.resources),
    },
    warnings: list(warnings),
    ...(cephDaemons && { cephDaemons: list(cephDaemons) }),
    ...(withoutNoout && { withoutNoout: list(withoutNoout) }),
  };
}

/** Cuts the middle, because the helpful command is at the end of a message. */
function cut(text: string): string {
  const half = UPDATE_TEXT_MAX / 2 - 3;
  return text.length <= UPDATE_TEXT_MAX ? text : `${text.slice(0, half)} ... ${text.slice(-half)}`;
}
