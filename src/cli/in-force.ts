import type { ClusterClient } from "../client/cluster-client.ts";
import type { DocumentChanges } from "../model/cluster-document.ts";
import { MusterError } from "../model/errors.ts";
import { pendingLines } from "../model/status/restart-pending.ts";
import { muster } from "../model/text/quote.ts";
import type { GroupView } from "../model/views.ts";
import { monotonicMs } from "../platform/clock.ts";
import { settle } from "./settle.ts";

/**
 * Waits until a stored configuration is also what runs. Roles that are not meant to serve are not waited for.
 *
 * @param roles those of a file that the cluster matches
 * @param limitMs for all roles together
 * @throws MusterError MUSTER_NOT_AS_ASKED if a restart is pending or a role is not online; as {@link settle}
 */
export async function requireInForce(
  client: ClusterClient,
  roles: readonly string[],
  { restartPending = [] }: Pick<DocumentChanges, "restartPending">,
  limitMs: number,
): Promise<void> {
  if (restartPending.length > 0) throw notInForce(pendingLines(restartPending).join("\n"), "muster status");
  await requireStates(client, roles, ["Online"], monotonicMs() + limitMs);
}

/**
 * Waits until these roles serve that are set to online. One may lack an instance whose node is down.
 *
 * @param untilMs as for {@link settle}
 * @returns those that are not meant to serve: they are set to offline, or follow another server
 * @throws MusterError as {@link requireInForce}
 */
export function requireServing(
  client: ClusterClient,
  roles: readonly string[],
  untilMs: number | undefined,
  report?: (text: string) => void,
): Promise<string[]> {
  return requireStates(client, roles, ["Online", "PartialOnline"], untilMs, report);
}

async function requireStates(
  client: ClusterClient,
  roles: readonly string[],
  states: readonly GroupView["state"][],
  untilMs: number | undefined,
  report?: (text: string) => void,
): Promise<string[]> {
  const named = new Set(roles.map((name) => name.toLowerCase()));
  // As after a restart, a role with instances also needs its address.
  const serving = { settled: "online", noun: "role", node: null, before: [], at: null, restartAdvice: "" } as const;
  const all = (await client.ask("role list")).filter(({ name }) => named.has(name.toLowerCase()));
  const following = await followingRoles(client, all);
  const idle = all.filter(({ name, wantedState }) => wantedState !== "Online" || following.includes(name));
  for (const { name } of new Set(all).difference(new Set(idle))) {
    await settle(client, { ...serving, name }, untilMs, report);
    // A role has also settled when it waits for a node, or for an administrator.
    const { state, reason, resources } = await client.ask("role show", name);
    if (!states.includes(state) && resources.length > 0)
      throw notInForce(`Role ${name} is ${state}: ${reason.text}`, reason.command ?? muster`why ${name}`);
  }
  return idle.map(({ name }) => name);
}

/** Those that follow a server outside the cluster, and so serve only after their takeover. */
export async function followingRoles(client: ClusterClient, roles: readonly GroupView[]): Promise<string[]> {
  const sets = roles.some(({ instances }) => instances.length > 0) ? await client.ask("replica list") : [];
  return sets.filter(({ follows }) => follows !== undefined).map(({ name }) => name);
}

function notInForce(why: string, command: string): MusterError {
  return new MusterError("MUSTER_NOT_AS_ASKED", {
    what: `The configuration is stored, but not in force. ${why}`,
    command,
  });
}
