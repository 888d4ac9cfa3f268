import { MusterError } from "../errors.ts";
import { closest } from "../text/closest.ts";
import { readDuration, writeDuration } from "../text/durations.ts";

/** Values of options as people write them. All throw a MusterError that names the field. */

const PORT_MAX = 65_535;

export function wholeNumber(text: string, field: string, minimum: number, maximum: number): number {
  const value = /^[0-9]+$/.test(text) ? Number(text) : Number.NaN;
  if (!Number.isSafeInteger(value) || value < minimum || value > maximum)
    throw notAllowed(field, text, `whole numbers from ${minimum} to ${maximum}`);
  return value;
}

/** A choice, in any case. */
export function wordOf<Word extends string>(text: string, field: string, choices: readonly Word[]): Word {
  const found = choices.find((word) => word.toLowerCase() === text.toLowerCase());
  if (found !== undefined) return found;
  const meant = closest(text, choices);
  throw notAllowed(field, text, `${choices.join(", ")}${meant === null ? "" : `. Did you mean ${meant}?`}`);
}

export function yesOrNo(text: string, field: string): boolean {
  return wordOf(text, field, ["yes", "no"]) === "yes";
}

/**
 * A length of time, 500ms, 5s, 5m or 2h, in whole units.
 *
 * @param unitMs the unit of the result and of the limits
 */
export function timeIn(unitMs: number, text: string, field: string, minimum: number, maximum: number): number {
  const value = (readDuration(text) ?? Number.NaN) / unitMs;
  if (!Number.isSafeInteger(value) || value < minimum || value > maximum)
    throw notAllowed(
      field,
      text,
      `a duration with a unit, from ${writeDuration(minimum * unitMs)} to ${writeDuration(maximum * unitMs)}`,
    );
  return value;
}

/** Names with commas, or as several words. */
export function listOf(args: readonly string[]): string[] {
  return args
    .flatMap((word) => word.split(","))
    .map((word) => word.trim())
    .filter((word) => word !== "");
}

/** `80`, or `8000-8010`. */
export function portsOf(text: string, field: string): { readonly startPort: number; readonly endPort: number } {
  const match = /^([0-9]+)(?:-([0-9]+))?$/.exec(text);
  if (match === null)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field,
      problem: `'${text}' is neither a port such as 80 nor ports such as 8000-8010`,
    });
  const startPort = wholeNumber(match[1]!, field, 0, PORT_MAX);
  return { startPort, endPort: match[2] === undefined ? startPort : wholeNumber(match[2], field, startPort, PORT_MAX) };
}

/** The entries of an object whose values are not undefined. */
export function given<Values extends object>(
  values: Values,
): { [Key in keyof Values]?: Exclude<Values[Key], undefined> } {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)) as {
    [Key in keyof Values]?: Exclude<Values[Key], undefined>;
  };
}

function notAllowed(field: string, value: string, range: string): MusterError {
  return new MusterError("MUSTER_PROPERTY_RANGE", { field, value, range });
}
