import { waitingRoles } from "../core/index.ts";
import type { ObjectChange } from "../model/changes.ts";
import type { OverviewNews } from "../model/overview.ts";
import { eventText } from "../platform/http/event-stream.ts";
import type { EventStream } from "../platform/http/event-stream.ts";
import type { ServiceFacade } from "../service/facade.ts";
import type { Overviews } from "./overviews.ts";

/** Lets a page detect within a second that the node has stopped responding. */
const PULSE_MS = 400;
/** Changes within this interval are sent together. */
const TOGETHER_MS = 40;
const PAUSE_MS = 120;
/** Beyond this number, changes are not listed, and clients must query again. */
const NAMED_MAX = 200;

/** Streams changes to consoles. Each update is computed and serialized once for all of them. */
export class OverviewStream {
  readonly #facade: ServiceFacade;
  readonly #overviews: Overviews;
  readonly #readers = new Set<EventStream>();
  #changes: ObjectChange[] = [];
  #isIncomplete = false;
  /** The node has changed its phase: all nodes and roles are sent, not only those that the log names. */
  #isInDoubt = false;
  /** The place that all readers know. */
  #at: string | undefined;
  #phase = "";
  #waiting: readonly string[] = [];
  /** The parts of the last update that can differ without an announced change. */
  #unannounced = "";
  #timer: NodeJS.Timeout | null = null;
  #dueMs = 0;
  #sentMs = 0;
  #stop: (() => void) | null = null;

  constructor(facade: ServiceFacade, overviews: Overviews) {
    this.#facade = facade;
    this.#overviews = overviews;
  }

  /** @returns the unsubscribe function */
  add(reader: EventStream): () => void {
    if (this.#readers.size === 0) this.#begin();
    this.#readers.add(reader);
    // The next update starts at the other readers' position, so it may repeat what this reader has.
    reader.write(this.#news(undefined, []));
    return () => {
      this.#readers.delete(reader);
      if (this.#readers.size === 0) this.#end();
    };
  }

  #begin(): void {
    const { changes } = this.#facade;
    this.#at = changes.newest;
    this.#phase = this.#facade.status.phase;
    const stopListening = changes.listen(({ changes: some, readAgain }) => {
      if (readAgain) this.#isInDoubt = true;
      if (readAgain || this.#changes.length + some.length > NAMED_MAX) this.#isIncomplete = true;
      else this.#changes.push(...some);
      this.#soon(Math.max(TOGETHER_MS, this.#sentMs + PAUSE_MS - performance.now()));
    });
    const pulse = setInterval(() => this.#beat(), PULSE_MS);
    this.#stop = () => {
      stopListening();
      clearInterval(pulse);
    };
  }

  #end(): void {
    this.#stop?.();
    this.#stop = null;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  #beat(): void {
    const { phase } = this.#facade.status;
    this.#write(`event: pulse\ndata: ${JSON.stringify(phase)}\n\n`);
    // Health also depends on entries that change no object, such as the findings of a node.
    if (this.#facade.changes.newest !== this.#at) this.#soon(PAUSE_MS);
    if (phase === this.#phase) return;
    // No entry of the log records that a node has lost its majority.
    this.#phase = phase;
    this.#isIncomplete = true;
    this.#isInDoubt = true;
    this.#soon(0);
  }

  /** An earlier deadline replaces a later one, so that a change does not wait for a health refresh. */
  #soon(afterMs: number): void {
    const dueMs = performance.now() + afterMs;
    if (this.#timer !== null) {
      if (this.#dueMs <= dueMs) return;
      clearTimeout(this.#timer);
    }
    this.#dueMs = dueMs;
    this.#timer = setTimeout(() => {
      this.#timer = null;
      this.#report();
    }, afterMs);
  }

  #report(): void {
    const changes = this.#isIncomplete ? null : this.#changes;
    this.#changes = [];
    this.#isIncomplete = false;
    this.#sentMs = performance.now();
    const before = this.#unannounced;
    const text = this.#news(this.#isInDoubt ? undefined : this.#at, changes);
    if (text !== "") this.#isInDoubt = false;
    if (changes?.length !== 0 || this.#unannounced !== before) this.#write(text);
  }

  /** @returns "" while the node is between two incarnations: the next phase sends an update */
  #news(since: string | undefined, changes: readonly ObjectChange[] | null): string {
    try {
      const overview = this.#overviews.answer(since, this.#waiting);
      this.#waiting = waitingRoles(overview);
      // The first answer for a new reader reaches no other one.
      if (since !== undefined || changes === null) {
        this.#at = overview.at;
        this.#unannounced = JSON.stringify([overview.health, overview.roles]);
      }
      if (overview.askAgainMs !== null) this.#soon(overview.askAgainMs);
      return eventText(overview.at, "overview", { overview, changes } satisfies OverviewNews);
    } catch {
      return "";
    }
  }

  #write(text: string): void {
    if (text !== "") for (const reader of this.#readers) reader.write(text);
  }
}
