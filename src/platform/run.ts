import { AsyncLocalStorage } from "node:async_hooks";
import { spawn } from "node:child_process";
import type { Readable, Writable } from "node:stream";
import { withinMs } from "./clock.ts";
import { checkedEnvironment } from "./environment.ts";
import { findExecutable, SYSTEM_PATH } from "./executables.ts";
import { becomeBulk } from "./priority.ts";
import { ActivityMeter } from "./progress.ts";
import type { CountedBytes } from "./progress.ts";

/** Runs programs with a limit on their output, and on their time or their progress (docs/reference/time-limits.md). */

export interface RunOptions {
  /** The whole environment. Default: that of this process. */
  readonly environment?: NodeJS.ProcessEnv;
  /** Default: that of this process. */
  readonly directory?: string | undefined;
  /** Standard input. Unlike arguments, other users cannot read it. Default: /dev/null. */
  readonly input?: string;
  /** Aborting it kills the program. */
  readonly signal?: AbortSignal;
  /** The program gets a process group of its own, so that its children are killed with it. */
  readonly hasOwnGroup?: boolean;
  /** In characters; default 1 MiB. A program that writes more is killed, unless `excessOutput` is "drop". */
  readonly outputMax?: number;
  readonly excessOutput?: "kill" | "drop";
  /** Both outputs go to /dev/null, so a child that outlives the program is not waited for. */
  readonly discardsOutput?: boolean;
  /** Open files that the program gets as descriptors 3, 4 and so on. */
  readonly descriptors?: readonly number[];
  /** The program moves much data, so it does not inherit the raised priority of the service. */
  readonly isBulk?: boolean;
  readonly onStart?: (processId: number) => void;
  /** Receives its standard error as it comes. It must not throw. */
  readonly onErrors?: (text: string) => void;
}

/** A limit for work that grows with data or load. Computing always counts as progress. */
export interface ProgressLimit {
  /** The time without progress. Time in which a program waits for a processor is left out. */
  readonly stallMs: number;
  /** Fewer bytes within `stallMs` are no progress. Default: 4 KiB. */
  readonly bytesMin?: number;
  /** Bounds work that advances without end; default: a day. */
  readonly totalMs?: number;
  readonly counts?: CountedBytes;
  /** Reads a figure whose every change is progress. It must not throw. */
  readonly figure?: () => number;
  /** Called while the work is not stalled, so that an outer limit can count from now again. */
  readonly onProgress?: (() => void) | undefined;
}

/** A number is a fixed time in milliseconds. */
export type RunLimit = number | ProgressLimit;

export interface RunResult {
  /** The exit code; null = it was killed. */
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** Why the runner killed it; null = it did not. */
  readonly killedFor: "timeout" | "stall" | "abort" | "output" | null;
  readonly output: string;
  /** The end of its standard error. */
  readonly errors: string;
}

export interface ToolResult {
  /** The exit code; null = it was killed, or did not exit in time. */
  readonly code: number | null;
  readonly output: string;
  /** The tool's standard error, in one line. */
  readonly errors: string;
}

export interface ChildOptions {
  readonly cwd: string | undefined;
  readonly env: NodeJS.ProcessEnv | undefined;
  readonly detached: boolean;
  readonly stdio: ("ignore" | "pipe" | number)[];
}

/** What is used of Node's `ChildProcess`. */
export interface Child {
  readonly pid?: number | undefined;
  readonly stdin: Writable | null;
  readonly stdout: Readable | null;
  readonly stderr: Readable | null;
  kill(signal: NodeJS.Signals): unknown;
  on(event: "error", listener: (error: Error) => void): unknown;
  once(event: "exit" | "close", listener: (code: number | null, signal: NodeJS.Signals | null) => void): unknown;
}

type Spawner = (program: string, args: readonly string[], options: ChildOptions) => Child;

let spawner: Spawner = (...args) => spawn(...args);

