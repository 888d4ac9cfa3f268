import { invalid } from "../../model/errors.ts";
import type { Hypothesis } from "../../model/explanations.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { Route } from "../../model/networks/routes.ts";
import { WITNESS_TARGET } from "../../model/networks/routes.ts";
import type { GroupRecord, NetworkInterfaceRecord, ResourceRecord } from "../../model/objects.ts";
import { copyOn } from "../../model/storage/ledger.ts";
import { muster } from "../../model/text/quote.ts";
import { groupWithAddresses } from "../networks/client-checks.ts";
import { allInterfaces, allNetworks, interfaceId } from "../networks/networks.ts";
import { steppedMembers } from "../state/cluster-properties.ts";
import type { ReplicatedDisk } from "../state/disk-copies.ts";
import { replicatedDisks } from "../state/disk-copies.ts";
import { foldName, sortedText } from "../state/order.ts";
import { findGroup, findNode, findResource } from "../state/resolve.ts";
import { ClusterState } from "../state/state.ts";
import { volumeNamed } from "../state/volumes.ts";
import { configuredWitness } from "../votes/votes.ts";
import { nodeName } from "./describe.ts";
import type { SharedStorage } from "./shared-fates.ts";
import {
  cablesOf,
  guestAdaptersOf,
  innerHostAt,
  isCeph,
  routesTo,
  sharedStorage,
  storageText,
  witnessHost,
} from "./shared-fates.ts";

/** Translates an assumed failure into everything that fails with it. */

export type FailureHypothesis = Exclude<Hypothesis, { readonly what: "nodeUp" | "command" | "witness" }>;

/** One node's access to shared storage. */
export interface StorageAccess {
  readonly storage: SharedStorage;
  readonly node: NodeId;
}

export interface Fault {
  readonly down: readonly NodeId[];
  /** The machines of those nodes keep running, so their programs are not known to be frozen. */
  readonly isServiceOnly: boolean;
  /** These nodes run, and reach none of the others. */
  readonly apart: readonly NodeId[];
  /** Adapters of one node that carry nothing. */
  readonly cable: { readonly node: NodeId; readonly adapters: readonly string[] } | null;
  readonly isWitnessLost: boolean;
  readonly withoutWitness: readonly NodeId[];
  readonly lostAccess: readonly StorageAccess[];
  /** Another path remains. */
  readonly lostPaths: readonly StorageAccess[];
  /** The devices below these copies fail. */
  readonly lostCopies: { readonly disk: ReplicatedDisk; readonly copies: readonly string[] } | null;
  readonly failing: ResourceRecord | null;
  /** The firewall of its owner drops the clients of this group. */
  readonly blocked: GroupRecord | null;
  readonly notes: readonly string[];
}

const NO_FAULT: Fault = {
  down: [],
  isServiceOnly: false,
  apart: [],
  cable: null,
  isWitnessLost: false,
  withoutWitness: [],
  lostAccess: [],
  lostPaths: [],
  lostCopies: null,
  failing: null,
  blocked: null,
  notes: [],
};

/** @throws MusterError if it names something that does not exist */
export function faultOf(state: ClusterState, hypothesis: FailureHypothesis): Fault {
  return { ...NO_FAULT, ...partsOf(state, hypothesis) };
}

function partsOf(state: ClusterState, hypothesis: FailureHypothesis): Partial<Fault> {
  switch (hypothesis.what) {
    case "nodeDown":
      return nodesLost(state, [findNode(state, hypothesis.node).id]);
    case "serviceFails":
      return { down: [findNode(state, hypothesis.node).id], isServiceOnly: true };
    case "nodesDown":
      return nodesLost(state, findNodes(state, hypothesis.nodes));
    case "networkCut":
      return partition(state, findNodes(state, hypothesis.nodes));
    case "cableCut":
      return cableCut(state, findNode(state, hypothesis.node).id, hypothesis.network);
    case "pathLost":
      return pathLost(state, findNode(state, hypothesis.node).id, hypothesis.disk);
    case "storageLost":
      return storageLost(state, hypothesis.storage, hypothesis.node);
    case "resourceFails":
      return { failing: findResource(state, hypothesis.resource) };
    case "clientsBlocked":
      return { blocked: groupWithAddresses(state, findGroup(state, hypothesis.role)) };
  }
}

function findNodes(state: ClusterState, names: readonly string[]): NodeId[] {
  if (!Array.isArray(names) || names.length === 0) throw invalid("nodes", "node names are required");
  return [...new Set(names.map((name) => findNode(state, name, "nodes").id))];
}

function upNodes(state: ClusterState): NodeId[] {
  return steppedMembers(state).map(({ node }) => node);
}

