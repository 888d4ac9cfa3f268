import type { NodeId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import type { UplinkState } from "../../model/vms/bridges.ts";
import type { ClusterState } from "./state.ts";
import { runningSpecOf } from "./vms.ts";

/** Queries about the bridges of virtual machines. */

/** The bridges that it runs with, or will start with; none unless it is a virtual machine. */
export function bridgesOf(state: ClusterState, resource: ResourceRecord): string[] {
  return runningSpecOf(state, resource)?.networks.map(({ bridge }) => bridge) ?? [];
}

/** Whether the bridge works on another node that is up. If it does on none, it may be a private one. */
export function hasUplinkElsewhere(state: ClusterState, bridge: string, self: NodeId): boolean {
  return state.nodeIds().some((node) => node !== self && uplinkOn(state, bridge, node) === "up");
}

/** @returns undefined = the bridge has no uplink there, or the node has no current report */
export function uplinkOn(state: ClusterState, bridge: string, node: NodeId): UplinkState | undefined {
  const row = state.tables.readiness.get(String(node));
  const runtime = state.tables.nodeRuntime.get(String(node));
  return runtime?.state === "Up" && row?.incarnation === runtime.incarnation ? row.bridges?.[bridge] : undefined;
}
