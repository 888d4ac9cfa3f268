import type { ClusterDocument, OrderDocument } from "../../model/cluster-document.ts";
import type { Command } from "../../model/commands/index.ts";
import { groupSetProperties } from "../../model/properties.ts";
import { foldName } from "../state/order.ts";
import { changedProperties, changing, sorted, unlessNames } from "./values.ts";
import type { Pair } from "./values.ts";

/** The commands for the section `orders` of a document. */

/** A role is in one order at most, so it leaves that before it comes to another. */
export function leavingOrders(is: ClusterDocument, { orders = {} }: ClusterDocument, deletes: boolean): Command[] {
  const wanted = Object.entries(orders).map(([name, { roles }]) => [foldName(name), sorted(roles)] as const);
  const orderOf = new Map(wanted.flatMap(([name, roles]) => roles.map((role) => [foldName(role), name] as const)));
  return Object.entries(is.orders ?? {}).flatMap(([set, { roles }]): Command[] => {
    const own = foldName(set);
    const groups = sorted(roles).filter((role) => (orderOf.get(foldName(role)) ?? own) === own);
    const mayChange = deletes || wanted.some(([name]) => name === own);
    return mayChange && groups.length < sorted(roles).length ? [{ verb: "groupset.set", set, groups }] : [];
  });
}

export function ofOrder({ name, is, wanted }: Pair<OrderDocument>): Command[] {
  const changed = changedProperties(groupSetProperties, is?.properties, wanted.properties);
  const groups = sorted(wanted.roles);
  if (is === undefined)
    return [{ verb: "groupset.create", name, groups, ...(changed === undefined ? {} : { properties: changed }) }];
  return changing({
    verb: "groupset.set",
    set: name,
    groups: unlessNames(sorted(is.roles), groups),
    properties: changed,
  } as Command);
}

export function startOrderOfOrder({ name, is, wanted }: Pair<OrderDocument>): Command[] {
  const startsAfter = unlessNames(sorted(is?.startsAfter), sorted(wanted.startsAfter));
  return startsAfter === undefined ? [] : [{ verb: "groupset.set", set: name, startsAfter }];
}

/** An order cannot be deleted while anything starts after it, not even a role or an order that is deleted too. */
export function detachingDeleted(is: ClusterDocument, wanted: ClusterDocument): Command[] {
  const deleted = (section: "roles" | "orders") => {
    const kept = Object.keys(wanted[section] ?? is[section] ?? {}).map(foldName);
    return Object.entries<Pick<OrderDocument, "startsAfter">>(is[section] ?? {}).filter(
      ([name]) => !kept.includes(foldName(name)),
    );
  };
  const orders = new Set(deleted("orders").map(([name]) => foldName(name)));
  return (["roles", "orders"] as const).flatMap((section) =>
    deleted(section).flatMap(([name, { startsAfter: before = [] }]): Command[] => {
      const startsAfter = before.filter((provider) => !orders.has(foldName(provider)));
      if (startsAfter.length === before.length) return [];
      return section === "roles"
        ? [{ verb: "group.set", group: name, startsAfter }]
        : [{ verb: "groupset.set", set: name, startsAfter }];
    }),
  );
}
