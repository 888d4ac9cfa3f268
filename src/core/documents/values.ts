import type { ByName } from "../../model/cluster-document.ts";
import type { Command } from "../../model/commands/index.ts";
import type { PropertyBag, PropertyTable, PropertyValue } from "../../model/properties/definition.ts";
import { foldName } from "../state/order.ts";

/** How values of two documents differ. */

/** The current and the desired value of one entry in a section. */
export interface Pair<Value> {
  readonly name: string;
  /** undefined = it is not there. */
  readonly is: Value | undefined;
  readonly wanted: Value;
}

export function pairsOf<Value>(is: ByName<Value> = {}, wanted: ByName<Value> = {}): Pair<Value>[] {
  const known = new Map(Object.entries(is).map(([name, value]) => [foldName(name), value]));
  return Object.entries(wanted).map(([name, value]) => ({ name, is: known.get(foldName(name)), wanted: value }));
}

export function isSame(left: unknown, right: unknown): boolean {
  return JSON.stringify(left) === JSON.stringify(right);
}

/** The values to set. Those that the document omits are reset to their defaults. */
export function changedProperties(
  table: PropertyTable,
  is: PropertyBag = {},
  wanted: PropertyBag = {},
): Readonly<Record<string, PropertyValue>> | undefined {
  const nameOf = (name: string): string => table.find((one) => foldName(one.name) === foldName(name))?.name ?? name;
  const asked = Object.fromEntries(Object.entries(wanted).map(([name, value]) => [nameOf(name), value]));
  const changed = [...new Set([...Object.keys(is), ...Object.keys(asked)])].flatMap((name) => {
    const definition = table.find((one) => one.name === name);
    const now = is[name] ?? (definition?.keepDefault === true ? undefined : definition?.default);
    const then = asked[name] ?? definition?.default;
    return then === undefined || isSame(now, then) ? [] : [[name, then] as const];
  });
  return changed.length === 0 ? undefined : Object.fromEntries(changed);
}

/** Files leave out secrets, and older ones what an upgrade has set. Those values stay. */
export function withKeptValues(
  table: PropertyTable,
  is: PropertyBag = {},
  wanted: PropertyBag | undefined,
): PropertyBag | undefined {
  const kept = Object.entries(is).filter(
    ([name]) =>
      table.some((one) => one.name === name && (one.secret === true || one.keptIfOmitted === true)) &&
      !Object.keys(wanted ?? {}).some((given) => foldName(given) === foldName(name)),
  );
  return kept.length === 0 ? wanted : { ...wanted, ...Object.fromEntries(kept) };
}

export function properties(
  table: PropertyTable,
  is: PropertyBag | undefined,
  wanted: PropertyBag | undefined,
  command: (changed: PropertyBag) => Command,
): Command[] {
  const changed = changedProperties(table, is, wanted);
  return changed === undefined ? [] : [command(changed)];
}

/** A command that changes what differs; none when nothing does. */
export function changing(command: Command): Command[] {
  const { verb: _verb, ...fields } = command as unknown as Readonly<Record<string, unknown>>;
  const given = Object.entries(fields).filter(([, value]) => value !== undefined);
  // The first field names what it is about.
  return given.length < 2 ? [] : [Object.fromEntries([["verb", command.verb], ...given]) as unknown as Command];
}

/** undefined = no change is needed. */
export function unless<Value>(is: Value, wanted: Value): Value | undefined {
  return isSame(is, wanted) ? undefined : wanted;
}

/** As {@link unless}, for names. They ignore case. @param isOrdered their order counts too */
export function unlessNames<Names extends readonly string[] | null>(
  is: readonly string[] | null,
  wanted: Names,
  isOrdered = false,
): Names | undefined {
  const folded = (names: readonly string[] | null) =>
    names && (isOrdered ? names.map(foldName) : sorted(names.map(foldName)));
  return isSame(folded(is), folded(wanted)) ? undefined : wanted;
}

export function sorted(names: readonly string[] = []): string[] {
  return [...names].sort();
}

export function mapValues<From, To>(
  entries: Readonly<Record<string, From>>,
  change: (value: From, name: string) => To,
) {
  return Object.fromEntries(Object.entries(entries).map(([name, value]) => [name, change(value, name)]));
}