/** For the processes of a node. A command starts too few programs to gain the time for loading native code. */
export function startProgramsWith(chosen: Spawner): void {
  spawner = chosen;
}

export const TOOL_PATH = SYSTEM_PATH;
const OUTPUT_MAX = 1_048_576;
const ERRORS_MAX = 65_536;
const TOOL_ERRORS_MAX = 400;
export const TOOL_ENVIRONMENT = { PATH: TOOL_PATH, LC_ALL: "C" } as const;
const TOOL_OPTIONS = { directory: "/", environment: TOOL_ENVIRONMENT, excessOutput: "drop" } as const;

/**
 * Runs a program to its end. A program that waits for a dead disk cannot be killed, so after sending SIGKILL this
 * resolves without waiting for the exit. The limit leaves out stalls of this thread.
 *
 * @throws NodeJS.ErrnoException if it cannot be started; ENOENT = it is not installed
 */
export async function runProgram(
  program: string,
  args: readonly string[],
  limit: RunLimit,
  options: RunOptions = {},
): Promise<RunResult> {
  options.signal?.throwIfAborted();
  return start(program, args, options.input === undefined ? "ignore" : "pipe", options)(options.input, limit);
}

/** Why a program failed: its standard error, or else its exit status. */
export function failureOf(result: RunResult | Error): string {
  if (result instanceof Error) return result.message;
  if (result.killedFor === "stall") return result.errors.trim() || "it has made no progress";
  if (result.killedFor === "timeout") return result.errors.trim() || "it did not exit in time";
  return result.errors.trim() || `it exited with ${result.code ?? result.signal}`;
}

/** Sends SIGKILL to a process group, unless nothing is left of it. */
export function killGroup(leader: number): void {
  try {
    process.kill(-leader, "SIGKILL");
  } catch {
    // The group's last process has already exited.
  }
}

/** @returns a function that sends the input and waits */
function start(program: string, args: readonly string[], stdin: "ignore" | "pipe", options: RunOptions) {
  const { signal, hasOwnGroup = false, outputMax = OUTPUT_MAX, descriptors = [] } = options;
  const outputs = options.discardsOutput === true ? "ignore" : "pipe";
  const child = spawner(program, args, {
    cwd: options.directory,
    env: checkedEnvironment(options.environment),
    detached: hasOwnGroup,
    stdio: [stdin, outputs, outputs, ...descriptors],
  });
  if (options.isBulk === true && child.pid !== undefined) becomeBulk(child.pid);
  let output = "";
  let errors = "";
  const kill = (killedFor: RunResult["killedFor"]): RunResult => {
    if (hasOwnGroup && child.pid !== undefined) {
      killGroup(child.pid);
      // A process that has left the group could keep the pipes open forever.
      child.stdout?.destroy();
      child.stderr?.destroy();
    } else child.kill("SIGKILL");
    return { code: null, signal: "SIGKILL", killedFor, output, errors };
  };
  const { promise: ended, resolve } = Promise.withResolvers<RunResult | Error>();
  const checkLength = (length: number): void => {
    if (length > outputMax && options.excessOutput !== "drop") resolve(kill("output"));
  };
  // A program that exits without reading its input reports the reason itself.
  child.stdin?.on("error", () => undefined);
  child.stdout?.setEncoding("utf8").on("data", (text: string) => {
    const length = output.length + text.length;
    output += text.slice(0, outputMax - output.length);
    checkLength(length);
  });
  child.stderr?.setEncoding("utf8").on("data", (text: string) => {
    errors = (errors + text).slice(-ERRORS_MAX);
    options.onErrors?.(text);
    checkLength(errors.length);
  });
  child.on("error", resolve);
  child.once("close", (code, by) => resolve({ code, signal: by, killedFor: null, output, errors }));
  if (child.pid !== undefined) enclosingWatch.getStore()?.add(child.pid);
  if (child.pid !== undefined) options.onStart?.(child.pid);
  return async (input: string | Uint8Array | undefined, limit: RunLimit): Promise<RunResult> => {
    const abort = (): void => resolve(kill("abort"));
    signal?.addEventListener("abort", abort, { once: true });
    child.stdin?.end(input);
    const result = await (typeof limit === "number"
      ? withinMs(ended, limit, "timeout" as const)
      : untilStalled(ended, limit, child.pid));
    signal?.removeEventListener("abort", abort);
    if (result instanceof Error) throw result;
    return typeof result === "string" ? kill(result) : result;
  };
}

