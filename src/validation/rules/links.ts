import { isInSubnet, parseSubnet } from "../../model/subnets.ts";
import { adapterWith, valueOf } from "./facts.ts";
import type { Link, Machine } from "./facts.ts";

/** The ports that nodes use between each other. */
export interface Ports {
  readonly tcp: readonly number[];
  readonly udp: readonly number[];
  /** corosync's UDP port for link 0. Link n has the n-th after it. */
  readonly firstLink: number;
}

function lengthOf(machine: Machine, address: string): number | undefined {
  return adapterWith(valueOf(machine, "adapters"), address)?.addresses.find((one) => one.address === address)?.length;
}

/** A link with these addresses, named after the subnet that most machines have. */
export function linkOf(machines: readonly Machine[], addresses: Link["addresses"], number: number, ports: Ports): Link {
  const prefixes = addresses.flatMap((address, at) =>
    address === null ? [] : (parseSubnet(`${address}/${lengthOf(machines[at]!, address)}`)?.prefix ?? []),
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
export function proposedLinks(machines: readonly Machine[], ports: Ports): Link[] {
  const [first] = machines;
  if (first === undefined) return [];
  const own = valueOf(first, "linkAddresses") ?? [];
  const rows = machines.map((machine) => {
    const addresses = valueOf(machine, "linkAddresses") ?? [];
    const near = own.map((mine) => addresses.find((one) => isInSubnet(one, mine, lengthOf(first, mine) ?? 32)));
    return machine !== first && near.some(Boolean) ? near : addresses;
  });
  return own.map((_, number) =>
    linkOf(
      machines,
      rows.map((row) => row[number] ?? null),
      number,
      ports,
    ),
  );
}
