import type { Command } from "../../model/commands/index.ts";
import { MusterError } from "../../model/errors.ts";
import type { Plan } from "../../model/explanations.ts";
import type { Api, CallOptions, Filled, Outcome } from "./action.ts";

/** Helpers for actions with several steps. */

/** For requests that make the nodes run programs, such as a scan of their devices. */
export const SLOW: CallOptions = { timeoutMs: 900_000 };
const ASK_EVERY_MS = 300;
const WAIT_MS_MAX = 300_000;

/** The options of a request that has a dry run. */
export function slowly({ isDryRun }: Filled, more: CallOptions = {}): CallOptions {
  return { ...SLOW, ...more, query: { ...more.query, dryRun: isDryRun ? "true" : undefined } };
}

export function planOf(api: Api, all: readonly Command[]): Promise<Plan> {
  return api.whatIf(all.map((command) => ({ what: "command", command })));
}

/** Sends one command, or previews it. @param text what to report when it is done */
export async function send({ api, isDryRun }: Filled, command: Command, text?: string): Promise<Outcome> {
  const { plan, note } = await api.command(command, isDryRun);
  return isDryRun ? { plan } : { text: note ?? text };
}

/** @throws MusterError MUSTER_TIMEOUT after five minutes */
export async function until(isDone: () => Promise<boolean>): Promise<void> {
  for (let waitedMs = 0; !(await isDone()); waitedMs += ASK_EVERY_MS) {
    if (waitedMs >= WAIT_MS_MAX) throw new MusterError("MUSTER_TIMEOUT", { timeoutMs: WAIT_MS_MAX });
    await new Promise((resolve) => setTimeout(resolve, ASK_EVERY_MS));
  }
}

export const encoded = encodeURIComponent;
