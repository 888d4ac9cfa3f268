import { spawn, spawnSync } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { createHash } from "node:crypto";
import { closeSync, existsSync, openSync, realpathSync } from "node:fs";
import { connect, createServer } from "node:net";
import type { Server } from "node:net";
import { MusterError } from "../model/errors.ts";
import { quoteWord } from "../model/text/quote.ts";
import { LEAN_NODE_OPTIONS } from "../platform/lean-process.ts";
import { watchForStall } from "../platform/run.ts";
import { exitedAtStart, followJournal, followLog } from "./launcher/start-output.ts";
import type { StartOutput } from "./launcher/start-output.ts";

/**
 * A program of Muster that runs on for a directory: started by systemd where its unit is, else as a process of its own.
 */
export interface DaemonPlan {
  /** For people: "The Cluster Service". */
  readonly name: string;
  readonly unit: string;
  /** The directory that the unit is for; it has nothing to do with other directories. */
  readonly unitDirectory: string;
  readonly directory: string;
  /** The program is there when this answers. */
  readonly socket: string;
  readonly log: string;
  /** The file that records how it exited (platform/last-run.ts). */
  readonly lastRun: string;
  /** The process id; null = not known, or it does not run. */
  readonly processId: () => number | null;
  /** The daemon's name in claims, so that two kinds of daemon may share a directory. */
  readonly kind: string;
}

const SYSTEMD_DIRECTORY = "/run/systemd/system";
const START_LIMIT = { stallMs: 60_000, totalMs: 900_000, counts: "reads" } as const;
/** A service that systemd has just started needs a moment to announce itself. */
const START_GRACE_MS = 10_000;
const POLL_MS = 100;

export class Daemon {
  readonly #plan: DaemonPlan;

  constructor(plan: DaemonPlan) {
    this.#plan = plan;
  }

