import { signal } from "@preact/signals";
import type { Choice } from "../actions/action.ts";

/** The action whose dialog is open. */
export const chosen = signal<Choice | null>(null);

export function choose(choice: Choice | null): void {
  chosen.value = choice;
}

// The dialog belongs to the page that it was opened on.
addEventListener("popstate", () => choose(null));
