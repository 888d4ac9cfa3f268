import type { Field, JsonSchema } from "../commands/field.ts";
import { findProperty, lacksUnit, missingUnit, readBag } from "../commands/property-syntax.ts";
import { invalid, MusterError } from "../errors.ts";
import { parseCommandLine } from "../parsing/command-line.ts";
import { readTexts } from "../procedures/field.ts";
import { validateProperties } from "../properties.ts";
import type { PropertyDefinition, PropertyTable, PropertyValue } from "../properties/definition.ts";
import { readList } from "../properties/lists.ts";
import { HIDDEN, SECRET_MARK, seemsSecret } from "../secrets.ts";
import { closest } from "../text/closest.ts";
import { withoutEdges } from "../text/invisible.ts";
import type { FileNote, FilePath } from "./entries.ts";
import { ENTRIES_MAX, isRequired, keyFor, plainKey, spellingsOf } from "./shapes.ts";
import type { NamedShape, PropertiesShape, RecordShape, Shape } from "./shapes.ts";

/** From a file as people write it to its values. It continues after a mistake, to find all of them at once. */

export type Reference = { readonly file: string } | { readonly env: string };

/** Resolves the references of a file, such as paths and the contents of other files. */
export interface Surroundings {
  /** The absolute path of a relative one. @param key the API's name of the field */
  path(text: string, key: string): string;
  /**
   * @param opensRepository it is the password of a backup target
   * @throws Error with a clause if there is none, such as "there is no file vault.txt"; MusterError for a mistake
   */
  content(reference: Reference, opensRepository: boolean): string;
  /** The form in which the password of a file server's user is sent. */
  passwordHash(password: string): string;
}

export interface Reading<Value> {
  /** Without the keys and entries that are wrong. */
  readonly value: Value;
  /** The mistakes. Their paths spell the keys as the file does. */
  readonly problems: readonly FileNote[];
  /** References that lead nowhere. Their values are `(set)`, so that the rest can still be checked. */
  readonly missing: readonly (FileNote & { readonly reference: Reference })[];
}

type Values = Readonly<Record<string, unknown>>;

