import { write, writeSync } from "node:fs";

/** Lines buffered while a disk hangs; further lines are dropped and counted. */
const LINES_MAX = 5_000;
/** A write that is under way for longer hangs: the end of the process does not wait for it. */
const HANGS_MS = 250;

/** Writes lines to a descriptor and never waits for it: a log on a disk that hangs must not stop who writes it. */
export class LineWriter {
  readonly #descriptor: number;
  #waiting: string[] = [];
  #dropped = 0;
  #writingSinceMs: number | null = null;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
    process.once("exit", () => this.#finish());
  }

  line(text: string): void {
    if (this.#waiting.length >= LINES_MAX) this.#dropped++;
    else this.#waiting.push(`${text}\n`);
    if (this.#writingSinceMs === null) this.#write(this.#take());
  }

  #take(): Buffer {
    const gap = this.#dropped === 0 ? "" : `${this.#dropped} lines were dropped, because the disk was too slow\n`;
    const text = this.#waiting.join("") + gap;
    this.#waiting = [];
    this.#dropped = 0;
    return Buffer.from(text);
  }

  #write(data: Buffer): void {
    this.#writingSinceMs = performance.now();
    write(this.#descriptor, data, (error, written) => {
      // Lines that do not fit on a full disk are dropped: the process matters more than its log.
      const rest = error === null ? data.subarray(written) : Buffer.alloc(0);
      if (rest.length > 0) return this.#write(rest);
      this.#writingSinceMs = null;
      if (this.#waiting.length > 0) this.#write(this.#take());
    });
  }

  #finish(): void {
    if (this.#writingSinceMs !== null && performance.now() - this.#writingSinceMs > HANGS_MS) return;
    try {
      writeSync(this.#descriptor, this.#take());
    } catch {
      // As above.
    }
  }
}
