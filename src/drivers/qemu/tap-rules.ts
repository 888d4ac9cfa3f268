import { addressBytes, isVersion6 } from "../../model/networks/addresses.ts";

/** The nftables rules that keep a guest from posing as another VM (Hyper-V: MAC address spoofing is off). */

export interface FilteredTap {
  readonly tap: string;
  /** The guest's. */
  readonly mac: string;
}

const DROP = "counter name dropped drop";

export function tapTableName(uuid: string): string {
  return `muster_guest_${uuid.replaceAll("-", "")}`;
}

export function tapTable(uuid: string): string {
  return `netdev ${tapTableName(uuid)}`;
}

/**
 * Commands that replace the VM's table in one transaction, or remove it if no tap is filtered. The hook is that of
 * the tap, because a bridge learns addresses from some frames that its own hooks never see.
 *
 * @param addresses those of the cluster, valid and without a prefix length
 */
export function tapRules(uuid: string, taps: readonly FilteredTap[], addresses: readonly string[]): string {
  const table = tapTable(uuid);
  const removal = `add table ${table}\ndelete table ${table}\n`;
  if (taps.length === 0) return removal;
  const chains = taps.flatMap(({ tap, mac }, at) => [
    `chain tap${at} {`,
    `type filter hook ingress device "${tap}" priority -500; policy accept;`,
    `ether saddr != ${mac} ${DROP}`,
    `arp saddr ether != ${mac} ${DROP}`,
    "jump claims",
    "}",
  ]);
  const shared = ["counter dropped {", "}", "chain claims {", ...claimRules(addresses), "}"];
  return removal + [`table ${table} {`, ...shared, ...chains, "}\n"].join("\n");
}

/**
 * @param listing the output of `nft list counters netdev`
 * @returns how many frames the VM's table has dropped; null = there is no such table
 */
export function droppedFrames(listing: string, uuid: string): number | null {
  const found = new RegExp(String.raw`table ${tapTable(uuid)} \{\s*counter dropped \{\s*packets (\d+)`).exec(listing);
  return found === null ? null : Number(found[1]);
}

function claimRules(addresses: readonly string[]): string[] {
  const setOf = (items: readonly string[]): string => `{ ${items.join(", ")} }`;
  const ipv4 = addresses.filter((one) => !isVersion6(one));
  const ipv6 = addresses.filter(isVersion6);
  // nftables 1.0.6 has no name for the target address of neighbour discovery (RFC 4861, 4.3 and 4.4).
  const target = `@th,64,128 ${setOf(ipv6.map((one) => `0x${Buffer.from(addressBytes(one)).toString("hex")}`))}`;
  const ipv4Claims = [
    `ip saddr ${setOf(ipv4)}`,
    `arp saddr ip ${setOf(ipv4)}`,
    // A probe for a duplicate makes others give the address up (RFC 5227, 2.1.1; RFC 4862, 5.4.3).
    `arp saddr ip 0.0.0.0 arp daddr ip ${setOf(ipv4)}`,
  ];
  const ipv6Claims = [
    `ip6 saddr ${setOf(ipv6)}`,
    `icmpv6 type nd-neighbor-advert ${target}`,
    `ip6 saddr :: icmpv6 type nd-neighbor-solicit ${target}`,
  ];
  // The rules see through one VLAN tag. A second one would hide the packet from them.
  const doubleTags = "ether type { 8021q, 8021ad } @ll,128,16 { 0x8100, 0x88a8 }";
  const matches = [doubleTags, ...(ipv4.length > 0 ? ipv4Claims : []), ...(ipv6.length > 0 ? ipv6Claims : [])];
  return matches.map((match) => `${match} ${DROP}`);
}
