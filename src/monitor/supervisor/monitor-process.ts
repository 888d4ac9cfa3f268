import { fork } from "node:child_process";
import { RunningTime } from "../../model/running-time.ts";
import type { TimeLimits } from "../../model/time-limits.ts";
import { Chore } from "../../platform/chores.ts";
import { monotonicMs, sleepMs, withinMs } from "../../platform/clock.ts";
import { MONITOR_NODE_OPTIONS } from "../../platform/lean-process.ts";
import { programPath } from "../../platform/programs.ts";
import { ActivityMeter } from "../../platform/progress.ts";
import { closeJournal, journalOf, openJournal } from "../call-journal.ts";
import type { LastCalls } from "../call-journal.ts";
import type { MonitorOrder, MonitorReport, PermitOrder } from "../contract.ts";
import { describeMonitorExit } from "../exit-codes.ts";
import type { MonitorOptions } from "../options.ts";
import { MONITOR_VARIABLE } from "../processes/token.ts";
import type { MonitorHandle } from "./adopted-process.ts";

export interface MonitorProcessOptions {
  /** The options of the next process, with its own token. */
  readonly next: () => Omit<MonitorOptions, "hasJournal">;
  readonly limits: () => TimeLimits;
  readonly diesWithParent: boolean;
  /** Until when it may run something; null = no permit yet. */
  readonly permit: () => PermitOrder | null;
  readonly onReport: (report: MonitorReport) => void;
  /** The process has exited, or is about to be killed: nothing of it may be served from now on. */
  readonly onLost: () => void;
  /** Kills what a process left. @returns what does not exit; null = it is proven that nothing is left */
  readonly endLeft: (token: string) => Promise<string | null>;
  /** The process has died, and that proof takes long. */
  readonly onSlowCleanup: () => void;
  /** The monitor died or hung; nothing of it is left, and a new process is started. */
  readonly onDied: (reason: string, calls: LastCalls) => void;
  readonly complain: (problem: string) => void;
}

const PING_MS = 500;
/** Failed starts in a row after which `start` gives up. After a first success there is no such limit. */
const FIRST_STARTS_MAX = 3;
/** A quicker cleanup is reported by its result alone. */
const SLOW_CLEANUP_MS = 1_000;
const BACKOFF_FIRST_MS = 50;
const BACKOFF_MAX_MS = 5_000;
/** A monitor that lived this long was not a failed start: the back-off begins again. */
const STEADY_MS = 30_000;
/** Orders that wait for a monitor: several for each resource that a cluster may have. */
const ORDERS_MAX = 65_536;
/** Orders in its channel at one time; the others wait here. */
const CHANNEL_ORDERS_MAX = 1_024;
/** Longer than a graceful end may take by its own limits: StopTimeout is at most an hour. */
const STOP_GRACEFUL_LIMIT_MS = 3_700_000;
const STOP_LIMIT_MS = 10_000;

/**
 * One Resource Monitor, seen from the service: keeps its process running, notices when it dies or hangs, and has proven
 * that its resources are gone before it reports that.
 */
export class MonitorProcess {
  readonly #options: MonitorProcessOptions;
  #process: MonitorHandle | null = null;
  #token = "";
  #journal: number | null = null;
  #ready = false;
  #waiting: MonitorOrder[] = [];
  #inChannel = 0;
  /** Since its last message. */
  #silence = new RunningTime(0);
  #pingNumber = 0;
  /** Since the last look. */
  #wasAsked = false;
  #pinging: Chore | null = null;
  #startedMs = 0;
  #backoffMs = BACKOFF_FIRST_MS;
  #deathReason: string | null = null;
  #onEnded: (() => void) | null = null;
  #stopping = false;
  #recovery: Promise<unknown> = Promise.resolve();

  constructor(options: MonitorProcessOptions) {
    this.#options = options;
  }

  /** The process id; null = there is none at the moment. */
  get processId(): number | null {
    return this.#process?.pid ?? null;
  }

  /** True while the process runs and is not being killed, so its reports count. */
  get isSound(): boolean {
    return this.#process !== null && !hasExited(this.#process) && this.#deathReason === null;
  }

  /** True when it has orders that it has not begun yet. */
  get isAwaited(): boolean {
    return !this.#ready || this.#waiting.length + this.#inChannel > 0;
  }

  /** @returns null when it is ready, else why it cannot be started */
  start(): Promise<string | null> {
    const starting = this.#start();
    this.#recovery = starting;
    return starting;
  }

  async #start(): Promise<string | null> {
    for (let attempt = 1; ; attempt++) {
      const problem = await this.#launch();
      if (problem === null || this.#stopping || attempt >= FIRST_STARTS_MAX) return problem;
      await sleepMs(BACKOFF_FIRST_MS * attempt);
    }
  }

  /** Takes over a process that is running. @returns null when it is ready, else what was wrong (it is gone then) */
  adopt(monitor: MonitorHandle, token: string): Promise<string | null> {
    this.#closeJournal();
    this.#journal = journalOf(monitor.pid!);
    const adopting = this.#attach(monitor, token);
    this.#recovery = adopting;
    return adopting;
  }

