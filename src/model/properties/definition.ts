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
  /**
   * For a stored one that promises behaviour: why it has none, and what to use instead, in sentences. Only files,
   * backups and CIM can change it.
   */
  readonly instead?: string;
  /** For private properties: what a change means. Users' types may leave it out, which means "restart". */
  readonly onChange?: ChangeEffect;
  /** For users' types: an older spelling of `onChange: "live"`. */
  readonly live?: boolean;
  /** An upgrade sets it, so `apply` keeps its value if a file omits it. */
  readonly keptIfOmitted?: boolean;
  /** For private properties: must be given when a resource of the type is made. */
  readonly required?: boolean;
  /** The record keeps the value even when it equals the default, because "absent" means something else. */
  readonly keepDefault?: boolean;
  /** All members of a role must run with the same value, although its `onChange` is not "together". */
  readonly isShared?: boolean;
  /**
   * Stored encrypted, and shown only as set. "byName": unless the name is known to be plain, or the value is marked
   * with `plain:`. In a list of NAME=VALUE, that is decided for each pair. "byForm": only if the value has the form of
   * a credential, or is marked with `secret:`. That is for texts that Muster reads, such as command lines.
   */
  readonly secret?: boolean | "byName" | "byForm";
  /** "ms", "s", "min" and "hours" make it a duration, which people write with a unit. */
  readonly unit?: string;
  readonly description: string;
}

/** In the header Prefer, this lets a command set properties that have `instead`. Older nodes ignore it. */
export const AS_STORED = "handling=lenient";

/** The names can be left open; where they are known, the compiler checks who reads a property. */
export type PropertyTable<Name extends string = string> = readonly (PropertyDefinition & { readonly name: Name })[];

/** A table of properties whose names the compiler knows. */
export function propertyTable<const Name extends string>(table: PropertyTable<Name>): PropertyTable<Name> {
  return table;
}

/** The effect of changing a private property. */
export type ChangeEffect = "live" | "restart" | "together" | "data" | "fixed" | "generated";

/** A list whose items are objects, such as shares. A file that lacks one of them does not remove it. */
export interface ObjectList {
  /** The noun that precedes the name of an item in messages. */
  readonly noun: string;
  /** "pair" = NAME=VALUE. "line" = the whole text is its name. Absent = NAME KEY=VALUE …, quoted as in a shell. */
  readonly form?: "pair" | "line";
  /** The key that differs if an item was removed and added again. Files belong to the new one then. */
  readonly identity?: string;
  /** The keys that locate the data of an item. "name" stands for its name. */
  readonly locators?: readonly string[];
  /** The KEY=VALUE of items whose data may be exchanged. */
  readonly removable?: string;
  /** The resource keeps running without an item, and would begin again with no data in its place. */
  readonly isRemovalAMove?: true;
  /** The list whose NAME/OPTION=VALUE belong to the items. */
  readonly options?: string;
  /** A size that must not shrink, because the data has grown with it. */
  readonly size?: string;
  readonly secret?: {
    /** The property with the items' secrets, as a list of NAME=SECRET. */
    readonly property: string;
    /** The key that rises with each new secret. */
    readonly version: string;
    /** The keys that are set together with the secret. */
    readonly keys: readonly string[];
  };
}

/** A private property, with the details of a change that only built-in types declare. */
export interface PrivateProperty extends PropertyDefinition {
  /** "values" = the list is replaced as a whole. "secrets" = its items follow the objects of another list. */
  readonly items?: "values" | "secrets" | ObjectList;
  /** A generated value that needs a restart. "reported" = the server reports which items of a live list need one. */
  readonly readAtStart?: true | "reported";
  /** Whether a standby gets each change of a generated value, or has a value of its own. */
  readonly atStandby?: "same" | "own";
  /** The beginning of the one item that needs no restart. */
  readonly liveItem?: string;
  /** The property is a command line, in which %DATA% and the mounts of a container locate data. */
  readonly hasDataArguments?: true;
  /** The value names the programs that fit the data, so an upgrade changes both. An older value is not restored. */
  readonly upgrade?: Upgrade;
}

/** How the values of a resource show that an upgrade may have changed its data. */
export interface Upgrade {
  /** The property that an upgrade changes with the data. */
  readonly changes: string;
  /** Only for a resource that has this property, with this value if one is given. */
  readonly onlyWith: { readonly name: string; readonly value?: string };
}

/** A private property of a built-in type. It must declare what a change means, and a list also what it holds. */
export type BuiltInProperty = PrivateProperty & { readonly live?: never } & (
    | { readonly onChange: Exclude<ChangeEffect, "generated"> }
    | { readonly onChange: "generated"; readonly atStandby: NonNullable<PrivateProperty["atStandby"]> }
  ) &
  (
    | { readonly type: "number" | "string" | "boolean" }
    | { readonly type: "stringList"; readonly items: NonNullable<PrivateProperty["items"]> }
  );

/** A table of private properties of a built-in type, whose names the compiler knows. */
export function builtInTable<const Name extends string>(
  table: readonly (BuiltInProperty & { readonly name: Name })[],
): readonly (BuiltInProperty & { readonly name: Name })[] {
  return table;
}

export type PropertyValue = string | number | boolean | readonly string[];

/**
 * Values that differ from the default, by Windows' property names (Windows: group properties, resource properties,
 * properties of nodes, networks and sets, private properties).
 */
export type PropertyBag = Readonly<Record<string, PropertyValue>>;
