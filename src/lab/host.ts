import { spawn } from "node:child_process";
import type { ChildProcess, StdioOptions } from "node:child_process";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { invalid } from "../model/errors.ts";
import { muster } from "../model/text/quote.ts";
import { monotonicMs } from "../platform/clock.ts";
import { LAB_VARIABLE } from "../platform/lab-host.ts";
import { packageUrl } from "../platform/programs.ts";
import { setClockBack } from "./clock.ts";
import { checkResult, collect, until } from "./commands.ts";
import type { CommandResult } from "./commands.ts";
import { LabError, clockCannotStop, hostIsOff, hostIsOn, hostIsPaused, switchIsGone } from "./errors.ts";
import { restoreSlots, saveSlots } from "./gate-slots.ts";
import { withProcessNamespaceOf } from "./namespaces.ts";
import type { HostAddress, HostPlan } from "./plan.ts";
import { commandLine, isAlive, isStopped, processState, processesBeside, sendSignal } from "./processes.ts";
import type { ProcessIdentity } from "./processes.ts";
import {
  hasOwnRoot,
  isWholeHost,
  labPaths,
  readCables,
  readHostPause,
  readProcess,
  writeJson,
  processorEnvironment,
} from "./record.ts";
import type { LabRecord, HostPause } from "./record.ts";
import { SYSTEM_PATH } from "./requirements.ts";
import { startHost } from "./start.ts";
import { Switch } from "./switch.ts";
import { UNTIL_BOOTED, removeGroups } from "./systemd.ts";

export interface RunOptions {
  /** The program and its process group are killed after this time. */
  readonly timeoutMs?: number;
  readonly input?: string;
  /** Added to PATH, HOME, LANG and TERM; the caller's own environment stays outside. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly workingDirectory?: string;
}

export interface SpawnOptions {
  readonly stdio?: StdioOptions;
  readonly environment?: Readonly<Record<string, string>>;
  readonly workingDirectory?: string;
  /** In a session of its own, as in Node; it is killed with the host all the same. */
  readonly detached?: boolean;
}

export interface PauseOptions {
  /** As a hypervisor pauses a guest: its network is silent too, and its monotonic clock stops. */
  readonly machine?: boolean;
  /** With `machine`: the clock keeps running, as under some hypervisors. */
  readonly clockRuns?: boolean;
}

export interface HostProcess {
  readonly processId: number;
  /** The letter of proc(5). */
  readonly state: string;
  readonly commandLine: string;
}

const RUN_LIMIT_MS = 30_000;
const SIGNAL_LIMIT_MS = 5_000;
const OFF_LIMIT_MS = 15_000;
const BOOT_LIMIT_MS = 60_000;

/** One host of a lab, the client included. */
export class LabHost {
  readonly name: string;
  readonly addresses: readonly HostAddress[];
  protected readonly record: LabRecord;
  protected readonly plan: HostPlan;

  constructor(record: LabRecord, plan: HostPlan) {
    this.name = plan.name;
    this.addresses = plan.addresses;
    this.record = record;
    this.plan = plan;
  }

  get isOn(): boolean {
    return this.#init() !== null;
  }

  get isPaused(): boolean {
    return this.isOn && existsSync(labPaths.paused(this.record.name, this.name));
  }

  get hasOwnRoot(): boolean {
    return hasOwnRoot(this.record, this.name);
  }

  /** Whether it boots a complete Debian. Its files are on its own disk, so `stateDirectory` shows none of them. */
  get isWhole(): boolean {
    return isWholeHost(this.record, this.name);
  }

  /** The limit for a boot, and for a script that is part of one. */
  protected get bootLimitMs(): number {
    return BOOT_LIMIT_MS;
  }

  /** The words that run `muster` in the host: its installed package, or else this program. */
  get musterCommand(): readonly string[] {
    if (this.hasOwnRoot || this.isWhole) return ["/usr/bin/muster"];
    return [process.execPath, "--disable-warning=ExperimentalWarning", fileURLToPath(packageUrl("bin/muster.js"))];
  }

