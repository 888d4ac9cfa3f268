import { definitionOf } from "../model/properties.ts";
import type { PropertyBag, PropertyTable } from "../model/properties/definition.ts";
import { writeValue } from "../model/properties/text.ts";
import { table } from "./output.ts";

/** The properties that were set, followed by those that have their default or are read-only. */
export function propertyTables(definitions: PropertyTable, values: PropertyBag): string {
  const rows = Object.entries(values).map(([name, value]) => {
    const definition = definitionOf(definitions, name);
    const isSet = definition?.readOnly !== true && JSON.stringify(value) !== JSON.stringify(definition?.default);
    return { isSet, cells: [name, writeValue(value, definition)] };
  });
  return [true, false]
    .map((isSet) => ({ isSet, some: rows.filter((row) => row.isSet === isSet).map(({ cells }) => cells) }))
    .filter(({ some }) => some.length > 0)
    .map(({ isSet, some }) => table([isSet ? "PROPERTY" : "OTHER PROPERTY", "VALUE"], some))
    .join("\n\n");
}
