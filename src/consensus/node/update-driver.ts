import { flagToClear, nextNodeStep, nextUpdateCommand, nodesOfRun, notRestarted } from "../../core/index.ts";
import { runningUpdate, updateSettings } from "../../core/index.ts";
import type { ClusterState, NodeStep } from "../../core/index.ts";
import type { Command } from "../../model/inputs.ts";
import { isFinal } from "../../model/updates/records.ts";
import type { RestartKind, UpdateSettings } from "../../model/updates/records.ts";
import { NO_RESTARTS } from "../../model/updates/tasks.ts";
import type { UpdateTask, UpdateTaskResult } from "../../model/updates/tasks.ts";

/** The driver's interface to its node. Callbacks are never called before the function has returned. */
export interface UpdateEnvironment {
  readonly self: number;
  /** The state of the cluster; null = the node is in no active view. */
  state(): ClusterState | null;
  isOrderer(): boolean;
  hasLease(): boolean;
  /** @param done when the command was carried out or refused, or when that can no longer be known */
  send(command: Command, done: () => void): void;
  /** @see UpdatedHost in src/drivers/updates/contract.ts, also for the next three */
  run(task: UpdateTask, done: (result: UpdateTaskResult) => void): void;
  cancel(): void;
  startMark(kind: RestartKind): string;
  restart(kind: RestartKind, onRefused: (why: string) => void): void;
  /** @see src/drivers/updates/ceph.ts, also for the next one @param done gets the problem as a clause, or null */
  prepareReboot(daemons: readonly string[], noout: readonly string[], done: (why: string | null) => void): void;
  clearNoout(noout: readonly string[], done: (why: string | null) => void): void;
  /** The first time in the schedule after `dueUntilWallMs`; null = there is none. */
  nextDueWallMs(settings: UpdateSettings): number | null;
}

const CLEAR_AGAIN_MS = 10_000;
/** Ceph's answer is out of date if the node could not act for this long, for example without a lease. */
const ANSWER_VALID_MS = 5_000;

interface Work {
  /** The run and the step of this node that it belongs to. */
  readonly key: string;
  result: UpdateTaskResult | null;
}

/**
 * One node's part in update runs, for as long as its service runs. The node carries out its own steps and reports
 * them; the orderer also records what follows for the run (core/updating). Nothing here has to survive a restart.
 */
export class UpdateDriver {
  readonly #environment: UpdateEnvironment;
  #work: Work | null = null;
  #isSending = false;
  /** A flag is being set or cleared. One call at a time, so that a late one cannot undo the next. */
  #isCallingCeph = false;
  /** Ceph's answer before the reboot in the step `key`. It is valid for one check. */
  #prepared: { readonly key: string; readonly why: string | null } | null = null;
  #ableWallMs = 0;
  #cleared: Command | null = null;
  #clearFailedWallMs = Number.NEGATIVE_INFINITY;

  constructor(environment: UpdateEnvironment) {
    this.#environment = environment;
  }

