import { commonProperties, definitionOf } from "../properties.ts";
import type { PropertyBag, PropertyTable } from "../properties/definition.ts";
import { splitKey } from "../properties/lists.ts";
import { writeValue } from "../properties/text.ts";
import { witnessProperties } from "../properties/witness.ts";
import { muster } from "../text/quote.ts";
import type { Declaration } from "./declaration.ts";
import type { BagOwner } from "./field.ts";
import { commands } from "./index.ts";
import type { Command } from "./index.ts";
import { bagsOf, noProperties, readGiven, readLine, writeLine } from "./option-syntax.ts";
import type { Given, NamedCommand, ReadPairs } from "./option-syntax.ts";
import { findProperty, readProperties, splitPair, unknownProperty } from "./property-syntax.ts";

export { bagsOf, isPair, namedCommands, optionFields, optionOf, readField, subjectOf } from "./option-syntax.ts";
export type { NamedCommand } from "./option-syntax.ts";

/**
 * Commands as people write them: `role move web shop --to n2`, `role set web Priority=high`. The console, the stories
 * and the history read and write the same words as the command line.
 */

/** Properties that only the cluster knows. */
export interface KnownTypes {
  /** Private properties of a type, by its name; undefined = there is no such type. */
  privateProperties(type: string): PropertyTable | undefined;
  /** The type of a resource; undefined = there is no such resource. */
  typeOf(resource: string): string | undefined;
}

/** For commands that are about no resource. */
export const NO_TYPES: KnownTypes = { privateProperties: () => undefined, typeOf: () => undefined };

/** Parses a command line into one command per object name. @throws MusterError naming what is wrong */
export function readCommands(args: readonly string[], types: KnownTypes): Command[] {
  return readLine(args, pairReader(types));
}

/** One command for each name. @throws MusterError for what is missing or too much */
export function commandsOf(found: NamedCommand, given: Given, types: KnownTypes): Command[] {
  return readGiven(found, given, pairReader(types));
}

function pairReader(types: KnownTypes): ReadPairs {
  return (declaration, pairs, values) => {
    const type = "type" in values ? String(values["type"]) : types.typeOf(String(values["resource"] ?? ""));
    return readBags(declaration, pairs, type === undefined ? undefined : types.privateProperties(type));
  };
}

/** NAME=VALUE words by the bags they belong to; a bag without any is left out. */
export function readBags(
  declaration: Declaration,
  pairs: readonly string[],
  privateTable: PropertyTable | undefined,
): Readonly<Record<string, PropertyBag>> {
  if (pairs.length === 0) return {};
  const bags = bagsOf(declaration);
  const [[common, owner] = ["", "private"] as const] = bags.filter(([, whose]) => whose !== "private");
  if (owner === "private") throw noProperties(pairs[0]!);
  const table = commonProperties[owner];
  const privateName = bags.find(([, whose]) => whose === "private")?.[0];
  if (privateName === undefined) return { [common]: readProperties(pairs, table, ownerLabels[owner]) };
  // Let the cluster report an unknown type or resource.
  if (privateTable === undefined)
    return { [privateName]: Object.fromEntries(pairs.map(splitPair).map(({ name, text }) => [name, text])) };
  const own = privateTable;
  const isCommon = (word: string): boolean =>
    findProperty(splitPair(word).name, own) === undefined && findProperty(splitPair(word).name, table) !== undefined;
  const wrong = pairs.find((word) => !isCommon(word) && findProperty(splitPair(word).name, own) === undefined);
  if (wrong !== undefined) throw unknownProperty(splitPair(wrong).name, [...own, ...table], "this resource");
  const ofType = pairs.filter((word) => !isCommon(word));
  return {
    ...(ofType.length === pairs.length
      ? {}
      : { [common]: readProperties(pairs.filter(isCommon), table, "a resource") }),
    ...(ofType.length === 0 ? {} : { [privateName]: readProperties(ofType, own, "the resource type") }),
  };
}

const ownerLabels: Readonly<Record<BagOwner, string>> = {
  cluster: "a cluster",
  node: "a node",
  group: "a role",
  resource: "a resource",
  groupSet: "an order",
  network: "a network",
  update: "an update run",
  private: "a resource type",
};

/**
 * The line that a command is typed as, without "muster".
 *
 * @param privateTable of the type of the resource that it is about; without it, its durations have no unit
 * @returns null for what people have no words for
 */
export function writeCommand(command: Command, privateTable: PropertyTable = []): string[] | null {
  if (command.verb === "quorum.set") return writeWitness(command.witness);
  if (!Object.hasOwn(commands, command.verb)) return null;
  const values = command as unknown as Readonly<Record<string, PropertyBag | undefined>>;
  const bags = bagsOf(commands[command.verb]).flatMap(([name, owner]) =>
    writeBag(values[name] ?? {}, owner === "private" ? privateTable : commonProperties[owner]),
  );
  return writeLine(command, bags);
}

function writeBag(bag: PropertyBag, table: PropertyTable): string[] {
  return Object.entries(bag).map(
    ([key, value]) => `${key}=${writeValue(value, definitionOf(table, splitKey(key).name))}`,
  );
}

/** The command line has words of its own for it, because its properties depend on the kind. */
function writeWitness(witness: Extract<Command, { verb: "quorum.set" }>["witness"]): string[] {
  return witness === null
    ? ["witness", "remove"]
    : ["witness", "set", witness.kind, ...writeBag(witness.properties, witnessProperties[witness.kind] ?? [])];
}

/** The whole line, as a shell reads it back. @returns null for what people have no words for */
export function typedLine(command: Command, privateTable?: PropertyTable): string | null {
  const args = writeCommand(command, privateTable);
  return args === null ? null : muster`${args}`;
}