/** The node that serves a route. Storage that a role serves is not lost with a node: it fails over. */
function serverOf(state: ClusterState, route: Route): NodeId | null {
  const host = innerHostAt(state, route);
  return host?.role === null ? host.node : null;
}

/** @param isLost whether a route of a node no longer works */
function routesLost(
  state: ClusterState,
  isLost: (route: Route, node: NodeId) => boolean,
): Pick<Fault, "lostAccess" | "lostPaths"> {
  const lostAccess: StorageAccess[] = [];
  const lostPaths: StorageAccess[] = [];
  const up = upNodes(state);
  for (const storage of state.tables.routes.size === 0 ? [] : sharedStorage(state))
    for (const node of up) {
      const routes = routesTo(state, node, storage.target);
      const spared = routes.filter((route) => !isLost(route, node));
      if (spared.length === routes.length) continue;
      const left = spared.filter((route) => works(state, node, route) && up.includes(serverOf(state, route) ?? node));
      // Ceph needs a majority of its monitors.
      const isReached = left.length > (isCeph(storage.target) ? routes.length / 2 : 0);
      (isReached ? lostPaths : lostAccess).push({ storage, node });
    }
  return { lostAccess, lostPaths };
}

function works(state: ClusterState, node: NodeId, { adapter }: Pick<Route, "adapter">): boolean {
  return adapter === null || state.tables.interfaceRuntime.get(interfaceId(node, adapter))?.state !== "Failed";
}

function nodesLost(state: ClusterState, down: readonly NodeId[]): Partial<Fault> {
  const isDown = (node: NodeId | null): boolean => node !== null && down.includes(node);
  const host = witnessHost(state);
  const isWitnessLost = host !== null && isDown(host.node);
  const lost = routesLost(state, (route, node) => !isDown(node) && isDown(serverOf(state, route)));
  const notes = [
    ...(isWitnessLost ? [`The witness is lost too, because it is on ${host.text}.`] : []),
    ...new Set(lost.lostAccess.map(({ storage }) => `A lost node serves ${storageText(storage)}, which is lost too.`)),
  ];
  return { down, isWitnessLost, ...lost, notes };
}

function partition(state: ClusterState, apart: readonly NodeId[]): Partial<Fault> {
  const isAcross = (node: NodeId, other: NodeId | null): boolean =>
    other !== null && apart.includes(node) !== apart.includes(other);
  const host = witnessHost(state)?.node ?? null;
  return {
    apart,
    withoutWitness: upNodes(state).filter((node) => isAcross(node, host)),
    ...routesLost(state, (route, node) => isAcross(node, serverOf(state, route))),
  };
}

function cableCut(state: ClusterState, node: NodeId, name: string): Partial<Fault> {
  if (!upNodes(state).includes(node)) throw invalid("node", `${nodeName(state, node)} is already down`);
  const own = allInterfaces(state).filter((one) => one.node === node);
  const adapters = adaptersOnCable(state, node, own, name);
  const addressesOf = (some: typeof own): string[] =>
    some.flatMap((one) => one.addresses.map((address) => address.split("/")[0]!));
  const dead = addressesOf(own.filter((one) => adapters.includes(one.adapter) || !works(state, node, one)));
  const isLost = ({ adapter, address }: Route, from: NodeId): boolean =>
    from === node ? adapters.includes(adapter ?? "") && !dead.includes(address ?? "") : dead.includes(address ?? "");
  const isApart = state.tables.nodes.get(String(node))!.addresses?.every((link) => dead.includes(link)) === true;
  const withoutWitness = upNodes(state).filter((from) => {
    const routes = routesTo(state, from, WITNESS_TARGET);
    return routes.length > 0 && routes.every((route) => isLost(route, from) || !works(state, from, route));
  });
  const unknown = sharedStorage(state).filter(({ target }) => routesTo(state, node, target).length === 0);
  return {
    cable: { node, adapters },
    apart: isApart && upNodes(state).length > 1 ? [node] : [],
    withoutWitness,
    ...routesLost(state, isLost),
    notes: [
      ...withoutWitness.map((from) => `${nodeName(state, from)} no longer reaches the witness.`),
      ...unknown.map((storage) => `Not checked: whether this cable leads to ${storageText(storage)}.`),
    ],
  };
}

