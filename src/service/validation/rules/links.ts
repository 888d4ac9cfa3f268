import { isInSubnet, parseSubnet } from "../../../model/networks/subnets.ts";
import { adapterWith, valueOf } from "./facts.ts";
import type { Link, ExaminedHost } from "./facts.ts";

/** The ports that nodes use between each other. */
export interface Ports {
  readonly tcp: readonly number[];
  readonly udp: readonly number[];
  /** corosync's UDP port for link 0. Link n has the n-th after it. */
  readonly firstLink: number;
}

function lengthOf(host: ExaminedHost, address: string): number | undefined {
  return adapterWith(valueOf(host, "adapters"), address)?.addresses.find((one) => one.address === address)?.length;
}

/** A link with these addresses, named after the subnet that most machines have. */
export function linkOf(
  hosts: readonly ExaminedHost[],
  addresses: Link["addresses"],
  number: number,
  ports: Ports,
): Link {
  const prefixes = addresses.flatMap((address, at) =>
    address === null ? [] : (parseSubnet(`${address}/${lengthOf(hosts[at]!, address)}`)?.prefix ?? []),
  );
  const [usual] = [...Map.groupBy(prefixes, String).values()].sort((left, right) => right.length - left.length);
  return {
    name: usual?.[0] ?? `link ${number}`,
    tcpPorts: ports.tcp,
    udpPorts: [...ports.udp, ports.firstLink + number],
    addresses,
  };
}

/**
 * The links that machines would have in a cluster created on the first one. Each of its addresses is paired with the
 * others' in the same subnet. A machine that shares no subnet with it is behind a router, and is paired by position.
 */
export function proposedLinks(hosts: readonly ExaminedHost[], ports: Ports): Link[] {
  const [first] = hosts;
  if (first === undefined) return [];
  const own = valueOf(first, "linkAddresses") ?? [];
  const rows = hosts.map((host) => {
    const addresses = valueOf(host, "linkAddresses") ?? [];
    const near = own.map((mine) => addresses.find((one) => isInSubnet(one, mine, lengthOf(first, mine) ?? 32)));
    return host !== first && near.some(Boolean) ? near : addresses;
  });
  return own.map((_, number) =>
    linkOf(
      hosts,
      rows.map((row) => row[number] ?? null),
      number,
      ports,
    ),
  );
}
