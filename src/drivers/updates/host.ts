import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readSync,
  readdirSync,
  rmSync,
  statSync,
} from "node:fs";
import { join, resolve } from "node:path";
import type { UpdateTask, UpdateTaskResult } from "../../model/updates/tasks.ts";
import { UPDATE_TEXT_MAX } from "../../model/updates/tasks.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import { bootMark, markedProcess, processMark } from "../../platform/marks.ts";
import { writeWhole } from "../../platform/whole-file.ts";
import type { UpdatedHost } from "./contract.ts";
import { requestRestart, startWorker, whyNoRestart } from "./launch.ts";
import { killTree } from "./shell.ts";
import type { Order, TaskFiles } from "./task-files.ts";
import { bounded, claimTask, claimant, failure, readJson, taskFiles } from "./task-files.ts";

export interface UpdatedHostOptions {
  /** Used by nothing else. It is created with the first task. */
  readonly directory: string;
  readonly nodeName: string;
  readonly clusterId: string;
  readonly log: (line: string) => void;
}

/** How many tasks keep their files. */
export const TASKS_KEPT = 20;
const POLL_MS = 100;
/** How long a worker may take to start, and to report after its time limit. */
const GRACE_MS = 60_000;
const TAIL_BYTES = 4_096;
/** Every installation of Muster's package replaces these. */
const OWN_FILES = ["/usr/bin/muster", "/var/lib/dpkg/info/muster.list"];

/** The service runs from a copy of its files, so a new package does not show in what it has mapped. */
const packageAtStart = packageStamp();

/** The machine that this process runs on. */
export function createUpdatedHost(options: UpdatedHostOptions): UpdatedHost {
  const tasks = new Tasks(options);
  return {
    async run(task, signal) {
      try {
        return await withServiceState(task, await tasks.run(task, signal));
      } catch (error) {
        if (signal.aborted) return failure("The service stopped waiting for the task.");
        return failure(`The task could not be carried out: ${(error as Error).message}`);
      }
    },
    cancel: () => tasks.cancel(),
    activity: () => tasks.activity(),
    startMark: (kind) => (kind === "reboot" ? bootMark() : processMark(process.pid)!),
    restart: requestRestart,
  };
}

class Tasks {
  readonly #options: UpdatedHostOptions;
  readonly #directory: string;

  constructor(options: UpdatedHostOptions) {
    this.#options = { ...options, directory: resolve(options.directory) };
    this.#directory = resolve(options.directory, "tasks");
  }