export function isMap(value: unknown): value is Values {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function readShape<Value>(shape: RecordShape, given: unknown, surroundings: Surroundings): Reading<Value> {
  const reader = new Reader(surroundings);
  const value = reader.attempt([], () => reader.record(shape, given, [])) ?? {};
  return { value: value as Value, problems: reader.problems, missing: reader.missing };
}

/** The text of an error without the name of its field, which the place in the file replaces. */
function noteText(error: MusterError): string {
  // Its lines can have a command to paste as their last part.
  if (error.code === "MUSTER_RUNS_NOWHERE") return `${error.message}\n${error.next}`;
  const { field, next } = error.details;
  const message = error.message.startsWith(`${field}: `) ? error.message.slice(`${field}: `.length) : error.message;
  const sentence = /[.!?]$/.test(message) || /: muster [^.]*$/.test(message) ? message : `${message}.`;
  return error.code === "MUSTER_INVALID_ARGUMENT" && next === undefined ? sentence : `${sentence} ${error.next}`;
}

export function noteOf(at: FilePath, error: MusterError): FileNote {
  return { at, text: noteText(error), ...(error.details["lacks"] === "secret" && { lacksSecret: true }) };
}

const wrong = (problem: string): MusterError => invalid("value", problem);

function unknown(word: string, noun: string, known: readonly string[]): MusterError {
  const begins = (one: string): boolean => word.length > 4 && plainKey(one).startsWith(plainKey(word).slice(0, 5));
  const near = closest(word, known);
  const meant = near !== null && begins(near) ? near : [known.find(begins), near].filter(Boolean).join(" or ");
  return wrong(`there is no such ${noun}. ${meant ? `Did you mean ${meant}?` : `Known are: ${known.join(", ")}`}`);
}

class Reader {
  readonly problems: FileNote[] = [];
  readonly missing: (FileNote & { readonly reference: Reference })[] = [];
  readonly #surroundings: Surroundings;

  constructor(surroundings: Surroundings) {
    this.#surroundings = surroundings;
  }

  /** @returns undefined after a mistake */
  attempt<Value>(at: FilePath, read: () => Value): Value | undefined {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof MusterError)) throw error;
      this.problems.push(noteOf(at, error));
      return undefined;
    }
  }

  /** @returns undefined if it lacks a key that it needs */
  record(shape: RecordShape, given: unknown, at: FilePath): Values | undefined {
    const { keys, needsOneOf = [] } = shape;
    const wordOf = (name: string): string => spellingsOf(name, keys[name]!)[0];
    const written = new Map<string, string>();
    const before = this.problems.length;
    for (const word of Object.keys(mapOf(given, "keys")))
      this.attempt([...at, word], () => {
        const name = keyFor(shape, word);
        if (name === undefined) throw unknown(word, "key", Object.keys(keys).map(wordOf));
        if (written.has(name)) throw wrong(`it is the same key as ${written.get(name)}. Keep one of them`);
        written.set(name, word);
      });
    // A misspelled key is probably the one that is missing.
    const hasTypo = this.problems.length > before;
    const values: Record<string, unknown> = {};
    // In the order of the declaration: the table of the properties depends on the keys before them.
    for (const [name, one] of Object.entries(keys)) {
      const word = written.get(name);
      if (word === undefined) continue;
      const path = [...at, word];
      const value = this.attempt(path, () => this.#read(name, one, (given as Values)[word], path, values));
      if (value !== undefined) values[name] = value;
    }
    const needed = Object.keys(keys).flatMap((name) => (isRequired(keys[name]!) ? [[name]] : []));
    const groups = needsOneOf.length === 0 ? needed : [...needed, needsOneOf];
    for (const group of hasTypo ? [] : groups.filter((names) => !names.some((name) => written.has(name))))
      this.problems.push({ at, text: `it needs the key ${group.map(wordOf).join(" or ")}.` });
    return groups.every((names) => names.some((name) => name in values)) ? values : undefined;
  }

  #read(name: string, shape: Shape, given: unknown, at: FilePath, owner: Values): unknown {
    switch (shape.kind) {
      case "record":
        return this.record(shape, given, at);
      case "named":
        return this.#named(shape, given, at);
      case "properties":
        return this.#properties(shape, given, at, owner);
      case "value":
        return checked(this.#value(name, shape.field, given, at), shape.field.schema);
    }
  }

  #named({ of }: NamedShape, given: unknown, at: FilePath): Values {
    const entries = Object.entries(mapOf(given, "names"));
    if (entries.length > ENTRIES_MAX) throw wrong(`it can have at most ${ENTRIES_MAX} entries`);
    const seen = new Set<string>();
    const read = entries.map(([name, entry]) => {
      const value = this.attempt([...at, name], () => {
        // The API refuses every request with this key.
        if (name === "__proto__") throw wrong("this name is reserved. Choose another one");
        if (seen.has(name.toLowerCase())) throw wrong("this name is given twice. Names ignore case");
        seen.add(name.toLowerCase());
        return this.record(of, entry, [...at, name]);
      });
      return [name, value] as const;
    });
    return Object.fromEntries(read.filter(([, value]) => value !== undefined));
  }

  #value(name: string, field: Field, given: unknown, at: FilePath): unknown {
    const { written, isRepeated, isSecret } = field;
    if (given === null) throw wrong("it has no value. Give one, or remove the key");
    if (written === "flag") return flagOf(given);
    if (written === "commandLine") return Array.isArray(given) ? given.map(textOf) : parseCommandLine(textOf(given));
    if (written === "list" && Array.isArray(given)) return given.map(textOf);
    if (field.hasCommas === true && Array.isArray(given)) return given.map(textOf).join(",");
    if (isRepeated === true && isSecret === true && isMap(given)) return this.#pairs(given, at, "");
    if (isRepeated !== true && Array.isArray(given)) throw wrong("it takes one value, and not a list");
    const texts = [given].flat().map((one) => this.#text(name, field, one, at));
    if (texts.includes(HIDDEN) && (isSecret === true || written === "file")) return isRepeated ? [HIDDEN] : HIDDEN;
    if (field.option === "password") return this.#surroundings.passwordHash(texts[0]!);
    return readTexts(texts, field, "value");
  }

  #text(name: string, { written, isSecret, isSecretUnlessPlain }: Field, given: unknown, at: FilePath): string {
    if (isSecretUnlessPlain === true) return this.#textOrSecret(given, at, SECRET_MARK);
    if (written === "file") return this.#resolve(isMap(given) ? given : { file: textOf(given) }, at);
    const opensRepository = name === "password" && plainKey(at[0]!) === "backups";
    if (isSecret === true && isMap(given)) return this.#secret(given, at, opensRepository);
    if (typeof given === "boolean" && typeof written === "object") return given ? "yes" : "no";
    const text = textOf(given);
    if (written !== "path" || /^($|rbd:|iscsi:)/.test(text)) return text;
    if (/^(https?|ftp):\/\//i.test(text)) throw wrong("a file is required, not a URL. See: muster image add --help");
    return this.#surroundings.path(text, name);
  }

  /** Editors add a last newline, which is no part of a password. A key in PEM keeps its own. */
  #secret(given: Values, at: FilePath, opensRepository = false): string {
    const text = this.#resolve(given, at, opensRepository);
    if (text.trim().includes("\n")) return text;
    // restic also drops the spaces around it.
    if (opensRepository) return text.trim();
    const line = text.split("\n").find((one) => one.trim() !== "") ?? "";
    try {
      return given["text"] === undefined ? withoutEdges(line) : line;
    } catch (error) {
      throw wrong((error as Error).message);
    }
  }

  #resolve(given: Values, at: FilePath, opensRepository = false): string {
    if (!isReference(given)) throw wrong("write { file: PATH }, { env: VARIABLE }, { text: VALUE } or { keep: true }");
    if (given["keep"] === true) return HIDDEN;
    if (given["text"] !== undefined) return String(given["text"]);
    const reference = given as Reference;
    try {
      return this.#surroundings.content(reference, opensRepository);
    } catch (error) {
      if (error instanceof MusterError) throw error;
      this.missing.push({ at, text: `${(error as Error).message}.`, reference });
      return HIDDEN;
    }
  }

  /** A text, or what a reference has. @param mark precedes the latter */
  #textOrSecret(given: unknown, at: FilePath, mark: string): string {
    if (!isMap(given)) return textOf(given);
    const text = this.#secret(given, at);
    return text === HIDDEN ? text : mark + text;
  }

  #pairs(given: Values, at: FilePath, mark: string): string[] {
    return Object.entries(given).map(([key, one]) => `${key}=${this.#textOrSecret(one ?? "", [...at, key], mark)}`);
  }

  #properties({ tableOf }: PropertiesShape, given: unknown, at: FilePath, owner: Values): Values {
    const table = tableOf(owner);
    const bag = new Map<string, PropertyValue>();
    for (const [word, value] of Object.entries(mapOf(given, "properties")))
      this.attempt([...at, word], () => {
        if (/[+-]$/.test(word)) throw wrong("a file has the whole list");
        const definition = table === null ? undefined : definitionIn(table, word);
        const name = definition?.name ?? word;
        if (bag.has(name)) throw wrong("it is given twice");
        bag.set(name, this.#property(definition, value, [...at, word]));
      });
    return Object.fromEntries(bag);
  }

  /** Reads the value of one property. The value keeps its unit, because the cluster knows more property tables. */
  #property(definition: PropertyDefinition | undefined, given: unknown, at: FilePath): PropertyValue {
    if (given === null) throw wrong("it has no value. Give one, or remove the property");
    const mark = definition === undefined || definition.secret !== undefined ? SECRET_MARK : "";
    const isPairs = isMap(given) && (definition === undefined ? !isReference(given) : definition.type === "stringList");
    const hasReference = isMap(given) && (!isPairs || Object.values(given).some(isMap));
    if (hasReference && mark === "")
      throw wrong(
        "plans, exports and the audit log show this property, so it cannot be a secret. Write the value here",
      );
    // The cluster would quote the value when it refuses it.
    if (isMap(given) && !isPairs && definition !== undefined && definition.type !== "string")
      throw wrong("only a text can be in a file or a variable. Write the value here");
    if (isMap(given) && !isPairs) return this.#textOrSecret(given, at, mark);
    let value = given as PropertyValue;
    if (isPairs) value = this.#pairs(given, at, mark);
    else if (Array.isArray(given)) value = given.map(textOf);
    else if (definition?.type === "stringList") value = readList(textOf(given));
    else if (definition?.type === "string") value = textOf(given);
    if (definition === undefined) return value;
    if (typeof value === "number" && lacksUnit(value, definition)) throw missingUnit(value, definition);
    const stored = readBag([definition], { [definition.name]: value });
    // The error would quote the value.
    const isPlain = definition.secret === "byForm" && typeof value === "string" && !seemsSecret(definition.name, value);
    if (definition.secret === undefined || isPlain) validateProperties([definition], stored, "it");
    return value;
  }
}

