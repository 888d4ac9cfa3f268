import { useSignal } from "@preact/signals";
import type { ReadonlySignal, Signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { AnswerOf, QueryName } from "../../client/queries.ts";
import type { ChangeObject } from "../../model/changes.ts";
import { ask, Refusal } from "./api.ts";
import { onChanges } from "./live.ts";

/** An answer that follows the cluster. */
export interface Answered<Answer> {
  /** null = there is none yet. */
  readonly value: Answer | null;
  /** Why there is no newer one; null = it is as new as it can be. */
  readonly refusal: Refusal | null;
  /** When it came, by the browser's clock. */
  readonly atMs: number;
}

export const NOTHING_YET = { value: null, refusal: null, atMs: 0 } as const;

const TOGETHER_MS = 150;

/**
 * Asks, and asks again when one of these objects has changed.
 *
 * ```tsx
 * const quorum = useAnswer("quorum show", "", ["quorum", "node"]);
 * return quorum.value.value === null ? <Waiting of={quorum.value} /> : …;
 * ```
 */
export function useAnswer<Name extends QueryName>(
  question: Name,
  about = "",
  objects: readonly ChangeObject[] = [],
): ReadonlySignal<Answered<AnswerOf<Name>>> {
  return useFresh(() => ask(question, about), `${question} ${about}`, objects);
}

/** Reads once, and shows what came of it unless nobody looks any more. */
export async function renew<Answer>(
  answer: Signal<Answered<Answer>>,
  read: () => Promise<Answer>,
  isOver: () => boolean,
): Promise<void> {
  try {
    const value = await read();
    if (!isOver()) answer.value = { value, refusal: null, atMs: Date.now() };
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    // What is not there any more is not shown as if it were.
    if (!isOver())
      answer.value = { ...answer.peek(), ...(error.status === 404 ? { value: null } : {}), refusal: error };
  }
}

/** The same for what is no declared question. @param key another one = another answer */
export function useFresh<Answer>(
  read: () => Promise<Answer>,
  key: string,
  objects: readonly ChangeObject[],
): ReadonlySignal<Answered<Answer>> {
  const answer = useSignal<Answered<Answer>>(NOTHING_YET);
  useEffect(() => {
    let isOver = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const refresh = (): Promise<void> => renew(answer, read, () => isOver);
    answer.value = NOTHING_YET;
    void refresh();
    const stop = onChanges((change) => {
      if (change !== null && !change.changes.some(({ object }) => objects.includes(object))) return;
      clearTimeout(timer);
      timer = setTimeout(() => void refresh(), TOGETHER_MS);
    });
    return () => {
      isOver = true;
      clearTimeout(timer);
      stop();
    };
  }, [key]);
  return answer;
}
