import { ONLY } from "./state.ts";
import type { ClusterState } from "./state.ts";

/** The incarnation with which a node is in the view; null = it is not. */
export function incarnationOf({ tables }: ClusterState, nodeName: string | null): number | null {
  const members = tables.view.get(ONLY)?.members ?? [];
  return members.find(({ node }) => tables.nodes.get(String(node))?.name === nodeName)?.incarnation ?? null;
}
