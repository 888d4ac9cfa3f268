import { quoteCommandLine } from "../command-line.ts";
import { readDuration, writeDuration } from "../durations.ts";
import { MusterError } from "../errors.ts";
import { commonProperties, definitionOf } from "../properties.ts";
import { witnessProperties } from "../properties/witness.ts";
import type { PropertyBag, PropertyTable } from "../property-definition.ts";
import { readList, splitKey, writeList } from "../property-lists.ts";
import { writeValue } from "../property-text.ts";
import { builtInDurations } from "../resource-types.ts";
import { pathFields } from "./declaration.ts";
import type { CommandName, Declaration } from "./declaration.ts";
import { kebabCase } from "./field.ts";
import type { BagOwner, Field } from "./field.ts";
import { commands } from "./index.ts";
import type { Command, Verb } from "./index.ts";
import { closest, findProperty, readProperties, splitPair, unknownProperty } from "./property-words.ts";

/**
 * Commands as people write them: `role move web shop --to n2`, `role set web Priority=high`. What-if, the stories of
 * the tests and the history read and write the same words as the command line.
 */

/** A command under one of its names. */
export interface NamedCommand {
  readonly verb: Verb;
  readonly declaration: Declaration;
  readonly named: CommandName;
}

/** By noun and verb: "role move". */
export const namedCommands: ReadonlyMap<string, NamedCommand> = new Map(
  Object.entries<Declaration>(commands).flatMap(([verb, declaration]) =>
    declaration.names.map((named) => [named.name, { verb: verb as Verb, declaration, named }] as const),
  ),
);

/** Properties that only the cluster knows. */
export interface KnownTypes {
  /** Private properties of a type, by its name; undefined = there is no such type. */
  privateProperties(type: string): PropertyTable | undefined;
  /** The type of a resource; undefined = there is no such resource. */
  typeOf(resource: string): string | undefined;
}

/** For commands that are about no resource. */
export const NO_TYPES: KnownTypes = { privateProperties: () => undefined, typeOf: () => undefined };

/**
 * The field that the plain words of a command line are for: what stands in its path, or the name of what is made. null
 * = it is about the cluster.
 */
export function subjectOf(declaration: Declaration): string | null {
  const [inPath] = pathFields(declaration);
  return inPath ?? (declaration.fields["name"]?.isOptional === false ? "name" : null);
}

/** Groups are roles to people. */
export function optionOf(name: string, { option }: Field): string {
  return option ?? kebabCase(name).replace(/^group/, "role");
}

/** The fields that are asked for by options, with their names. */
export function optionFields({ declaration, named }: NamedCommand): (readonly [name: string, field: Field])[] {
  const subject = subjectOf(declaration);
  return Object.entries(declaration.fields).filter(
    ([name, { written }]) =>
      name !== subject &&
      written !== "data" &&
      !hasProperties(written) &&
      !(name in (named.sets ?? {})) &&
      named.without?.includes(name) !== true,
  );
}

/** Whose properties may be given as NAME=VALUE; empty = it takes none. */
export function bagsOf({ fields }: Declaration): (readonly [name: string, owner: BagOwner])[] {
  return Object.entries(fields).flatMap(([name, { written }]) =>
    hasProperties(written) ? [[name, written.propertiesOf] as const] : [],
  );
}

function hasProperties(written: Field["written"]): written is { readonly propertiesOf: BagOwner } {
  return typeof written === "object" && "propertiesOf" in written;
}

/** The value that a text of the command line means. @throws MusterError naming the option */
export function readField(text: string, field: Field, option: string): unknown {
  const { written, schema } = field;
  const mayBeNone = "anyOf" in schema && !(typeof written === "object" && "words" in written);
  switch (written) {
    case "list":
      if (mayBeNone && text === "all") return null;
      return text === "none" ? [] : readList(text);
    case "dependency":
      return readDependency(text);
    case "count":
      if (text.toLowerCase() === "all") return "all";
      if (/^\d+$/.test(text)) return Number(text);
      throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: option, problem: "write a whole number, or all" });
    case "length":
      return readLength(text, option, Number(schema["maximum"]));
    case "text":
      return mayBeNone && (text === "" || text === "none") ? null : text;
    default:
      if (typeof written === "object" && "words" in written) return readChoice(text, written.words, option);
      throw new Error(`--${option} takes no text`);
  }
}

