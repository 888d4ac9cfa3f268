import type { Command } from "../../model/commands/index.ts";
import { changedLocators, placeLeftBy } from "../../model/data-places.ts";
import { objectsOf } from "../../model/properties/changes.ts";
import type {
  ObjectList,
  PrivateProperty,
  PropertyBag,
  PropertyTable,
  PropertyValue,
} from "../../model/properties/definition.ts";
import { ownerOfOption, readObjects } from "../../model/properties/list-objects.ts";
import type { ListObject } from "../../model/properties/list-objects.ts";
import { HIDDEN, hideGiven, mapTexts, withoutPlainMark } from "../../model/secrets.ts";
import { MUTUAL } from "../../model/storage/iscsi.ts";
import { quoteCommandLine } from "../../model/text/command-line.ts";
import { readSize } from "../../model/text/sizes.ts";
import { privateTableOf, shownLine } from "../answers/command-values.ts";
import { foldName } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";
import { shownValues } from "../state/unsorted-values.ts";
import { isSame } from "./values.ts";

/**
 * Objects that are stored as entries of a list property (`items` in its declaration), such as shares. A document
 * may be older than they are, so `apply` and `restore` treat each of them as an object, and not the list as one value.
 */

interface EntryList extends ObjectList {
  readonly property: string;
  /** The default of the property. */
  readonly usual: PropertyValue;
}

function listsOf(table: PropertyTable): EntryList[] {
  return table.flatMap((one) => {
    const list = objectsOf(one);
    return list === undefined ? [] : [{ ...list, property: one.name, usual: one.default }];
  });
}

export interface MergeOptions {
  /** Entries that the document lacks are dropped. Newer secrets, sizes and generated values stay even then. */
  readonly deletes: boolean;
  /** The document is a backup. It cannot be corrected, so values stay whose change the cluster would refuse. */
  readonly isBackup: boolean;
}

export interface MergedEntries {
  /** The document's properties, with what stays. */
  readonly properties: PropertyBag;
  /** Entries that the document lacks, such as "share hr". */
  readonly others: readonly string[];
  /** Clauses about the values that are kept although the document has other ones. */
  readonly kept: readonly string[];
}

/**
 * The properties that a document gives to an existing resource.
 *
 * @param table the private properties of its type
 * @throws MusterError MUSTER_INVALID_ARGUMENT for an entry whose quotes do not match
 */
export function mergeEntries(
  table: PropertyTable,
  is: PropertyBag,
  given: PropertyBag,
  options: MergeOptions,
): MergedEntries {
  const names = table.map(({ name }) => name);
  const properties: Record<string, PropertyValue> = Object.fromEntries(
    Object.entries(given).map(([name, value]) => [
      names.find((one) => foldName(one) === foldName(name)) ?? name,
      value,
    ]),
  );
  const merged = { properties, others: [] as string[], kept: [] as string[] };
  for (const list of listsOf(table)) mergeList(list, is, merged, options);
  if (options.isBackup) keepPlaces(table, is, merged);
  // Commands record in these what they did outside the database. An older value would be untrue.
  for (const { name } of table.filter(({ onChange }) => onChange === "generated")) {
    const now = is[name];
    const then = properties[name];
    // The counter of a restored or hand-written entry may be ahead.
    if (name === "LastId" && Number(then) > Number(now ?? 0)) continue;
    if (name !== "LastId" && then !== undefined && !isSame(now, then)) merged.kept.push(`${name} stays as it is`);
    if (now === undefined) delete properties[name];
    else properties[name] = now;
  }
  return merged;
}

type Merging = { readonly properties: Record<string, PropertyValue>; others: string[]; kept: string[] };

/** Whether an upgrade since the given values may have changed the property together with the data. */
function isUpgraded({ upgrade }: PrivateProperty, is: PropertyBag, given: PropertyBag): boolean {
  if (upgrade === undefined) return false;
  const { name, value = is[name] } = upgrade.onlyWith;
  return is[name] !== undefined && is[name] === value && !isSame(is[upgrade.changes], given[upgrade.changes]);
}

function keepPlaces(table: PropertyTable, is: PropertyBag, { properties, kept }: Merging): void {
  const upgraded = table.filter((one) => isUpgraded(one, is, properties));
  for (const one of table) {
    const now = is[one.name] ?? one.default;
    const then = properties[one.name] ?? one.default;
    const isBound = one.onChange === "fixed" || upgraded.includes(one);
    if (isSame(now, then) || (!isBound && placeLeftBy(one, now, then) === null)) continue;
    properties[one.name] = now;
    kept.push(`${one.name} stays as it is, because it belongs to the present data`);
  }
}

