import { NetworkRole } from "../../model/states.ts";
import { passesCoordinator } from "../../model/storage/volumes.ts";
import type { VolumeNetwork } from "../../model/storage/volumes.ts";
import { roleOf } from "../networks/networks.ts";
import { networkAt, volumePathOf } from "../networks/traffic.ts";
import { protectionOn } from "../networks/tunnels.ts";
import { sortedText } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";
import { vmOf, runningSpecOf } from "../state/vms.ts";
import { sharedVolumes } from "../state/volumes.ts";

/** One entry for each volume on a disk and each network that it may use unencrypted. A routed link has several. */
export function describeVolumeNetworks(state: ClusterState): VolumeNetwork[] {
  const { groups } = state.tables;
  const guests = groups.keys().flatMap((id) => {
    const vm = vmOf(state, id);
    const adapters = vm === undefined ? [] : (runningSpecOf(state, vm)?.networks ?? []);
    return adapters.map(({ bridge }) => ({ role: groups.get(id)!.name, bridge }));
  });
  return sharedVolumes(state).flatMap(({ name: volume, engine, server }) => {
    if (!passesCoordinator({ engine })) return [];
    const { first, fallbacks } = volumePathOf(state, server.privateProperties);
    const ends = [...first, ...fallbacks.flatMap(({ nodes }) => nodes)].flatMap((one) => networkAt(state, one) ?? []);
    const plain = ends.map(({ network }) => network).filter((one) => protectionOn(state, one) !== "tunnel");
    return [...new Set(plain)].map((network) => {
      const adapters = ends.flatMap((end) => (end.network === network ? end.adapters : []));
      return {
        volume,
        server: server.name,
        network: network.name,
        hasClients: (roleOf(network) & NetworkRole.ClientAccess) !== 0,
        guests: sortedText(new Set(guests.filter(({ bridge }) => adapters.includes(bridge)).map(({ role }) => role))),
      };
    });
  });
}