const DAY_MS = 86_400_000;

function readLength(text: string, field: string, longestMs: number): number {
  const ms = readDuration(text);
  if (ms !== null && ms <= longestMs) return ms;
  const problem =
    ms === null ? `'${text}' is not a duration with a unit, such as 2h` : `at most ${longestMs / DAY_MS}d`;
  throw new MusterError("MUSTER_INVALID_ARGUMENT", { field, problem });
}

function readChoice(text: string, words: Readonly<Record<string, unknown>>, field: string): unknown {
  const plain = (word: string): string => word.replaceAll("-", "").toLowerCase();
  const found = Object.entries(words).find(
    ([word, value]) => plain(word) === plain(text) || plain(String(value)) === plain(text),
  );
  if (found !== undefined) return found[1];
  const meant = closest(text, Object.keys(words));
  throw new MusterError("MUSTER_INVALID_ARGUMENT", {
    field,
    problem:
      `'${text}' is not one of ` +
      `${Object.keys(words).join(", ")}${meant === null ? "" : `; did you mean ${meant}?`}`,
  });
}

/** "a,b" needs both; what has brackets is an expression already. */
function readDependency(text: string): string {
  if (text === "" || text === "none") return "";
  if (text.includes("[")) return text;
  return text
    .split(",")
    .map((name) => `[${name.trim()}]`)
    .join(" and ");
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
  if (privateName === undefined) return { [common]: readProperties(pairs, table, ownerWords[owner]) };
  // The cluster says what is wrong with a type or resource that is not there.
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

const ownerWords: Readonly<Record<BagOwner, string>> = {
  cluster: "a cluster",
  node: "a node",
  group: "a role",
  resource: "a resource",
  groupSet: "an order",
  network: "a network",
  private: "a resource type",
};

function noProperties(word: string): MusterError {
  return new MusterError("MUSTER_INVALID_ARGUMENT", { field: word, problem: "this command takes no properties" });
}

/** Words of a command line, sorted by what they are. */
interface Given {
  readonly names: readonly string[];
  readonly pairs: readonly string[];
  readonly options: ReadonlyMap<string, string | true>;
}

/** What a whole line means, one command for each name that it names. @throws MusterError naming what is wrong */
export function readCommands(words: readonly string[], types: KnownTypes): Command[] {
  const [noun = "", verb = "", ...rest] = words;
  const found = namedCommands.get(`${noun} ${verb}`);
  if (found === undefined)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: `${noun} ${verb}`.trim(),
      problem: `there is no such command${didYouMean(`${noun} ${verb}`, [...namedCommands.keys()])}`,
    });
  const given = sortWords(rest, found);
  return commandsOf(found, given, types);
}

function didYouMean(word: string, among: readonly string[]): string {
  const meant = closest(word, among);
  return meant === null ? "" : `; did you mean '${meant}'?`;
}

function sortWords(words: readonly string[], found: NamedCommand): Given {
  const fields = optionFields(found);
  const options = new Map<string, string | true>();
  const plain: string[] = [];
  for (let position = 0; position < words.length; position++) {
    const word = words[position]!;
    if (!word.startsWith("--")) {
      plain.push(word);
      continue;
    }
    const option = word.slice(2);
    const field = fields.find(([name, one]) => optionOf(name, one) === option || one.opposite === option);
    if (field === undefined) throw unknownOption(option, fields);
    if (field[1].written === "flag") options.set(option, true);
    else options.set(option, words[++position] ?? "");
  }
  return {
    names: plain.filter((word) => !isPair(word)),
    pairs: plain.filter(isPair),
    options,
  };
}

function unknownOption(option: string, fields: readonly (readonly [string, Field])[]): MusterError {
  const known = fields.map(([name, one]) => optionOf(name, one));
  return new MusterError("MUSTER_INVALID_ARGUMENT", {
    field: `--${option}`,
    problem: `there is no such option${didYouMean(option, known)}`,
  });
}

/** A word such as Priority=high; names that look so are written by their ids. */
export function isPair(word: string): boolean {
  return /^[A-Za-z][A-Za-z0-9_]*[+-]?=/.test(word);
}

