import { signal } from "@preact/signals";

/** The result of the last action. */
export const notice = signal<{ readonly text: string; readonly isFailure: boolean } | null>(null);

const SHOWN_MS = 6_000;
let timer: ReturnType<typeof setTimeout> | undefined;

/** @param isFailure it stays until it is dismissed, or the next one comes */
export function showNotice(text: string, isFailure = false): void {
  notice.value = { text, isFailure };
  clearTimeout(timer);
  if (!isFailure) timer = setTimeout(() => (notice.value = null), SHOWN_MS);
}
