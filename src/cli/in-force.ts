import type { ClusterClient } from "../client/cluster-client.ts";
import type { ClusterDocument, DocumentChanges } from "../model/cluster-document.ts";
import { MusterError } from "../model/errors.ts";
import { pendingLines } from "../model/roles/restart-pending.ts";
import { quoteWord } from "../model/text/quote.ts";
import { monotonicMs } from "../platform/clock.ts";
import { settle } from "./settle.ts";

/**
 * Waits until a stored configuration is also what runs. Roles that are set to offline are not waited for.
 *
 * @param document one that the cluster has accepted, and matches
 * @param limitMs for all roles together
 * @throws MusterError MUSTER_NOT_AS_ASKED if a restart is pending or a role is not online; as {@link settle}
 */
export async function requireInForce(
  client: ClusterClient,
  document: unknown,
  { restartPending = [] }: DocumentChanges,
  limitMs: number,
): Promise<void> {
  if (restartPending.length > 0) throw notInForce(pendingLines(restartPending).join("\n"), "muster status");
  const named = new Set(Object.keys((document as ClusterDocument).roles ?? {}).map((name) => name.toLowerCase()));
  const untilMs = monotonicMs() + limitMs;
  for (const { name, wantedState } of await client.ask("role list")) {
    if (wantedState !== "Online" || !named.has(name.toLowerCase())) continue;
    await settle(client, { settled: "online", noun: "role", name, node: null, before: [], at: null }, untilMs);
    // A role has also settled when it waits for a node, or for an administrator.
    const { state, reason, resources } = await client.ask("role show", name);
    if (state !== "Online" && resources.length > 0)
      throw notInForce(`Role ${name} is ${state}: ${reason.text}`, reason.command ?? `muster why ${quoteWord(name)}`);
  }
}

function notInForce(why: string, command: string): MusterError {
  return new MusterError("MUSTER_NOT_AS_ASKED", {
    what: `The configuration is stored, but not in force. ${why}`,
    command,
  });
}
