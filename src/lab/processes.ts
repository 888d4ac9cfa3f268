import { readFileSync, readdirSync, readlinkSync } from "node:fs";
import { constants } from "node:os";
import { LAB_VARIABLE } from "../platform/lab-host.ts";

/** Processes of this machine as /proc shows them. */

/** A process that cannot be mistaken for a later one with the same number. */
export interface ProcessIdentity {
  readonly processId: number;
  /** Since the machine was started, in ticks of its clock. */
  readonly startTicks: string;
  /** The run of the machine: numbers and ticks begin again with each. */
  readonly bootId: string;
}

const START_TICKS_FIELD = 22;
const STATE_FIELD = 3;
const PARENT_FIELD = 4;

/** @returns null when there is no such process */
export function identify(processId: number): ProcessIdentity | null {
  const startTicks = statField(processId, START_TICKS_FIELD);
  return startTicks === null ? null : { processId, startTicks, bootId: bootId() };
}

/** Also false for a zombie, which has released everything and only waits to be reaped. */
export function isAlive(identity: ProcessIdentity): boolean {
  const now = identify(identity.processId);
  const state = processState(identity.processId);
  return (
    now !== null &&
    state !== "Z" &&
    state !== "X" &&
    now.startTicks === identity.startTicks &&
    now.bootId === identity.bootId
  );
}

function bootId(): string {
  return readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim();
}

/** The letter of proc(5), T for a stopped one. @returns null when there is no such process */
export function processState(processId: number): string | null {
  return statField(processId, STATE_FIELD);
}

/** Whether a process executes nothing until it gets SIGCONT. Also true when it is gone. */
export function isStopped(processId: number): boolean {
  // A process that is blocked on a disk receives its signal only when the I/O completes.
  const state = processState(processId) ?? "X";
  if ("TtZXD".includes(state)) return true;
  // One in a frozen control group sleeps, and receives it when it is thawed.
  try {
    const pending = /^ShdPnd:\s*(\w+)/m.exec(readFileSync(`/proc/${processId}/status`, "latin1"))![1]!;
    return state === "S" && ((BigInt(`0x${pending}`) >> BigInt(constants.signals.SIGSTOP - 1)) & 1n) === 1n;
  } catch {
    return true;
  }
}

function statField(processId: number, field: number): string | null {
  try {
    const text = readFileSync(`/proc/${processId}/stat`, "latin1");
    // The second field is the program's name in brackets, which may hold blanks and brackets itself.
    return text.slice(text.lastIndexOf(")") + 2).split(" ")[field - 3] ?? null;
  } catch {
    return null;
  }
}

export function commandLine(processId: number): string {
  try {
    return readFileSync(`/proc/${processId}/cmdline`, "utf8").replace(/\0+$/, "").replaceAll("\0", " ");
  } catch {
    return "";
  }
}

export function allProcesses(): readonly number[] {
  return readdirSync("/proc")
    .filter((entry) => /^\d+$/.test(entry))
    .map(Number)
    .sort((a, b) => a - b);
}

/**
 * Processes in the process namespace of the given one, itself left out, and in the containers that they have started. A
 * zombie no longer has a namespace.
 */
export function processesBeside(processId: number): readonly number[] {
  const wanted = namespaceOf(processId);
  if (wanted === null) return [];
  const own = namespaceOf(process.pid);
  const isInside = (candidate: number): boolean => {
    const namespace = namespaceOf(candidate);
    if (namespace === wanted || namespace === null || namespace === own) return namespace === wanted;
    return isInside(Number(statField(candidate, PARENT_FIELD)));
  };
  return allProcesses().filter((candidate) => candidate !== processId && isInside(candidate));
}

function namespaceOf(processId: number): string | null {
  try {
    return readlinkSync(`/proc/${processId}/ns/pid`);
  } catch {
    return null;
  }
}

/** Processes that were started with the variable of this lab. */
export function processesOfLab(id: string): readonly number[] {
  return allProcesses().filter((processId) => {
    try {
      return readFileSync(`/proc/${processId}/environ`, "latin1").split("\0").includes(`${LAB_VARIABLE}=${id}`);
    } catch {
      return false;
    }
  });
}

/** SIGKILL or another signal; a process that has gone meanwhile is not an error. */
export function sendSignal(processId: number, signal: NodeJS.Signals): void {
  try {
    process.kill(processId, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
  }
}
