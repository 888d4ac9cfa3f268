import type { PropertyDefinition, PropertyTable, PropertyValue } from "../../model/properties/definition.ts";
import { UNSET } from "../../model/states.ts";
import type { CimProperty, CimType, CimValue } from "./definition.ts";

/** Properties of classes from the tables in which they are declared for every other interface. */

/** Properties that tools know by another name or type than in the table. */
export interface Renamed {
  readonly name?: string;
  readonly type?: CimType;
}

interface WithProperties {
  readonly properties: Readonly<Record<string, PropertyValue>>;
}

const UINT32_ALL = 2 ** 32;

/**
 * @param differing by the name in the table; null = the class has a property of its own for it
 * @param isReadOnly nothing changes them
 */
export function fromTable<View extends WithProperties>(
  table: PropertyTable,
  differing: Readonly<Record<string, Renamed | null>> = {},
  isReadOnly = false,
): CimProperty<View>[] {
  return table.flatMap((one) => {
    const renamed = differing[one.name];
    if (renamed === null) return [];
    return [propertyOf<View>(isReadOnly ? { ...one, readOnly: true } : one, renamed ?? {})];
  });
}

function propertyOf<View extends WithProperties>(
  definition: PropertyDefinition,
  { name = definition.name, type = typeOf(definition) }: Renamed,
): CimProperty<View> {
  const { toTool, toApi } = conversions(definition, type);
  // No value resets the property to its default.
  const written = (value: CimValue): unknown => (value === null ? definition.default : toApi(value));
  return {
    name,
    type,
    about: definition.description,
    ...(definition.type === "stringList" ? { isArray: true } : {}),
    ...(definition.words === undefined || type === "boolean" ? {} : { words: definition.words }),
    ...(definition.readOnly === true ? {} : { written: { bag: "properties", name: definition.name, toApi: written } }),
    read: ({ properties }) => toTool(properties[definition.name] ?? definition.default),
  };
}

export function typeOf({ type, default: value, minimum = 0, maximum = 0, unset = 0 }: PropertyDefinition): CimType {
  if (type === "boolean") return "boolean";
  if (type !== "number") return "string";
  if (Math.min(Number(value), minimum, unset) < 0) return "sint32";
  return maximum > UNSET ? "uint64" : "uint32";
}

interface Conversions {
  readonly toTool: (value: PropertyValue) => CimValue;
  readonly toApi: (value: CimValue) => unknown;
}

/** A flag that is a number here; and -1, which tools have as the highest number without a sign. */
function conversions(definition: PropertyDefinition, type: CimType): Conversions {
  const same = { toTool: (value: PropertyValue) => value, toApi: (value: CimValue) => value };
  if (definition.type !== "number") return same;
  if (type === "boolean") return { toTool: (value) => value !== 0, toApi: (value) => (value === true ? 1 : 0) };
  if (type !== "uint32" || typeOf(definition) !== "sint32") return same;
  return {
    toTool: (value) => unsigned(Number(value)),
    toApi: (value) => (Number(value) > UNSET / 2 ? Number(value) - UINT32_ALL : value),
  };
}

/** States are numbers without a sign to tools, also "unknown", which is -1. */
export function unsigned(value: number): number {
  return value < 0 ? value + UINT32_ALL : value;
}
