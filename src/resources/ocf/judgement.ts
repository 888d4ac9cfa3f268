import { describeExit } from "../../monitor/resource-type.ts";

/** Interprets an agent's results. Its exit codes are checked against the kernel's state. */

/** An answer: how the agent's process exited, null = it did not answer in time. */
export interface Answer {
  readonly code: number | null;
  readonly signal: string | null;
  /** The sentence after `ocf-exit-reason:`; null = it gave none. */
  readonly reason: string | null;
}

const MEANINGS: Readonly<Record<number, string>> = {
  1: "it failed",
  2: "it does not accept its parameters",
  3: "it does not know this action",
  4: "it lacks permissions",
  5: "something that it needs is not installed",
  6: "it is not configured correctly",
  7: "it is not running",
  8: "it runs as promoted",
  9: "it failed as promoted",
  190: "it runs, but is more likely to fail soon",
  191: "it runs as promoted, and is more likely to fail soon",
};
const NOT_INSTALLED = 5;
const NOT_RUNNING = 7;
const DEGRADED = 190;
const PROMOTED: readonly number[] = [8, 191];
/** The agent does not like its parameters, the rights it has, what is installed, or its configuration. */
const REFUSALS: readonly number[] = [2, 3, 4, NOT_INSTALLED, 6];
/** Software that is not installed cannot run. Whether anything runs is verified anyway. */
export const STOPPED_CODES: readonly number[] = [0, NOT_INSTALLED];

/** Describes an agent's result, preferring the agent's own message. */
export function describeAnswer(answer: Answer | null): string {
  if (answer === null) return "the agent did not answer in time";
  const { code, signal, reason } = answer;
  const meaning = code === null ? undefined : MEANINGS[code];
  if (meaning === undefined) return `the agent ${describeExit(code, signal)}${reason === null ? "" : `: ${reason}`}`;
  return `${reason ?? meaning} (exit code ${code} of the agent)`;
}

/** The answer carries no information about the request. A killed agent implies nothing about the service. */
export function isSilent(answer: Answer | null): boolean {
  return answer === null || answer.signal !== null;
}

/** The service is active. OCF 1.1 counts a degraded one as active too. */
export function isRunning(answer: Answer | null): boolean {
  return answer?.code === 0 || isDegraded(answer);
}

export function isDegraded(answer: Answer | null): boolean {
  return answer?.code === DEGRADED;
}

/** The agent did nothing, because of a problem of its own. */
export function isRefusal(answer: Answer | null): boolean {
  return answer !== null && REFUSALS.includes(answer.code ?? -1);
}

/** Whether a start went well. @returns what is wrong; null = nothing */
export function judgeStart(answer: Answer | null): string | null {
  if (PROMOTED.includes(answer?.code ?? -1))
    return "it runs as promoted, which a role cannot be. Set it up without replication";
  return isRunning(answer) ? null : describeAnswer(answer);
}

/** Whether a stop went well. */
export function judgeStop(answer: Answer | null): string | null {
  return STOPPED_CODES.includes(answer?.code ?? -1) ? null : describeAnswer(answer);
}

/** Facts about a resource that are independent of its agent. */
export interface Evidence {
  /**
   * The state of the processes that existed when the agent reported that it runs. "none" = there were none, as with a
   * mount; "gone" = nothing of the role is left.
   */
  readonly processes: "none" | "all" | "some" | "gone";
  /** The agent did not answer the last time either. */
  readonly wasSilent: boolean;
}

export interface Verdict {
  /** The problem; null = it is healthy. */
  readonly problem: string | null;
  /** Why the agent is not believed; for the role's log. */
  readonly doubt: string | null;
}

/**
 * Whether it is alive. "Running" does not count when all of its processes are gone, and "not running" does not when all
 * of them are there: a deleted pid file is no reason to stop a service.
 */
export function judgeCheck(answer: Answer | null, { processes, wasSilent }: Evidence): Verdict {
  if (isRunning(answer)) {
    if (processes !== "gone") return { problem: null, doubt: null };
    return { problem: "its processes are gone, although the agent reports that it runs", doubt: null };
  }
  if (processes === "all" && (answer?.code === NOT_RUNNING || (isSilent(answer) && !wasSilent)))
    return { problem: null, doubt: `${describeAnswer(answer)}. But all its processes are there, so it is left alone` };
  return { problem: judgeStart(answer), doubt: null };
}

/** Whether a failed check shows that nothing of it still runs, so that there is no point in asking again. */
export function hasStopped(answer: Answer | null, processes: Evidence["processes"]): boolean {
  return processes === "gone" || (processes === "none" && answer?.code === NOT_RUNNING);
}

/** Leftovers after a stop, apart from processes, which are proven to be gone. */
export interface Remains {
  /** Addresses, mounts and sockets that it had and that are still there, in words. */
  readonly traces: readonly string[];
  readonly stop: Answer | null;
  /** Asked only when the stop did not go well. */
  readonly check: Answer | null;
  /** The service was nothing but processes. */
  readonly wasProcesses: boolean;
  /** The agent refused to start it: it refuses to stop it, too. */
  readonly wasRefused: boolean;
}

/** Whether a resource is gone, so that another node may start it. @returns what is not; null = it is gone */
export function judgeEnd({ traces, stop, check, wasProcesses, wasRefused }: Remains): string | null {
  if (traces.length > 0) return `after the stop there is still ${traces.join(", ")}`;
  if (wasProcesses || judgeStop(stop) === null) return null;
  if (wasRefused && isRefusal(stop)) return null;
  if (check?.code === NOT_RUNNING || check?.code === NOT_INSTALLED) return null;
  return `it could not be stopped: ${describeAnswer(stop)}`;
}
