import { isDeepStrictEqual } from "node:util";
import { describeOverview, waitingRoles } from "../../src/core/index.ts";
import type { ClusterState } from "../../src/core/index.ts";
import { ChangeLog } from "../../src/service/events/change-log.ts";

/** A console that stays open during a story, and so learns only what the change log announces. */
export class OpenConsole {
  /** Each node or role that it showed differently from a console that had just been opened. */
  readonly stale: { readonly shown: unknown; readonly actual: unknown }[] = [];
  readonly #log = new ChangeLog();
  readonly #shown = new Map<string, unknown>();
  #waiting: readonly string[] = [];
  #index = 0;

  /** To be called after each step. */
  follow(state: ClusterState): void {
    const before = this.#log.newest;
    this.#log.onEntry({ epoch: 1, index: ++this.#index }, state, false);
    const news = describeOverview(state, this.#log.since(before), this.#waiting);
    this.#waiting = waitingRoles(news);
    for (const one of [...news.nodes, ...news.roles]) this.#shown.set(one.id, one);
    const { nodes, roles } = describeOverview(state, null);
    for (const actual of [...nodes, ...roles]) {
      const shown = this.#shown.get(actual.id);
      if (!isDeepStrictEqual(shown, actual)) this.stale.push({ shown, actual });
      this.#shown.set(actual.id, actual);
    }
  }
}
