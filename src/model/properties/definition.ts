/**
 * The properties of every kind of object: one table that validation, the command line, the API and the documentation
 * are made from (Windows: cluster properties, group properties, resource properties, properties of nodes, networks and
 * sets; where the developer page and the product differ, the product's value).
 */
export interface PropertyDefinition {
  readonly name: string;
  readonly type: "number" | "string" | "boolean" | "stringList";
  readonly default: PropertyValue;
  /** Inclusive, for numbers. */
  readonly minimum?: number;
  readonly maximum?: number;
  /** A number outside the range that is allowed as well: "unset". */
  readonly unset?: number;
  /** The word that stands for 4294967295, such as "never"; absent = "unset". */
  readonly unsetWord?: string;
  /** Allowed strings. */
  readonly oneOf?: readonly string[];
  /** Numbers that have a name: people may write it instead. */
  readonly words?: Readonly<Record<string, number>>;
  readonly readOnly?: boolean;
  /** Not kept in the record: its value follows from the state. */
  readonly computed?: boolean;
  /** Kept and shown, but nothing acts on it in this release. */
  readonly stored?: boolean;
  /** For private properties of users' types: it is read while the resource runs, so a change needs no restart. */
  readonly live?: boolean;
  /** An upgrade sets it, so `apply` keeps its value if a file omits it. */
  readonly keptIfOmitted?: boolean;
  /** For private properties: must be given when a resource of the type is made. */
  readonly required?: boolean;
  /** The record keeps the value even when it equals the default, because "absent" means something else. */
  readonly keepDefault?: boolean;
  /**
   * Stored encrypted, and shown only as set. "byName": only if the name or the value looks like a secret, or the value
   * is marked with `secret:`. In a list of NAME=VALUE, that is decided for each pair.
   */
  readonly secret?: boolean | "byName";
  /** "ms", "s", "min" and "hours" make it a duration, which people write with a unit. */
  readonly unit?: string;
  readonly description: string;
}

/** The names can be left open; where they are known, the compiler checks who reads a property. */
export type PropertyTable<Name extends string = string> = readonly (PropertyDefinition & { readonly name: Name })[];

/** A table of properties whose names the compiler knows. */
export function propertyTable<const Name extends string>(table: PropertyTable<Name>): PropertyTable<Name> {
  return table;
}

export type PropertyValue = string | number | boolean | readonly string[];

/**
 * Values that differ from the default, by Windows' property names (Windows: group properties, resource properties,
 * properties of nodes, networks and sets, private properties).
 */
export type PropertyBag = Readonly<Record<string, PropertyValue>>;
