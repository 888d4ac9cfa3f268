import { BRIDGES } from "./container-networks.ts";
import { chain, hook, quotable } from "./ruleset-text.ts";

/** What a node with containers does not forward, as nftables text: pure. */

export const FORWARDING_TABLE = "muster_forwarding";
export const FORWARDING_CHAIN = "forward";
/** Empty chains, by which a monitor sees that the table has the limits for containers, and those against routing. */
export const MARKERS = { hasContainers: "has_containers", wasNoRouter: "was_no_router" } as const;
export type ForwardingMarker = (typeof MARKERS)[keyof typeof MARKERS];
/** As that of Muster's other filters. */
const PRIORITY = -10;

/**
 * Replaces the table in one transaction, or only removes it.
 *
 * @param unrouted no IPv4 packet passes from one of these adapters to another. Docker and libvirt keep working
 * @param closed containers open no connection through these adapters
 */
export function forwardingText(
  unrouted: readonly string[],
  closed: readonly string[],
  markers: readonly ForwardingMarker[] = [],
): string {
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
  const chains = [...hook(FORWARDING_CHAIN, PRIORITY, rules), ...markers.flatMap((name) => chain(name, []))];
  const table = [`table inet ${FORWARDING_TABLE} {`, ...chains, "}"];
  return [...removal, ...(unrouted.length + closed.length + markers.length === 0 ? [] : table)].join("\n");
}