/** The named adapter, or those in the named network, and all bridges and VLANs that have no other cable. */
function adaptersOnCable(
  state: ClusterState,
  node: NodeId,
  own: readonly NetworkInterfaceRecord[],
  name: string,
): string[] {
  const { resources } = state.tables;
  const bridges = resources.keys().flatMap((id) => guestAdaptersOf(state, resources.get(id)!).map((one) => one.bridge));
  const upper = [...own.map(({ adapter }) => adapter), ...bridges];
  const all = sortedText(new Set(upper.flatMap((adapter) => [adapter, ...cablesOf(state, node, adapter)])));
  const network = allNetworks(state).find((one) => one.id === name || foldName(one.name) === foldName(name));
  const named = all.includes(name) ? [name] : own.flatMap((one) => (one.network === network?.id ? [one.adapter] : []));
  if (named.length === 0)
    throw invalid(
      "network",
      `${nodeName(state, node)} has no network, adapter or bridge '${name}'. It has: ${all.join(", ") || "none"}`,
    );
  const cut = named.flatMap((adapter) => cablesOf(state, node, adapter));
  return all.filter((adapter) => cablesOf(state, node, adapter).every((cable) => cut.includes(cable)));
}

function pathLost(state: ClusterState, node: NodeId, name: string): Partial<Fault> {
  const storage = findStorage(state, name, "disk");
  if ("copies" in storage || isCeph(storage.target))
    throw invalid("disk", `'${name}' has no paths. Try: ${muster`what-if storage ${name} lost`}`);
  const routes = routesTo(state, node, storage.target);
  const [first] = routes.filter((route) => works(state, node, route));
  // Other disks behind the same portal lose their path as well.
  if (first !== undefined)
    return routesLost(
      state,
      (route, from) => from === node && (first.address === null ? route === first : route.address === first.address),
    );
  const notes = [
    `Not checked: whether ${nodeName(state, node)} has a second path. This plan assumes that it has none.`,
  ];
  return { lostAccess: [{ storage, node }], notes };
}

function storageLost(state: ClusterState, name: string, only: string | undefined): Partial<Fault> {
  const storage = findStorage(state, name, "storage");
  const nodes = only === undefined ? state.nodeIds() : [findNode(state, only).id];
  if ("copies" in storage) {
    const copies = nodes.flatMap((node) => copyOn(storage.copies, nodeName(state, node)) ?? []);
    if (copies.length === 0) throw invalid("node", `${only} has no copy of '${name}'`);
    return { lostCopies: { disk: storage, copies } };
  }
  const addressesOf = (target: string): string[] =>
    nodes.flatMap((node) => routesTo(state, node, target).flatMap(({ address }) => address ?? []));
  const servers = addressesOf(storage.target);
  const isThere = (target: string): boolean =>
    addressesOf(target).length > 0 && addressesOf(target).every((address) => servers.includes(address));
  const others = sharedStorage(state).filter(({ target }) => target !== storage.target && isThere(target));
  const hasWitness = configuredWitness(state) !== null && isThere(WITNESS_TARGET);
  const also = [...others.map((one) => `'${one.name}'`), ...(hasWitness ? ["the witness"] : [])];
  return {
    lostAccess: [storage, ...others].flatMap((one) => nodes.map((node) => ({ storage: one, node }))),
    isWitnessLost: hasWitness && only === undefined,
    withoutWitness: hasWitness && only !== undefined ? nodes : [],
    notes:
      also.length === 0
        ? []
        : [`These are served from the same address as that storage, so they are lost too: ${also.join(", ")}.`],
  };
}

/** @param name of a disk, a volume or a virtual machine, or "Ceph" */
function findStorage(state: ClusterState, name: string, field: string): SharedStorage | ReplicatedDisk {
  const shared = sharedStorage(state);
  const replicated = replicatedDisks(state);
  const find = (isMeant: (resource: ResourceRecord) => boolean) =>
    shared.find(({ resources }) => resources.some(isMeant)) ?? replicated.find(({ resource }) => isMeant(resource));
  const group = volumeNamed(state, name)?.group.id ?? state.groupIdNamed(name);
  const found =
    find((one) => foldName(one.name) === foldName(name)) ??
    shared.find((one) => foldName(one.name) === foldName(name)) ??
    find((one) => one.group === group) ??
    (foldName(name) === foldName("Ceph") ? shared.find(({ target }) => isCeph(target)) : undefined);
  if (found === undefined) throw invalid(field, `there is no disk or volume '${name}'. See: muster disk list`);
  return found;
}

/** Whether no remaining node reaches the storage. Its roles then wait where they are. */
export function isLostForAll(state: ClusterState, { down, lostAccess }: Fault, storage: SharedStorage): boolean {
  const lost = lostAccess.flatMap((one) => (one.storage.target === storage.target ? [one.node] : []));
  return upNodes(state).every((node) => down.includes(node) || lost.includes(node));
}
