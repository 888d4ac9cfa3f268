import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { endedSeconds, endProcesses, findOrphans, processesOf, removeOrphans, SUITE_VARIABLE } from "./leftovers.ts";
import type { Orphans } from "./leftovers.ts";
import { failedTests, notesLength, runningTests, skippedTests } from "./progress.ts";
import type { FailedTest, SkippedTest } from "./progress.ts";

/** Runs one suite to its end, or to its limit, and leaves nothing of it. */

export const ROOT = dirname(dirname(dirname(fileURLToPath(import.meta.url))));
/** Runs the test files that follow it in one process. */
export const ONE_PROCESS = "scripts/testing/one-process.ts";

export interface SuiteRun {
  readonly command: readonly string[];
  readonly environment?: Readonly<Record<string, string>>;
  /** Of all its processes together: a busy machine does not make a suite fail that only computes. */
  readonly processorSecondsMax?: number;
  /** Longest time without progress: no test starts or finishes, and a computing suite uses no processor time. */
  readonly stillSecondsMax: number;
  /** How long its processes may take to exit after the suite has finished. */
  readonly graceSeconds?: number;
  /** Stops the suite early. */
  readonly signal?: AbortSignal;
  /** Gets what it prints at once. */
  readonly print?: (text: string) => void;
}

export interface SuiteResult {
  readonly hasPassed: boolean;
  readonly output: string;
  readonly processorSeconds: number;
  /** It ran to its end, and left nothing behind. */
  readonly isComplete: boolean;
  /** Of node:test. */
  readonly failedTests: readonly FailedTest[];
  readonly skippedTests: readonly SkippedTest[];
}

const POLL_MS = 1_000;
const MEASURE_MS_MAX = 15_000;
const GRACE_SECONDS = 10;
const ORPHAN_GRACE_MS = 5_000;
let count = 0;

export async function runSuite(run: SuiteRun): Promise<SuiteResult> {
  const mark = `${process.pid}-${++count}`;
  const directory = mkdtempSync(join(tmpdir(), "muster-suite-"));
  const notes = join(directory, "tests");
  const before = await findOrphans();
  let output = "";
  const print = (text: string): void => {
    output += text;
    run.print?.(text);
  };
  const program = start(run, mark, notes, print);
  // Tests inside a lab host's kernel leave no notes, only their results in the output.
  const progress = (): number => (notesLength(notes) ?? output.length) + output.split("✔").length;
  const reason = await Promise.race([program.ended, limit(run, mark, progress, program.ended)]);
  const isEnded = typeof reason === "string";
  if (isEnded) print(`\nKilled: ${reason}. Running then:\n${linesOf(runningTests(notes))}`);
  // A suite that was killed could not clean up.
  const left = isEnded ? [] : await leftProcesses(mark, run.graceSeconds ?? GRACE_SECONDS);
  await endProcesses(mark);
  const processorSeconds = await program.processorSeconds;
  const made = isEnded ? [] : await newOrphans(before);
  await removeOrphans(await findOrphans());
  const skipped = skippedTests(notes);
  const failed = failedTests(notes);
  rmSync(directory, { recursive: true, force: true });
  const leftovers = [...left, ...made];
  if (leftovers.length > 0) print(`\nIt left behind:\n${linesOf(leftovers)}`);
  // Tests of the command line reset the exit code, which may belong to an earlier file in their process.
  const hasPassed = reason === 0 && failed.length === 0 && leftovers.length === 0;
  const isComplete = !isEnded && leftovers.length === 0;
  return { hasPassed, isComplete, output, processorSeconds, failedTests: failed, skippedTests: skipped };
}

/** Waits a moment for them to disappear: the runner's own tests make and remove orphans beside other suites. */
async function newOrphans(before: Orphans): Promise<readonly string[]> {
  const known = new Set([...before.namespaces, ...before.labs]);
  for (const deadlineMs = performance.now() + ORPHAN_GRACE_MS; ; await sleep(100)) {
    const { namespaces, labs } = await findOrphans();
    const made = [...namespaces, ...labs].filter((name) => !known.has(name));
    if (made.length === 0 || performance.now() > deadlineMs) return made;
  }
}

