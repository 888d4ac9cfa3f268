import { filterChanges } from "../model/changes.ts";
import type { ChangeFilter, ClusterChange } from "../model/changes.ts";
import { compareOrdinalIds } from "../model/identifiers.ts";
import { ownTurn } from "../platform/clock.ts";
import { eventText } from "../platform/http/event-stream.ts";
import type { EventStream } from "../platform/http/event-stream.ts";
import type { ChangeLog } from "../service/events/change-log.ts";

/**
 * With few readers, a change is sent almost at once. With many, changes are batched briefly, so that a failover does
 * not wait for them.
 */
const SOON_MS = 10;
const LATER_MS_PER_READER = 0.5;
const LATEST_MS = 500;
/** Readers that are served before the node does something else. */
const READERS_AT_ONCE = 20;

interface Reader {
  readonly stream: EventStream;
  readonly filter: ChangeFilter;
  /** Readers with the same one are sent the same text. */
  readonly key: string;
  /** The client knows everything until then. */
  readonly from: string;
}

/** Streams changes to many readers. Each message is serialized once and written to them in turns. */
export class ChangeStream {
  readonly #log: Pick<ChangeLog, "listen" | "since" | "newest">;
  readonly #readers = new Set<Reader>();
  #waiting: ClusterChange[] = [];
  #isSending = false;
  #stop: (() => void) | null = null;

  constructor(log: Pick<ChangeLog, "listen" | "since" | "newest">) {
    this.#log = log;
  }

  /**
   * @param after the last change that the reader has seen; undefined = start now
   * @returns the unsubscribe function
   */
  add(stream: EventStream, filter: ChangeFilter, after: string | undefined): () => void {
    const from = this.#log.newest;
    // Gives a reader that has received nothing yet a position to resume from.
    if (after === undefined) stream.write(eventText(from, "begin", { id: from, changes: [], readAgain: false }));
    else stream.write(textOf(this.#log.since(after), filter));
    // A lagging node must not resend changes that the reader has.
    const known = after !== undefined && compareOrdinalIds(after, from) > 0 ? after : from;
    const reader: Reader = { stream, filter, key: JSON.stringify(filter), from: known };
    this.#readers.add(reader);
    this.#stop ??= this.#log.listen((change) => this.#take(change));
    return () => {
      this.#readers.delete(reader);
      if (this.#readers.size > 0) return;
      this.#stop?.();
      this.#stop = null;
    };
  }

  #take(change: ClusterChange): void {
    this.#waiting.push(change);
    if (this.#isSending) return;
    this.#isSending = true;
    setTimeout(() => void this.#send(), this.#delayMs()).unref();
  }

  #delayMs(): number {
    return Math.min(LATEST_MS, SOON_MS + LATER_MS_PER_READER * this.#readers.size);
  }

  async #send(): Promise<void> {
    while (this.#waiting.length > 0) {
      const changes = this.#waiting;
      this.#waiting = [];
      const texts = new Map<string, string>();
      let served = 0;
      for (const reader of this.#readers) {
        const { stream, filter, key, from } = reader;
        const isLate = compareOrdinalIds(changes[0]!.id, from) <= 0;
        const text = isLate
          ? textOf(
              changes.filter(({ id }) => compareOrdinalIds(id, from) > 0),
              filter,
            )
          : (texts.get(key) ?? textOf(changes, filter));
        if (!isLate) texts.set(key, text);
        if (text !== "") stream.write(text);
        if (++served % READERS_AT_ONCE === 0) await ownTurn();
      }
      if (this.#waiting.length > 0) await new Promise((resolve) => setTimeout(resolve, this.#delayMs()).unref());
    }
    this.#isSending = false;
  }
}

/** The changes that match a filter, as server-sent events; empty = nothing. */
function textOf(changes: readonly ClusterChange[], filter: ChangeFilter): string {
  return changes
    .map((one) => ({ ...one, changes: filterChanges(one.changes, filter) }))
    .filter((one) => one.readAgain || one.changes.length > 0)
    .map((one) => eventText(one.id, one.readAgain ? "readAgain" : "changed", one))
    .join("");
}
