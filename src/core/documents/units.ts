import { DOCUMENT_VERSION } from "../../model/cluster-document.ts";
import type { ByName, ClusterDocument } from "../../model/cluster-document.ts";
import { findProperty, lacksUnit, missingUnit, readBag } from "../../model/commands/property-syntax.ts";
import { MusterError, invalid } from "../../model/errors.ts";
import { commonProperties } from "../../model/properties.ts";
import type { PropertyBag, PropertyTable, PropertyValue } from "../../model/properties/definition.ts";
import { isFlag, writeValue } from "../../model/properties/text.ts";
import { witnessProperties } from "../../model/properties/witness.ts";
import { privateTableOf } from "../answers/command-values.ts";
import { foldName } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";

/** A document between the form in a file, with units and words, and the stored numbers. */

/** The document as it is exported. */
export function withUnits(state: ClusterState, document: ClusterDocument): ClusterDocument {
  return { version: DOCUMENT_VERSION, ...mapBags(state, document, bagWithUnits) };
}

/** Stored values as people write them: 30s, high, true. */
export function bagWithUnits(table: PropertyTable, bag: PropertyBag): PropertyBag {
  const write = (name: string, value: PropertyValue): PropertyValue => {
    const definition = table.find((one) => one.name === name);
    if (typeof value !== "number" || definition === undefined) return value;
    if (isFlag(definition) && definition.words === undefined) return value === 1;
    const text = writeValue(value, definition);
    return text === String(value) ? value : text;
  };
  return Object.fromEntries(Object.entries(bag).map(([name, value]) => [name, write(name, value)]));
}

/**
 * The document with values as they are stored.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT, with the path of the value as its field
 */
export function withoutUnits(state: ClusterState, given: ClusterDocument): ClusterDocument {
  const document = mapBags(state, given, (table, bag, path) => {
    for (const [name, value] of Object.entries(bag)) {
      if (/[+-]$/.test(name)) throw invalid(`${path}.${name}`, "a file has the whole list");
      const definition = findProperty(name, table);
      if (typeof value === "number" && definition !== undefined && lacksUnit(value, definition))
        throw missingUnit(value, definition, `${path}.${name}`);
    }
    try {
      return readBag(table, bag);
    } catch (error) {
      const { code, details } = MusterError.from(error);
      throw new MusterError(code, { ...details, field: `${path}.${details["field"]}` }, { cause: error });
    }
  });
  refuseRepeatedNames(given);
  return document;
}

/** Names ignore case, and those of resources are unique in the cluster: the second entry would override the first. */
function refuseRepeatedNames(document: ClusterDocument): void {
  const sections = ["sites", "nodes", "networks", "roles", "orders", "rules", "realms", "users", "alerts"] as const;
  const resources = Object.entries(document.roles ?? {}).flatMap(([role, { resources: own = {} }]) =>
    Object.keys(own).map((name) => [`roles.${role}.resources`, name] as const),
  );
  const lists = sections.map((one) => Object.keys(document[one] ?? {}).map((name) => [one, name] as const));
  for (const entries of [...lists, resources]) {
    const seen = new Set<string>();
    for (const [path, name] of entries) {
      if (seen.has(foldName(name))) throw invalid(`${path}.${name}`, "this name is given twice");
      seen.add(foldName(name));
    }
  }
}

type Change = (table: PropertyTable, bag: PropertyBag, path: string) => PropertyBag;

function mapBags(state: ClusterState, document: ClusterDocument, change: Change): ClusterDocument {
  const own = <One extends { readonly properties?: PropertyBag }>(one: One, table: PropertyTable, at: string): One =>
    one.properties === undefined ? one : { ...one, properties: change(table, one.properties, `${at}properties`) };
  const each = <One>(all: ByName<One>, at: string, map: (one: One, at: string) => One): ByName<One> =>
    Object.fromEntries(Object.entries(all).map(([name, one]) => [name, map(one, `${at}.${name}.`)]));
  const { witness, updates, nodes, networks, orders, roles } = document;
  const { cluster, node, network, groupSet, group, resource } = commonProperties;
  return {
    ...own(document, cluster, ""),
    ...(witness && { witness: own(witness, witnessProperties[witness.kind], "witness.") }),
    ...(updates && { updates: own(updates, commonProperties.update, "updates.") }),
    ...(nodes && { nodes: each(nodes, "nodes", (one, at) => own(one, node, at)) }),
    ...(networks && { networks: each(networks, "networks", (one, at) => own(one, network, at)) }),
    ...(orders && { orders: each(orders, "orders", (one, at) => own(one, groupSet, at)) }),
    ...(roles && {
      roles: each(roles, "roles", (role, path) => ({
        ...own(role, group, path),
        ...(role.resources && {
          resources: each(role.resources, `${path}resources`, (one, at) =>
            own(one, [...resource, ...privateTableOf(state, one.type)], at),
          ),
        }),
      })),
    }),
  };
}