  /** Sends at most one command, and none while one is on its way. */
  check(nowWallMs: number): void {
    const state = this.#environment.state();
    if (state === null || this.#isSending) return;
    const report = this.#ownStep(state, nowWallMs) ?? this.#clearFlag(state, nowWallMs);
    const command = report ?? (this.#environment.isOrderer() ? this.#duty(state, nowWallMs) : null);
    if (command === null) return;
    this.#isSending = true;
    this.#environment.send(command, () => (this.#isSending = false));
  }

  /** @returns the report, when the flag is cleared */
  #clearFlag(state: ClusterState, nowWallMs: number): Command | null {
    const environment = this.#environment;
    const report = this.#cleared;
    this.#cleared = null;
    if (report !== null || this.#isCallingCeph) return report;
    const left = flagToClear(state, environment.self);
    const isDue = Math.abs(nowWallMs - this.#clearFailedWallMs) >= CLEAR_AGAIN_MS;
    if (left === undefined || !isDue || !environment.hasLease()) return null;
    this.#isCallingCeph = true;
    environment.clearNoout(left.node.noout!, (why) => {
      this.#isCallingCeph = false;
      if (why === null) this.#cleared = { verb: "update.cleared", run: left.run.id, node: left.node.id };
      else this.#clearFailedWallMs = nowWallMs;
    });
    return null;
  }

  #duty(state: ClusterState, nowWallMs: number): Command | null {
    const run = runningUpdate(state);
    // A scheduled run waits for a preview, which takes little time.
    const atWallMs = run?.isPreview === true ? null : this.#environment.nextDueWallMs(updateSettings(state));
    if (atWallMs !== null && atWallMs <= nowWallMs) return { verb: "update.due", atWallMs };
    return run === null ? null : nextUpdateCommand(state, run, nowWallMs);
  }

  /** @returns the report, when there is one to send */
  #ownStep(state: ClusterState, checkedWallMs: number): Command | null {
    const environment = this.#environment;
    const run = runningUpdate(state);
    const node = run && nodesOfRun(state, run).find(({ id }) => id === environment.self);
    if (this.#work?.result === null && (!node || isFinal(node.phase))) {
      this.#work = null;
      environment.cancel();
    }
    // Without a lease the node could serve no role, so it does not count as back, and its state may be out of date.
    if (!run || !node || node.outcome !== null || !environment.hasLease()) return null;
    if (Math.abs(checkedWallMs - this.#ableWallMs) > ANSWER_VALID_MS) this.#prepared = null;
    this.#ableWallMs = checkedWallMs;
    const key = `${run.id} ${node.sinceWallMs} ${node.step}`;
    // Time limits are for the orderer to enforce. A node whose clock is ahead must not give up by itself.
    const nowWallMs = node.sinceWallMs;
    if (this.#work?.key !== key) this.#work = this.#begin(key, nextNodeStep({ state, run, node, nowWallMs }));
    const result = this.#work?.result ?? null;
    if (result === null) return null;
    const marks = { service: environment.startMark("service"), reboot: environment.startMark("reboot") };
    return { verb: "update.report", run: run.id, node: node.id, step: node.step, result, marks };
  }

  /** @returns null = the node has nothing to do yet */
  #begin(key: string, step: NodeStep): Work | null {
    const environment = this.#environment;
    const work: Work = { key, result: null };
    const prepared = this.#prepared?.key === key ? this.#prepared : null;
    this.#prepared = null;
    if (step.kind === "task") environment.run(step.task, (result) => (work.result = result));
    else if (step.kind !== "restart") return null;
    else if (environment.startMark(step.how) !== step.mark) work.result = resultOf(null);
    else if (step.obstacle === null && step.ceph !== undefined && prepared === null)
      return this.#prepare(key, step.ceph);
    else if (prepared?.why != null) work.result = resultOf(notRestarted(prepared.why));
    else if (step.obstacle === null) environment.restart(step.how, (why) => (work.result = resultOf(why)));
    // Only this node knows that it has not begun to restart, so only it can give the restart up.
    else if (step.refusal !== null) work.result = resultOf(step.refusal);
    else return null;
    return work;
  }

  /** The reboot begins at a later check, because the cluster may change while Ceph answers. */
  #prepare(key: string, { daemons, noout }: Record<"daemons" | "noout", readonly string[]>): null {
    if (this.#isCallingCeph) return null;
    this.#isCallingCeph = true;
    this.#environment.prepareReboot(daemons, noout, (why) => {
      this.#isCallingCeph = false;
      this.#prepared = { key, why };
    });
    return null;
  }
}

/** The result of a task that has found nothing. */
export function resultOf(error: string | null): UpdateTaskResult {
  return { error, updates: [], count: 0, restarts: NO_RESTARTS, warnings: [] };
}