// ---- limits by progress ------------------------------------------------------

const TOTAL_MS = 86_400_000;
const SAMPLES_MIN = 8;
const SAMPLE_MS_MAX = 2_000;
/** A program that only waits also reads and computes a little. */
const PROGRESS_MIN = { bytes: 4_096, computedMs: 3_000, computedShare: 0.025 } as const;

const enclosingWatch = new AsyncLocalStorage<StallWatch>();

export interface StallWatch {
  /** Aborted at the limit. Its reason is an Error with a clause. */
  readonly signal: AbortSignal;
  /** Resolves at the same moment. "timeout" = the work still advanced at `totalMs`. */
  readonly exceeded: Promise<"stall" | "timeout">;
  /** Watches a process too. @param isOwn false = it only feeds or drains the one that does the work */
  readonly add: (processId: number, isOwn?: boolean) => void;
  /** Watches every program that `work` starts through this module. */
  readonly during: <Result>(work: () => Result) => Result;
  readonly stop: () => void;
}

/** A watch for work that no longer advances. It counts the ticks of a timer, so a pause of this host is not a stall. */
export function watchForStall(limit: ProgressLimit, subject = "it"): StallWatch {
  const { stallMs, totalMs = TOTAL_MS, bytesMin = PROGRESS_MIN.bytes } = limit;
  const stepMs = Math.min(SAMPLE_MS_MAX, stallMs / SAMPLES_MIN);
  const computedMinMs = Math.max(PROGRESS_MIN.computedMs, PROGRESS_MIN.computedShare * stallMs);
  const meter = new ActivityMeter(limit.counts);
  const abort = new AbortController();
  const { promise: exceeded, resolve } = Promise.withResolvers<"stall" | "timeout">();
  let since = { bytes: 0, computedMs: 0, idleMs: 0, figure: limit.figure?.() };
  let ranMs = 0;
  const timer = setInterval(() => {
    // That search is costly, so it is left out while the work advances, and is rare in a long wait.
    const idleSteps = Math.round(since.idleMs / stepMs);
    if (idleSteps > 0 && (idleSteps < SAMPLES_MIN || idleSteps % SAMPLES_MIN === 0)) meter.findDescendants();
    const { bytes, computedMs, isRunnable } = meter.read();
    const figure = limit.figure?.();
    ranMs += stepMs;
    since.bytes += bytes;
    since.computedMs += computedMs;
    const advances = figure !== since.figure || since.bytes >= bytesMin || since.computedMs >= computedMinMs;
    if (advances) since = { bytes: 0, computedMs: 0, idleMs: 0, figure };
    if (advances || isRunnable) limit.onProgress?.();
    else since.idleMs += stepMs;
    if (since.idleMs < stallMs && ranMs < totalMs) return;
    const why = since.idleMs < stallMs ? "timeout" : "stall";
    clearInterval(timer);
    abort.abort(new Error(`${subject} ${exceededText(limit, why)}`));
    resolve(why);
  }, stepMs);
  const watch: StallWatch = {
    signal: abort.signal,
    exceeded,
    add: (processId, isOwn = true) => meter.add(processId, isOwn),
    during: (work) => enclosingWatch.run(watch, work),
    stop: () => clearInterval(timer),
  };
  return watch;
}

/**
 * Waits for work for as long as its programs advance. It kills none of them.
 *
 * @throws Error, as a clause about `subject`, at the limit
 */
