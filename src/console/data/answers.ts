import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { AnswerOf, QueryName } from "../../client/queries.ts";
import type { ChangeObject } from "../../model/changes.ts";
import { ask, Refusal } from "./api.ts";
import { onChanges } from "./live.ts";

/** An answer that follows the cluster. */
export interface Answered<Answer> {
  /** The newest answer; null = there is none yet. */
  readonly value: Answer | null;
  /** Why there is no newer one; null = it is current. */
  readonly refusal: Refusal | null;
}

/** When to ask again, beside after an action. */
export interface Following {
  /** After a change of such an object. */
  readonly on?: readonly ChangeObject[];
  /** This often, for what changes without a change of the cluster, such as progress. */
  readonly everyMs?: number;
  /** The pause after an answer; longer for those that all nodes have to look for. */
  readonly restMs?: number;
}

const NOTHING_YET = { value: null, refusal: null } as const;
const REST_MS = 150;

/**
 * Asks a declared question, and keeps the answer current while the component is shown.
 *
 * ```tsx
 * const quorum = useAnswer("quorum show", "", { on: ["quorum", "node"] });
 * return quorum.value === null ? <Waiting of={quorum} /> : …;
 * ```
 */
export function useAnswer<Name extends QueryName>(
  query: Name,
  about: string,
  following: Following,
): Answered<AnswerOf<Name>> {
  return useFresh(() => ask(query, about), `${query} ${about}`, following);
}

/** The same for any request. One is sent at a time. @param key another key = another answer */
export function useFresh<Answer>(read: () => Promise<Answer>, key: string, following: Following): Answered<Answer> {
  const { on = [], everyMs, restMs = REST_MS } = following;
  const answer = useSignal<Answered<Answer>>(NOTHING_YET);
  useEffect(() => {
    let isOver = false;
    let isBusy = false;
    let isDue = false;
    const refresh = async (): Promise<void> => {
      isDue = true;
      if (isBusy) return;
      for (isBusy = true; isDue && !isOver; await new Promise((resolve) => setTimeout(resolve, restMs))) {
        isDue = false;
        const next = await read().then(
          (value) => ({ value, refusal: null }),
          (error: unknown) => refused(answer.peek(), error),
        );
        if (!isOver) answer.value = next;
      }
      isBusy = false;
    };
    answer.value = NOTHING_YET;
    void refresh();
    const stop = onChanges((change) => {
      if (change === null || change.changes.some(({ object }) => on.includes(object))) void refresh();
    });
    const poll = (): void => void (document.visibilityState === "visible" && refresh());
    const timer = everyMs === undefined ? undefined : setInterval(poll, everyMs);
    return () => {
      isOver = true;
      clearInterval(timer);
      stop();
    };
  }, [key]);
  return answer.value;
}

/** The last answer stays, unless the object no longer exists. */
function refused<Answer>({ value }: Answered<Answer>, error: unknown): Answered<Answer> {
  if (!(error instanceof Refusal)) throw error;
  return { value: error.status === 404 ? null : value, refusal: error };
}
