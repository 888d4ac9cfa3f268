import koffi from "koffi";

/**
 * Real-time priority for a thread that renews a lease in the kernel: optional. Without it a busy machine may be late
 * with a tick, and the gate closes; it never opens wrongly. So a refusal is only reported. Memory is not locked: V8
 * gives pages back with madvise, which the kernel refuses for locked ones, and V8 aborts the process for that when the
 * next thread is made.
 */
export interface RealTimeOutcome {
  /** The thread's real-time priority; null = normal scheduling. */
  readonly priority: number | null;
  /** The requested settings that failed; empty = none. */
  readonly problems: readonly string[];
}

const SCHED_FIFO = 1;
const SCHED_RR = 2;
/** Programs that the service starts do not inherit it. */
const SCHED_RESET_ON_FORK = 0x40000000;

/** For the calling thread. @param priority 1 to 99 */
export function becomeRealTime(priority: number): RealTimeOutcome {
  const problems: string[] = [];
  let isScheduled = false;
  try {
    const libc = koffi.load("libc.so.6");
    const parameter = koffi.struct({ sched_priority: "int" });
    const schedule = libc.func("sched_setscheduler", "int", ["int", "int", koffi.pointer(parameter)]) as (
      process: number,
      policy: number,
      parameters: { sched_priority: number },
    ) => number;
    isScheduled = schedule(0, SCHED_RR | SCHED_RESET_ON_FORK, { sched_priority: priority }) === 0;
    if (!isScheduled)
      problems.push(
        `real-time priority ${priority} was refused (error ${koffi.errno()}): it needs CAP_SYS_NICE or LimitRTPRIO`,
      );
  } catch (error) {
    problems.push(`real-time priority is not available: ${error instanceof Error ? error.message : String(error)}`);
  }
  return { priority: isScheduled ? priority : null, problems };
}

let policyOf: ((processId: number) => number) | undefined;

/** Whether the process runs with real-time priority; null = it is gone. */
export function isRealTime(processId: number): boolean | null {
  policyOf ??= koffi.load("libc.so.6").func("int sched_getscheduler(int process)");
  const policy = policyOf(processId);
  return policy < 0 ? null : [SCHED_FIFO, SCHED_RR].includes(policy & ~SCHED_RESET_ON_FORK);
}

/** Exits the whole process from any thread, at once: `process.exit` of a worker stops the worker alone. */
export function exitProcess(code: number): void {
  (koffi.load("libc.so.6").func("void _exit(int code)") as (code: number) => void)(code);
}

const CLOCK_MONOTONIC_COARSE = 6;
/** HZ 100, the slowest that Linux offers. */
const KERNEL_TICK_MS_MAX = 10;

/** 1/HZ of the kernel, which is the resolution of its coarse clocks. */
export function kernelTickMs(): number {
  const resolution = new BigInt64Array(2);
  const read = koffi.load("libc.so.6").func("int clock_getres(int clock, _Out_ void *resolution)");
  return read(CLOCK_MONOTONIC_COARSE, resolution) === 0 ? Number(resolution[1]) / 1e6 : KERNEL_TICK_MS_MAX;
}
