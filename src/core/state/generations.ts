import { generationAt } from "../../model/identifiers.ts";
import type { Generation } from "../../model/identifiers.ts";
import { ONLY } from "./state.ts";
import type { ClusterState } from "./state.ts";

/** The generation of a role that gets an owner at this entry of the log; default: the newest entry. */
export function generationIn(
  { tables }: ClusterState,
  { epoch, index }: { readonly epoch: number; readonly index: number } = tables.position.get(ONLY) ?? {
    epoch: 0,
    index: 0,
  },
): Generation {
  return generationAt(epoch, index) + (tables.cluster.get(ONLY)?.generationOffset ?? 0);
}
