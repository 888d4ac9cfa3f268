import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { MusterError } from "../../model/errors.ts";
import type { ClusterEvent } from "../../model/events.ts";
import type { Failover } from "../../model/failovers.ts";
import type { HistoryEntry, HistoryLine } from "../../model/history.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { EVENT_LIMITS, HISTORY_LIMITS, WAITING_MAX } from "./contract.ts";
import type { HistoryLimits, HistoryQuery, HistoryStore, Replayable } from "./contract.ts";
import type { EventQuery } from "./events.ts";
import { asidePathOf } from "./messages.ts";
import type { Answer, FromWorker, HistoryRequest, ToWorker, WorkerOptions } from "./messages.ts";
import { HistoryThread } from "./thread.ts";
import type { FailoverQuery } from "./waterfall.ts";

export interface HistoryOptions {
  readonly path: string;
  readonly limits?: HistoryLimits;
  readonly eventLimits?: HistoryLimits;
  /** Reported when no history can be kept: the cluster continues without. */
  readonly onFailure: (problem: string) => void;
  /** After a failure, such as a full disk, it is tried again. */
  readonly retryMs?: number;
  /** The thread exits after this much idle time, and is restarted on demand. */
  readonly restMs?: number;
  /** How long `close` waits for the thread to write what is left. */
  readonly closeMs?: number;
}

/** Entries that come together go over together. */
const GATHER_MS = 50;
/** A failover often wakes the thread, and should get the processor first. */
const WAKE_MS = 500;
const REST_MS = 15_000;
const ANSWER_MS = 10_000;
const RETRY_MS = 60_000;

/** The history of one node in one SQLite file, written by a thread of its own. */
export function createHistory(options: HistoryOptions): HistoryStore {
  return new ThreadedHistory(options);
}

class ThreadedHistory implements HistoryStore {
  readonly #options: HistoryOptions;
  readonly #requests = new Map<
    number,
    { readonly resolve: (answer: Answer) => void; readonly reject: (error: Error) => void }
  >();
  #thread: HistoryThread | null = null;
  #failure: string | null = null;
  #failedAtMs = 0;
  /**
   * After a gap, entries mean nothing before a state is kept: the last one of them is that state's. null = there was
   * no gap.
   */
  #gap: { last: HistoryEntry | null } | null = null;
  #unsent: HistoryEntry[] = [];
  #unsentEvents: ClusterEvent[] = [];
  /** Sent and not yet written. */
  #under = 0;
  #timer: NodeJS.Timeout | null = null;
  #lastNumber = 0;
  /** Files that may have been set aside. */
  #aside: readonly string[] = [];

  constructor(options: HistoryOptions) {
    this.#options = options;
  }

  open(): Promise<void> {
    const { path, limits = HISTORY_LIMITS, eventLimits = EVENT_LIMITS } = this.#options;
    const data: WorkerOptions = { path, limits, eventPath: eventPathOf(path), eventLimits };
    const thread: HistoryThread = new HistoryThread({
      worker: data,
      restMs: this.#options.restMs ?? REST_MS,
      closeMs: this.#options.closeMs,
      onMessage: (message) => this.#thread === thread && this.#onMessage(message),
      onFailure: (problem) => this.#thread === thread && this.#fail(problem),
    });
    this.#thread = thread;
    return thread.open();
  }

  damaged(): readonly string[] {
    return (this.#aside = this.#aside.filter((path) => existsSync(path)));
  }

  #onMessage(message: FromWorker): void {
    switch (message.type) {
      case "opened":
      case "checked":
        this.#aside = [this.#options.path, eventPathOf(this.#options.path)].map(asidePathOf);
        return;
      case "recorded":
        this.#under -= message.count;
        return;
      case "answer":
        this.#requests.get(message.number)?.resolve(message.answer);
        this.#requests.delete(message.number);
        return;
      case "failed":
        if (message.number === null) return this.#fail(message.error.message);
        this.#requests.get(message.number)?.reject(MusterError.fromBody(message.error));
        this.#requests.delete(message.number);
        return;
      default:
    }
  }

