import { limits } from "../../../model/limits.ts";
import { reaches } from "../draft.ts";
import type { Part, Role } from "../draft.ts";
import { childrenNamed } from "../ledger.ts";
import { SET_ATTRIBUTES } from "./links.ts";
import type { Link, Relation } from "./links.ts";
import { booleanOf, idOf, INFINITY } from "./settings.ts";
import type { Site } from "./site.ts";

/** Orders and colocations as dependencies, start orders and affinity rules. Each is translated wholly or not at all. */

export const NOT_A_ROLE = "It names something that has not become a part of a role.";

interface Pair {
  readonly dependent: Role;
  readonly provider: Role;
  /** Both are empty if one side is the role's DRBD resource, which the disk includes. */
  readonly dependents: readonly Part[];
  readonly providers: readonly Part[];
}

export function translateRelations(site: Site, relations: readonly Relation[]): void {
  const ordered = new Set<Role>();
  // Whether a role can follow instances depends on the start order.
  for (const relation of relations.toSorted((one, other) => Number(other.isOrder) - Number(one.isOrder))) {
    const { element, links, isOrder, attributes } = relation;
    const found = links.map((link) => pairOf(site, link, relation));
    const pairs = found.filter((pair) => typeof pair !== "string");
    const reason =
      found.find((pair) => typeof pair === "string") ??
      (isOrder ? translateOrder(site, relation, pairs, ordered) : translateColocation(site, relation, pairs));
    if (reason !== undefined) {
      const role = links.map(({ dependent }) => site.targets.get(dependent.id)?.service.role).find(Boolean);
      if (role !== undefined) site.ledger.place(element, ["roles", role.name]);
      site.ledger.decline(element, reason);
      continue;
    }
    site.ledger.consume(element, ...attributes);
    for (const set of childrenNamed(element, "resource_set")) {
      site.ledger.consume(set, ...SET_ATTRIBUTES);
      for (const member of childrenNamed(set, "resource_ref")) site.ledger.consume(member);
    }
  }
}

function pairOf({ targets, drbds }: Site, { dependent, provider }: Link, { isOrder, score }: Relation): Pair | string {
  const later = targets.get(dependent.id);
  const earlier = targets.get(provider.id);
  const [role, other] = [dependent, provider].map(({ id }) => targets.get(id)?.service.role ?? drbds.get(id)?.role);
  if (role === undefined || other === undefined) return NOT_A_ROLE;
  if (later !== undefined && earlier !== undefined) {
    if (dependent.isPromoted || provider.isPromoted) return "It needs the promotion of a resource that has none.";
    return { dependent: role, provider: other, dependents: later.parts, providers: earlier.parts };
  }
  const isOfDisk = role === other && (isOrder ? later !== undefined : score > 0);
  return isOfDisk
    ? { dependent: role, provider: role, dependents: [], providers: [] }
    : "DRBD has become the disk of a role, which only that role can depend on.";
}

/** @param ordered the roles that are in a start order */
function translateOrder(
  site: Site,
  relation: Relation,
  pairs: readonly Pair[],
  ordered: Set<Role>,
): string | undefined {
  const { element, score } = relation;
  const undo: (() => void)[] = [];
  const add = <Item>(from: Item, to: Item, edgesOf: (item: Item) => Set<Item>): boolean => {
    if (edgesOf(from).has(to)) return true;
    if (reaches(to, from, edgesOf)) return false;
    edgesOf(from).add(to);
    undo.push(() => edgesOf(from).delete(to));
    return true;
  };
  const between = pairs.filter(({ dependent, provider }) => dependent !== provider);
  const roles = new Set(between.flatMap(({ dependent, provider }) => [dependent, provider]));
  if (ordered.size + roles.difference(ordered).size > limits.startOrders.max)
    return "It exceeds Muster's limit of start orders.";
  if (
    score < INFINITY &&
    pairs.some(({ dependent, provider, dependents }) => dependent === provider && dependents.length > 0)
  )
    return "Within a role, every order is mandatory.";
  const isAcyclic = pairs.every(({ dependent, provider, dependents, providers }) =>
    dependent === provider
      ? dependents.every((one) => providers.every((other) => add(one, other, ({ needs }) => needs)))
      : add(dependent, provider, ({ startsAfter }) => startsAfter),
  );
  if (!isAcyclic) {
    for (const step of undo) step();
    return "With the other orders, it would form a cycle.";
  }
  for (const role of roles) ordered.add(role);
  for (const { dependent } of pairs) site.credit(dependent, element);
  if (between.length > 0 && score === INFINITY) {
    const isSymmetrical = booleanOf(element.attributes.get("symmetrical")) !== false;
    const stops = isSymmetrical ? " It also keeps running when the other one stops or restarts." : "";
    site.ledger.note(element, "differs", `A role waits for the other one only for GroupDependencyTimeout.${stops}`);
  }
  return undefined;
}

function translateColocation(site: Site, { element, score }: Relation, pairs: readonly Pair[]): string | undefined {
  const isTogether = score > 0;
  const roles = [...new Set(pairs.flatMap(({ dependent, provider }) => [dependent, provider]))];
  if (!isTogether && roles.length <= pairs.length)
    return "It keeps apart what other constraints have joined to one role.";
  if (roles.length === 1) return void site.credit(roles[0]!, element);
  if (isTogether && roles.some(({ instances }) => instances !== undefined)) {
    const { dependent, provider } = pairs[0]!;
    // See docs/reference/instances.md, "Followers".
    const follows =
      dependent.instances === undefined
        ? !reaches(provider, dependent, ({ startsAfter }) => startsAfter)
        : dependent.startsAfter.has(provider);
    if (pairs.length > 1 || provider.instances === undefined || !follows)
      return "A role can follow the instances of one other role. A clone must also start after them.";
  }
  const origin = idOf(element);
  const reason = site.draft.addRule(origin, { origin, isTogether, isSoft: Math.abs(score) < INFINITY, roles });
  if (reason === undefined) site.ledger.place(element, ["rules", site.draft.rules.at(-1)!.name]);
  return reason;
}
