import type { ClusterNode } from "../../consensus/node/node.ts";
import type { ClusterState } from "../../core/index.ts";
import type { NodeFinding } from "../../model/findings.ts";
import type { Controller, Pass, PassResult } from "./contract.ts";
import { Outbox } from "./outbox.ts";
import { FAILURE_SHOWN_MS } from "./task-health.ts";
import type { Guard, TaskHealth } from "./task-health.ts";

export interface ControllersOptions {
  readonly node: Pick<ClusterNode, "command"> & {
    readonly replica: Pick<ClusterNode["replica"], "status" | "isOrderer">;
    readonly stateMachine: { readonly state: ClusterState };
  };
  readonly tasks: TaskHealth;
  /** Monotonic. */
  readonly nowMs: () => number;
  readonly wallMs: () => number;
  readonly log: (line: string) => void;
}

/** A pass without progress counts as hung after this time. Every tool that a pass runs has a shorter limit. */
export const HUNG_MS = 120_000;
const RETRY_MS = 1_000;
const RETRY_MAX_MS = 30_000;
const WORK_RETRY_MS = 5_000;
const PASS = "pass";

/** Runs the controllers of one incarnation. It has no timer and no clock of its own, so the simulator runs it too. */
export class Controllers {
  readonly #runners: readonly Runner[];
  #isWakePlanned = false;

  constructor(controllers: readonly Controller[], options: ControllersOptions) {
    this.#runners = controllers.map((controller) => new Runner(controller, options));
  }

