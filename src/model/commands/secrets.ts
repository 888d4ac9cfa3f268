import { changeTarget } from "../alerts/records.ts";
import type { PropertyBag, PropertyTable } from "../properties/definition.ts";
import { witnessProperties } from "../properties/witness.ts";
import { HIDDEN, mapSecrets } from "../secrets.ts";
import type { ChangeSecret } from "../secrets.ts";
import type { Declaration } from "./declaration.ts";
import { commands } from "./index.ts";
import type { Command } from "./index.ts";

/** The secrets in a command. */

/** Covers all kinds: a refused command may name a kind that does not exist, and is shown in the history too. */
const OF_WITNESSES: PropertyTable = Object.values(witnessProperties).flat();

/** Where a command has what its table describes. */
const BAGS: readonly string[] = ["properties", "privateProperties"];

/**
 * A command with its secrets changed.
 *
 * @param table of the properties that it sets and that may be secret
 */
export function mapSecretsOf<One extends Command>(
  command: One,
  table: PropertyTable,
  change: ChangeSecret,
  isAlsoSecret?: (name: string) => boolean,
): One {
  const { fields = {} } = (commands as Readonly<Partial<Record<string, Declaration>>>)[command.verb] ?? {};
  const changed = Object.entries(command).map(([name, value]) => {
    if (BAGS.includes(name) && isBag(value))
      return [name, mapSecrets(table, value as PropertyBag, change, isAlsoSecret)];
    if (fields[name]?.isSecret !== true) return [name, value];
    if (typeof value !== "string") return [name, inside(value, change)];
    // Of an alert's target, only parts are secret.
    return [name, name === "to" ? changeTarget(value, (text) => change(text, name)) : change(value, name)];
  });
  return Object.fromEntries(changed) as One;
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
  const hidden = structuredClone(mapSecretsOf(command, [], () => HIDDEN));
  if ("to" in hidden && hidden.verb.startsWith("alert.")) Object.assign(hidden, { to: HIDDEN });
  for (const bag of bagsOf(hidden))
    for (const [name, value] of Object.entries(bag))
      if (typeof value === "string" || Array.isArray(value)) Object.assign(bag, { [name]: HIDDEN });
  return hidden;
}

function bagsOf(owner: object): PropertyBag[] {
  return Object.entries(owner).flatMap(([name, value]: [string, unknown]) =>
    isBag(value) ? (BAGS.includes(name) ? [value as PropertyBag] : name === "witness" ? bagsOf(value) : []) : [],
  );
}

/** In bags of properties, however deep. */
function inside(value: unknown, change: ChangeSecret): unknown {
  if (!isBag(value)) return value;
  const mapped = Object.entries(value).map(([name, inner]) => [name, inside(inner, change)]);
  return mapSecrets(OF_WITNESSES, Object.fromEntries(mapped) as PropertyBag, change);
}

function isBag(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