  /** The host's /var/lib/muster, as seen from outside; it stays when the host is off. */
  get stateDirectory(): string {
    return join(this.#stateRoot(), "var");
  }

  /** The host's /etc/muster, as seen from outside; it stays when the host is off. */
  get configurationDirectory(): string {
    return join(this.#stateRoot(), "etc");
  }

  /** The number, on this machine, of the host's first process. @throws LabError when the host is off */
  get initProcessId(): number {
    return this.#needInit().processId;
  }

  /**
   * Runs a program in the host until it exits. A program that is not there exits with code 127.
   *
   * @throws MusterError MUSTER_TIMEOUT, MUSTER_LIMIT (more than 16 MiB of output); LabError when the host is off
   */
  run(argv: readonly string[], options: RunOptions = {}): Promise<CommandResult> {
    const { timeoutMs = RUN_LIMIT_MS, input, environment, workingDirectory } = options;
    return collect(
      this.spawn(argv, {
        environment,
        workingDirectory,
        detached: true,
        stdio: [input === undefined ? "ignore" : "pipe", "pipe", "pipe"],
      }),
      { timeoutMs, input },
    );
  }

  /**
   * Starts a program in the host. The child is the program itself, not something that waits for it: its number, signals
   * and exit are real. On a paused host it is stopped at once. It is killed with the host at the latest.
   *
   * @throws LabError when the host is off
   */
  spawn(argv: readonly string[], options: SpawnOptions = {}): ChildProcess {
    const paused = labPaths.paused(this.record.name, this.name);
    // A new process may run before the signal below has stopped it, so it first waits for the end of the pause.
    const waiter = existsSync(paused) ? ["sh", "-c", 'while [ -e "$0" ]; do :; done; exec "$@"', paused] : [];
    const child = this.enter(argv, options, waiter);
    if (child.pid !== undefined && existsSync(paused)) {
      sendSignal(child.pid, "SIGSTOP");
      // Resumed meanwhile: that may have happened before the line above.
      if (!existsSync(paused)) sendSignal(child.pid, "SIGCONT");
    }
    return child;
  }

  /**
   * Starts a program in the namespaces of the host.
   *
   * @param wrapper a command that runs first, with the files of this machine, and then executes its arguments
   */
  protected enter(argv: readonly string[], options: SpawnOptions, wrapper: readonly string[] = []): ChildProcess {
    const { stdio = "pipe", detached = false } = options;
    const { args, environment } = this.commandOf(argv, options);
    const { processId } = this.#needInit();
    const inside = ["--target", String(processId), "--mount", "--net", "--uts", "--ipc", "--"];
    const [program, ...rest] = [...wrapper, "nsenter", ...inside, ...args];
    return withProcessNamespaceOf(processId, () =>
      spawn(program!, rest, { cwd: "/", env: environment, stdio, detached }),
    );
  }

  /** Runs a shell script in the namespaces of the host, also when it is paused. @throws LabError when it fails */
  protected async runInChassis(script: string, input?: string): Promise<void> {
    const child = this.enter(["sh", "-c", script], { detached: true });
    checkResult(`A script for the host '${this.name}'`, await collect(child, { timeoutMs: this.bootLimitMs, input }));
  }

  /** The words and the whole environment of a program of the host. */
  protected commandOf(
    argv: readonly string[],
    { environment = {}, workingDirectory }: SpawnOptions,
  ): { readonly args: readonly string[]; readonly environment: Readonly<Record<string, string>> } {
    if (argv.length === 0) throw new TypeError("there must be a program to run");
    const args = workingDirectory === undefined ? argv : ["env", `--chdir=${workingDirectory}`, "--", ...argv];
    const commands = this.hasOwnRoot ? [] : [fileURLToPath(packageUrl("bin"))];
    const env = {
      // The same Node as outside comes first: the machine's own may be older than what Muster needs.
      PATH: [dirname(process.execPath), ...commands, SYSTEM_PATH].join(":"),
      HOME: "/root",
      LANG: "C.UTF-8",
      // A bash whose input is a socket, as Node makes them, takes itself for a remote login and reads .bashrc, unless
      // it is a shell in a shell.
      SHLVL: "1",
      TERM: process.env["TERM"] ?? "dumb",
      // If the built code runs outside the host, run it inside too (bin/muster.js).
      ...(process.env["MUSTER_BUILT"] === undefined ? {} : { MUSTER_BUILT: process.env["MUSTER_BUILT"] }),
      ...processorEnvironment(this.record),
      ...environment,
      [LAB_VARIABLE]: this.record.id,
    };
    return { args, environment: env };
  }

  /** Numbers, on this machine, of the host's processes, its first one left out; none when it is off. */
  processes(): readonly number[] {
    const init = this.#init();
    return init === null ? [] : processesBeside(init.processId);
  }

  /** The same processes with their command lines. */
  processTable(): readonly HostProcess[] {
    return this.processes().map((processId) => ({
      processId,
      state: processState(processId) ?? "X",
      commandLine: commandLine(processId),
    }));
  }

  /**
   * The host's process with the lowest number whose command line contains the text or matches. @returns null when there
   * is none
   */
  processId(pattern: string | RegExp): number | null {
    return this.#matching(pattern)[0] ?? null;
  }

  /**
   * Sends a signal to every process of the host that matches. @returns their numbers @throws LabError when there is
   * none
   */
  kill(pattern: string | RegExp, signal: NodeJS.Signals): readonly number[] {
    const found = this.#matching(pattern);
    if (found.length === 0) {
      throw new LabError(
        "MUSTER_NODE_NOT_FOUND",
        `No process of the host '${this.name}' has '${String(pattern)}' in its command line.`,
        `See what runs there: ${muster`lab run ${this.name} --name ${this.record.name} -- ps -ef`}`,
        { name: this.name },
      );
    }
    this.signal(found, signal);
    return found;
  }

  protected signal(processIds: readonly number[], signal: NodeJS.Signals): void {
    for (const processId of processIds) sendSignal(processId, signal);
  }

  #matching(pattern: string | RegExp): readonly number[] {
    const matches = (line: string): boolean =>
      line !== "" && (typeof pattern === "string" ? line.includes(pattern) : pattern.test(line));
    return this.processTable().flatMap((found) => (matches(found.commandLine) ? [found.processId] : []));
  }

  /**
   * Stops every process of the host in one step of the kernel, so that none can start another meanwhile; those that are
   * started later from outside stop as well. The host's kernel continues: it answers pings and accepts connections.
   * With `machine`, the switch drops these too.
   *
   * @throws LabError when the host is off, or its clock cannot be stopped; MusterError MUSTER_TIMEOUT
   */
  async pause({ machine: isByHypervisor = false, clockRuns = false }: PauseOptions = {}): Promise<void> {
    const { processId } = this.#needInit();
    const lab = this.record.name;
    if (clockRuns && !isByHypervisor) throw invalid("--clock-runs", "it needs --machine");
    if (isByHypervisor && !clockRuns && this.record.hasOwnClocks !== true) throw clockCannotStop(lab, this.name);
    if (isByHypervisor && this.isPaused) throw hostIsPaused(lab, this.name);
    writeFileSync(labPaths.paused(lab, this.name), "");
    if (!isByHypervisor) return this.freeze();
    const remember = (pause: HostPause): void => writeJson(labPaths.hostPause(lab, this.name), pause);
    // First, so that `resume` also undoes a pause that was interrupted.
    remember({ clock: null });
    // The first process may be systemd, which has timers. Only a signal from outside stops it.
    sendSignal(processId, "SIGSTOP");
    await this.freeze();
    const stoppedAtMs = monotonicMs();
    const [slots] = await Promise.all([clockRuns ? null : saveSlots(processId), this.#switch().silence(this.name)]);
    if (slots !== null) remember({ clock: { stoppedAtMs, slots } });
  }

  protected async freeze(): Promise<void> {
    await this.#signalAll("STOP");
    await until(() => this.processes().every(isStopped), SIGNAL_LIMIT_MS);
  }

  /** Undoes either kind of pause. @throws LabError when the host is off; MusterError MUSTER_TIMEOUT */
  async resume(): Promise<void> {
    const { processId } = this.#needInit();
    const pause = await this.#endHostPause();
    if (pause !== null && pause.clock !== null) {
      await restoreSlots(processId, pause.clock.slots);
      setClockBack(processId, monotonicMs() - pause.clock.stoppedAtMs);
    }
    rmSync(labPaths.paused(this.record.name, this.name), { force: true });
    await this.thaw();
    if (pause !== null) sendSignal(processId, "SIGCONT");
  }

  /** Reconnects a host that was paused as a whole machine. @returns that pause; null = there was none */
  async #endHostPause(): Promise<HostPause | null> {
    const pause = readHostPause(this.record.name, this.name);
    if (pause === null) return null;
    await this.#switch().unsilence(this.name);
    rmSync(labPaths.hostPause(this.record.name, this.name));
    return pause;
  }

  protected thaw(): Promise<void> {
    return this.#signalAll("CONT");
  }

  /** kill(2) with -1, sent from inside: every process of the host but its first one and the sender. */
  async #signalAll(signal: "STOP" | "CONT"): Promise<void> {
    const child = this.enter(["sh", "-c", `kill -s ${signal} -- -1 2>/dev/null || :`], { detached: true });
    await collect(child, { timeoutMs: SIGNAL_LIMIT_MS });
  }

  /**
   * Makes the host's namespaces, cables and first process.
   *
   * @throws LabError when it is on, or when the switch is gone
   */
  async start(): Promise<void> {
    if (this.isOn) throw hostIsOn(this.record.name, this.name);
    rmSync(labPaths.paused(this.record.name, this.name), { force: true });
    const switchProcess = readProcess(labPaths.switchProcess(this.record.name));
    if (switchProcess === null) throw switchIsGone(this.record.name);
    // The host has died without a power-off, and its ports and control groups may still exist.
    if (existsSync(labPaths.init(this.record.name, this.name))) {
      await this.#switch().removePorts(this.addresses.map(({ port }) => port));
      await this.end();
    }
    await this.#endHostPause();
    const init = await startHost(this.record, this.plan, switchProcess.processId);
    writeJson(labPaths.init(this.record.name, this.name), init);
    await this.boot().catch(async (error: unknown) => {
      await this.end();
      throw error;
    });
    const cables = Object.entries(readCables(this.record.name, this.name)).filter(
      ([, state]) => state.delayMs !== null || state.rateBitsPerSecond !== null,
    );
    for (const [network, state] of cables) {
      const address = this.addresses.find((candidate) => candidate.network === network);
      if (address !== undefined) await this.#switch().setQueue(address, init.processId, state);
    }
  }

  /** Waits while another process starts the host after a reboot. @throws MusterError MUSTER_TIMEOUT */
  async untilNotRebooting(): Promise<void> {
    const path = labPaths.rebooter(this.record.name, this.name);
    await until(() => (readProcess(path)?.processId ?? process.pid) === process.pid, this.bootLimitMs);
  }

  /** Returns when the host, whose namespaces exist, can run programs. */
  protected async boot(): Promise<void> {
    if (this.record.hasSystemd === true) await this.run(["sh", "-c", UNTIL_BOOTED], { timeoutMs: BOOT_LIMIT_MS });
  }

  /**
   * Kills the first process; the kernel kills the others with it. Its cables must be out already. @throws MusterError
   * MUSTER_TIMEOUT
   */
  async end(): Promise<void> {
    const init = this.#init();
    if (init !== null) {
      sendSignal(init.processId, "SIGKILL");
      await until(() => !isAlive(init), OFF_LIMIT_MS);
    }
    await removeGroups(this.record.name, this.name);
    rmSync(labPaths.init(this.record.name, this.name), { force: true });
    rmSync(labPaths.paused(this.record.name, this.name), { force: true });
  }

  #stateRoot(): string {
    const root = join(this.record.stateRoot, this.name);
    if (this.record.stateBytesMax === null) return root;
    const switchProcess = readProcess(labPaths.switchProcess(this.record.name));
    if (switchProcess === null) throw switchIsGone(this.record.name);
    // A limited state is mounted where the switch lives, and only there.
    return `/proc/${switchProcess.processId}/root${root}`;
  }

  #switch(): Switch {
    const switchProcess = readProcess(labPaths.switchProcess(this.record.name));
    if (switchProcess === null) throw switchIsGone(this.record.name);
    return new Switch(switchProcess.processId, this.record.hosts);
  }

  #init(): ProcessIdentity | null {
    return readProcess(labPaths.init(this.record.name, this.name));
  }

  #needInit(): ProcessIdentity {
    const init = this.#init();
    if (init === null) throw hostIsOff(this.record.name, this.name);
    return init;
  }
}
