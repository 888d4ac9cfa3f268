import { UNSET } from "../states.ts";
import { unitMsOf, writeDuration } from "../text/durations.ts";
import { writeSize } from "../text/sizes.ts";
import type { PropertyDefinition, PropertyValue } from "./definition.ts";
import { writeList } from "./lists.ts";

/** Values of properties as they are shown. The command line reads every such text back as the same value. */

/** Whether the property is a number that means no (0) or yes (1). */
export function isFlag({ type, minimum = 0, maximum }: PropertyDefinition): boolean {
  return type === "number" && minimum === 0 && maximum === 1;
}

/** The description for people, who write a flag as yes or no. The API has 1 and 0. */
export function describeChoices(definition: PropertyDefinition): string {
  const text = definition.description.replaceAll(" (4294967295)", "");
  return isFlag(definition) ? text.replace(/\b1 = /, "yes = ").replace(/\b0 = /, "no = ") : text;
}

/** Durations and sizes with a unit, choices as words, lists with commas. */
export function writeValue(value: PropertyValue, definition: PropertyDefinition | undefined): string {
  if (Array.isArray(value)) return writeList(value.map(String));
  if (typeof value !== "number" || definition?.type !== "number") return String(value);
  const [word] = Object.entries(definition.words ?? {}).find(([, number]) => number === value) ?? [];
  if (word !== undefined) return word;
  if (value === UNSET && definition.maximum === UNSET) return definition.unsetWord ?? "unset";
  if (isFlag(definition) && (value === 0 || value === 1)) return value === 1 ? "yes" : "no";
  const unitMs = unitMsOf(definition);
  if (!Number.isInteger(value) || value < 0) return String(value);
  if (unitMs !== null) return writeDuration(value * unitMs);
  return definition.unit === "bytes" ? writeSize(value) : String(value);
}

const UNIT_NAMES: Readonly<Record<string, string>> = { ms: "milliseconds", s: "seconds", min: "minutes" };

/** The allowed values in words. */
export function describeRange(definition: PropertyDefinition): string {
  switch (definition.type) {
    case "boolean":
      return "true or false";
    case "stringList":
      return "a list of strings";
    case "string":
      return definition.oneOf === undefined
        ? "a string of at most 8192 characters"
        : `one of ${definition.oneOf.join(", ")}`;
    case "number":
      return describeNumbers(definition);
  }
}

function describeNumbers(definition: PropertyDefinition): string {
  const { minimum = 0, maximum = Number.MAX_SAFE_INTEGER, unit, unset, unsetWord, words: named } = definition;
  const others = [...(unset === undefined ? [] : [unset]), ...(unsetWord === undefined ? [] : [unsetWord])];
  const or = others.length === 0 ? "" : `, or ${others.join(", ")}`;
  const unitMs = unitMsOf(definition);
  if (unitMs !== null) {
    const [least, most] = [minimum, maximum].map((value) => writeDuration(value * unitMs));
    const range = maximum >= UNSET ? `of at least ${least}` : `from ${least} to ${most}`;
    return `a duration ${range}, in whole ${UNIT_NAMES[unit!] ?? unit}${or}`;
  }
  if (unit === "bytes") return `a size from ${writeSize(minimum)} to ${writeSize(maximum)}${or}`;
  const choices = named === undefined ? (isFlag(definition) ? ["yes", "no"] : []) : Object.keys(named);
  const numbers = `a whole number from ${minimum} to ${maximum}${unit === undefined ? "" : ` (${unit})`}${or}`;
  return choices.length === 0 ? numbers : `${choices.join(", ")}, or ${numbers}`;
}
