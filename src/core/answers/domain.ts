import { DOMAIN_JOIN, HOST_TTL_S, hostNameOf, SCALE_OUT_TTL_S } from "../../model/domain.ts";
import type { DomainName, DomainRecord, DomainView } from "../../model/domain.ts";
import { invalid } from "../../model/errors.ts";
import { normalizeAddress } from "../../model/networks/addresses.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { clientAddressOf, traitsOf } from "../../model/resource-types.ts";
import { originalId } from "../state/instances.ts";
import { providersOf } from "../state/providers.ts";
import { findGroup, groupOf, typeNamed } from "../state/resolve.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { isNodeInView } from "../state/volumes.ts";
import { clientAddresses } from "../storage/scale-out.ts";
import { runningCopies } from "./file-servers.ts";
import { coreResources, ownAddressOf } from "./own-address.ts";

/** The cluster and its roles in Active Directory. Reads only. */

/** A resource that can have a computer account. */
export interface DomainMember {
  readonly resource: ResourceRecord;
  readonly role: string;
  /** Its ServerName. */
  readonly name: string;
  /** "" = it has joined none. */
  readonly domain: string;
  readonly addresses: readonly string[];
  readonly onlineAddresses: readonly string[];
  readonly ttlS: number;
}

export function domainOf(state: ClusterState): DomainRecord | null {
  return state.tables.cluster.get(ONLY)?.domain ?? null;
}

export function accessPointOf(state: ClusterState): DomainView["accessPoint"] {
  if (domainOf(state) !== null) return "ActiveDirectoryAndDns";
  return hasNetworkName(state) ? "Dns" : "None";
}

export function describeDomain(state: ClusterState): DomainView {
  const record = domainOf(state);
  const accessPoint = accessPointOf(state);
  if (record === null) return { accessPoint, joined: null, names: [] };
  const { domain, workgroup, account, changedAtWallMs } = record;
  const names: DomainName[] = [
    { name: hostNameOf(account, domain), role: null, addresses: ownAddresses(state), ttlS: HOST_TTL_S },
    ...domainMembers(state)
      .filter((member) => member.domain === domain)
      .map(({ name, role, onlineAddresses: addresses, ttlS }) => ({
        name: hostNameOf(name, domain),
        role,
        addresses,
        ttlS,
      })),
  ];
  return { accessPoint, joined: { domain, workgroup, account, changedAtWallMs }, names };
}

/** The addresses that the cluster's account registers: none if a Network Name does that with its key. */
export function ownAddresses(state: ClusterState): string[] {
  const address = ownAddressOf(state);
  return address === null || hasNetworkName(state) ? [] : [normalizeAddress(address)];
}

/** All resources that can have a computer account, whether or not they have one. */
export function domainMembers(state: ClusterState): DomainMember[] {
  const { resources } = state.tables;
  return resources
    .keys()
    .filter((id) => originalId(id) === id)
    .map((id) => resources.get(id)!)
    .filter(({ type }) => typeNamed(state, type)?.privateProperties.some(({ name }) => name === DOMAIN_JOIN))
    .map((resource) => ({
      resource,
      role: groupOf(state, resource).name,
      name: String(resource.privateProperties["ServerName"] ?? ""),
      domain: String(resource.privateProperties["Domain"] ?? ""),
      ...(traitsOf(resource.type).servesAtNodeAddresses ? recordsOfNodes : recordsOfProviders)(state, resource),
    }));
}

type Records = Pick<DomainMember, "addresses" | "onlineAddresses" | "ttlS">;

function recordsOfProviders(state: ClusterState, resource: ResourceRecord): Records {
  const providers = providersOf(state, resource);
  const addressesOf = (some: typeof providers): string[] =>
    some.flatMap((provider) => clientAddressOf(provider.resource) ?? []).map((one) => normalizeAddress(one));
  const onlineAddresses = addressesOf(providers.filter(({ isOnline }) => isOnline));
  return { addresses: addressesOf(providers), onlineAddresses, ttlS: HOST_TTL_S };
}

function recordsOfNodes(state: ClusterState, server: ResourceRecord): Records {
  const addressesOf = (nodes: readonly number[]): string[] =>
    nodes
      .flatMap((node) => clientAddresses(state, node))
      .map((one) => normalizeAddress(one))
      .sort();
  const serving = runningCopies(state, server).flatMap(({ nodeId }) => (isNodeInView(state, nodeId) ? [nodeId] : []));
  return { addresses: addressesOf(state.nodeIds()), onlineAddresses: addressesOf(serving), ttlS: SCALE_OUT_TTL_S };
}

/** @throws MusterError unless the role has exactly one resource that can have a computer account */
export function domainMemberOf(state: ClusterState, role: string): DomainMember {
  const { id, name } = findGroup(state, role);
  const members = domainMembers(state).filter(({ resource }) => resource.group === id);
  if (members.length !== 1) throw invalid("role", `'${name}' needs exactly one file server, and has ${members.length}`);
  return members[0]!;
}

function hasNetworkName(state: ClusterState): boolean {
  return coreResources(state).some(({ type }) => traitsOf(type).registersName);
}
