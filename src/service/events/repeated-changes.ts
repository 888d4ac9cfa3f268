import { askedText } from "../../model/asked.ts";
import type { AskedChange } from "../../model/asked.ts";

const PERIOD_MS = 1_000;
/** Different changes that are counted at a time; more are written down one by one. */
const COUNTED_MAX = 256;

/**
 * The record of changes that a program may ask for thousands of times a second, which would push all other events out.
 * The first is written down at once. Those that read the same are counted, and their number is written once a second.
 */
export class RepeatedChanges {
  readonly #write: (text: string) => void;
  readonly #counted = new Map<string, { readonly change: AskedChange; times: number }>();
  #timer: NodeJS.Timeout | null = null;

  constructor(write: (text: string) => void) {
    this.#write = write;
  }

  /** Writes it down, or counts it. */
  add(change: AskedChange): void {
    const text = askedText(change);
    const counted = this.#counted.get(text);
    if (counted !== undefined) {
      counted.times++;
      return;
    }
    this.#write(text);
    if (this.#counted.size < COUNTED_MAX) this.#counted.set(text, { change, times: 0 });
    this.#timer ??= setTimeout(() => this.flush(), PERIOD_MS).unref();
  }

  /** Writes down what was counted so far. */
  flush(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    for (const { change, times } of this.#counted.values())
      if (times > 0) this.#write(askedText({ ...change, what: `${change.what} (${times} more)` }));
    this.#counted.clear();
  }
}
