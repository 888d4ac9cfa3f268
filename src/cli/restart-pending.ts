import type { ClusterClient } from "../client/cluster-client.ts";
import type { Command } from "../model/commands/index.ts";
import { MusterError } from "../model/errors.ts";
import { POSTGRESQL_SERVER } from "../model/replicas/postgresql.ts";
import { clientAddressOf, hasClientAddress } from "../model/resource-types.ts";
import { restartAdviceOf } from "../model/roles/restart-advice.ts";
import type { PendingChange } from "../model/status/restart-pending.ts";
import { muster } from "../model/text/quote.ts";
import type { ResourceView } from "../model/views.ts";
import { givenTimeoutMs, sendLimits } from "./common.ts";
import type { ChangeOptions } from "./common.ts";
import { printNote } from "./output.ts";
import { deadlineOf, settle } from "./settle.ts";

/**
 * Restarts the resources one after the other, each with its dependents, and waits until its role serves again.
 *
 * @param applied the commands that have just been sent
 * @param options its --timeout is for each restart
 * @throws MusterError as {@link settle}; the remaining resources are not touched then
 */
export async function restartPending(
  client: ClusterClient,
  changes: readonly PendingChange[],
  applied: readonly Command[],
  options: ChangeOptions,
): Promise<void> {
  const resources = await client.ask("resource list");
  const pending = changes.map(({ resource }) => resource);
  const changed = [...pending, ...applied.flatMap((one) => (one.verb === "resource.set" ? one.resource : []))];
  const roles = new Set(resources.filter(({ name }) => changed.includes(name)).map(({ group }) => group));
  const failed = resources.filter((one) => roles.has(one.group) && hasFailed(one)).map(({ name }) => name);
  const names = [...new Set([...pending, ...failed])];
  const advice = new Map((await client.ask("role list")).map((role) => [role.name, restartAdviceOf(role)]));
  const restart = async (name: string): Promise<void> => {
    const resource = await client.ask("resource show", name);
    if (resource.restartPending === undefined && !hasFailed(resource)) return;
    const { group } = resource;
    printNote(muster`resource restart ${name}`);
    const { at } = await client.command({ verb: "resource.restart", resource: name }, sendLimits(options));
    const sent = { settled: "online", node: null, before: [], at, restartAdvice: advice.get(group) ?? "" } as const;
    const untilMs = deadlineOf(options);
    await settle(client, { ...sent, noun: "resource", name }, untilMs, printNote);
    printNote(`${await settle(client, { ...sent, noun: "role", name: group }, untilMs, printNote)}.`);
  };
  for (const name of addressHolders(changes, resources)) await restart(name);
  for (const { type, group } of resources)
    if (type === POSTGRESQL_SERVER && roles.has(group)) await restartServers(client, group, options);
  // A restart includes the dependents, which then need none of their own.
  for (const name of providersFirst(names, resources)) await restart(name);
}

/** The resources that still run with the new address of another. Each comes after the one whose address it takes. */
function addressHolders(changes: readonly PendingChange[], resources: readonly ResourceView[]): string[] {
  const holders = new Map(changes.filter(({ name }) => name === "Address").map((one) => [one.from, one.resource]));
  const seen = new Set<string>();
  const before = (taker: ResourceView): string[] => {
    const holder = resources.find(({ name }) => name === holders.get(clientAddressOf(taker) ?? ""));
    if (holder === undefined || seen.has(holder.name)) return [];
    seen.add(holder.name);
    return [...before(holder), holder.name];
  };
  return resources.filter(({ type }) => hasClientAddress(type)).flatMap(before);
}

/**
 * Whether the resource is set to online and has failed. Such a resource has no pending restart, because it does not
 * run, but the change may be the one that repairs it.
 */
function hasFailed({ state, wantedState }: ResourceView): boolean {
  return state === "Failed" && wantedState === "Online";
}

/** Only the servers know which settings need a restart, a moment after the change. The procedure waits for that. */
async function restartServers(client: ClusterClient, group: string, options: ChangeOptions): Promise<void> {
  printNote(muster`postgresql set ${group} --restart`);
  const limits = { timeoutMs: givenTimeoutMs(options) };
  const { unconfirmed } = await client.procedure("postgresql set", { group, restart: true }, limits);
  if (unconfirmed !== undefined) throw new MusterError("MUSTER_NOT_AS_ASKED", unconfirmed);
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
