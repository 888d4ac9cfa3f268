import type { ScaleOutDuty } from "../../model/file-servers/scale-out.ts";
import { SCALE_OUT_FILE_SERVER } from "../../model/file-servers/types.ts";
import { NODES_MAX } from "../../model/identifiers.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { networkProperties, numberPropertyOf } from "../../model/properties.ts";
import { usedVolumeOf } from "../../model/resource-types.ts";
import { NetworkRole } from "../../model/states.ts";
import { volumeTraits } from "../../model/storage/volumes.ts";
import { providersOf } from "../state/file-servers.ts";
import { isRunning } from "../state/group-state.ts";
import { originalId } from "../state/instances.ts";
import { mayRunOn } from "../state/on-hold.ts";
import type { ClusterState } from "../state/state.ts";
import { isNodeInView, runningServer, validClients, volumeNamed } from "../state/volumes.ts";

/** CTDB's input from the cluster: its nodes, its lock, and which nodes are lost. */

/** The resources of all its instances. */
export function scaleOutResources(state: ClusterState): ResourceRecord[] {
  const dependents = state.volumeResourceIds("uses").flatMap((id) => state.dependentIdsOf(id));
  return [...new Set(dependents)]
    .map((id) => state.tables.resources.get(id)!)
    .filter(({ type }) => type === SCALE_OUT_FILE_SERVER);
}

function volumesOf(state: ClusterState, server: ResourceRecord): string[] {
  return providersOf(state, server).flatMap((one) => usedVolumeOf(one) ?? []);
}

/** Why a Scale-Out File Server would not be safe as it is configured, as a clause; null = it is. */
export function whyNoScaleOut(state: ClusterState, server: ResourceRecord): string | null {
  const other = scaleOutResources(state).find(({ id }) => originalId(id) !== originalId(server.id));
  if (other !== undefined) return `a cluster can have only one Scale-Out File Server, and '${other.name}' is one`;
  const [name = "", ...more] = volumesOf(state, server);
  if (more.length > 0) return "it can use only one volume, because Samba would confuse the files of two";
  const engine = volumeNamed(state, name)?.engine;
  if (engine === undefined || volumeTraits[engine].isCoherent) return null;
  return (
    `volume '${name}' is on NFS, where one node can see an old size or old data of a file that another node has ` +
    "open. Use a volume on CephFS, or --template file-server"
  );
}

/** Where the instance on a node listens. An evicted node is still in the view for a moment, and has none. */
export function clientAddresses(
  { tables: { networkInterfaces, networks, nodes } }: ClusterState,
  node: NodeId,
): string[] {
  const found = networkInterfaces.keys().flatMap((key) => {
    const { node: own, network, addresses, isLocal } = networkInterfaces.get(key)!;
    const role = numberPropertyOf(networkProperties, networks.get(network)?.properties ?? {}, "Role");
    const isForClients = role === NetworkRole.InternalAndClient || role === NetworkRole.ClientAccess;
    return own === node && isForClients && isLocal !== true ? addresses.map((one) => one.split("/")[0]!) : [];
  });
  return found.length > 0 ? found.toSorted() : (nodes.get(String(node))?.addresses ?? []).slice(0, 1);
}

/** The duty of this node; null = the cluster has no Scale-Out File Server. */
export function scaleOutDuty(state: ClusterState, self: NodeId): ScaleOutDuty | null {
  const resources = scaleOutResources(state);
  if (resources.length === 0) return null;
  const { tables } = state;
  const isLiving = (node: NodeId): boolean => isNodeInView(state, node) || mayRunOn(state, node);
  const running = resources.flatMap(({ id, group }) => {
    const row = tables.resourceRuntime.get(id);
    const owned = tables.groupRuntime.get(group);
    if (row === undefined || owned?.owner == null || !isRunning(row) || !isLiving(owned.owner)) return [];
    return [{ node: owned.owner, generation: owned.generation, state: row.state }];
  });
  // The lock stays with the oldest instance that has served. One that is starting may not reach the others.
  const rank = (one: (typeof running)[number]): number => Number(one.state === "OnlinePending");
  const [leader] = running.toSorted((a, b) => rank(a) - rank(b) || a.generation - b.generation || a.node - b.node);
  const serving = running.flatMap((one) => (one.state === "Online" ? [one.node] : [])).sort((a, b) => a - b);
  const ids = state.nodeIds();
  const addressOf = (node: NodeId): string | null => tables.nodes.get(String(node))?.addresses?.[0] ?? null;
  const volume = volumeNamed(state, volumesOf(state, resources[0]!)[0]!);
  const admitted = volume && runningServer(state, volume)?.report?.admitted;
  const isFenced = admitted?.every((client) => validClients(state, volume!.name).includes(client)) === true;
  return {
    plan: {
      problem: whyNoScaleOut(state, resources[0]!),
      nodes: Array.from({ length: NODES_MAX }, (_, at) => addressOf(at + 1)),
      self: self - 1,
      leader: leader === undefined ? null : leader.node - 1,
      serving: serving.map((node) => node - 1),
      addresses: clientAddresses(state, self),
    },
    // A leader keeps its lock while a lost node is being barred, but a new one must wait for that.
    lock: leader?.node !== self ? "revoke" : isFenced ? "grant" : "keep",
    lost: isFenced ? ids.flatMap((node) => (isLiving(node) ? [] : (addressOf(node) ?? []))) : null,
  };
}