function mergeList(
  list: EntryList,
  is: PropertyBag,
  { properties, others, kept }: Merging,
  { deletes, isBackup }: MergeOptions,
): void {
  const { property, noun, identity, secret } = list;
  // The cluster refuses a value of another form, and names it.
  if (!isList(properties[property] ?? [])) return;
  const present = linesOf(is, list);
  const lines = linesOf(properties, list);
  const withPresentSecret: string[] = [];
  for (const [position, now] of present.entries()) {
    const renamedAt = lines.findIndex((one) => isRenamed(list, now, one));
    const at = renamedAt >= 0 ? renamedAt : lines.findIndex(({ key }) => key === now.key);
    const then = lines[at];
    if (renamedAt >= 0 && !deletes && present.some(({ key }) => key === then!.key)) {
      lines[at] = now;
      keepOptions(list, now, is, properties);
      kept.push(`${noun} ${now.name} stays as it is, because its former name is taken`);
      continue;
    }
    if (then === undefined || (identity !== undefined && then.values[identity] !== now.values[identity])) {
      others.push(`${noun} ${now.name}${then === undefined ? "" : " (added again)"}`);
      if (deletes) continue;
      keepOptions(list, now, is, properties);
      // The first rule that matches decides, so it stays behind the one that it follows now.
      const behind = lines.findIndex(({ key }) => key === present[position - 1]?.key) + 1;
      lines.splice(then === undefined ? behind : at, then === undefined ? 0 : 1, now);
      withPresentSecret.push(now.name);
      continue;
    }
    if (secret !== undefined && Number(now.values[secret.version] ?? 0) > Number(then.values[secret.version] ?? 0)) {
      lines[at] = withValuesOf(now, then, [secret.version, ...secret.keys]);
      withPresentSecret.push(now.name);
      kept.push(`${noun} ${now.name} keeps its newer password`);
    }
    if (isBackup && changedLocators(list, now, then).length > 0) {
      lines[at] = now;
      keepOptions(list, now, is, properties);
      kept.push(`${noun} ${now.name} stays as it is, because its data have moved`);
      continue;
    }
    const sizeOf = ({ values }: ListObject): number => readSize(values[list.size ?? ""] ?? "") ?? Number.NaN;
    if (sizeOf(now) > sizeOf(then)) {
      lines[at] = withValuesOf(now, then, [list.size!]);
      kept.push(`${noun} ${now.name} keeps its larger size`);
    }
  }
  if (list.form === "line") kept.push(...overtakings(list, present, linesOf(properties, list), lines));
  if (lines.length > 0) properties[property] = lines.map(({ text }) => text);
  mergeSecrets(list, is, properties, { lines, withPresentSecret });
}

/** Whether two entries are one object with the same data, under different names. */
function isRenamed(list: EntryList, now: ListObject, then: ListObject): boolean {
  const { identity, locators } = list;
  if (identity === undefined || locators === undefined || now.key === then.key) return false;
  return now.values[identity] === then.values[identity] && changedLocators(list, now, then).length === 0;
}

/** An entry that is left alone keeps its options, because some of them keep clients out. */
function keepOptions({ options }: EntryList, { key }: ListObject, is: PropertyBag, properties: Merging["properties"]) {
  if (options === undefined || !isList(properties[options] ?? [])) return;
  const isOwn = (pair: string): boolean => ownerOfOption(pair) === key;
  const stored = listOf(is, options);
  const given = listOf(properties, options);
  const pairs = [...given.filter((pair) => !isOwn(pair)), ...stored.filter(isOwn)];
  if (!isSame(pairs, given)) properties[options] = isSame(pairs.toSorted(), stored.toSorted()) ? stored : pairs;
}

/** The warnings for lines that a document adds ahead of one that its author may not know. */
function overtakings({ noun }: EntryList, present: ListObject[], given: ListObject[], merged: ListObject[]): string[] {
  const known = new Set(present.map(({ key }) => key));
  const written = new Set(given.map(({ key }) => key));
  return merged.flatMap(({ key, name }, at) => {
    const later = known.has(key) ? undefined : merged.slice(at).find((one) => !written.has(one.key));
    return later
      ? `${noun} ${name} is added ahead of ${later.name}, which the file lacks. The first match decides`
      : [];
  });
}

function mergeSecrets(
  { secret }: EntryList,
  is: PropertyBag,
  properties: Merging["properties"],
  {
    lines,
    withPresentSecret,
  }: { readonly lines: readonly ListObject[]; readonly withPresentSecret: readonly string[] },
): void {
  if (secret === undefined) return;
  const stored = listOf(is, secret.property);
  const wanted = properties[secret.property];
  if (wanted !== undefined && !isList(wanted)) return;
  const isOf = (owners: readonly string[]) => (pair: string) => owners.includes(ownerOf(pair, owners));
  const pairs = [
    // A file may leave out all secrets.
    ...(wanted ?? stored.filter(isOf(lines.map(({ name }) => name)))).filter((pair) => !isOf(withPresentSecret)(pair)),
    ...stored.filter(isOf(withPresentSecret)),
  ];
  // The order has no meaning, so it must not look like a change.
  const isUnchanged = isSame(pairs.toSorted(), stored.toSorted());
  if (pairs.length + stored.length > 0) properties[secret.property] = isUnchanged ? stored : pairs;
}

