import { randomBytes } from "node:crypto";
import { backupDuties, backupTasks, nextBackupTask, viewOfAttempt } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { PROBLEM_LENGTH_MAX, taskKey } from "../../model/backups/records.ts";
import type { BackupJob, BackupTask } from "../../model/backups/records.ts";
import type { CommandOf } from "../../model/commands/index.ts";
import type { Command } from "../../model/inputs.ts";
import type { ClusterNode } from "../../node/node.ts";
import type { TaskOptions } from "./tasks.ts";

export interface BackupKeeperOptions extends Omit<TaskOptions, "state"> {
  readonly incarnation: number;
  readonly node: ClusterNode;
  readonly log: (line: string) => void;
}

type Report = CommandOf<"backup.finish">;

interface Run {
  readonly abort: AbortController;
  /** As `viewOfAttempt` had it at the start. */
  readonly view: string | null;
  readBytes: number;
  /** It is sent until the claim is gone. */
  report: Report | null;
}

/** A move must not wait for a reader of the role's disk, so a running attempt is checked more often. */
const POLL_MS = { running: 100, idle: 1_000 } as const;
const REFUSED_AGAIN_MS = 5_000;

/**
 * This node's part of backups. It claims a task in the log, and works only while that claim stands. The orderer also
 * sends what is due.
 */
export class BackupKeeper {
  readonly #options: BackupKeeperOptions;
  /** By the id of the claim. */
  readonly #runs = new Map<string, Run>();
  /** Commands that wait for their answer, or are not to be repeated yet. */
  readonly #notBeforeMs = new Map<string, number>();
  #checkAtMs = 0;
  #dutiesAtMs = 0;
  #tidied: Promise<void> | null = null;

  constructor(options: BackupKeeperOptions) {
    this.#options = options;
  }

  tick(nowMs: number): void {
    const { node, nodeName: name, incarnation } = this.#options;
    if (nowMs < this.#checkAtMs || node.replica.status.phase !== "active") return;
    this.#checkAtMs = nowMs + (this.#runs.size > 0 ? POLL_MS.running : POLL_MS.idle);
    const { state } = node.stateMachine;
    if (state.tables.backupTargets.size + state.tables.backupTasks.size + this.#runs.size === 0) return;
    this.#tidied ??= this.#tidy();
    for (const [key, atMs] of this.#notBeforeMs) if (nowMs >= atMs) this.#notBeforeMs.delete(key);
    const own = backupTasks(state).filter(({ claim }) => claim?.node === name && claim.incarnation === incarnation);
    for (const [id, run] of this.#runs) {
      if (own.some(({ claim }) => claim!.id === id)) continue;
      run.abort.abort(new Error("it was cancelled"));
      if (run.report !== null) this.#runs.delete(id);
    }
    // An attempt that was cancelled still removes its mounts, which the next one would use.
    const isFree = [...this.#runs.keys()].every((id) => own.some(({ claim }) => claim!.id === id));
    for (const task of own) this.#follow(state, task, isFree, nowMs);
    if (nowMs < this.#dutiesAtMs) return;
    this.#dutiesAtMs = nowMs + POLL_MS.idle;
    const { isOrderer } = node.replica;
    for (const duty of isOrderer ? backupDuties(state, Date.now(), nextTimeOf) : [])
      this.#send(JSON.stringify(duty), duty, nowMs);
    const next = isFree ? nextBackupTask(state, { name, isOrderer }, Date.now()) : null;
    if (next === null) return;
    const id = randomBytes(4).toString("hex");
    this.#send("begin", { verb: "backup.begin", task: taskKey(next.work), id, node: name, incarnation }, nowMs);
  }

  /** What the running backups have read, by the keys of their tasks. */
  progress(): Record<string, number> {
    const tasks = backupTasks(this.#options.node.stateMachine.state);
    const running = tasks.filter(({ claim }) => this.#runs.has(claim?.id ?? ""));
    return Object.fromEntries(running.map(({ work, claim }) => [taskKey(work), this.#runs.get(claim!.id)!.readBytes]));
  }

  close(): void {
    for (const { abort } of this.#runs.values()) abort.abort(new Error("its node has left the cluster"));
  }

  get #taskOptions(): TaskOptions {
    return { ...this.#options, state: () => this.#options.node.stateMachine.state };
  }

  async #tidy(): Promise<void> {
    const { removeLeftovers } = await import("./tasks.ts");
    await removeLeftovers(this.#taskOptions).catch(({ message }: Error) => this.#options.log(`backups: ${message}`));
  }

  #follow(state: ClusterState, task: BackupTask, mayStart: boolean, nowMs: number): void {
    const { id } = task.claim!;
    const view = viewOfAttempt(state, task.work, this.#options.nodeName);
    if (!this.#runs.has(id) && !mayStart) return;
    const run = this.#runs.get(id) ?? this.#start(task, view);
    if (view === null || view !== run.view) run.abort.abort(new Error("its role was moved, stopped or changed"));
    if (run.report !== null) this.#send(id, run.report, nowMs);
  }

  #start(task: BackupTask, view: string | null): Run {
    const { log } = this.#options;
    const run: Run = { abort: new AbortController(), view, readBytes: 0, report: null };
    const [key, { id }] = [taskKey(task.work), task.claim!];
    this.#runs.set(id, run);
    const work = async () => {
      await this.#tidied;
      return (await import("./tasks.ts")).runTask(
        this.#taskOptions,
        task,
        run.abort.signal,
        (bytes) => (run.readBytes = bytes),
      );
    };
    void work().then(({ problem, ...result }) => {
      if (problem !== undefined) log(`${key}: ${result.outcome}: ${problem}`);
      const cut = problem?.slice(0, PROBLEM_LENGTH_MAX);
      run.report = { verb: "backup.finish", task: key, id, ...result, ...(cut !== undefined && { problem: cut }) };
    });
    return run;
  }

  #send(key: string, command: Command, nowMs: number): void {
    if (this.#notBeforeMs.has(key)) return;
    this.#notBeforeMs.set(key, nowMs + REFUSED_AGAIN_MS);
    try {
      this.#options.node.command(command, ({ error }) => {
        if (error !== null) return;
        this.#notBeforeMs.delete(key);
        [this.#checkAtMs, this.#dutiesAtMs] = [0, 0];
      });
    } catch {
      // The queue is full, and it is sent again.
    }
  }
}

/** In this node's time zone. A time that the change to summer time skips comes an hour later. */
function nextTimeOf({ at }: BackupJob): number {
  const now = new Date();
  const times = [0, 1].flatMap((days) =>
    at.map((time) => {
      const [hours, minutes] = time.split(":").map(Number);
      return new Date(now.getFullYear(), now.getMonth(), now.getDate() + days, hours, minutes).getTime();
    }),
  );
  return Math.min(...times.filter((time) => time > now.getTime()));
}
