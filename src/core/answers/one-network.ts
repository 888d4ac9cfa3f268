import type { RiskLine } from "../../model/health.ts";
import type { NetworkRecord } from "../../model/objects.ts";
import { NetworkRole } from "../../model/states.ts";
import { muster } from "../../model/text/quote.ts";
import { hostsOf, ownAddresses, placesIn } from "../networks/links.ts";
import { allInterfaces, allNetworks, roleOf } from "../networks/networks.ts";
import { networkAt } from "../networks/traffic.ts";
import type { ClusterState } from "../state/state.ts";
import { onlyCableOf } from "./shared-fates.ts";

/** The risk that all nodes depend on one network; null = they have several. */
export function onlyOneNetwork(state: ClusterState): RiskLine | null {
  const networks = allNetworks(state);
  // Each node reports its adapters when it joins.
  if (hostsOf(state).length < 2 || networks.length === 0) return null;
  const links = linksOf(state, networks);
  const working = links.filter((link) => link.every((network) => isWorking(state, network)));
  const [only, more] = working;
  // If no network works, that problem is reported separately.
  if (only === undefined || more !== undefined) return null;
  const names = only.map(({ name }) => `'${name}'`).join(", ");
  const failed = links.find((link) => link !== only)?.find((network) => !isWorking(state, network));
  return {
    text:
      `The nodes reach each other only through ${names === "" ? "one network" : names}: ` +
      "the failure of one switch can stop the cluster.",
    command:
      failed === undefined
        ? muster`network link ${nextLink(state, networks) ?? "--help"}`
        : (state.tables.networkRuntime.get(failed.id)?.reason.command ?? "muster interface list"),
    accept: "muster cluster set AcceptedRisk=yes",
  };
}

/** The risk that several links of a node only seem independent, as VLANs of one adapter do; null = there is none. */
export function linksOnOneCable(state: ClusterState): RiskLine | null {
  const found = hostsOf(state).flatMap(({ id, name, addresses = [] }) => {
    if (addresses.length < 2 || !state.tables.routes.has(String(id))) return [];
    const cable = onlyCableOf(
      state,
      id,
      addresses.flatMap<string | null>((address) => networkAt(state, { id, address })?.adapters ?? [null]),
    );
    return cable === null ? [] : [{ name, cable }];
  });
  const [first] = found;
  if (first === undefined) return null;
  return {
    text: `All links of ${found.map(({ name }) => name).join(", ")} use one cable, so they fail together.`,
    command: muster`what-if cable ${first.name} ${first.cable} cut`,
    accept: "muster cluster set AcceptedRisk=yes",
  };
}

/** For each independent link the networks that it is in: nodes in different subnets have several. */
function linksOf(state: ClusterState, networks: readonly NetworkRecord[]): readonly (readonly NetworkRecord[])[] {
  const byPlace = (hostsOf(state)[0]?.addresses ?? []).map((_, place) =>
    networks.filter((network) => placesIn(state, network).includes(place)),
  );
  // Two addresses in one network are one way.
  return byPlace.filter(
    (own, place) => !byPlace.slice(0, place).some((before) => own.some((network) => before.includes(network))),
  );
}

/** Whether most nodes would still reach each other through it: one node's failed adapter does not stop the others. */
function isWorking(state: ClusterState, { id }: NetworkRecord): boolean {
  const { networkRuntime, interfaceRuntime } = state.tables;
  const known = networkRuntime.get(id)?.state;
  if (known !== "Partitioned") return known !== "Down" && known !== "Unavailable";
  const reached = allInterfaces(state).filter(
    (one) => one.network === id && interfaceRuntime.get(one.id)?.state === "Up",
  );
  return 2 * new Set(reached.map(({ node }) => node)).size > hostsOf(state).length;
}

/** A network that could be used as well, as it is now. */
function nextLink(state: ClusterState, networks: readonly NetworkRecord[]): string | null {
  const found = networks.find(
    (network) =>
      roleOf(network) !== NetworkRole.None &&
      placesIn(state, network).length === 0 &&
      isWorking(state, network) &&
      [false, true].some((isV6) => connectsAll(state, network, isV6)),
  );
  return found === undefined ? null : found.name;
}

function connectsAll(state: ClusterState, network: NetworkRecord, isV6: boolean): boolean {
  const hosts = hostsOf(state);
  const addresses = ownAddresses(state, network, hosts, isV6);
  return addresses.size === hosts.length && new Set(addresses.values()).size === hosts.length;
}
