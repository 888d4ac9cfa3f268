import { MusterError } from "../../model/errors.ts";
import type { CimParameter, CimPart, CimPath, CimType, CimTyped, CimValue, Given } from "../schema/definition.ts";

/** Untyped values from tools. Both protocols carry only text. */
export type Raw = string | null | readonly string[] | CimPath | RawPart;

export interface RawPart {
  readonly className: string;
  readonly values: ReadonlyMap<string, Raw>;
}

const LIMITS: Readonly<Partial<Record<CimType, readonly [minimum: number, maximum: number]>>> = {
  uint8: [0, 2 ** 8 - 1],
  uint16: [0, 2 ** 16 - 1],
  uint32: [0, 2 ** 32 - 1],
  uint64: [0, Number.MAX_SAFE_INTEGER],
  sint32: [-(2 ** 31), 2 ** 31 - 1],
};

export function sameName(left: string, right: string): boolean {
  return left.toLowerCase() === right.toLowerCase();
}

/** @throws MusterError MUSTER_PROPERTY_RANGE that names the field */
export function readValue(typed: CimTyped, raw: Raw): CimValue {
  if (raw === null) return null;
  if (typed.isArray === true) {
    const items = Array.isArray(raw) ? (raw as readonly string[]) : [raw as string];
    // A single space means empty, for tools that cannot send an empty value.
    return items.filter((item) => !isBlank(item)).map((item) => readText(typed, item));
  }
  if (typed.type === "instance") return isPart(raw) ? partOf(raw) : refuse(typed, raw);
  if (typed.type === "reference") return isPath(raw) ? raw : refuse(typed, raw);
  return typeof raw === "string" ? readText(typed, raw) : refuse(typed, raw);
}

function readText(typed: CimTyped, text: string): string | number | boolean {
  if (typeof text !== "string") return refuse(typed, text);
  if (typed.type === "string") return isBlank(text) ? "" : text;
  const word = text.trim();
  if (typed.type === "boolean") {
    if (/^(?:true|1)$/i.test(word)) return true;
    return /^(?:false|0)$/i.test(word) ? false : refuse(typed, text);
  }
  const named = Object.entries(typed.words ?? {}).find(([name]) => sameName(name, word));
  if (named !== undefined) return named[1];
  const [minimum, maximum] = LIMITS[typed.type]!;
  const value = /^[-+]?\d{1,20}$/.test(word) ? Number(word) : Number.NaN;
  return value >= minimum && value <= maximum ? value : refuse(typed, text);
}

function refuse({ name, type, words: choices }: CimTyped, raw: unknown): never {
  const [minimum, maximum] = LIMITS[type] ?? [];
  const known = Object.keys(choices ?? {});
  const range =
    minimum === undefined
      ? { boolean: "true or false", string: "a text" }[type as string]
      : `a whole number from ${minimum} to ${maximum}${known.length === 0 ? "" : `, or one of ${known.join(", ")}`}`;
  throw new MusterError("MUSTER_PROPERTY_RANGE", {
    field: name,
    value: JSON.stringify(raw).slice(0, 100),
    range: range ?? "an object",
  });
}

function isBlank(text: unknown): boolean {
  return typeof text === "string" && text !== "" && text.trim() === "";
}

export function isPath(raw: unknown): raw is CimPath {
  return typeof raw === "object" && raw !== null && "keys" in raw && "className" in raw;
}

function isPart(raw: Raw): raw is RawPart {
  return typeof raw === "object" && raw !== null && "values" in raw && "className" in raw;
}

/** The code that has the current values determines the type. */
function partOf({ className, values }: RawPart): CimPart {
  const texts = [...values].flatMap(([name, raw]): [string, string | readonly string[]][] =>
    typeof raw === "string" || Array.isArray(raw) ? [[name, raw as string | readonly string[]]] : [],
  );
  return { className, values: Object.fromEntries(texts) };
}

/**
 * The arguments of a method, by the names of the schema.
 *
 * @throws MusterError one is unknown, missing, empty or out of range
 */
export function readArguments(
  method: string,
  parameters: readonly CimParameter[],
  raws: ReadonlyMap<string, Raw>,
): Given {
  const known = parameters.filter(({ direction }) => direction !== "out");
  const given: Record<string, CimValue> = {};
  for (const [name, raw] of raws) {
    const parameter = parameters.find((one) => sameName(one.name, name));
    if (parameter === undefined)
      throw new MusterError("MUSTER_UNKNOWN_PROPERTY", {
        field: name,
        object: `method ${method}`,
        known: names(known),
      });
    if (parameter.direction === "out" || raw === null) continue;
    const isEmpty = Array.isArray(raw) ? raw.includes("") : raw === "";
    if (isEmpty && parameter.direction === "in") throw new MusterError("MUSTER_CIM_EMPTY", { field: parameter.name });
    if (!isEmpty) given[parameter.name] = readValue(parameter, raw);
  }
  const missing = known.find(({ name, isNeeded }) => isNeeded === true && given[name] === undefined);
  if (missing !== undefined)
    throw new MusterError("MUSTER_CIM_MISSING", { field: missing.name, method, known: names(known) });
  return given;
}

function names(parameters: readonly CimParameter[]): string {
  return parameters.map(({ name }) => name).join(", ") || "no arguments";
}