function definitionIn(table: PropertyTable, word: string): PropertyDefinition {
  const found = findProperty(word, table);
  if (found !== undefined) return found;
  throw unknown(word, "property", [...new Set(table.filter((one) => one.readOnly !== true).map(({ name }) => name))]);
}

function isReference(given: Values): boolean {
  const [key = "", ...more] = Object.keys(given);
  const isSource = ["file", "env", "text"].includes(key) && typeof given[key] === "string";
  return more.length === 0 && (isSource || given["keep"] === true);
}

/** A key without anything below it is empty. */
function mapOf(given: unknown, what: string): Values {
  if (given === null || isMap(given)) return given ?? {};
  throw wrong(`it must have ${what}, each with a colon and a value`);
}

function textOf(given: unknown): string {
  if (["string", "number", "boolean"].includes(typeof given)) return String(given);
  throw wrong("a text is required here. Put it in quotes if it has a colon with a space, or begins with a bracket");
}

function flagOf(given: unknown): boolean {
  if (typeof given === "boolean") return given;
  if (typeof given === "string" && /^(yes|true|no|false)$/i.test(given)) return /^[yt]/i.test(given);
  throw wrong("write true or false");
}

/** The limits that the API would refuse it for. */
function checked(value: unknown, schema: JsonSchema): unknown {
  const { minimum = -Infinity, maximum = Infinity, minLength = 0, maxLength = Infinity } = schema as Limits;
  const { maxItems = Infinity, items, anyOf, pattern, enum: allowed } = schema as Limits;
  if (anyOf !== undefined) return typeof value === "number" ? checked(value, anyOf[0]!) : value;
  if (allowed?.includes(value) === false) throw wrong(`it must be ${allowed.join(" or ")}`);
  if (typeof value === "number" && !(value >= minimum && value <= maximum))
    throw wrong(`it must be ${maximum === Infinity ? `at least ${minimum}` : `from ${minimum} to ${maximum}`}`);
  if (typeof value === "string" && (value.length < minLength || value.length > maxLength))
    throw wrong(value.length > maxLength ? `it can have at most ${maxLength} characters` : "it is empty");
  if (typeof value === "string" && pattern !== undefined && !new RegExp(pattern, "u").test(value))
    throw wrong("it has a character that is not allowed");
  if (typeof value === "string" && schema["type"] === "integer") throw wrong("it must be a whole number");
  if (!Array.isArray(value)) return value;
  if (value.length > maxItems) throw wrong(`it can have at most ${maxItems} items`);
  return value.map((one) => checked(one, items ?? {}));
}

interface Limits {
  readonly minimum?: number;
  readonly maximum?: number;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly maxItems?: number;
  readonly pattern?: string;
  readonly enum?: readonly unknown[];
  readonly items?: JsonSchema;
  readonly anyOf?: readonly JsonSchema[];
}

/** Whether a value has only keys of this shape, spelled as in the API. */
export function hasOnlyKeysOf(shape: Shape, given: unknown): boolean {
  if (!isMap(given) || shape.kind === "value" || shape.kind === "properties") return true;
  return Object.entries(given).every(([key, value]) =>
    shape.kind === "named"
      ? hasOnlyKeysOf(shape.of, value)
      : Object.hasOwn(shape.keys, key) && hasOnlyKeysOf(shape.keys[key]!, value),
  );
}