/** The entry that a NAME=SECRET belongs to. A user's name may have the suffix of a target's second secret. */
function ownerOf(pair: string, owners: readonly string[]): string {
  const [name = ""] = pair.split("=", 1);
  return owners.includes(name) || !name.endsWith(MUTUAL) ? name : name.slice(0, -MUTUAL.length);
}

function isList(value: PropertyValue): value is readonly string[] {
  return Array.isArray(value) && value.every((one) => typeof one === "string");
}

function listOf(bag: PropertyBag, property: string): readonly string[] {
  const value = bag[property] ?? [];
  return isList(value) ? value : [];
}

function linesOf(bag: PropertyBag, list: EntryList): ListObject[] {
  return readObjects(list.property, list, listOf({ [list.property]: list.usual, ...bag }, list.property));
}

/** The document's entry with these keys as they are now. */
function withValuesOf(now: ListObject, then: ListObject, keys: readonly string[]): ListObject {
  const all = [...new Set([...Object.keys(now.values), ...Object.keys(then.values)])];
  const values = all.flatMap((key) => {
    const value = (keys.includes(key) ? now : then).values[key];
    return value === undefined ? [] : [[key, value] as const];
  });
  const text = quoteCommandLine([then.name, ...values.map((pair) => pair.join("="))]);
  return { ...then, values: Object.fromEntries(values), text };
}

/**
 * A change of properties in words, because two long lists are hard to compare.
 *
 * @returns clauses such as "removes share hr", and the properties that they do not cover
 */
function describeEntryChanges(
  table: PropertyTable,
  is: PropertyBag,
  change: PropertyBag,
): { readonly clauses: readonly string[]; readonly rest: PropertyBag } {
  const { LastId: _counter, ...rest }: Record<string, PropertyValue> = change;
  const clauses: string[] = [];
  for (const list of listsOf(table)) {
    const { property, noun, secret } = list;
    const before = linesOf(is, list);
    const after = property in change ? linesOf(change, list) : before;
    for (const { name, key } of before)
      if (!after.some((one) => one.key === key)) clauses.push(`removes ${noun} ${name}`);
    for (const { name, key: own, values, text } of after) {
      const now = before.find((one) => one.key === own)?.values;
      const keys = Object.keys({ ...now, ...values }).filter((key) => now?.[key] !== values[key]);
      const changes = keys.map((key) => `${key}: ${now?.[key] ?? "none"} -> ${values[key] ?? "none"}`);
      const hasSecret = listOf(change, secret?.property ?? "").some((pair) => pair.startsWith(`${name}=`));
      const shown = list.form === "pair" ? text : name;
      if (now === undefined) clauses.push(`adds ${noun} ${shown}${hasSecret ? ", with the password in the file" : ""}`);
      else if (keys.length > 0) clauses.push(`changes ${noun} ${name} (${changes.join(", ")})`);
    }
    if (list.form === "line" && !isSame(commonKeys(before, after), commonKeys(after, before)))
      clauses.push(`changes the order of ${property}`);
    const owners = before.map(({ name }) => name);
    for (const pair of secret === undefined ? [] : listOf(change, secret.property)) {
      const isNew = !pair.endsWith(`=${HIDDEN}`) && !listOf(is, secret!.property).includes(pair);
      if (isNew && owners.includes(ownerOf(pair, owners)))
        clauses.push(`sets the password of ${noun} ${ownerOf(pair, owners)}`);
    }
    for (const name of [property, secret?.property ?? property]) delete rest[name];
  }
  return { clauses, rest };
}

function commonKeys(some: readonly ListObject[], others: readonly ListObject[]): string[] {
  return some.map(({ key }) => key).filter((key) => others.some((one) => one.key === key));
}

/** "in 'files server': removes share hr"; null = the command changes no entry of a list. */
export function entryChangesText(state: ClusterState, command: Command): string | null {
  if (command.verb !== "resource.set") return null;
  const resource = state.tables.resources.get(state.resourceIdNamed(command.resource) ?? "");
  if (resource === undefined) return null;
  const { privateProperties = {}, ...fields } = command;
  const table = privateTableOf(state, resource.type);
  // The clauses name the passwords of entries, and quote the other values.
  const quoted = table.filter((one) => objectsOf(one) !== undefined);
  const { clauses, rest } = describeEntryChanges(
    table,
    shownValues(state, quoted, resource.privateProperties),
    mapTexts(quoted, privateProperties, (text, place) => withoutPlainMark(hideGiven(text, place), place)),
  );
  if (clauses.length === 0) return null;
  const hasRest =
    Object.keys(rest).length > 0 || Object.keys(fields).some((key) => !/^(verb|resource|force)$/.test(key));
  const also = hasRest ? [shownLine(state, { ...fields, privateProperties: rest })] : [];
  return `in '${resource.name}': ${[...clauses, ...also].join("; ")}`;
}
