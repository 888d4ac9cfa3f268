import { isViewQuorum, newestOfQuorum } from "../../../core/quorum/weights.ts";
import type { NodeId } from "../../../model/identifiers.ts";
import type { LeaseMember, LeaseTerms } from "./steps.ts";

/** quorum(D): the definition that acknowledgement and activation use too. */
export function isEvidence(terms: LeaseTerms, echoing: readonly LeaseMember[]): boolean {
  return isViewQuorum(terms.weights, echoing, terms.members, terms.claim);
}

/**
 * The newest tick for which there is evidence; 0 = none. `echoed` is what each peer was heard to echo under these very
 * terms, `vouched` what this node vouches for by the same rule. Ticks up to `known` are not checked: it is the answer
 * if there is no newer one.
 */
export function newestEvidence(
  terms: LeaseTerms,
  self: NodeId,
  vouched: number,
  echoed: ReadonlyMap<NodeId, number>,
  known = 0,
): number {
  const echoOf = ({ node }: LeaseMember): number => (node === self ? vouched : (echoed.get(node) ?? 0));
  return newestOfQuorum(terms.members, echoOf, (echoing) => isEvidence(terms, echoing), known);
}
