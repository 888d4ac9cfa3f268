import { spawn } from "node:child_process";
import { withinMs } from "./clock.ts";
import { findExecutable, SYSTEM_PATH } from "./executables.ts";
import { becomeOrdinary } from "./priority.ts";

/** Runs programs with a limit on their time and output. */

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
  /** It moves much data, so it does not inherit the raised priority of the service. */
  readonly isBulk?: boolean;
  readonly onStart?: (processId: number) => void;
}

export interface RunResult {
  /** null = it was killed. */
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** Why the runner killed it; null = it did not. */
  readonly killedFor: "timeout" | "abort" | "output" | null;
  readonly output: string;
  /** The end of its standard error. */
  readonly errors: string;
}

export interface ToolResult {
  /** null = it was killed, or did not exit in time. */
  readonly code: number | null;
  readonly output: string;
  /** The tool's standard error, in one line. */
  readonly errors: string;
}

export const TOOL_PATH = SYSTEM_PATH;
const OUTPUT_MAX = 1_048_576;
const ERRORS_MAX = 65_536;
const TOOL_ERRORS_MAX = 400;
const TOOL_OPTIONS = { directory: "/", environment: { PATH: TOOL_PATH, LC_ALL: "C" }, excessOutput: "drop" } as const;

/**
 * Runs a program to its end. A program that waits for a dead disk cannot be killed, so after sending SIGKILL this
 * resolves without waiting for the exit. The limit leaves out stalls of this thread.
 *
 * @throws NodeJS.ErrnoException if it cannot be started; ENOENT = it is not installed
 */
export async function runProgram(
  program: string,
  args: readonly string[],
  limitMs: number,
  options: RunOptions = {},
): Promise<RunResult> {
  options.signal?.throwIfAborted();
  return start(program, args, options.input === undefined ? "ignore" : "pipe", options)(options.input, limitMs);
}

/** Why a program failed: its standard error, or else its exit status. */
export function failureOf(result: RunResult | Error): string {
  if (result instanceof Error) return result.message;
  if (result.killedFor === "timeout") return result.errors.trim() || "it did not exit in time";
  return result.errors.trim() || `it exited with ${result.code ?? result.signal}`;
}

/** Sends SIGKILL to a process group, unless nothing is left of it. */
export function killGroup(leader: number): void {
  try {
    process.kill(-leader, "SIGKILL");
  } catch {
    // Its last process has exited.
  }
}

/** @returns a function that sends the input and waits */
function start(program: string, args: readonly string[], stdin: "ignore" | "pipe", options: RunOptions) {
  const { signal, hasOwnGroup = false, outputMax = OUTPUT_MAX, descriptors = [] } = options;
  const outputs = options.discardsOutput === true ? "ignore" : "pipe";
  const child = spawn(program, args, {
    cwd: options.directory,
    env: options.environment,
    detached: hasOwnGroup,
    stdio: [stdin, outputs, outputs, ...descriptors],
  });
  if (options.isBulk === true && child.pid !== undefined) becomeOrdinary(child.pid);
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
    checkLength(errors.length);
  });
  child.on("error", resolve);
  child.once("close", (code, by) => resolve({ code, signal: by, killedFor: null, output, errors }));
  if (child.pid !== undefined) options.onStart?.(child.pid);
  return async (input: string | Uint8Array | undefined, limitMs: number): Promise<RunResult> => {
    const abort = (): void => resolve(kill("abort"));
    signal?.addEventListener("abort", abort, { once: true });
    child.stdin?.end(input);
    const result = await withinMs(ended, limitMs, null);
    signal?.removeEventListener("abort", abort);
    if (result instanceof Error) throw result;
    return result ?? kill("timeout");
  };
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
  limitMs: number,
): Promise<string> {
  const { code, output, errors } = await runTool("sh", ["-ec", script, "sh", ...args], limitMs);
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
  limitMs: number,
  options: RunOptions = {},
): Promise<ToolResult> {
  return launch(program, args, "ignore", options)("", limitMs);
}

/** Sends a program all its input, and waits as {@link runTool} does. Later calls send nothing. */
export type StartedTool = (input: string | Uint8Array, limitMs: number) => Promise<ToolResult>;

/** Starts a program whose input is not known yet. */
export function startTool(program: string, args: readonly string[]): StartedTool {
  return launch(program, args, "pipe");
}

/** Has a child process write the bytes in one system call, for a call that can block. Waits as {@link runTool} does. */
export function writeByTool(descriptor: number, bytes: Uint8Array, limitMs: number): Promise<ToolResult> {
  // As standard output, the descriptor would be made blocking, for this process too.
  const script = `exec dd bs=${bytes.length} count=1 iflag=fullblock status=none >&3`;
  return launch("sh", ["-c", script], "pipe", { descriptors: [descriptor] })(bytes, limitMs);
}

function launch(
  program: string,
  args: readonly string[],
  stdin: "ignore" | "pipe",
  options: RunOptions = {},
): StartedTool {
  const finish = start(program, args, stdin, { ...TOOL_OPTIONS, ...options });
  return async (input, limitMs) => {
    const { code, killedFor, output, errors } = await finish(input, limitMs).catch((error: Error) => {
      throw new Error(`${program} cannot be started: ${error.message}`);
    });
    if (killedFor === "abort") return { code, output, errors: "it was stopped" };
    if (killedFor !== null) return { code, output, errors: `it did not exit within ${limitMs / 1_000} s` };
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
