import type { NodeId, ResourceId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import type { StepContext } from "../context/context.ts";
import { adapterProblem, surelyCarries } from "../networks/role-adapters.ts";
import type { AdapterProblem } from "../networks/role-adapters.ts";
import { resourceWantedOnline, wantsAnything } from "../state/wanted.ts";

/** Whether clients reach a role's addresses on a node. */

export interface CutOffAddress extends AdapterProblem {
  readonly resource: ResourceRecord;
}

/** The first address that the role needs and the node cannot carry; null = none is known. */
export function cutOffAddress(context: StepContext, group: GroupRecord, node: NodeId): CutOffAddress | null {
  const addresses = addressesOf(context, group);
  if (addresses.length === 0) return null;
  const found = new Map<ResourceId, CutOffAddress>();
  for (const resource of addresses) {
    const problem = adapterProblem(context, resource, node);
    if (problem !== null) found.set(resource.id, { resource, ...problem });
  }
  if (found.size === 0) return null;
  const isCutOff = (id: ResourceId): boolean => found.has(id);
  return [...found.values()].find(({ resource }) => isNeeded(context, group, resource.id, isCutOff)) ?? null;
}

/** Whether every address of the role is known to work there: only then the node is better than one that has failed. */
export function surelyReached(context: StepContext, group: GroupRecord, node: NodeId): boolean {
  const isCutOff = (id: ResourceId): boolean =>
    addressesOf(context, group).some((one) => one.id === id && !surelyCarries(context, one, node));
  return addressesOf(context, group).every(({ id }) => !isCutOff(id) || !isNeeded(context, group, id, isCutOff));
}

/** The node has no adapter for this address, and an OR lets the role run there without it. */
export function isOfOtherSubnet(
  context: StepContext,
  group: GroupRecord,
  resource: ResourceRecord,
  node: NodeId,
): boolean {
  const hasNoAdapter = (id: ResourceId): boolean =>
    addressesOf(context, group).some(
      (one) => one.id === id && adapterProblem(context, one, node)?.code === "noAdapter",
    );
  return hasNoAdapter(resource.id) && !isNeeded(context, group, resource.id, hasNoAdapter);
}

/** The addresses that are set to online, or will be once their role is. */
function addressesOf(context: StepContext, group: GroupRecord): readonly ResourceRecord[] {
  return context.once(`addresses of ${group.id}`, () => {
    const anything = wantsAnything(context.state, group.id);
    return context
      .resourcesOf(group.id)
      .filter((one) => clientAddressOf(one) !== null && (!anything || resourceWantedOnline(group, one)));
  });
}

/** With an OR over addresses of two subnets one of them is enough (Windows: dependencies). */
function isNeeded(
  context: StepContext,
  group: GroupRecord,
  id: ResourceId,
  isCutOff: (id: ResourceId) => boolean,
): boolean {
  const clauses = context
    .resourcesOf(group.id)
    .flatMap((one) => one.dependencies.filter((clause) => clause.includes(id)));
  return clauses.length === 0 || clauses.some((clause) => clause.every(isCutOff));
}
