import { uuidOfText } from "../../model/hash.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";

type Kind = "cluster" | "node" | "group" | "resource" | "network" | "interface" | "volume";

/** The id of an object in the form that scripts for Windows expect. It is computed, so it needs no record. */
export function guidOf(state: ClusterState, kind: Kind, id: string | number): string {
  return uuidOfText(`${state.tables.cluster.get(ONLY)?.id} ${kind} ${id}`);
}