export async function whileAdvancing<Result>(
  limit: ProgressLimit,
  subject: string,
  work: (watch: StallWatch) => Promise<Result>,
): Promise<Result> {
  const watch = watchForStall(limit, subject);
  try {
    return await Promise.race([
      watch.during(() => work(watch)),
      watch.exceeded.then(() => Promise.reject(watch.signal.reason)),
    ]);
  } finally {
    watch.stop();
  }
}

function untilStalled<Result>(ended: Promise<Result>, limit: ProgressLimit, processId: number | undefined) {
  const watch = watchForStall(limit);
  if (processId !== undefined) watch.add(processId);
  return Promise.race([ended, watch.exceeded]).finally(watch.stop);
}

function exceededText(limit: RunLimit, why: RunResult["killedFor"]): string {
  if (typeof limit === "number") return `did not exit within ${limit / 1_000} s`;
  return why === "stall"
    ? `has made no progress for ${limit.stallMs / 1_000} s`
    : `did not finish within ${(limit.totalMs ?? TOTAL_MS) / 1_000} s`;
}

// ---- system tools: a fixed environment, and errors in one line ---------------

/** Whether {@link runTool} would find the program. */
export function isInstalled(program: string): boolean {
  return findExecutable(program, "/", TOOL_PATH) !== null;
}

/**
 * Runs a shell script that stops at its first error.
 *
 * @param what the script does, for the error: "the network cannot be set up"
 * @param args become $1, $2 and so on
 * @returns its output
 */
export async function runScript(
  what: string,
  script: string,
  args: readonly string[],
  limit: RunLimit,
): Promise<string> {
  const { code, output, errors } = await runTool("sh", ["-ec", script, "sh", ...args], limit);
  if (code !== 0) throw new Error(`${what} (${errors})`);
  return output;
}

/**
 * Runs a tool of the system, as {@link runProgram} does.
 *
 * @param options output above `outputMax` is dropped
 * @throws Error if the program is not installed
 */
export async function runTool(
  program: string,
  args: readonly string[],
  limit: RunLimit,
  options: RunOptions = {},
): Promise<ToolResult> {
  return launch(program, args, options.input === undefined ? "ignore" : "pipe", options)(options.input ?? "", limit);
}

/** Sends a program all its input, and waits as {@link runTool} does. Later calls send nothing. */
export type StartedTool = (input: string | Uint8Array, limit: RunLimit) => Promise<ToolResult>;

/** Starts a program whose input is not known yet. */
export function startTool(program: string, args: readonly string[]): StartedTool {
  return launch(program, args, "pipe");
}

/** Has a child process write the bytes in one system call, for a call that can block. Waits as {@link runTool} does. */
export function writeByTool(descriptor: number, bytes: Uint8Array, limit: RunLimit): Promise<ToolResult> {
  // As standard output, the descriptor would be made blocking, for this process too.
  const script = `exec dd bs=${bytes.length} count=1 iflag=fullblock status=none >&3`;
  return launch("sh", ["-c", script], "pipe", { descriptors: [descriptor] })(bytes, limit);
}

function launch(
  program: string,
  args: readonly string[],
  stdin: "ignore" | "pipe",
  options: RunOptions = {},
): StartedTool {
  const finish = start(program, args, stdin, { ...TOOL_OPTIONS, ...options });
  return async (input, limit) => {
    const { code, killedFor, output, errors } = await finish(input, limit).catch((error: Error) => {
      throw new Error(`${program} cannot be started: ${error.message}`);
    });
    if (killedFor === "abort") return { code, output, errors: "it was stopped" };
    if (killedFor !== null) return { code, output, errors: `it ${exceededText(limit, killedFor)}` };
    return {
      code,
      output,
      errors: errors
        .slice(-TOOL_ERRORS_MAX)
        .trim()
        .replace(/\s*\n\s*/g, " "),
    };
  };
}