  /**
   * One for a directory, held as long as this process lives: the kernel gives the name back with it. @throws
   * MusterError MUSTER_SERVICE_RUNS
   */
  async claim(): Promise<void> {
    const server: Server = createServer((socket) => socket.destroy());
    await new Promise<void>((resolve, reject) => {
      server.once("error", () => reject(this.#runs()));
      server.listen({ path: this.#claimName }, resolve);
    });
    server.unref();
  }

  isRunning(): Promise<boolean> {
    return answers(this.#claimName);
  }

  /** @throws MusterError MUSTER_SERVICE_RUNS */
  async refuseRunning(): Promise<void> {
    if (await this.isRunning()) throw this.#runs();
  }

  /** The systemd unit; null = it runs as a standalone process. */
  get unit(): string | null {
    return this.#isUnitInstalled() ? this.#plan.unit : null;
  }

  /**
   * Starts it and waits until it answers.
   *
   * @param args its program for Node, and the arguments, where systemd does not
   * @throws MusterError MUSTER_SERVICE_RUNS, MUSTER_TIMEOUT, MUSTER_SERVICE_ENDED with the cause from its log
   */
  async start(args: readonly string[]): Promise<void> {
    await this.refuseRunning();
    let child: ChildProcess | null = null;
    const { unit } = this;
    const output = unit === null ? followLog(this.#plan.log) : followJournal(unit);
    if (unit !== null) this.#startUnit(output);
    else child = this.#spawn(args);
    const watch = watchForStall(START_LIMIT);
    const processId = child?.pid ?? this.#plan.processId();
    if (processId !== null) watch.add(processId);
    await this.#untilStarted(child, watch.signal, output).finally(watch.stop);
  }

  #startUnit(output: StartOutput): void {
    try {
      this.#systemctl("start");
    } catch (error) {
      // systemctl reports only that the job failed. A unit that it could not run at all has logged nothing.
      throw output.cause() === null ? error : exitedAtStart(this.#plan.name, output);
    }
  }

  /** @param child null = systemd has started it */
  async #untilStarted(child: ChildProcess | null, stalled: AbortSignal, output: StartOutput): Promise<void> {
    const startedMs = Date.now();
    while (!(await answers(this.#plan.socket))) {
      if (stalled.aborted)
        throw new MusterError("MUSTER_TIMEOUT", {
          timeoutMs: Date.now() - startedMs,
          next: `${this.#plan.name} is still starting, so do not repeat the command. Its log: ${output.where}`,
        });
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
      // For a child process, exit is detected directly, however slowly a busy machine loads it.
      const hasEnded =
        child === null
          ? !(await this.isRunning()) && Date.now() > startedMs + START_GRACE_MS
          : child.exitCode !== null || child.signalCode !== null;
      if (hasEnded) throw exitedAtStart(this.#plan.name, output);
    }
  }

  /** @returns false when it did not run @throws MusterError MUSTER_TIMEOUT */
  async stop(limitMs: number): Promise<boolean> {
    if (!(await this.isRunning())) return false;
    const processId = this.#plan.processId();
    if (this.#isUnitInstalled() && this.#isUnitActive()) this.#systemctl("stop");
    else if (processId === null)
      throw new MusterError("MUSTER_NOT_REACHABLE", {
        address: this.#plan.directory,
        problem: `${this.#plan.name} is starting`,
      });
    else process.kill(processId, "SIGTERM");
    const deadlineMs = Date.now() + limitMs;
    while (await this.isRunning()) {
      if (Date.now() > deadlineMs) throw new MusterError("MUSTER_TIMEOUT", { timeoutMs: limitMs });
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    return true;
  }

  /** A shell waits for the program, because only a parent learns which signal has killed a process. */
  #spawn(args: readonly string[]): ChildProcess {
    const log = openSync(this.#plan.log, "a", 0o600);
    const command = [process.execPath, ...LEAN_NODE_OPTIONS, ...args].map(quoteWord).join(" ");
    const file = quoteWord(this.#plan.lastRun);
    const script = `unset MUSTER_RUN; setsid ${command}; code=$?
      test ! -e ${file} || echo "exit-code exited $code" >>${file}`;
    // The script is not an argument, so that a search for the program's command line finds only the program.
    const child = spawn("/bin/sh", ["-c", 'eval "$MUSTER_RUN"'], {
      env: { ...process.env, MUSTER_RUN: script },
      detached: true,
      cwd: "/",
      stdio: ["ignore", log, log],
    });
    closeSync(log);
    child.unref();
    return child;
  }

  #runs(): MusterError {
    return new MusterError("MUSTER_SERVICE_RUNS", { processId: this.#plan.processId() ?? "unknown" });
  }

  get #claimName(): string {
    const place = createHash("sha256").update(realpathSync(this.#plan.directory)).digest("hex").slice(0, 32);
    return `\0muster-${this.#plan.kind}-${place}`;
  }

  #isUnitInstalled(): boolean {
    const { directory, unitDirectory } = this.#plan;
    return (
      existsSync(SYSTEMD_DIRECTORY) &&
      existsSync(unitDirectory) &&
      realpathSync(directory) === realpathSync(unitDirectory) &&
      spawnSync("systemctl", ["cat", this.#plan.unit], { stdio: "ignore" }).status === 0
    );
  }

  #isUnitActive(): boolean {
    return spawnSync("systemctl", ["is-active", "--quiet", this.#plan.unit], { stdio: "ignore" }).status === 0;
  }

  /** @throws MusterError MUSTER_INTERNAL with systemd's words */
  #systemctl(verb: "start" | "stop"): void {
    // Stopping takes as long as the roles need to move, so the caller sets the limit.
    const { status, stderr } = spawnSync(
      "systemctl",
      [verb, ...(verb === "stop" ? ["--no-block"] : []), this.#plan.unit],
      { encoding: "utf8" },
    );
    if (status !== 0)
      throw new MusterError("MUSTER_INTERNAL", { problem: `systemctl ${verb} ${this.#plan.unit}: ${stderr.trim()}` });
  }
}

/** Whether a process accepts connections there. */
export function answers(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path });
    socket.once("connect", () => {
      socket.destroy();
      resolve(true);
    });
    socket.once("error", () => resolve(false));
  });
}
