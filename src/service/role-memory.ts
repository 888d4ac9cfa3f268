import { nodeNumber } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import type { NodeId } from "../model/identifiers.ts";
import { limitRoleMemory } from "../platform/role-scope.ts";
import { roleMemoryBytes } from "../platform/role-slice.ts";
import type { Controller } from "./controllers/contract.ts";

/** The controller that keeps the memory limit of all roles of this node in line with its MemoryReserve. */
export function roleMemory(self: NodeId): Controller {
  const reserveOf = (state: ClusterState): number => nodeNumber(state, self, "MemoryReserve");
  return {
    name: "memory limit of roles",
    runsOn: "member",
    everyMs: 60_000,
    wakesOn: reserveOf,
    reconcile: ({ state }) => limitRoleMemory(roleMemoryBytes(reserveOf(state))),
  };
}
