import { TICKET_LENGTH_MAX } from "../../model/vms/migrations.ts";
import type { SendingStatus } from "../../model/vms/migrations.ts";
import { monotonicMs } from "../../platform/clock.ts";
import type { MigrateOrder } from "../contract.ts";
import { reasonOf } from "../limits.ts";
import { MigrationSource } from "../migration-source.ts";
import type { Sending } from "../resource-type.ts";

/** Each report of progress is an entry in the log. */
const PROGRESS_MS = 1_000;

/** The interface between migrations and one start of a resource. */
export interface MigratingResource {
  send(sending: Sending): Promise<string>;
  /** The guest was sent: no checks until `resume`. */
  pause(): void;
  resume(): Promise<void>;
  fail(reason: string): void;
  report(status: SendingStatus): void;
  log(text: string): void;
}

/** Runs the rules of {@link MigrationSource} on the entry points of a type. */
export class ResourceMigration {
  readonly #resource: MigratingResource;
  readonly #source: MigrationSource;
  #sending: AbortController | null = null;

  constructor(resource: MigratingResource) {
    this.#resource = resource;
    this.#source = new MigrationSource({
      send: (order) => void this.#send(order),
      cancel: () => this.#sending?.abort(),
      resume: (done) =>
        void resource.resume().then(done, (error) => resource.fail(`it could not be resumed: ${reasonOf(error)}`)),
      report: resource.report,
    });
  }

  get isSending(): boolean {
    return this.#sending !== null;
  }

  order(order: MigrateOrder): void {
    this.#source.order(order);
  }

  async #send({ ticket = "", key = "" }: MigrateOrder): Promise<void> {
    const { signal } = (this.#sending = new AbortController());
    let reportAtMs = monotonicMs() + PROGRESS_MS;
    const progress = (fraction: number): void => {
      if (monotonicMs() < reportAtMs) return;
      reportAtMs = monotonicMs() + PROGRESS_MS;
      this.#source.progress(fraction);
    };
    const outcome = await this.#resource.send({ ticket, key, signal, progress }).then(
      (text) => ({ isSent: true, text: text.slice(0, TICKET_LENGTH_MAX) }),
      (error: unknown) => ({ isSent: false, text: reasonOf(error).replace(/\.$/, "").slice(0, TICKET_LENGTH_MAX) }),
    );
    this.#sending = null;
    if (outcome.isSent) {
      this.#resource.pause();
      this.#source.sent(outcome.text);
    } else this.#source.failed(outcome.text);
    this.#resource.log(`migration ${outcome.isSent ? "sent" : "failed"}: ${outcome.text}`);
  }
}
