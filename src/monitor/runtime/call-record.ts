import { AsyncLocalStorage, createHook } from "node:async_hooks";
import type { CallFigures } from "../../model/calls.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { CallCounter } from "../call-figures.ts";
import type { CallOutcome } from "../call-figures.ts";
import type { Call, CallJournal } from "../call-journal.ts";

/** The record of the calls into one resource. */
export interface CallNotes {
  /** Makes the call; all that it leaves running (timers, handlers) is known as its own. */
  make<Answer>(entry: string, call: () => Promise<Answer>): Promise<Answer>;
  /** The call has answered, or is not waited for any longer. Once for each call. */
  over(entry: string, outcome: CallOutcome, tookMs: number): void;
}

/** Frequent enough for display. Each update is a message to the service. */
const REPORT_MS = 2_000;

/** Tracks all calls of this process into resource types: their statistics, and which one caused an exit. */
export class CallRecord {
  readonly #journal: CallJournal;
  readonly #report: (figures: readonly CallFigures[]) => void;
  readonly #current = new AsyncLocalStorage<Call>();
  readonly #counter = new CallCounter();
  #timer: NodeJS.Timeout | null = null;
  #running: Call | null = null;
  #isClearing = false;

  /** `tell` is called with all figures when some have changed. */
  constructor(journal: CallJournal, report: (figures: readonly CallFigures[]) => void) {
    this.#journal = journal;
    this.#report = report;
    // A process that hangs cannot be asked, so this is recorded before each callback.
    createHook({ before: () => this.#run(this.#current.getStore() ?? null) }).enable();
  }

  /** For one start of a resource. */
  of(resource: Pick<ResourceRecord, "id" | "name" | "type">): CallNotes {
    return {
      make: (entry, call) => {
        const noted: Call = { resource: resource.id, what: `${entry} of '${resource.name}'` };
        const end = this.#journal.begin(noted);
        this.#run(noted);
        return this.#current.run(noted, call).finally(end);
      },
      over: (entry, outcome, tookMs) => {
        this.#counter.add(resource.type, entry, outcome, tookMs);
        this.#timer ??= setTimeout(() => this.reportNow(), REPORT_MS).unref();
      },
    };
  }

  /** This process exits because of a call. @param call default: the one whose code runs now, if there is one */
  blame(call: Call | undefined = this.#current.getStore()): Call | undefined {
    if (call !== undefined) this.#journal.blame(call);
    return call;
  }

  reportNow(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
    this.#report(this.#counter.all());
  }

  #run(call: Call | null): void {
    if (call === this.#running) return;
    this.#running = call;
    this.#journal.run(call);
    if (call === null || this.#isClearing) return;
    this.#isClearing = true;
    // Not after each callback: an endless chain of promises spends much of its time between two.
    setImmediate(() => {
      this.#isClearing = false;
      this.#run(null);
    });
  }
}
