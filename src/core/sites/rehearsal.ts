import type { CatalogueEntry } from "../../model/backups/catalogue.ts";
import type { ClusterBackup } from "../../model/cluster-backup.ts";
import type { RoleDocument } from "../../model/cluster-document.ts";
import { addressBytes, addressText } from "../../model/networks/addresses.ts";
import { parseSubnet } from "../../model/networks/subnets.ts";
import {
  clientAddressOf,
  replicationPartOf,
  servedVolumeOf,
  traitsOf,
  usedVolumeOf,
} from "../../model/resource-types.ts";
import { CORE_GROUP } from "../../model/roles/core-roles.ts";
import type { Endpoint } from "../../model/status/client-checks.ts";
import { AVAILABLE_STORAGE, diskOf, mountPointOf } from "../../model/storage/disks.ts";
import { contextOf } from "../answers/query-context.ts";
import { described } from "../backups/replacements.ts";
import { databaseOf, databaseServerOf } from "../backups/sources.ts";
import { groupWithAddresses } from "../networks/client-checks.ts";
import { endpointsOf } from "../networks/endpoints.ts";
import { allInterfaces } from "../networks/networks.ts";
import type { ClusterState } from "../state/state.ts";
import { roleOfStranger } from "./stranger.ts";

/** What a rehearsal restores and checks. The state is that of the standby, unless a function names another. */

/** The newest complete backup of a cluster's configuration, and of each of its roles. */
export function newestOfCluster(catalogue: readonly CatalogueEntry[], clusterId: string): CatalogueEntry[] {
  const complete = catalogue.filter((one) => one.clusterId === clusterId && one.backup !== null);
  complete.sort((one, other) => one.backup!.atWallMs - other.backup!.atWallMs);
  return [...new Map(complete.map((one) => [one.backup!.roleId ?? one.backup!.role, one])).values()];
}

/** The roles of a saved configuration, apart from the cluster's own. */
export function rolesToRehearse({ document: { roles = {} } }: ClusterBackup): [string, RoleDocument][] {
  return Object.entries(roles).filter(([name]) => name !== CORE_GROUP && name !== AVAILABLE_STORAGE);
}

/** _cluster_: it runs in the cluster of the rehearsal. _proof_: it gets the test of a backup. */
export type RehearsalMethod = { readonly by: "cluster" | "proof" } | { readonly by: "none"; readonly why: string };

export function rehearsalMethodOf(role: RoleDocument): RehearsalMethod {
  const resources = Object.values(roleOfStranger(role).resources ?? {}).map(described);
  const none = (why: string): RehearsalMethod => ({ by: "none", why });
  if (resources.some((one) => traitsOf(one.type).hasImages === true || servedVolumeOf(one) !== null))
    return { by: "proof" };
  if (resources.length === 0) return none("it has no resources but scheduled tasks, which a rehearsal never runs");
  const [volume] = resources.flatMap((one) => usedVolumeOf(one) ?? []);
  if (volume !== undefined) return none(`it needs the shared volume '${volume}', which a rehearsal cannot mount`);
  const global = resources.find(({ type }) => traitsOf(type).cannotBeIsolated);
  if (global !== undefined) return none(`the kernel cannot isolate its ${global.type} from the node`);
  return { by: "cluster" };
}

/** What the copy of a role has, and where it keeps its data. */
export function partsOfCopy(role: RoleDocument) {
  const named = Object.entries(roleOfStranger(role).resources ?? {});
  const resources = named.map(([name, one]) => ({ name, ...described(one) }));
  return {
    resources: resources.map(({ name }) => name),
    disks: resources.filter((one) => diskOf(one) !== null).map(({ name }) => name),
    isGuest: resources.some(({ type }) => traitsOf(type).hasImages),
    places: resources.flatMap(placesOfData),
    replicaPlaces: resources.filter(({ type }) => replicationPartOf(type) === "member").flatMap(placesOfData),
    databases: resources.filter((one) => databaseServerOf(one) !== null).length,
    addresses: resources.flatMap((one) => clientAddressOf(one) ?? []),
  };
}

function placesOfData(resource: ReturnType<typeof described>): string[] {
  if (replicationPartOf(resource.type) === "member") return [String(resource.privateProperties["Directory"])];
  const place = databaseServerOf(resource) === null ? mountPointOf(resource) : databaseOf(resource).directory;
  return place.startsWith("/") ? [place] : [];
}

/** The mount points and data directories of the standby's own roles. */
export function dataPlacesOf({ tables: { resources } }: ClusterState): string[] {
  return resources.keys().flatMap((id) => placesOfData(resources.get(id)!));
}

/** A cable between the node of a rehearsal and its client. Addresses are `address/length`. */
export interface RehearsalCable {
  readonly adapter: string;
  readonly node: readonly string[];
  readonly client: readonly string[];
}

/**
 * The adapters of a node, so that a copy finds exactly the networks that its role would.
 *
 * @param taken addresses that the client must not have
 */
export function cablesLike(state: ClusterState, nodeName: string, taken: readonly string[]): RehearsalCable[] {
  const own = allInterfaces(state).filter(
    ({ node, isLocal }) => !isLocal && state.tables.nodes.get(String(node))?.name === nodeName,
  );
  return [...Map.groupBy(own, ({ adapter }) => adapter)].map(([adapter, interfaces]) => {
    const node = interfaces.flatMap(({ addresses }) => addresses);
    const used = [...taken, ...node.map((one) => parseSubnet(one)!.address)];
    const prefixes = new Set(node.map((one) => parseSubnet(one)!.prefix));
    return { adapter, node, client: [...prefixes].flatMap((prefix) => freeAddressIn(prefix, used) ?? []) };
  });
}

/** From the top, because routers and servers usually have the first addresses. */
function freeAddressIn(prefix: string, used: readonly string[]): string | null {
  const { address, length } = parseSubnet(prefix)!;
  const bytes = addressBytes(address);
  for (let number = 2 ** Math.min(8, 8 * bytes.length - length) - 2; number > 0; number--) {
    const candidate = addressText(bytes.with(bytes.length - 1, bytes.at(-1)! + number));
    if (!used.includes(candidate)) return `${candidate}/${length}`;
  }
  return null;
}

/**
 * @param state of the cluster that runs the role
 * @returns the endpoints, or a clause that explains why there are none
 */
export function endpointsOfRole(state: ClusterState, name: string): Endpoint[] | string {
  const context = contextOf(state);
  const group = groupWithAddresses(state, state.tables.groups.get(state.groupIdNamed(name)!)!);
  const { owner } = context.group(group.id);
  return owner === null ? "it has no node" : endpointsOf(context, group, owner);
}
