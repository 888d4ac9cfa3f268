import { BRIDGES } from "./container-networks.ts";
import { hook, quotable } from "./ruleset-text.ts";

/** What a node with containers does not forward, as nftables text: pure. */

export const FORWARDING_TABLE = "muster_forwarding";
export const FORWARDING_CHAIN = "forward";
/** As that of Muster's other filters. */
const PRIORITY = -10;

/**
 * Replaces the table in one transaction, or only removes it.
 *
 * @param unrouted no IPv4 packet passes from one of these adapters to another. Docker and libvirt keep working
 * @param closed containers open no connection through these adapters
 */
export function forwardingText(unrouted: readonly string[], closed: readonly string[]): string {
  const setOf = (names: readonly string[]): string => `{ ${quotable(names).join(", ")} }`;
  const matches = [
    // Bridged packets pass this hook too where br_netfilter is loaded, and leave by the adapter that they came from.
    ...quotable(unrouted).flatMap((name, _, all) =>
      all.length < 2
        ? []
        : `meta nfproto ipv4 iifname ${name} oifname { ${all.filter((one) => one !== name).join(", ")} }`,
    ),
    ...(quotable(closed).length === 0 ? [] : [`iifname "${BRIDGES}*" oifname ${setOf(closed)} ct direction original`]),
  ];
  const removal = [`add table inet ${FORWARDING_TABLE}`, `delete table inet ${FORWARDING_TABLE}`];
  const rules = matches.map((match) => `${match} counter drop`);
  const table = [`table inet ${FORWARDING_TABLE} {`, ...hook(FORWARDING_CHAIN, PRIORITY, rules), "}"];
  return [...removal, ...(unrouted.length + closed.length === 0 ? [] : table)].join("\n");
}
