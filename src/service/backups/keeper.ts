import { randomBytes } from "node:crypto";
import { backupTasks, isLastNodeFor, nextBackupTask, viewOfAttempt } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { PROBLEM_LENGTH_MAX, RETRY_MS, taskKey } from "../../model/backups/records.ts";
import type { BackupTask } from "../../model/backups/records.ts";
import type { CommandOf } from "../../model/commands/index.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";
import { hasSpool } from "./spool.ts";
import type { TaskOptions, TaskResult } from "./tasks.ts";

/** The functions of this host that backups need. */
export interface BackupTools {
  /** Removes what a service that was killed has left. */
  removeLeftovers(): Promise<void>;
  /** Files are left, so they are removed even if the cluster no longer has a target. */
  readonly hasLeftovers?: boolean;
  run(task: BackupTask, stop: AbortSignal, onProgress: (readBytes: number) => void): Promise<TaskResult>;
  /** Eight random hexadecimal digits. */
  newId(): string;
}

/** The real tools. Their code is loaded only in a cluster that has backups. */
export function backupTools(options: TaskOptions): BackupTools {
  return {
    removeLeftovers: async () => (await import("./tasks.ts")).removeLeftovers(options),
    hasLeftovers: hasSpool(options),
    run: async (...args) => (await import("./tasks.ts")).runTask(options, ...args),
    newId: () => randomBytes(4).toString("hex"),
  };
}

export interface BackupKeeperOptions {
  readonly nodeName: string;
  readonly incarnation: number;
  readonly tools: BackupTools;
  readonly log: (line: string) => void;
}

type Report = CommandOf<"backup.finish">;

interface Run {
  readonly abort: AbortController;
  /** As `viewOfAttempt` had it at the start. */
  readonly view: string | null;
  readBytes: number;
  /** The outcome, which is sent until the claim is gone. */
  report: Report | null;
}

/** A move must not wait for a reader of the role's disk, so a running attempt is checked more often. */
const RUNNING_POLL_MS = 100;

/** This node's part of backups. It claims a task in the log, and works only while that claim stands. */
export class BackupKeeper implements Controller {
  readonly name = "backups";
  readonly runsOn = "member";
  readonly everyMs = 1_000;
  readonly #options: BackupKeeperOptions;
  /** By the id of the claim. */
  readonly #runs = new Map<string, Run>();
  #claimAtMs = 0;
  /** When the recent attempts of this node failed, on the monotonic clock, by the id of the claim. */
  readonly #failedAtMs = new Map<string, number>();
  #tidied: Promise<void> | null = null;

  constructor(options: BackupKeeperOptions) {
    this.#options = options;
  }

  wakesOn({ tables }: ClusterState): number {
    return tables.backupTasks.hash.low;
  }

  reconcile(pass: Pass): PassResult {
    const { nodeName: name, incarnation, tools, log } = this.#options;
    const { state } = pass;
    const isUnused = state.tables.backupTargets.size + state.tables.backupTasks.size + this.#runs.size === 0;
    if (isUnused && tools.hasLeftovers !== true) return {};
    this.#tidied ??= tools.removeLeftovers().catch((error: unknown) => log(`backups: ${String(error)}`));
    const own = backupTasks(state).filter(({ claim }) => claim?.node === name && claim.incarnation === incarnation);
    for (const [id, run] of this.#runs) {
      if (own.some(({ claim }) => claim!.id === id)) continue;
      run.abort.abort(new Error("it was cancelled"));
      if (run.report?.outcome === "failed") this.#failedAtMs.set(id, pass.nowMs);
      if (run.report !== null) this.#runs.delete(id);
    }
    // An attempt that was cancelled still removes its mounts, which the next one would use.
    const isFree = [...this.#runs.keys()].every((id) => own.some(({ claim }) => claim!.id === id));
    for (const task of own) this.#follow(pass, task, isFree);
    if (isFree && (this.#runs.size === 0 || pass.nowMs >= this.#claimAtMs)) this.#claimNext(pass);
    return this.#runs.size === 0 ? {} : { againInMs: RUNNING_POLL_MS };
  }

  /** The bytes that the running backups have read, by the keys of their tasks. */
  progress(state: ClusterState): Record<string, number> {
    const tasks = backupTasks(state);
    const running = tasks.filter(({ claim }) => this.#runs.has(claim?.id ?? ""));
    return Object.fromEntries(running.map(({ work, claim }) => [taskKey(work), this.#runs.get(claim!.id)!.readBytes]));
  }

  #claimNext({ state, isOrderer, nowMs, wallMs, send }: Pass): void {
    const { nodeName: node, incarnation, tools } = this.#options;
    for (const [id, atMs] of this.#failedAtMs) if (nowMs >= atMs + RETRY_MS.failed) this.#failedAtMs.delete(id);
    const isPausing = (task: BackupTask): boolean => this.#isPausing(task, nowMs);
    const next = nextBackupTask(state, { name: node, isOrderer, isPausing }, wallMs);
    if (next === null) this.#claimAtMs = nowMs + this.everyMs;
    else
      void send(
        { verb: "backup.begin", task: taskKey(next.work), id: tools.newId(), node, incarnation },
        { key: "begin" },
      );
  }

  /** The orderer's clock sets the time of a retry. A node whose clock is ahead must still pause after a failure. */
  #isPausing({ retry, failure }: BackupTask, nowMs: number): boolean {
    if (retry === undefined || failure === undefined) return false;
    return nowMs < (this.#failedAtMs.get(failure.id) ?? -Infinity) + retry.atWallMs - failure.atWallMs;
  }

  #follow({ state, send, start }: Pass, task: BackupTask, mayStart: boolean): void {
    const { id } = task.claim!;
    const view = viewOfAttempt(state, task.work, this.#options.nodeName);
    if (!this.#runs.has(id) && mayStart) start(id, (signal) => this.#carryOut(task, view, signal));
    const run = this.#runs.get(id);
    if (run === undefined) return;
    const why =
      task.work.kind === "test"
        ? "the roles of its node take precedence over a test"
        : "its role was moved, stopped or changed";
    if (view === null || view !== run.view) run.abort.abort(new Error(why));
    if (run.report === null) return;
    const last = isLastNodeFor(state, task, this.#options.nodeName) && { isLastNode: true };
    void send({ ...run.report, ...last }, { key: id });
  }

  async #carryOut(task: BackupTask, view: string | null, stop: AbortSignal): Promise<void> {
    const { tools, log } = this.#options;
    const run: Run = { abort: new AbortController(), view, readBytes: 0, report: null };
    const key = taskKey(task.work);
    const { id } = task.claim!;
    const finish = ({ problem, ...result }: TaskResult): void => {
      if (problem !== undefined) log(`${key}: ${result.outcome}: ${problem}`);
      const cut = problem?.slice(0, PROBLEM_LENGTH_MAX);
      run.report = { verb: "backup.finish", task: key, id, ...result, ...(cut !== undefined && { problem: cut }) };
    };
    this.#runs.set(id, run);
    try {
      await this.#tidied;
      finish(await tools.run(task, AbortSignal.any([stop, run.abort.signal]), (bytes) => (run.readBytes = bytes)));
    } catch (error) {
      // Without a report the claim would stand for ever.
      finish({ outcome: "failed", problem: String(error), mayHaveSnapshots: true });
      throw error;
    }
  }
}