/** One command for each name. @throws MusterError for what is missing or too much */
export function commandsOf(
  { verb, declaration, named }: NamedCommand,
  { names, pairs, options }: Given,
  types: KnownTypes,
): Command[] {
  const subject = subjectOf(declaration);
  if (subject === null && names.length > 0)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: names[0]!, problem: "this command takes no name" });
  if (subject !== null && names.length === 0)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: optionOf(subject, declaration.fields[subject]!),
      problem: `a name is missing: ${named.name} NAME`,
    });
  const values: Record<string, unknown> = { ...named.sets };
  for (const [name, field] of optionFields({ verb, declaration, named })) {
    const option = optionOf(name, field);
    const text = options.get(option);
    if (text !== undefined && field.opposite !== undefined && options.has(field.opposite))
      throw new MusterError("MUSTER_INVALID_ARGUMENT", {
        field: `--${option}`,
        problem: `it contradicts --${field.opposite}`,
      });
    if (typeof text === "string") values[name] = readField(text, field, option);
    else if (text === true) values[name] = true;
    else if (field.opposite !== undefined && options.has(field.opposite)) values[name] = false;
    else if (!field.isOptional)
      throw new MusterError("MUSTER_INVALID_ARGUMENT", {
        field: `--${option}`,
        problem: `it is missing: ${field.words}`,
      });
  }
  if (declaration.api?.startsWith("PATCH") === true && Object.keys(values).length === 0 && pairs.length === 0)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "properties",
      problem: `nothing to change is given: ${named.name} ${subject === null ? "" : "NAME "}NAME=VALUE`,
    });
  const about = subject === null ? [{}] : names.map((name) => ({ [subject]: name }));
  return about.map((one: Readonly<Record<string, string>>) => {
    const type = "type" in values ? String(values["type"]) : types.typeOf(one["resource"] ?? "");
    const privateTable = type === undefined ? undefined : types.privateProperties(type);
    return { verb, ...one, ...values, ...readBags(declaration, pairs, privateTable) } as unknown as Command;
  });
}

/**
 * The line that a command is typed as, without "muster".
 *
 * @param privateTable of the type of the resource that it is about
 * @returns null for what people have no words for
 */
export function writeCommand(command: Command, privateTable: PropertyTable = builtInDurations): string[] | null {
  if (command.verb === "quorum.set") return writeWitness(command.witness);
  const values = command as unknown as Readonly<Record<string, unknown>>;
  const found = [...namedCommands.values()].find(
    ({ verb, named }) =>
      verb === command.verb &&
      Object.entries(named.sets ?? {}).every(([name, value]) => (values[name] ?? false) === value),
  );
  if (found === undefined) return null;
  const { declaration, named } = found;
  const subject = subjectOf(declaration);
  const bags = bagsOf(declaration).flatMap(([name, owner]) =>
    writeBag((values[name] ?? {}) as PropertyBag, owner === "private" ? privateTable : commonProperties[owner]),
  );
  return [
    ...named.name.split(" "),
    ...(subject === null ? [] : [String(values[subject])]),
    ...bags,
    ...optionFields(found).flatMap(([name, field]) => writeField(values[name], field, optionOf(name, field))),
  ];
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

function writeField(value: unknown, { written, opposite }: Field, option: string): string[] {
  if (value === undefined) return [];
  if (value === true && written === "flag") return [`--${option}`];
  if (value === false && written === "flag") return opposite === undefined ? [] : [`--${opposite}`];
  if (value === null) return [`--${option}`, written === "list" ? "all" : "none"];
  if (Array.isArray(value)) return [`--${option}`, value.length === 0 ? "none" : writeList(value.map(String))];
  if (written === "length") return [`--${option}`, writeDuration(value as number)];
  const words =
    typeof written === "object" && "words" in written
      ? [...Object.entries(written.words), ...Object.entries(written.same ?? {})]
      : [];
  const [word] = words.find(([, one]) => one === value) ?? [];
  return [`--${option}`, word ?? (value === "" && written === "dependency" ? "none" : String(value))];
}

/** The whole line, as a shell reads it back. @returns null for what people have no words for */
export function typedLine(command: Command, privateTable?: PropertyTable): string | null {
  const words = writeCommand(command, privateTable);
  return words === null ? null : `muster ${quoteCommandLine(words)}`;
}
