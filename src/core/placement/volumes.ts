import type { NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { GroupType } from "../../model/states.ts";
import { passesCoordinator, volumeNameOf } from "../../model/storage/volumes.ts";
import type { ClusterState } from "../state/state.ts";
import { answersOn, mountOn, runningServer, sharedVolumes, validClients, volumeAccessOf } from "../state/volumes.ts";

/** As the end of a sentence "node X …"; null = the node has reported no problem with a volume of the role. */
export function whyNoVolume(state: ClusterState, group: GroupRecord, node: NodeId): string | null {
  for (const name of volumeAccessOf(state, group).map(volumeNameOf)) {
    const problem = mountOn(state, name, node)?.problem ?? null;
    if (problem !== null) return `has no mount of volume '${name}': ${problem}`;
  }
  return group.properties["GroupType"] === GroupType.SharedVolume ? whyCannotFence(state, group, node) : null;
}

/**
 * The coordinator of a volume on CephFS gives way when it has work to do, and Ceph answers on another node but not on
 * its own. It cannot loop, and never keeps a server from starting, which a node needs to mount again.
 */
function whyCannotFence(state: ClusterState, group: GroupRecord, node: NodeId): string | null {
  const volume = sharedVolumes(state).find((one) => one.group.id === group.id && !passesCoordinator(one));
  const server = volume === undefined ? null : runningServer(state, volume);
  if (volume === undefined || server === null) return null;
  const mount = mountOn(state, volume.name, node);
  const isSilent = mount !== undefined && mount.answeredBy === null && (mount.isMounted || mount.problem !== null);
  const hasWork = server.report?.admitted.join() !== validClients(state, volume.name).join();
  const worksElsewhere = state.nodeIds().some((other) => answersOn(state, volume.name, other));
  return isSilent && hasWork && worksElsewhere ? `gets no answer from Ceph for volume '${volume.name}'` : null;
}
