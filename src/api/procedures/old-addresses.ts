import { describeNodes } from "../../core/index.ts";
import { notNow } from "../../model/errors.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import type { AddressHolder, WatchedAddress } from "../../model/take-over.ts";
import { monotonicMs } from "../../platform/clock.ts";
import type { Work } from "./work.ts";

/** The addresses of a prepared role, while a service outside the cluster has them (docs/proofs/take-over.md). */

/** Those of the demo are on no network. */
export function addressesIn(
  resources: readonly Pick<ResourceRecord, "type" | "privateProperties">[],
): WatchedAddress[] {
  return resources.flatMap((resource) => {
    const address = clientAddressOf(resource);
    const adapter = String(resource.privateProperties["Adapter"] ?? "");
    return address === null || address.startsWith("127.") ? [] : { address, ...(adapter !== "" && { adapter }) };
  });
}

function nodesUp({ state }: Work): string[] {
  return describeNodes(state).flatMap((node) => (node.state === "Up" || node.state === "Paused" ? node.name : []));
}

/** One for each address that is in use. A node that has it names itself better than the others can. */
export async function holdersOf(work: Work, addresses: readonly WatchedAddress[]): Promise<AddressHolder[]> {
  if (addresses.length === 0) return [];
  const replies = await Promise.all(nodesUp(work).map((node) => work.on(node, "address.holders", addresses)));
  const all = replies.flatMap(({ result }) => result ?? []).sort((a, b) => Number(b.isOwn) - Number(a.isOwn));
  return addresses.flatMap(({ address }) => all.find((one) => one.address === address) ?? []);
}

/**
 * Every node watches, because only the peers of a keepalived hear its unicast.
 *
 * @param untilMs on the monotonic clock
 * @throws MusterError if it is cancelled, its time is over, or a node cannot watch
 */
export async function awaitRelease(work: Work, addresses: readonly WatchedAddress[], untilMs: number): Promise<void> {
  if (addresses.length === 0) return;
  let failure: string | null = null;
  const isObsolete = (): boolean => failure !== null || monotonicMs() > untilMs;
  const watch = async (node: string): Promise<void> => {
    const { problem } = await work.on(node, "address.awaitRelease", addresses, isObsolete);
    if (problem !== undefined) failure ??= `${node} could not watch the network: ${problem}`;
  };
  await Promise.all(nodesUp(work).map(watch));
  work.throwIfCancelled();
  if (failure === null) return;
  const names = addresses.map(({ address }) => address).join(", ");
  const why = monotonicMs() > untilMs ? `The old service has not released ${names} in time` : failure;
  throw notNow(`${why}. The role has not taken over.`, "Repeat the command.");
}