  #fail(problem: string): void {
    if (this.#failure !== null) return;
    this.#failure = problem;
    this.#failedAtMs = monotonicMs();
    this.#gap = { last: null };
    this.#unsent = [];
    this.#unsentEvents = [];
    for (const { reject } of this.#requests.values()) reject(unavailable(problem));
    this.#requests.clear();
    if (this.#thread !== null) this.#options.onFailure(problem);
  }

  /** Whether nothing can be kept now. */
  #isDown(): boolean {
    if (this.#failure === null) return false;
    const { retryMs = RETRY_MS } = this.#options;
    if (this.#thread === null || monotonicMs() - this.#failedAtMs < retryMs) return true;
    void this.#thread.terminate();
    this.#failure = null;
    this.#under = 0;
    void this.open();
    return false;
  }

  record(entry: HistoryEntry): void {
    if (this.#isDown()) return;
    if (this.#gap !== null) {
      this.#gap.last = entry;
      return;
    }
    this.#unsent.push(entry);
    // A disk that is too slow costs history, never memory without end.
    if (this.#under + this.#unsent.length > WAITING_MAX)
      return this.#fail(`more than ${WAITING_MAX} entries wait for the disk`);
    this.#sendSoon();
  }

  recordEvents(events: readonly ClusterEvent[]): void {
    if (this.#isDown()) return;
    this.#unsentEvents.push(...events);
    // No other node has this audit event, so it is written without waiting for more.
    if (this.#thread?.isAwake === false && events.some(({ level }) => level === "audit")) this.#send(null);
    else this.#sendSoon();
  }

  keepState(snapshot: string): void {
    if (this.#failure !== null) return;
    if (this.#gap?.last != null) this.#unsent.push(this.#gap.last);
    this.#gap = null;
    this.#send(snapshot);
  }

  #sendSoon(): void {
    this.#timer ??= setTimeout(() => this.#send(null), this.#thread?.isAwake === true ? GATHER_MS : WAKE_MS);
  }

  #send(snapshot: string | null): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    if (this.#unsent.length === 0 && this.#unsentEvents.length === 0 && snapshot === null) return;
    this.#under += this.#unsent.length;
    this.#post({ type: "record", entries: this.#unsent, events: this.#unsentEvents, snapshot });
    this.#unsent = [];
    this.#unsentEvents = [];
  }

  #post(message: ToWorker): void {
    if (this.#failure === null) this.#thread?.post(message);
  }

  async #ask(request: HistoryRequest): Promise<Answer> {
    if (this.#failure !== null || this.#thread === null) throw unavailable(this.#failure ?? "the history is not open");
    this.#send(null);
    const number = (this.#lastNumber += 1);
    let timer: NodeJS.Timeout | undefined;
    const answered = new Promise<Answer>((resolve, reject) => {
      this.#requests.set(number, { resolve, reject });
      timer = setTimeout(() => reject(new MusterError("MUSTER_TIMEOUT", { timeoutMs: ANSWER_MS })), ANSWER_MS);
    });
    this.#post({ type: "ask", number, request });
    try {
      return await answered;
    } finally {
      clearTimeout(timer);
      this.#requests.delete(number);
    }
  }

  async list(query: HistoryQuery): Promise<readonly HistoryLine[]> {
    return (await this.#ask({ what: "list", query })) as readonly HistoryLine[];
  }

  async events(query: EventQuery): Promise<readonly ClusterEvent[]> {
    return (await this.#ask({ what: "events", query })) as readonly ClusterEvent[];
  }

  async failovers(query: FailoverQuery): Promise<readonly Failover[]> {
    return (await this.#ask({ what: "failovers", query })) as readonly Failover[];
  }

  async lastEntry(atMs: number): Promise<string | null> {
    return (await this.#ask({ what: "lastEntry", atMs })) as string | null;
  }

  async find(id: string): Promise<HistoryEntry | null> {
    return (await this.#ask({ what: "find", id })) as HistoryEntry | null;
  }

  async replayable(atMs: number): Promise<Replayable | null> {
    return (await this.#ask({ what: "replayable", atMs })) as Replayable | null;
  }

  async close(): Promise<void> {
    const thread = this.#thread;
    if (thread === null) return;
    this.#send(null);
    this.#thread = null;
    await (this.#failure === null ? thread.close() : thread.terminate());
  }
}

function eventPathOf(path: string): string {
  return join(dirname(path), "events.sqlite");
}

function unavailable(problem: string): MusterError {
  return new MusterError("MUSTER_HISTORY_UNAVAILABLE", { problem });
}
