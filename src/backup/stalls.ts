import { readFileSync } from "node:fs";

/** Notices a restic that waits for a dead target or source. It has no timeouts of its own before 0.17. */

const EVERY_MS = 2_000;
const LIMIT_MS = 120_000;
/** Either is progress. What it writes is not, because that includes its own messages. */
const PROGRESS = { readBytes: 4_096, processorTicks: 300 } as const;

/** null = the process is gone, or the kernel does not count that. */
function usageOf(processId: number) {
  try {
    const [, read, written] = /rchar: (\d+)\nwchar: (\d+)/.exec(readFileSync(`/proc/${processId}/io`, "utf8"))!;
    // utime, the 14th field in proc_pid_stat(5).
    const ticks = readFileSync(`/proc/${processId}/stat`, "utf8")
      .replace(/^.*\) /s, "")
      .split(" ")[11];
    return { readBytes: Number(read), writtenBytes: Number(written), processorTicks: Number(ticks) };
  } catch {
    return null;
  }
}

interface StallWatch {
  readonly signal: AbortSignal;
  readonly onStart: (processId: number) => void;
  /** The target has answered, although without data. */
  readonly onAnswer: () => void;
  readonly stop: () => void;
}

/** Counts the ticks of a timer, so a pause of this machine is not taken for a stall. */
export function watchForStall(limitMs = LIMIT_MS, onWritten?: (bytes: number) => void): StallWatch {
  const stalled = new AbortController();
  let [processId, idleMs, last] = [0, 0, { readBytes: 0, processorTicks: 0 }];
  const timer = setInterval(() => {
    const now = usageOf(processId);
    if (now === null) return;
    onWritten?.(now.writtenBytes);
    const hasRead = now.readBytes - last.readBytes >= PROGRESS.readBytes;
    if (hasRead || now.processorTicks - last.processorTicks >= PROGRESS.processorTicks) [last, idleMs] = [now, 0];
    else if ((idleMs += EVERY_MS) >= limitMs)
      stalled.abort(new Error(`restic has made no progress for ${limitMs / 1_000} s. Check that the target answers`));
  }, EVERY_MS);
  return {
    signal: stalled.signal,
    onStart: (id: number) => void (processId = id),
    onAnswer: () => void (idleMs = 0),
    stop: () => clearInterval(timer),
  };
}