  /** Disconnects as if the service had died, so that the process decides by itself what keeps running. */
  async detach(): Promise<void> {
    this.#stopping = true;
    this.#waiting = [];
    await this.#recovery;
    const monitor = this.#process;
    this.#forgetProcess();
    monitor?.removeAllListeners("message").removeAllListeners("exit");
    if (monitor?.connected === true) monitor.disconnect();
  }

  /** Carried out in turn, by the next process if this one dies before. */
  enqueue(order: MonitorOrder): void {
    // The core gives it again with the next view: then no report has answered it.
    if (!this.#stopping && this.#waiting.length < ORDERS_MAX) this.#waiting.push(order);
    this.#pump();
  }

  /** Drops and returns the orders that wait for a process which cannot be started. */
  giveUp(): readonly MonitorOrder[] {
    const waiting = this.#waiting;
    this.#waiting = [];
    return waiting;
  }

  /** Sends an order that is only of use to the current process. It is dropped if that process is not ready. */
  deliver(order: MonitorOrder): void {
    if (!this.#ready) return;
    this.#send(order);
    // The permit wakes the monitor anyway, so ask it now.
    if (order.kind === "permit" && !this.#wasAsked) this.#ask();
  }

  /**
   * Stops all its resources, then the process. Resolves when it is gone.
   *
   * @param before what the exit of the process has to wait for
   */
  async stop(
    options: { readonly graceful: boolean; readonly reason: string },
    before: Promise<unknown> = Promise.resolve(),
  ): Promise<void> {
    this.#stopping = true;
    this.#waiting = [];
    await this.#recovery;
    const monitor = this.#process;
    if (monitor !== null && !hasExited(monitor)) {
      const exited = exitOf(monitor);
      if (this.#ready) {
        const ended = new Promise<void>((resolve) => (this.#onEnded = resolve));
        this.#send({ kind: "endAll", ...options });
        await withinMs(
          Promise.race([ended, exited]),
          options.graceful ? STOP_GRACEFUL_LIMIT_MS : STOP_LIMIT_MS,
          undefined,
        );
      }
      await before;
      if (monitor.connected) monitor.disconnect();
      await withinMs(exited, STOP_LIMIT_MS, undefined);
      if (!hasExited(monitor)) monitor.kill("SIGKILL");
      await exited;
    }
    this.#forgetProcess();
  }

  #forgetProcess(): void {
    this.#pinging?.stop();
    this.#process = null;
    this.#ready = false;
    this.#closeJournal();
    this.#options.onLost();
  }

  /** Starts a process. @returns null when it is ready, else what was wrong (it is gone then) */
  async #launch(): Promise<string | null> {
    this.#journal = openJournal();
    const options: MonitorOptions = { ...this.#options.next(), hasJournal: this.#journal !== null };
    return this.#attach(launch(options, this.#journal, this.#options.diesWithParent), options.token);
  }

  async #attach(monitor: MonitorHandle, token: string): Promise<string | null> {
    this.#process = monitor;
    this.#token = token;
    this.#deathReason = null;
    this.#inChannel = 0;
    this.#startedMs = monotonicMs();
    const ready = new Promise<null>((resolve) => {
      monitor.on("message", (report: MonitorReport) => {
        // Any message proves that it does not hang: with hundreds of orders at once, the pings wait behind them.
        this.#silence = new RunningTime(monotonicMs());
        if (report.kind === "ready") {
          this.#becomeReady(monitor);
          resolve(null);
        } else if (report.kind === "ended") this.#onEnded?.();
        else this.#options.onReport(report);
      });
    });
    const exited = exitOf(monitor).then((text) => `the monitor ${text}`);
    monitor.on("error", () => undefined);
    // Loading the modules of users is part of the start.
    const problem = await withinStart(Promise.race([ready, exited]), monitor.pid, this.#options.limits().startMs);
    if (problem !== null) {
      monitor.kill("SIGKILL");
      await exited;
      this.#process = null;
      this.#closeJournal();
    }
    return problem;
  }

  #becomeReady(monitor: MonitorHandle): void {
    this.#ready = true;
    void exitOf(monitor).then((text) => this.#onExit(monitor, text));
    this.#pinging = new Chore(PING_MS, () => this.#ping());
    const permit = this.#options.permit();
    if (permit !== null) this.#send(permit);
    this.#pump();
  }

  #pump(): void {
    while (
      this.#ready &&
      this.#waiting.length > 0 &&
      this.#inChannel < CHANNEL_ORDERS_MAX &&
      this.#process?.connected === true
    )
      this.#send(this.#waiting.shift()!);
  }

  /** Messages to a dead monitor are lost. Its exit is reported, and then everything is checked again. */
  #send(order: MonitorOrder): void {
    const monitor = this.#process;
    if (monitor === null || !monitor.connected) return;
    this.#inChannel++;
    monitor.send(order, () => {
      if (monitor !== this.#process) return;
      this.#inChannel--;
      this.#pump();
    });
  }

  #ping(): void {
    const monitor = this.#process;
    if (monitor === null) return;
    const silentMs = this.#silence.read(monotonicMs(), 2 * PING_MS);
    if (silentMs > this.#options.limits().hangMs) this.#end(monitor, `hung: no answer for ${Math.round(silentMs)} ms`);
    else if (!this.#wasAsked) this.#ask();
    this.#wasAsked = false;
  }

  #ask(): void {
    this.#wasAsked = true;
    if (this.#process?.connected === true)
      this.#process.send({ kind: "ping", number: ++this.#pingNumber }, () => undefined);
  }

  #end(monitor: MonitorHandle, reason: string): void {
    this.#deathReason ??= reason;
    monitor.kill("SIGKILL");
    // Not when it is gone: a process that waits for a broken disk may stay for long.
    this.#options.onLost();
  }

  #onExit(monitor: MonitorHandle, text: string): void {
    this.#pinging?.stop();
    if (monitor !== this.#process) return;
    this.#ready = false;
    this.#process = null;
    this.#options.onLost();
    if (this.#stopping) return;
    const isKilledByOthers = this.#deathReason === null && monitor.signalCode === "SIGKILL";
    this.#recovery = this.#recover(this.#deathReason ?? text, isKilledByOthers);
  }

  /** Kills what the monitor left, reports that, and starts the next one; tries until it works or this is stopped. */
  async #recover(reason: string, isKilledByOthers: boolean): Promise<void> {
    if (monotonicMs() - this.#startedMs > STEADY_MS) this.#backoffMs = BACKOFF_FIRST_MS;
    const noted = this.#closeJournal();
    // No call did that.
    const calls = isKilledByOthers ? { ...noted, running: null, open: [] } : noted;
    const slow = setTimeout(() => this.#stopping || this.#options.onSlowCleanup(), SLOW_CLEANUP_MS).unref();
    for (;;) {
      const left = await this.#options.endLeft(this.#token);
      if (left === null) break;
      this.#options.complain(`waiting for what the last resource monitor left: ${left}`);
      if (this.#stopping) return;
      await this.#backOff();
    }
    clearTimeout(slow);
    this.#options.onDied(reason, calls);
    while (!this.#stopping) {
      await this.#backOff();
      if (this.#stopping) return;
      const problem = await this.#launch();
      if (problem === null) return;
      this.#options.complain(problem);
    }
  }

  async #backOff(): Promise<void> {
    await sleepMs(this.#backoffMs);
    this.#backoffMs = Math.min(this.#backoffMs * 2, BACKOFF_MAX_MS);
  }

  #closeJournal(): LastCalls {
    const calls = closeJournal(this.#journal);
    this.#journal = null;
    return calls;
  }
}

function launch(options: MonitorOptions, journal: number | null, diesWithParent: boolean): MonitorHandle {
  const preloads = process.execArgv.filter((one, at, all) => one.startsWith("--import") || all[at - 1] === "--import");
  const handedOn = [...MONITOR_NODE_OPTIONS, ...preloads];
  return fork(programPath("monitor"), [JSON.stringify(options)], {
    execPath: diesWithParent ? "setpriv" : process.execPath,
    // The monitor gets its own session, so that a terminal's signals to the service's group do not reach it.
    detached: true,
    // Debugging and test options of the service are its own; what it preloads is for its monitor too.
    execArgv: diesWithParent ? ["--pdeathsig", "KILL", "--", process.execPath, ...handedOn] : handedOn,
    stdio: ["ignore", "ignore", "inherit", "ipc", ...(journal === null ? [] : [journal])],
    env: { ...process.env, [MONITOR_VARIABLE]: options.token },
  });
}

/**
 * The time in which the process waits for a processor does not count: another attempt would be as slow, and would lose
 * what this one has done.
 */
async function withinStart(
  started: Promise<string | null>,
  processId: number | undefined,
  limitMs: number,
): Promise<string | null> {
  const meter = new ActivityMeter(undefined);
  if (processId !== undefined) meter.add(processId, true);
  const stepMs = Math.min(limitMs, PING_MS);
  for (let usedMs = 0; usedMs < limitMs;) {
    const problem = await withinMs(started, stepMs, undefined);
    if (problem !== undefined) return problem;
    const { isRunnable, computedMs } = meter.read();
    usedMs += isRunnable ? Math.min(stepMs, computedMs) : stepMs;
  }
  return `the monitor was not ready within ${limitMs} ms`;
}

function hasExited(child: MonitorHandle): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}

/** Describes how a monitor process exited. */
function exitOf(child: MonitorHandle): Promise<string> {
  if (hasExited(child)) return Promise.resolve(describeMonitorExit(child.exitCode, child.signalCode));
  return new Promise((resolve) => {
    child.once("exit", (code: number | null, signal: NodeJS.Signals | null) =>
      resolve(describeMonitorExit(code, signal)),
    );
    child.once("error", (error: Error) => resolve(`could not be started: ${error.message}`));
  });
}
