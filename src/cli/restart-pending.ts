import type { ClusterClient } from "../client/cluster-client.ts";
import type { PendingChange } from "../model/roles/restart-pending.ts";
import { quoteWord } from "../model/text/quote.ts";
import { sendLimits } from "./common.ts";
import type { ChangeOptions } from "./common.ts";
import { printNote } from "./output.ts";
import { deadlineOf, settle } from "./settle.ts";

/**
 * Restarts the resources one after the other, each with its dependents, and waits until its role is online again.
 *
 * @param options its --timeout is for each restart
 * @throws MusterError as {@link settle}; the remaining resources are not touched then
 */
export async function restartPending(
  client: ClusterClient,
  changes: readonly PendingChange[],
  options: ChangeOptions,
): Promise<void> {
  const names = [...new Set(changes.map(({ resource }) => resource))];
  // A restart includes the dependents, which then need none of their own.
  for (const name of providersFirst(names, await client.ask("resource list"))) {
    const { restartPending: left, group } = await client.ask("resource show", name);
    if (left === undefined) continue;
    printNote(`muster resource restart ${quoteWord(name)}`);
    const { at } = await client.command({ verb: "resource.restart", resource: name }, sendLimits(options));
    const sent = { settled: "online", node: null, before: [], at } as const;
    const untilMs = deadlineOf(options);
    await settle(client, { ...sent, noun: "resource", name }, untilMs, printNote);
    printNote(`${await settle(client, { ...sent, noun: "role", name: group }, untilMs, printNote)}.`);
  }
}

/** Each resource comes before all that depend on it, directly or through others. */
export function providersFirst(
  names: readonly string[],
  resources: readonly { readonly name: string; readonly dependents: readonly string[] }[],
): string[] {
  const direct = new Map(resources.map(({ name, dependents }) => [name, dependents]));
  const reach = (name: string): number => {
    const found = new Set([name]);
    for (const one of found) for (const dependent of direct.get(one) ?? []) found.add(dependent);
    return found.size;
  };
  return names.toSorted((one, other) => reach(other) - reach(one));
}
