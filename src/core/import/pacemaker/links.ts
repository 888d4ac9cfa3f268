import { childrenNamed } from "../ledger.ts";
import type { SourceElement } from "../ledger.ts";
import { booleanOf, idOf, INFINITY, scoreOf } from "./settings.ts";

/** Colocations and orders, with or without sets, as pairs of resources. */

export interface Side {
  readonly id: string;
  /** The constraint is about its promotion. */
  readonly isPromoted: boolean;
}

/** `dependent` runs with, or starts after, `provider`. */
export interface Link {
  readonly dependent: Side;
  readonly provider: Side;
}

export interface Relation {
  readonly element: SourceElement;
  readonly isOrder: boolean;
  /** For an order: infinity if it is mandatory, and otherwise 0. */
  readonly score: number;
  readonly links: readonly Link[];
  /** Those of the element that were read. */
  readonly attributes: readonly string[];
}

const COLOCATION = ["rsc", "with-rsc", "rsc-role", "with-rsc-role", "score", "node-attribute"];
const ORDER = ["first", "then", "first-action", "then-action", "kind", "score", "symmetrical"];
export const SET_ATTRIBUTES = ["sequential", "require-all", "role", "action"];

const OTHER_STATE = "Muster relates only roles that run, and only their starts.";

function sideOf(id = "", state = "start"): Side | undefined {
  const isPromoted = /^(promoted?|master)$/i.test(state);
  return isPromoted || /^start(ed)?$/i.test(state) ? { id, isPromoted } : undefined;
}

/** @returns a text if it has a form that is not translated, with the reason */
export function relationOf(element: SourceElement): Relation | string {
  const isOrder = element.name === "rsc_order";
  const get = (name: string): string | undefined => element.attributes.get(name);
  const sets = childrenNamed(element, "resource_set");
  if (get("kind") === "Serialize") return "Muster does not serialize the starts of roles.";
  if ((get("node-attribute") ?? "#uname") !== "#uname")
    return "Muster has no node attributes. Put the nodes in sites, and use a rule for fault domains.";
  const isOptional = get("kind") === undefined ? scoreOf(get("score")) === 0 : get("kind") === "Optional";
  const score = isOrder ? (isOptional ? 0 : INFINITY) : scoreOf(get("score"));
  if (score === null || (score === 0 && !isOrder)) return "It has no score, so it has no effect.";
  const attributes = isOrder ? ORDER : COLOCATION;
  if (sets.length > 0) {
    const links = linksOfSets(sets, isOrder, score);
    return typeof links === "string" ? links : { element, isOrder, score, links, attributes };
  }
  const dependent = isOrder
    ? sideOf(get("then"), get("then-action") ?? get("first-action"))
    : sideOf(get("rsc"), get("rsc-role"));
  const provider = isOrder ? sideOf(get("first"), get("first-action")) : sideOf(get("with-rsc"), get("with-rsc-role"));
  return dependent && provider
    ? { element, isOrder, score, links: [{ dependent, provider }], attributes }
    : OTHER_STATE;
}

/**
 * Within a set, each member depends on the one before it. Between sets, an order continues in that direction, and a
 * colocation has the opposite one.
 */
function linksOfSets(sets: readonly SourceElement[], isOrder: boolean, score: number): Link[] | string {
  if (score < 0 && sets.length > 1) return "Muster keeps all roles of a rule apart, and not sets of them.";
  const chain: Side[] = [];
  for (const set of isOrder ? sets : sets.toReversed()) {
    const { attributes } = set;
    const members = childrenNamed(set, "resource_ref");
    const isLoose = ["sequential", "require-all"].some((name) => booleanOf(attributes.get(name)) === false);
    const hasOwnOptions = ["score", "kind", "ordering"].some((name) => attributes.has(name));
    if ((isLoose && members.length > 1) || hasOwnOptions)
      return "Only sequential sets without options of their own are translated. Write it as pairs, and import again.";
    for (const member of members) {
      const side = sideOf(idOf(member), attributes.get(isOrder ? "action" : "role"));
      if (side === undefined) return OTHER_STATE;
      chain.push(side);
    }
  }
  if (chain.length < 2) return "It names only one resource, so it has no effect.";
  return chain.slice(1).map((dependent, at) => ({ dependent, provider: chain[at]! }));
}