  /** Starts the passes that are due. Never throws. */
  tick(nowMs: number): void {
    for (const runner of this.#runners) runner.tick(nowMs);
  }

  /** Call it after each entry of the log. Passes run after the entries that came together, outside of their steps. */
  onEntry(): void {
    if (this.#isWakePlanned) return;
    this.#isWakePlanned = true;
    queueMicrotask(() => {
      this.#isWakePlanned = false;
      for (const runner of this.#runners) runner.wakeIfChanged();
    });
  }

  findings(): NodeFinding[] {
    return this.#runners.flatMap((runner) => runner.findings);
  }

  /** Aborts all passes and long work, without waiting for them. */
  close(): void {
    for (const runner of this.#runners) runner.close();
  }
}

/** The timing, cancellation and failures of one controller. */
class Runner {
  readonly #controller: Controller;
  readonly #options: ControllersOptions;
  readonly #guard: Guard;
  readonly #outbox: Outbox;
  /** When long work may start again, by its key; Infinity = it is running. */
  readonly #workNotBeforeMs = new Map<string, number>();
  #passAbort = new AbortController();
  #workAbort = new AbortController();
  #findings: readonly NodeFinding[] = [];
  #dueAtMs = Number.NEGATIVE_INFINITY;
  #failuresInRow = 0;
  #wakeValue: unknown;
  #isWoken = false;
  #mayRunEarly = false;
  #isEnabled = false;
  #isFirst = true;
  #isClosed = false;

  constructor(controller: Controller, options: ControllersOptions) {
    this.#controller = controller;
    this.#options = options;
    this.#guard = options.tasks.guardOf(controller.name);
    this.#outbox = new Outbox(options.node, options.nowMs, (line) => options.log(`${controller.name}: ${line}`));
  }

  get findings(): readonly NodeFinding[] {
    return this.#isEnabled ? this.#findings : [];
  }

  tick(nowMs: number): void {
    this.#mayRunEarly = true;
    this.#runIfDue(nowMs);
  }

  #runIfDue(nowMs: number): void {
    if (this.#isClosed || !this.#followView()) return;
    const running = this.#options.tasks.runningPasses.get(this.#controller.name);
    if (running === undefined) {
      if (nowMs >= this.#dueAtMs || (this.#isWoken && this.#failuresInRow === 0)) this.#run();
    } else if (nowMs - running.advancedAtMs >= HUNG_MS) {
      // No pass is started beside it: it may still write, and each would hold a thread or a process.
      running.advancedAtMs = nowMs;
      const error = new Error(`it has made no progress for ${HUNG_MS / 1_000} s`);
      this.#abortPass(error);
      this.#fail(error);
    }
  }

  wakeIfChanged(): void {
    if (this.#controller.wakesOn === undefined || !this.#isEnabled) return;
    this.#guard(() => {
      const before = this.#wakeValue;
      this.#wakeValue = this.#controller.wakesOn!(this.#options.node.stateMachine.state);
      if (this.#wakeValue !== before) this.#wake();
    });
  }

  close(): void {
    this.#isClosed = true;
    for (const abort of [this.#passAbort, this.#workAbort]) abort.abort(new Error("its node has left the cluster"));
    this.#guard(() => this.#controller.close?.());
  }

  /** @returns whether the controller is to run on this node now */
  #followView(): boolean {
    const { name, runsOn } = this.#controller;
    const { replica } = this.#options.node;
    const isActive = replica.status.phase === "active";
    const isEnabled = runsOn === "node" || (isActive && (runsOn === "member" || replica.isOrderer));
    if (this.#isEnabled && !isEnabled) {
      this.#isFirst = true;
      this.#abortPass(new Error("the view has changed"));
    }
    // Findings outlast a mere change of the view: the core takes the end of one for a repair.
    if (isActive && !isEnabled) {
      this.#findings = [];
      this.#options.tasks.recovered(name, PASS);
    }
    return (this.#isEnabled = isEnabled);
  }

  #run(): void {
    const { name } = this.#controller;
    const { runningPasses } = this.#options.tasks;
    const nowMs = this.#options.nowMs();
    const running = { advancedAtMs: nowMs };
    const pass = this.#passAt(nowMs, () => (running.advancedAtMs = this.#options.nowMs()));
    this.#isWoken = false;
    try {
      const result = this.#controller.reconcile(pass);
      if (!(result instanceof Promise)) return this.#succeed(nowMs, result);
      runningPasses.set(name, running);
      void result
        .then((value) => pass.signal.aborted || this.#succeed(nowMs, value))
        .catch((error: unknown) => pass.signal.aborted || this.#fail(error))
        .then(() => runningPasses.delete(name));
    } catch (error) {
      this.#fail(error);
    }
  }

  #passAt(nowMs: number, progress: () => void): Pass {
    const { replica, stateMachine } = this.#options.node;
    const { status } = replica;
    return {
      state: stateMachine.state,
      members: status.phase === "active" ? status.members : [],
      isOrderer: status.phase === "active" && replica.isOrderer,
      isFirst: this.#isFirst,
      nowMs,
      wallMs: this.#options.wallMs(),
      signal: this.#passAbort.signal,
      send: this.#send,
      start: this.#start,
      wake: this.#wake,
      progress,
    };
  }

  #succeed(begunMs: number, result: PassResult | void): void {
    this.#findings = result?.findings ?? this.#findings;
    this.#dueAtMs = begunMs + (result?.againInMs ?? this.#controller.everyMs);
    this.#failuresInRow = 0;
    this.#isFirst = false;
    this.#options.tasks.recovered(this.#controller.name, PASS);
  }

  #fail(error: unknown): void {
    const { name } = this.#controller;
    this.#dueAtMs = this.#options.nowMs() + Math.min(RETRY_MS * 2 ** this.#failuresInRow++, RETRY_MAX_MS);
    this.#options.tasks.failed(name, PASS, error);
    this.#workAbort.abort(new Error(`the background task '${name}' has failed`));
    this.#workAbort = new AbortController();
  }

  #abortPass(reason: Error): void {
    this.#passAbort.abort(reason);
    this.#passAbort = new AbortController();
  }

  readonly #send: Pass["send"] = (command, options) =>
    this.#isClosed ? Promise.resolve(false) : this.#outbox.send(command, options);

  readonly #wake = (): void => {
    this.#isWoken = true;
    // At most one extra pass for each turn of the loop, so that a pass that wakes itself cannot hold the thread.
    if (!this.#mayRunEarly) return;
    this.#mayRunEarly = false;
    queueMicrotask(() => this.#runIfDue(this.#options.nowMs()));
  };

  readonly #start: Pass["start"] = (key, work) => {
    const { tasks, nowMs } = this.#options;
    const { name } = this.#controller;
    const { signal } = this.#workAbort;
    for (const [other, atMs] of this.#workNotBeforeMs) if (nowMs() >= atMs) this.#workNotBeforeMs.delete(other);
    if (this.#isClosed || this.#workNotBeforeMs.has(key)) return false;
    this.#workNotBeforeMs.set(key, Number.POSITIVE_INFINITY);
    new Promise((resolve) => resolve(work(signal))).then(
      () => {
        this.#workNotBeforeMs.delete(key);
        tasks.recovered(name, `work ${key}`);
      },
      (error: unknown) => {
        this.#workNotBeforeMs.set(key, nowMs() + WORK_RETRY_MS);
        if (!signal.aborted) tasks.failed(name, `work ${key}`, error, FAILURE_SHOWN_MS);
      },
    );
    return true;
  };
}