function linesOf(texts: readonly string[]): string {
  return texts.map((text) => `  ${text}\n`).join("");
}

interface Program {
  /** Resolves with the exit code, once the output is closed too. */
  readonly ended: Promise<number | null>;
  readonly processorSeconds: Promise<number>;
}

function start(
  { command, environment = {} }: SuiteRun,
  mark: string,
  notes: string,
  print: (_: string) => void,
): Program {
  const [program = "", ...args] = command;
  const reporters = ["spec", "stdout", join(ROOT, "scripts/testing/progress.ts"), notes];
  const options = [0, 2].flatMap((at) => [
    `--test-reporter=${reporters[at]}`,
    `--test-reporter-destination=${reporters[at + 1]}`,
  ]);
  // A suite that runs beside the others has a prefix before `node`.
  const testsAt = args.findIndex((arg) => arg === "--test" || arg === ONE_PROCESS);
  if (testsAt >= 0) args.splice(testsAt, 0, ...options);
  // The runner's own tests run it inside node:test. Hide that from the nested run.
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, ...environment, [SUITE_VARIABLE]: mark };
  const child = spawn(program, args, { cwd: ROOT, env, stdio: ["ignore", "pipe", "pipe"] });
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", print);
  const ended = new Promise<number | null>((resolve) => {
    child.on("error", (error) => (print(`${error.message}\n`), resolve(null)));
    child.on("close", (code) => resolve(code));
    // A process that a suite left behind would keep the output open for ever.
    child.on("exit", () =>
      setTimeout(() => (child.stdout.destroy(), child.stderr.destroy()), GRACE_SECONDS * 1_000).unref(),
    );
  });
  const processorSeconds = new Promise<number>((resolve) => {
    child.on("error", () => resolve(0));
    child.on("exit", () => resolve(endedSeconds()));
  });
  return { ended, processorSeconds };
}

/** Knows how long a number has been the same. */
export class Progress {
  readonly #stillMsMax: number;
  #last = -1;
  #sinceMs: number;

  constructor(stillMsMax: number, nowMs: number) {
    this.#stillMsMax = stillMsMax;
    this.#sinceMs = nowMs;
  }

  hasStopped(progress: number, nowMs: number): boolean {
    if (progress !== this.#last) this.#sinceMs = nowMs;
    this.#last = progress;
    return nowMs - this.#sinceMs > this.#stillMsMax;
  }
}

/** @returns why the suite must be killed now */
async function limit(
  { processorSecondsMax, stillSecondsMax, signal }: SuiteRun,
  mark: string,
  progress: () => number,
  ended: Promise<unknown>,
): Promise<string> {
  let hasEnded = false;
  void ended.then(() => (hasEnded = true));
  const progressed = new Progress(stillSecondsMax * 1_000, performance.now());
  let [used, measureAtMs] = [0, 0];
  while (!hasEnded) {
    await sleep(POLL_MS);
    if (signal?.aborted === true) return "it was interrupted";
    let now = progress();
    if (processorSecondsMax !== undefined) {
      // Reading all of /proc is expensive, so a suite is not measured again before it could reach its limit.
      if (performance.now() >= measureAtMs) {
        used = processesOf(mark).reduce((sum, { processorSeconds }) => sum + processorSeconds, 0);
        const leftMs = ((processorSecondsMax - used) * 1_000) / availableParallelism();
        measureAtMs = performance.now() + Math.min(leftMs, MEASURE_MS_MAX);
      }
      if (used > processorSecondsMax) return `it may take ${processorSecondsMax} s of processor time`;
      now += Math.floor(used);
    }
    if (progressed.hasStopped(now, performance.now())) return `nothing has happened for ${stillSecondsMax} s`;
  }
  return "";
}

async function leftProcesses(mark: string, graceSeconds: number): Promise<readonly string[]> {
  const deadlineMs = performance.now() + graceSeconds * 1_000;
  for (;;) {
    const left = processesOf(mark).map(({ id, command }) => `process ${id}: ${command.slice(0, 160)}`);
    if (left.length === 0 || performance.now() > deadlineMs) return left;
    await sleep(100);
  }
}
