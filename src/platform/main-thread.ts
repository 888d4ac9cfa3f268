import { readKernelFileOrNull } from "./kernel-file.ts";
import { readProcess, readProcesses } from "./process-table.ts";
import type { ProcessEntry } from "./process-table.ts";

/** Lets another thread find out why the main thread does not respond. None of these files waits for a disk. */

/** The main loop is seen alive several times a second, so a longer silence is worth a measurement. */
const SUSPECT_MS = 1_000;

export class MainThreadWatch {
  #start: { readonly aliveMs: number; readonly atMs: number; readonly computedMs: number } | null = null;

  /** Call it at each check. It reads the kernel's figures once for a silence. @param aliveMs the last sign of life */
  note(aliveMs: number, nowMs: number): void {
    if (nowMs - aliveMs < SUSPECT_MS || this.#start?.aliveMs === aliveMs) return;
    this.#start = { aliveMs, atMs: nowMs, computedMs: readMainThread()?.computedMs ?? 0 };
  }

  /**
   * What the main thread has done during its present silence, for example "Its thread has computed for 0.0 of the last
   * 14.1 s, and waits in the kernel (rpc_wait_bit_killable)".
   *
   * @returns null if it is not silent
   */
  describe(aliveMs: number, nowMs: number): string | null {
    const thread = readMainThread();
    if (thread === null || this.#start?.aliveMs !== aliveMs) return null;
    const { atMs, computedMs } = this.#start;
    const share = `${seconds(thread.computedMs - computedMs)} of the last ${seconds(nowMs - atMs)} s`;
    const text = `Its thread has computed for ${share}, and ${activityOf(thread)}`;
    // Node's `spawn` waits until the child has loaded its program, which can take a disk or a lock of the kernel.
    const child = readProcesses().find(({ parent, hasExecuted }) => parent === process.pid && !hasExecuted);
    return child === undefined ? text : `${text}. It is starting a program, whose process ${activityOf(child)}`;
  }
}

function activityOf({ processId, state }: ProcessEntry): string {
  if (state === "R") return "is ready to run";
  const place = readKernelFileOrNull(`/proc/${processId}/task/${processId}/wchan`) ?? "0";
  return place === "0" || place === "" ? "waits in the kernel" : `waits in the kernel (${place})`;
}

function readMainThread(): ReturnType<typeof readProcess> {
  return readProcess(process.pid, process.pid);
}

function seconds(ms: number): string {
  return (ms / 1_000).toFixed(1);
}
