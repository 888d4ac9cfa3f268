import type { NodeId } from "../../model/identifiers.ts";
import { isMachine } from "../../model/machines.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { runningSpecOf } from "./machines.ts";
import type { ClusterState } from "./state.ts";

/** Queries about the bridges of virtual machines. */

/** The bridges that it runs with, or will start with; none unless it is a virtual machine. */
export function bridgesOf(state: ClusterState, resource: ResourceRecord): string[] {
  return (isMachine(resource) ? runningSpecOf(state, resource) : null)?.networks.map(({ bridge }) => bridge) ?? [];
}

/** Whether another node that is up has a carrier on the bridge. If none has, the bridge may be a private one. */
export function hasCarrierElsewhere(state: ClusterState, bridge: string, self: NodeId): boolean {
  return state.nodeIds().some((node) => node !== self && carrierOn(state, bridge, node) === true);
}

/** @returns undefined = the bridge has no uplink there, or the node has no current report */
export function carrierOn(state: ClusterState, bridge: string, node: NodeId): boolean | undefined {
  const [row, runtime] = [state.tables.readiness.get(String(node)), state.tables.nodeRuntime.get(String(node))];
  return runtime?.state === "Up" && row?.incarnation === runtime.incarnation ? row.bridges?.[bridge] : undefined;
}
