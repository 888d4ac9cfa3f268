import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { ReplicaAssignment } from "../../model/replicas/members.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import { addressesOfNode } from "../networks/node-addresses.ts";
import { reachableAddress } from "../networks/routes.ts";
import { idOfInstance } from "../state/instances.ts";
import { pairingOf } from "../state/pairing.ts";
import { instanceOn, isMemberUp, replicaSets, reportOn, runningPrimary } from "../state/replicas.ts";
import type { ReplicaSet } from "../state/replicas.ts";
import { isClusterStopped, nodeStops } from "../state/shutdown.ts";
import { asRunning } from "../state/started-values.ts";
import type { ClusterState } from "../state/state.ts";
import { wantsAnything } from "../state/wanted.ts";

/** For each replica set with a member on this node: the facts about the cluster that the member needs. Reads only. */
export function replicaAssignments(state: ClusterState, self: NodeId, lineage: number): ReplicaAssignment[] {
  const { nodes, resources } = state.tables;
  // This runs after every entry, and all roles have the same few nodes.
  const reachable = perNode((id) => (id === self ? null : reachableAddress(state, self, id)));
  const addressesOf = perNode((id) => addressesOfNode(state, id));
  // The members of the standby have the role's key too.
  const { side, peer } = pairingOf(state) ?? {};
  const ofStandby = side === "active" || side === "yielding" ? (peer?.nodes.flatMap((one) => one.sources) ?? []) : [];
  return replicaSets(state).flatMap((set) => {
    const { role, ledger, members, readers } = set;
    if (!members.some(({ id }) => id === self)) return [];
    const running = runningPrimary(state, set);
    const resourcesOf = (group: GroupId) => state.resourceIdsOf(group).map((id) => resources.get(id)!);
    const served = [idOfInstance(role.id, 0), ...readers].flatMap(resourcesOf);
    const inForce = served.map((one) => asRunning(state, one));
    return {
      role: role.id,
      ledger,
      lineage,
      members: members.map((member) => ({
        ...member,
        isUp: isMemberUp(state, set, member.id),
        address: reachable(member.id),
      })),
      primary: members.some(({ id, node }) => id === running?.node && node === ledger.node) ? ledger.node : null,
      leaving: running === null ? null : whyLeaving(state, set, running.node),
      addresses: [
        ...(nodes.get(String(self))?.addresses ?? []),
        ...new Set([...served, ...inForce].flatMap((one) => clientAddressOf(one) ?? [])),
      ],
      memberAddresses: [...members.flatMap(({ id }) => addressesOf(id)), ...ofStandby],
      primaryAddresses: inForce.flatMap((one) => (readers.includes(one.group) ? [] : (clientAddressOf(one) ?? []))),
    };
  });
}

function perNode<Value>(compute: (id: NodeId) => Value): (id: NodeId) => Value {
  const known = new Map<NodeId, Value>();
  return (id) => (known.has(id) ? known : known.set(id, compute(id))).get(id) as Value;
}

function whyLeaving(state: ClusterState, set: ReplicaSet, node: NodeId): ReplicaAssignment["leaving"] {
  const group = idOfInstance(set.role.id, 0);
  const { movingTo, moveKind } = state.tables.groupRuntime.get(group)!;
  if (movingTo !== null)
    return moveKind === "failover" || reportOn(state, set, node)?.fitness === "unfit" ? "failover" : "switchover";
  const isEnding = state.tables.preempted.has(instanceOn(state, set, node)?.id ?? "");
  return isEnding || isClusterStopped(state) || nodeStops(state, node) || !wantsAnything(state, group) ? "stop" : null;
}
