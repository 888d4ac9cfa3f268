import type { EventId, Member, NodeId } from "../../model/identifiers.ts";
import type { ClientResult } from "../../model/status/client-checks.ts";

/** The volatile rows of the checks from another node. */

export interface ClientFinding extends Omit<ClientResult, "group">, Member {}

/** The results of other nodes' checks of a role's endpoints. */
export interface ClientChecksRow {
  /** At most two for each endpoint. */
  readonly findings: readonly ClientFinding[];
  /** The paths that have ever worked, the newest last: see `pathOf`. */
  readonly reached: readonly string[];
  /** The nodes that the role has left because it was not reached there, and has not been since. */
  readonly left: readonly { readonly node: NodeId; readonly endpoint: string; readonly atMs: number }[];
}

/** The alarm for an endpoint that has worked, and that other nodes no longer reach. */
export interface UnreachableRow extends Pick<ClientResult, "endpoint" | "start"> {
  readonly text: string;
  /** The fault is known not to be in the network of one probing node. */
  readonly isConfirmed: boolean;
  /** Why the role does not fail over, as a clause. */
  readonly stays?: string;
  readonly cause: EventId;
}
