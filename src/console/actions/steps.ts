import type { Command } from "../../model/commands/index.ts";
import type { CallOptions, Filled, Outcome } from "./action.ts";

/** Helpers for actions with several steps. */

/** For requests that make the nodes run programs, such as a scan of their devices. */
export const SLOW: CallOptions = { timeoutMs: 900_000 };

/** The options of a request that has a dry run. */
export function slowly({ isDryRun }: Filled, more: CallOptions = {}): CallOptions {
  return { ...SLOW, ...more, query: { ...more.query, dryRun: isDryRun ? "true" : undefined } };
}

/** Sends one command, or previews it. @param text what to report when it is done */
export async function send({ api, isDryRun }: Filled, command: Command, text?: string): Promise<Outcome> {
  const { plan, note } = await api.command(command, isDryRun);
  return isDryRun ? { plan } : { text: note ?? text };
}

export const encoded = encodeURIComponent;
