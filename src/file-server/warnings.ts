import type { ResourceContext } from "../monitor/resource-type.ts";

/** What is wrong with a running server, and would not be fixed by a restart. It is shown for as long as it lasts. */
export class Warnings {
  readonly #context: Pick<ResourceContext, "signalEmbeddedFailure">;
  readonly #texts = new Map<string, string>();

  constructor(context: Pick<ResourceContext, "signalEmbeddedFailure">) {
    this.#context = context;
  }

  /** @param text a clause; null = this subject has no problem */
  set(subject: string, text: string | null): void {
    if ((this.#texts.get(subject) ?? null) === text) return;
    // The cluster takes a reason only when the status changes.
    if (this.#texts.size > 0) this.#context.signalEmbeddedFailure(null);
    if (text === null) this.#texts.delete(subject);
    else this.#texts.set(subject, text);
    if (this.#texts.size > 0) this.#context.signalEmbeddedFailure([...this.#texts.values()].join(". Also, "));
  }
}
