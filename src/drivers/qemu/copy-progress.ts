import { readFile } from "node:fs/promises";
import type { JobControl } from "../../model/operations.ts";
import type { RunOptions } from "../../platform/run.ts";

const SAMPLE_MS = 500;

/** The progress of a copy that several programs make in turn, each of which reads about the whole image. */
export class CopyProgress {
  readonly #control: JobControl;
  readonly #passes: number;
  #done = 0;

  constructor(control: JobControl, passes: number) {
    this.#control = control;
    this.#passes = passes;
  }

  /** Aborted when the operation is cancelled. */
  get signal(): AbortSignal {
    return this.#control.signal;
  }

  /**
   * Runs one pass. Its progress is what the program has read (proc(5), `rchar`), which is known without touching the
   * storage. Programs skip the holes of a sparse file, so a pass can finish early.
   *
   * @param run starts the program with these options, which kill it if the operation is cancelled
   */
  async pass(sizeBytes: number, run: (options: RunOptions) => Promise<unknown>): Promise<void> {
    const { signal, progress } = this.#control;
    const done = this.#done;
    let timer: NodeJS.Timeout | undefined;
    const sample = async (processId: number): Promise<void> => {
      const readBytes = /^rchar: (\d+)/.exec(await readFile(`/proc/${processId}/io`, "utf8").catch(() => ""))?.[1];
      // The pass may have finished during the read.
      if (readBytes === undefined || this.#done !== done) return;
      progress((done + Math.min(1, Number(readBytes) / sizeBytes)) / this.#passes);
    };
    signal.throwIfAborted();
    try {
      await run({
        signal,
        isBulk: true,
        onStart: (processId) => (timer = setInterval(() => void sample(processId), SAMPLE_MS)),
      });
    } finally {
      clearInterval(timer);
    }
    progress(++this.#done / this.#passes);
  }
}
