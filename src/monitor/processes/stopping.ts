import { PollLimit, sleepMs } from "../../platform/clock.ts";
import { hasEnded, readProcess, readProcessName } from "../../platform/process-table.ts";
import type { ProcessEntry } from "../../platform/process-table.ts";

/** The orderly stop of processes: each gets one signal, and time to exit. */

const POLL_MS = { first: 2, longest: 100 } as const;
const NAMED_MAX = 5;

export interface StopOptions {
  readonly signal: NodeJS.Signals;
  readonly limitMs: number;
  /** Cancels the wait. */
  readonly abort: AbortSignal;
  /** A process group that has had its signal, and is only waited for. */
  readonly exceptGroup?: number;
}

/** @returns those that still run after `limitMs` */
export async function stopProcesses(
  find: () => Promise<readonly ProcessEntry[]> | readonly ProcessEntry[],
  { signal, limitMs, abort, exceptGroup }: StopOptions,
): Promise<readonly ProcessEntry[]> {
  const limit = new PollLimit(limitMs);
  let found = abort.aborted ? [] : await find();
  // Only once: a process that appears later may belong to the shutdown of another.
  for (const target of targetsOf(found.filter(({ processGroup }) => processGroup !== exceptGroup)))
    askToExit(target, signal);
  for (let pauseMs: number = POLL_MS.first; found.length > 0; pauseMs = Math.min(2 * pauseMs, POLL_MS.longest)) {
    if (limit.isOver) return find();
    await sleepMs(pauseMs, abort);
    if (abort.aborted) return [];
    // A search reads all processes of the machine, so it waits until the known ones have exited.
    if (!found.some(stillRuns)) found = await find();
  }
  return [];
}

/** For a message: "process 41 (worker), 57 (sleep)". */
export function describeProcesses(entries: readonly ProcessEntry[]): string {
  const named = entries.slice(0, NAMED_MAX).map(({ processId }) => `${processId} (${readProcessName(processId)})`);
  const more = entries.length - named.length;
  return `process ${named.join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}

/** For kill(2). A group is signalled as a whole, which includes a process that was started after the search. */
function targetsOf(entries: readonly ProcessEntry[]): Set<number> {
  const ids = new Set(entries.map(({ processId }) => processId));
  return new Set(entries.map(({ processId, processGroup }) => (ids.has(processGroup) ? -processGroup : processId)));
}

function stillRuns({ processId, startTicks }: ProcessEntry): boolean {
  const now = readProcess(processId);
  return now !== null && now.startTicks === startTicks && !hasEnded(now);
}

function askToExit(target: number, signal: NodeJS.Signals): void {
  try {
    process.kill(target, signal);
    // A stopped process handles no signal before it continues.
    process.kill(target, "SIGCONT");
  } catch {
    // The process has already exited.
  }
}
