import { changeTarget } from "../alerts/records.ts";
import type { PropertyBag, PropertyTable } from "../properties/definition.ts";
import { witnessProperties } from "../properties/witness.ts";
import { HIDDEN, hideGiven, mapTexts, placeOf } from "../secrets.ts";
import type { ChangeText } from "../secrets.ts";
import type { Declaration } from "./declaration.ts";
import { commands } from "./index.ts";
import type { Command } from "./index.ts";

/** The secrets in a command. */

/** Covers all kinds: a refused command may name a kind that does not exist, and is shown in the history too. */
const OF_WITNESSES: PropertyTable = Object.values(witnessProperties).flat();

/** Where a command has what its table describes. */
const BAGS: readonly string[] = ["properties", "privateProperties"];

/**
 * A command with the texts changed that are secrets, or could be.
 *
 * @param table of the properties that it sets and that may be secret
 */
export function mapTextsOf<One extends Command>(command: One, table: PropertyTable, change: ChangeText): One {
  const { fields = {} } = (commands as Readonly<Partial<Record<string, Declaration>>>)[command.verb] ?? {};
  const changed = Object.entries(command).map(([name, value]) => {
    if (BAGS.includes(name) && isBag(value)) return [name, mapTexts(table, value as PropertyBag, change)];
    if (fields[name]?.isSecretUnlessPlain === true && typeof value === "string" && value !== "")
      return [name, change(value, placeOf({ name, secret: "byName" }))];
    if (fields[name]?.isSecret !== true) return [name, value];
    if (typeof value !== "string") return [name, inside(value, change)];
    const changeSecret = (text: string): string => change(text, placeOf({ name, secret: true }));
    // Of an alert's target, only parts are secret.
    return [name, name === "to" ? changeTarget(value, changeSecret) : changeSecret(value)];
  });
  return Object.fromEntries(changed) as One;
}

/** The texts of a command that no refusal may quote. */
export function secretTextsOf(command: Command, table: PropertyTable): string[] {
  const texts: string[] = [];
  mapTextsOf(command, table, (text, place) => {
    if (hideGiven(text, place) !== text) texts.push(text);
    return text;
  });
  // An item without a name may be the rest of a password with a comma.
  const lists = table.filter(({ secret }) => secret === true || secret === "byName").map(({ name }) => name);
  const items = bagsOf(command).flatMap((bag) => lists.flatMap((name) => [bag[name], bag[`${name}+`]]));
  const unnamed = items.flatMap((list) => (Array.isArray(list) ? list.filter((one) => !/=/.test(one)) : []));
  return [...texts, ...unnamed.map(String)];
}

/** Every text among the properties that a command sets. Any of them may be a secret if the command is refused. */
export function propertyTexts(command: Command): string[] {
  return bagsOf(command).flatMap((bag) =>
    Object.values(bag)
      .flat()
      .filter((value) => typeof value === "string"),
  );
}

/** A refused command as it may be shown: a mistyped name leaves no way to know which of its values are secret. */
export function hideAllTexts(command: Command): Command {
  const hidden = structuredClone(mapTextsOf(command, [], hideGiven));
  if ("to" in hidden && hidden.verb.startsWith("alert.")) Object.assign(hidden, { to: HIDDEN });
  for (const bag of bagsOf(hidden))
    for (const [name, value] of Object.entries(bag))
      if (typeof value === "string" || Array.isArray(value)) Object.assign(bag, { [name]: HIDDEN });
  return hidden;
}

/** The bags of properties that a command sets. */
export function bagsOf(owner: object): PropertyBag[] {
  return Object.entries(owner).flatMap(([name, value]: [string, unknown]) =>
    isBag(value) ? (BAGS.includes(name) ? [value as PropertyBag] : name === "witness" ? bagsOf(value) : []) : [],
  );
}

/** In bags of properties, however deep. */
function inside(value: unknown, change: ChangeText): unknown {
  if (!isBag(value)) return value;
  const mapped = Object.entries(value).map(([name, inner]) => [name, inside(inner, change)]);
  return mapTexts(OF_WITNESSES, Object.fromEntries(mapped) as PropertyBag, change);
}

function isBag(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
