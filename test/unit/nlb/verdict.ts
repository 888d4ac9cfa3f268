import { addressBytes, addressText } from "../../../src/model/networks/addresses.ts";
import type { ConnectionQuery } from "../../../src/nlb/core/explain.ts";
import type { FilterPlan } from "../../../src/nlb/core/filter-contract.ts";
import { bucketOf } from "../../../src/nlb/core/hash.ts";

/** What the filter of a host does with a packet of a new connection, worked out from its plan. */
export function verdictOf(plan: FilterPlan, query: ConnectionQuery): boolean {
  const client = addressBytes(query.client, "client");
  const address = addressText(addressBytes(query.address, "address"));
  if (!plan.isMember || !plan.virtualAddresses.some((one) => one.address === address)) return false;
  // The plan has rules of one address before those of all.
  const rule = plan.rules.find(
    (one) =>
      (one.virtualAddress === null || one.virtualAddress === address) &&
      query.port >= one.startPort &&
      query.port <= one.endPort &&
      (one.protocol === "both" || one.protocol === query.protocol),
  );
  if (rule === undefined) return plan.isDefaultHost;
  const { action } = rule;
  if (action.kind === "drop") return false;
  if (action.kind === "whole") return action.accepts;
  return action.owned.includes(bucketOf(client, query.clientPort ?? 0, action.affinity, action.seed));
}
