import { invalid } from "../errors.ts";
import { parseCommandLine } from "../parsing/command-line.ts";
import { quoteCommandLine } from "../text/command-line.ts";
import type { PropertyBag } from "./definition.ts";

/**
 * Small records inside a list property, such as the shares of a file server. Each is one line, `NAME key=value …`,
 * quoted as in a shell. They are exported, applied and backed up with their resource.
 */

export interface Entry {
  readonly name: string;
  /** A key that is absent has the value "". */
  readonly values: Readonly<Record<string, string>>;
}

/**
 * @param keys those that an entry may have
 * @throws MusterError naming the property, for an unknown key or a name that occurs twice in any case
 */
export function readEntries(bag: PropertyBag, property: string, keys: readonly string[]): Entry[] {
  const seen = new Set<string>();
  return ((bag[property] ?? []) as readonly string[]).map((line) => {
    const [name = "", ...pairs] = parseCommandLine(line, property);
    if (seen.has(name.toLowerCase())) throw invalid(property, `'${name}' is listed twice`);
    seen.add(name.toLowerCase());
    const values = Object.fromEntries(keys.map((key) => [key, ""]));
    for (const pair of pairs) {
      const [, key = "", value = ""] = /^([^=]*)=([^]*)$/.exec(pair) ?? [];
      if (!keys.includes(key)) throw invalid(property, `'${name}' can have ${keys.join("=, ")}=, but not '${pair}'`);
      values[key] = value;
    }
    return { name, values };
  });
}

/** Lists are joined with commas. Empty values and `false` are left out. */
export function writeEntry(
  name: string,
  values: Readonly<Record<string, string | number | boolean | readonly string[]>>,
): string {
  const pairs = Object.entries(values).flatMap(([key, value]) =>
    value === false || String(value) === "" ? [] : [`${key}=${String(value)}`],
  );
  return quoteCommandLine([name, ...pairs]);
}

/** The items of a value that is a list. */
export function itemsOf(value: string | undefined): string[] {
  return value === undefined || value === "" ? [] : value.split(",");
}
