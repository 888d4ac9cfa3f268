import { kebabCase } from "../commands/field.ts";
import type { Field, Fields } from "../commands/field.ts";
import { optionOf } from "../commands/option-syntax.ts";
import type { PropertyTable } from "../properties/definition.ts";

/** The building blocks of a file's declaration. Its reader, writer, schemas and reference all walk these. */

export type Shape = ValueShape | RecordShape | NamedShape | PropertiesShape;

export interface ValueShape {
  readonly kind: "value";
  readonly field: Field;
}

export interface RecordShape {
  readonly kind: "record";
  readonly description: string;
  /** By the names in the API. */
  readonly keys: Readonly<Record<string, Shape>>;
  /** Keys of which it needs one, besides its required fields. */
  readonly needsOneOf?: readonly string[];
}

/** Entries by their names. */
export interface NamedShape {
  readonly kind: "named";
  readonly description: string;
  readonly of: RecordShape;
}

export interface PropertiesShape {
  readonly kind: "properties";
  readonly description: string;
  /** @param owner the other keys of its record. @returns null if only the cluster knows the table */
  readonly tableOf: (owner: Readonly<Record<string, unknown>>) => PropertyTable | null;
  /** All that it can have, for the completion in editors. */
  readonly known: PropertyTable;
}

/** The most entries of a section: it is the limit for roles. */
export const ENTRIES_MAX = 10_000;

/** A record of fields, as commands declare them, and of other shapes. */
export function record(description: string, keys: Readonly<Record<string, Field | Shape>>): RecordShape {
  const shapes = Object.entries(keys).map(([name, one]) => [name, "kind" in one ? one : { kind: "value", field: one }]);
  return { kind: "record", description, keys: Object.fromEntries(shapes) };
}

export function named(of: RecordShape): NamedShape {
  return { kind: "named", description: of.description, of };
}

export function propertiesIn(table: PropertyTable, description = "its properties"): PropertiesShape {
  return { kind: "properties", description, tableOf: () => table, known: table };
}

/** The fields of a procedure or a command, except for some. */
export function fieldsOf({ fields }: { readonly fields: Fields }, ...without: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => !without.includes(name)));
}

/**
 * The key as people write it, which is the option of the command. An option that can be repeated also has its plural:
 * `device` and `devices`.
 */
export function spellingsOf(name: string, shape: Shape): readonly [word: string, plural?: string] {
  if (shape.kind !== "value") return [kebabCase(name)];
  const word = optionOf(name, shape.field);
  return shape.field.isRepeated === true && name.endsWith("s") && !word.endsWith("s") ? [word, `${word}s`] : [word];
}

/** Keys are compared without case and dashes, so those of the stored form, such as preferredOwners, are the same. */
export function plainKey(key: string): string {
  return key.replaceAll("-", "").toLowerCase();
}

/** The API's name of the key that is written so; undefined = the record has none. */
export function keyFor({ keys }: RecordShape, written: string): string | undefined {
  const wanted = plainKey(written);
  return Object.keys(keys).find((name) => spellingsOf(name, keys[name]!).some((word) => plainKey(word!) === wanted));
}

export function isRequired(shape: Shape): boolean {
  return shape.kind === "value" && !shape.field.isOptional;
}
