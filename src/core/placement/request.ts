import type { NodeId } from "../../model/identifiers.ts";

/**
 * Why a node is looked for:
 *
 * - `best`: an administrator or a drain asks for the best possible node;
 * - `start`: the group has no owner and gets one;
 * - `failure`: it failed on the node it is on, and goes further down the list;
 * - `nodeLost`: the node it was on is gone;
 * - `failback`: which of its preferred owners it should be on.
 */
export type Situation = "best" | "start" | "failure" | "nodeLost" | "failback";

export interface PlacementRequest {
  readonly situation: Situation;
  /** The node it leaves: never chosen. */
  readonly from?: NodeId | null;
  /** Other nodes that are never chosen. */
  readonly avoid?: readonly NodeId[];
  /** An administrator asked not to mind the affinity rules. */
  readonly ignoreAffinity?: boolean;
  /** Only nodes where its addresses are known to be reached: what it leaves may be no worse than the unknown. */
  readonly surelyReached?: boolean;
}