  async run(task: UpdateTask, signal: AbortSignal): Promise<UpdateTaskResult> {
    if (!/^[A-Za-z0-9][A-Za-z0-9.-]{0,199}$/.test(task.id)) return failure(`'${task.id}' is not a valid task id.`);
    const files = taskFiles(join(this.#directory, task.id));
    const deadlineMs = monotonicMs() + task.limitMs;
    while (!existsSync(files.order)) {
      signal.throwIfAborted();
      this.cancel();
      const other = this.#unfinished();
      if (other === undefined) this.#create(files, task, deadlineMs);
      else if (monotonicMs() < deadlineMs) await sleepMs(POLL_MS, signal);
      else return failure(`An earlier update task is still running. See ${other.log}.`);
    }
    if (claimant(files) === null && this.#settle(files) === null) await this.#start(files);
    for (;;) {
      const result = this.#settle(files);
      if (result !== null) return result;
      signal.throwIfAborted();
      await sleepMs(POLL_MS, signal);
    }
  }

  cancel(): void {
    const files = this.#unfinished();
    // Killing an installation would leave the package database broken.
    if (files === undefined || readJson<Order>(files.order)!.task.kind === "install") return;
    const worker = claimTask(files, "none") ? null : markedProcess(claimant(files) ?? "");
    if (worker !== null) killTree(worker);
    this.#fail(files, "The task was cancelled.");
  }

  activity(): string | null {
    try {
      const files = this.#all().find((one) => !existsSync(one.result) && markedProcess(claimant(one) ?? "") !== null);
      return files === undefined ? null : lastLine(files.log);
    } catch {
      return null;
    }
  }

  #create(files: TaskFiles, task: UpdateTask, deadlineMs: number): void {
    const { directory, nodeName, clusterId, log } = this.#options;
    const newestFirst = this.#all().sort((a, b) => statSync(b.directory).mtimeMs - statSync(a.directory).mtimeMs);
    for (const old of newestFirst.slice(TASKS_KEPT - 1)) rmSync(old.directory, { recursive: true, force: true });
    mkdirSync(files.directory, { recursive: true, mode: 0o700 });
    const service = processMark(process.pid)!;
    const order: Order = {
      task,
      nodeName,
      clusterId,
      directory,
      service,
      boot: bootMark(),
      createdMs: monotonicMs(),
      deadlineMs,
    };
    writeWhole(files.order, JSON.stringify(order));
    log(`Update task ${task.id} (${task.kind}) starts. Its output is in ${files.log}.`);
  }

  async #start(files: TaskFiles): Promise<void> {
    try {
      await startWorker(files);
    } catch (error) {
      if (claimTask(files, "none")) this.#fail(files, `The task could not be started: ${(error as Error).message}`);
    }
  }

  /** The result of a task; null = it is starting or running. Fails a task whose worker is lost or overdue. */
  #settle(files: TaskFiles): UpdateTaskResult | null {
    const mark = claimant(files);
    // In this order: a worker writes its result and then exits.
    const worker = markedProcess(mark ?? "");
    const result = readJson<UpdateTaskResult>(files.result);
    if (result !== null) return result;
    const { boot, deadlineMs, createdMs } = readJson<Order>(files.order)!;
    if (boot !== bootMark()) return this.#fail(files, "A reboot or a power loss interrupted the task.");
    if (mark === null) {
      const isLate = monotonicMs() > createdMs + GRACE_MS;
      return isLate && claimTask(files, "none") ? this.#fail(files, "The process of the task did not start.") : null;
    }
    if (worker === null) return this.#fail(files, "The process of the task exited without a result.");
    if (monotonicMs() < deadlineMs + GRACE_MS) return null;
    killTree(worker);
    return this.#fail(files, "The task was killed at its time limit.");
  }

  #fail(files: TaskFiles, error: string): UpdateTaskResult {
    const result = failure(`${error} See ${files.log}.`);
    writeWhole(files.result, JSON.stringify(result));
    return result;
  }

  #unfinished(): TaskFiles | undefined {
    return this.#all().find((files) => existsSync(files.order) && this.#settle(files) === null);
  }

  #all(): TaskFiles[] {
    const names = existsSync(this.#directory) ? readdirSync(this.#directory) : [];
    return names.map((name) => taskFiles(join(this.#directory, name)));
  }
}

/** Adds what only the service knows: whether it is older than its package, and whether it can restart. */
async function withServiceState(task: UpdateTask, result: UpdateTaskResult): Promise<UpdateTaskResult> {
  if (task.kind !== "scan" && task.kind !== "install") return result;
  const replaced =
    packageStamp() === packageAtStart ? null : "the package muster was updated after the service started";
  const restarts = { ...result.restarts, service: result.restarts.service ?? replaced };
  const kind = restarts.reboot !== null ? "reboot" : restarts.service !== null ? "service" : null;
  const obstacle = kind === null ? null : await whyNoRestart(kind).catch((error: Error) => error.message);
  return bounded({ ...result, restarts, warnings: [...(obstacle === null ? [] : [obstacle]), ...result.warnings] });
}

function packageStamp(): string {
  const stamps = OWN_FILES.map((path) => {
    try {
      const { ino, mtimeMs } = statSync(path);
      return `${ino}.${mtimeMs}`;
    } catch {
      return "absent";
    }
  });
  return stamps.join(" ");
}

function lastLine(path: string): string {
  const file = openSync(path, "r");
  try {
    const tail = Buffer.alloc(TAIL_BYTES);
    const length = readSync(file, tail, 0, TAIL_BYTES, Math.max(0, fstatSync(file).size - TAIL_BYTES));
    const lines = tail
      .toString("utf8", 0, length)
      .trim()
      .split(/[\r\n]/);
    return (lines.at(-1) ?? "").replaceAll(/\p{Cc}/gu, " ").slice(0, UPDATE_TEXT_MAX);
  } finally {
    closeSync(file);
  }
}
