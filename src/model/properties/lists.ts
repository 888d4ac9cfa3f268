import { invalid } from "../errors.ts";
import type { PropertyBag, PropertyDefinition, PropertyTable, PropertyValue } from "./definition.ts";

/**
 * Properties that are lists. In a bag of changes, "Environment+" holds items to add and "Environment-" items to
 * remove, so that two administrators who each add one item do not overwrite each other.
 */

export type ListOperator = "" | "+" | "-";

/** Splits the key of a bag of changes. */
export function splitKey(key: string): { readonly name: string; readonly operator: ListOperator } {
  const last = key.slice(-1);
  return last === "+" || last === "-" ? { name: key.slice(0, -1), operator: last } : { name: key, operator: "" };
}

/** Items are separated by commas; `\,` is a comma in an item. Backslashes elsewhere are literal. */
export function readList(text: string): string[] {
  if (text === "") return [];
  const items = [""];
  for (const [part, slashes = "", comma] of text.matchAll(/(\\*)(,?)[^\\,]*/g)) {
    const rest = part.slice(slashes.length + 1);
    if (comma === "") items[items.length - 1] += part;
    else {
      items[items.length - 1] += "\\".repeat(slashes.length >> 1);
      if (slashes.length % 2 === 1) items[items.length - 1] += `,${rest}`;
      else items.push(rest);
    }
  }
  // Blanks at the end of a variable belong to its value.
  return items.map((item) => (item.includes("=") ? item.trimStart() : item.trim()));
}

/** The inverse of {@link readList}. */
export function writeList(items: readonly string[]): string {
  const escape = (item: string, isLast: boolean): string =>
    item.replace(/(\\+)(,?)|,/g, (whole, slashes = "", _comma, at: number) => {
      if (whole.endsWith(",")) return `${slashes}${slashes}\\,`;
      return !isLast && at + whole.length === item.length ? whole + whole : whole;
    });
  return items.map((item, at) => escape(item, at === items.length - 1)).join(",");
}

/** The identity of an item: in a list of NAME=VALUE, such as Environment, its name. */
function identityOf({ secret }: PropertyDefinition, item: string): string {
  return secret === "byName" ? item.split("=", 1)[0]! : item;
}

/** @throws MusterError if a list of NAME=VALUE has a name twice: one of the values would be lost */
export function refuseRepeatedItems(definition: PropertyDefinition, items: readonly string[]): void {
  if (definition.secret !== "byName") return;
  const seen = new Set<string>();
  for (const name of items.filter((item) => item.includes("=")).map((item) => identityOf(definition, item))) {
    if (seen.has(name)) throw invalid(definition.name, `${name} is given twice`);
    seen.add(name);
  }
}

/**
 * The same changes with whole lists in place of "NAME+" and "NAME-". Removal comes first. An added NAME=VALUE replaces
 * the item of that name, and NAME alone removes it. Other keys stay as they are, for validation to judge.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT if the property is not a list, or an item to remove is not in it
 */
export function withWholeLists(table: PropertyTable, before: PropertyBag, change: PropertyBag): PropertyBag {
  const whole = new Map<string, PropertyValue>(Object.entries(change));
  for (const definition of table)
    for (const operator of ["-", "+"] as const) {
      const { name } = definition;
      const items = whole.get(name + operator);
      if (items === undefined) continue;
      if (definition.type !== "stringList") throw invalid(name, `${operator}= is for lists. Write ${name}=VALUE`);
      const list = whole.get(name) ?? before[name] ?? definition.default;
      if (!isList(items) || !isList(list)) throw invalid(name, "a list of strings is required");
      whole.delete(name + operator);
      whole.set(name, (operator === "+" ? added : removed)(definition, list, items));
    }
  return Object.fromEntries(whole);
}

function isList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((item) => typeof item === "string");
}

function added(definition: PropertyDefinition, list: readonly string[], items: readonly string[]): string[] {
  return [...new Map([...list, ...items].map((item) => [identityOf(definition, item), item])).values()];
}

function removed(definition: PropertyDefinition, list: readonly string[], items: readonly string[]): string[] {
  const isMeant = (item: string, given: string): boolean => item === given || identityOf(definition, item) === given;
  const absent = items.find((given) => !list.some((item) => isMeant(item, given)));
  // Only the name is shown: the value may be a secret.
  if (absent !== undefined) {
    const name = identityOf(definition, absent);
    throw invalid(definition.name, `'${name}' is not in the list${name === absent ? "" : " with this value"}`);
  }
  return list.filter((item) => !items.some((given) => isMeant(item, given)));
}
