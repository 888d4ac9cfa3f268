import type { ClusterDocument, ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import { withMappedAddresses } from "../../model/networks/address-map.ts";
import type { AddressMap } from "../../model/networks/address-map.ts";
import { isInside } from "../../model/networks/subnets.ts";
import type { PropertyBag, PropertyValue } from "../../model/properties/definition.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import { SECRET_MARK } from "../../model/secrets.ts";
import { described } from "../backups/replacements.ts";
import { mapValues } from "../documents/values.ts";
import { renameNetworksOfCluster, renameNetworksOfResource } from "../networks/names.ts";
import { allNetworks } from "../networks/networks.ts";
import { listedNetworks } from "../networks/traffic.ts";
import { foldName } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";

/** The saved settings of a lost site, for a cluster with other addresses, nodes and networks. Secrets are open. */

/** A secret may be a password that only looks like an address, so it stays as it is. */
function mappedText(text: string, map: AddressMap): string {
  const at = text.includes(SECRET_MARK) ? text.indexOf(SECRET_MARK) : text.length;
  return withMappedAddresses(text.slice(0, at), map) + text.slice(at);
}

function mappedBag(bag: PropertyBag, map: AddressMap): PropertyBag {
  return mapValues(bag, (value): PropertyValue => {
    if (typeof value === "number" || typeof value === "boolean") return value;
    return typeof value === "string" ? mappedText(value, map) : value.map((one) => mappedText(one, map));
  });
}

/** @param rename gets a list of networks through the function that it is given */
function withKnownNetworks(state: ClusterState, name: string, rename: (to: (one: string) => string) => PropertyBag) {
  const { [name]: list, ...rest } = rename((network) => (listedNetworks(state, network).length > 0 ? network : ""));
  const known = String(list ?? "")
    .split(/[,+]/)
    .filter(Boolean);
  return { ...rest, ...(known.length > 0 && { [name]: known.join(",") }) };
}

function resourceAt(state: ClusterState, saved: ResourceDocument, map: AddressMap): ResourceDocument {
  if (saved.properties === undefined) return saved;
  const mapped = { ...saved, properties: mappedBag(saved.properties, map) };
  const { Network: network, ...rest } = mapped.properties;
  if (network === undefined) return mapped;
  // A network with the same name has another subnet here.
  if (clientAddressOf(described(mapped)) !== clientAddressOf(described(saved))) return { ...mapped, properties: rest };
  const { Network } = withKnownNetworks(state, "Network", (to) => renameNetworksOfResource(described(mapped), to));
  return { ...mapped, properties: { ...rest, ...(Network !== undefined && { Network }) } };
}

export function roleAtSite(state: ClusterState, role: RoleDocument, map: AddressMap): RoleDocument {
  return {
    ...role,
    ...(role.resources && { resources: mapValues(role.resources, (one) => resourceAt(state, one, map)) }),
  };
}

/** @returns `warnings`: about the settings that have no object here */
export function documentAtSite(state: ClusterState, saved: ClusterDocument, map: AddressMap) {
  const nodes = state.nodeIds().map((id) => state.tables.nodes.get(String(id))!.name);
  const warnings: string[] = [];
  const known = <Entry>(kind: string, section: Readonly<Record<string, Entry>>, names: readonly string[]) => {
    const isKnown = (name: string): boolean => names.some((one) => foldName(one) === foldName(name));
    const absent = Object.keys(section).filter((name) => !isKnown(name));
    if (absent.length > 0)
      warnings.push(`This cluster has no ${kind} '${absent.join("', '")}', so those settings are left out.`);
    return Object.fromEntries(Object.entries(section).filter(([name]) => isKnown(name)));
  };
  const { properties, networks, roles } = saved;
  const document: ClusterDocument = {
    ...saved,
    ...(properties && {
      properties: withKnownNetworks(state, "MigrationNetwork", (to) => renameNetworksOfCluster(properties, to)),
    }),
    ...(saved.nodes && { nodes: known("node", saved.nodes, nodes) }),
    ...(networks && {
      networks: known(
        "network",
        networks,
        allNetworks(state).map(({ name }) => name),
      ),
    }),
    ...(roles && { roles: mapValues(roles, (role) => roleAtSite(state, role, map)) }),
  };
  return { document, warnings };
}

/** Sentences that name the secrets with an address of the old site, and not their values. */
export function secretsWithOldAddress({ resources = {} }: RoleDocument, map: AddressMap): string[] {
  return Object.entries(resources).flatMap(([resource, { properties = {} }]) =>
    Object.entries(properties).flatMap(([property, value]) =>
      [value].flat().flatMap((text) => {
        if (typeof text !== "string" || withMappedAddresses(text, map) === mappedText(text, map)) return [];
        const variable = /^([\w.-]+)=$/.exec(text.slice(0, text.indexOf(SECRET_MARK)))?.[1];
        const name = variable === undefined ? property : `${variable} in ${property}`;
        return `The secret ${name} of resource '${resource}' has an address of the old site. Set it again.`;
      }),
    ),
  );
}

/** The addresses of the role that are in none of the cluster's networks. */
export function foreignAddresses(state: ClusterState, { resources = {} }: RoleDocument): string[] {
  const prefixes = allNetworks(state).flatMap((network) => network.prefixes);
  const addresses = Object.values(resources).flatMap((one) => clientAddressOf(described(one)) ?? []);
  return addresses.filter((address) => !prefixes.some((prefix) => isInside(address, prefix)));
}
