import { addressBytes, isVersion6 } from "../../model/networks/addresses.ts";
import type { JobControl } from "../../model/operations.ts";
import { inUseText } from "../../model/take-over.ts";
import type { AddressHolder, WatchedAddress } from "../../model/take-over.ts";
import { monotonicMs, sleepMs } from "../clock.ts";
import { runTool } from "../run.ts";
import { chooseAdapter } from "./adapter-choice.ts";
import { AddressTable } from "./addresses.ts";
import { findAdvertiser } from "./announcements.ts";
import { ASKING, findOtherHolder } from "./duplicates.ts";
import { wantedByKeepalived } from "./keepalived.ts";
import { putU32 } from "./native-numbers.ts";
import type { Link } from "./netlink-messages.ts";
import { isOfRole } from "./own-addresses.ts";
import { Family, KernelSocket, SocketType } from "./sockets.ts";
import { decodeAdvertisement, freeAtMs, PROTOCOL_VRRP, VRRP_GROUP } from "./vrrp.ts";
import type { Heard } from "./vrrp.ts";

/** Who has an address outside the cluster, as this node sees it (docs/proofs/take-over.md). */

const POLL_MS = 50;
const ONCE = { probes: 1, everyMs: POLL_MS, isOnlyAsking: true } as const;
const ABORT_LIMIT_MS = 2_000;
const LEVEL_IP = 0;
const IP_ADD_MEMBERSHIP = 35;

export async function holders(node: string, addresses: readonly WatchedAddress[]): Promise<AddressHolder[]> {
  const table = await AddressTable.open();
  return findHolders(table, node, addresses, ASKING).finally(() => table.close());
}

/** Returns when all are free, and no backup is about to take one. @throws the reason of the signal */
export async function awaitRelease(node: string, watched: readonly WatchedAddress[], control: JobControl) {
  const { signal, waitsFor } = control;
  const addresses = watched.map(({ address }) => address);
  const heard = new Map<number, Heard>();
  using opened = new DisposableStack();
  const table = opened.adopt(await AddressTable.open(), (one) => one.close());
  const socket = opened.adopt(new KernelSocket(Family.ipv4, SocketType.raw, PROTOCOL_VRRP), (one) => one.close());
  for (const index of new Set(watched.flatMap((one) => linkOf(table, one)?.index ?? []))) joinVrrp(socket, index);
  socket.listen(
    (packet) => {
      const advertisement = decodeAdvertisement(packet);
      if (advertisement !== null) heard.set(advertisement.router, { ...advertisement, atMs: monotonicMs() });
    },
    () => undefined,
  );
  for (let sinceMs = monotonicMs(), wasHeld = false; ;) {
    signal.throwIfAborted();
    const askedMs = monotonicMs();
    const [holder] = await findHolders(table, node, watched, ONCE);
    if (holder !== undefined) {
      sinceMs = monotonicMs();
      wasHeld = true;
      waitsFor?.(inUseText(holder));
    } else if (askedMs >= freeAtMs({ addresses, sinceMs, wasHeld, heard: heard.values() })) {
      const wanted = await wantedByKeepalived(addresses);
      if (wanted === null) return abortConnections(addresses);
      waitsFor?.(`keepalived runs on ${node}, and can take ${wanted} at any time`);
    }
    await sleepMs(Math.max(0, askedMs + POLL_MS - monotonicMs()), signal);
  }
}

/** Connections at a released address are dead. A graceful stop would wait for them, as that of nginx does for 5 s. */
async function abortConnections(addresses: readonly string[]): Promise<null> {
  // An empty filter would match every connection.
  if (addresses.length === 0) return null;
  const filter = addresses.flatMap((address) => ["or", "src", isVersion6(address) ? `[${address}]` : address]);
  // If that fails, as on a kernel without INET_DIAG_DESTROY, the stop only takes longer.
  await runTool("ss", ["--kill", "--tcp", "--numeric", ...filter.slice(1)], ABORT_LIMIT_MS).catch(() => undefined);
  return null;
}

async function findHolders(
  table: AddressTable,
  node: string,
  addresses: readonly WatchedAddress[],
  probing: typeof ASKING | typeof ONCE,
): Promise<AddressHolder[]> {
  const find = async (watched: WatchedAddress): Promise<AddressHolder[]> => {
    const { address } = watched;
    const own = table.find(address);
    const link = linkOf(table, watched);
    const other = link === null || link.hardwareAddress === "" ? null : await ask(link, address, probing);
    if (other !== null) return [{ address, holder: `the host with the hardware address ${other}`, isOwn: false }];
    if (own === null || isOfRole(own)) return [];
    const adapter = table.links().find(({ index }) => index === own.link)?.name;
    return [{ address, holder: `the node ${node} itself, on its adapter ${adapter}`, isOwn: true }];
  };
  return (await Promise.all(addresses.map(find))).flat();
}

/** @returns the hardware address of another host that has the address; null = none has answered */
function ask({ name, hardwareAddress }: Link, address: string, probing: typeof ASKING | typeof ONCE) {
  return isVersion6(address)
    ? findAdvertiser({ adapter: name, hardwareAddress, address }, probing.probes)
    : findOtherHolder(name, hardwareAddress, address, new AbortController().signal, probing);
}

/** null = this node is not in the network of the address. */
function linkOf(table: AddressTable, watched: WatchedAddress): Link | null {
  try {
    const request = { ...watched, prefixLength: null, anyNetwork: false };
    const link = table.link(chooseAdapter(request, table.links(), table.addresses()).adapter);
    return link?.isUp === true ? link : null;
  } catch {
    return null;
  }
}

/** `ip_mreqn`: the group, any address, and the adapter. */
function joinVrrp(socket: KernelSocket, adapterIndex: number): void {
  const request = Buffer.alloc(12);
  request.set(addressBytes(VRRP_GROUP));
  putU32(request, adapterIndex, 8);
  socket.setOption(LEVEL_IP, IP_ADD_MEMBERSHIP, request);
}
