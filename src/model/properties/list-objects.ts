import { parseCommandLine } from "../parsing/command-line.ts";
import { seemsSecret } from "../secret-forms.ts";
import type { ObjectList } from "./definition.ts";

/** An item of a list that holds objects. */
export interface ListObject {
  /** As messages show it. */
  readonly name: string;
  /** The same for two spellings of one name. */
  readonly key: string;
  readonly values: Readonly<Record<string, string>>;
  readonly text: string;
}

/** A line of a configuration file with single blanks between its fields. */
export function plainLine(line: string): string {
  return line.trim().replaceAll(/("[^"]*")|[ \t]+/g, (_, quoted) => quoted ?? " ");
}

/** Options with a secret are stored encrypted, so they cannot distinguish two lines. */
function keyOfLine(line: string): string {
  const [start = "", options] = splitPair(plainLine(line));
  return options !== undefined && seemsSecret(start, options) ? `${start}=` : plainLine(line);
}

/** The objects of a list. @throws MusterError MUSTER_INVALID_ARGUMENT for an item whose quotes do not match */
export function readObjects(property: string, { form }: ObjectList, items: readonly string[]): ListObject[] {
  return items.map((text): ListObject => {
    if (form === "line") return { name: `'${plainLine(text)}'`, key: keyOfLine(text), values: {}, text };
    if (form === "pair") {
      const [name = "", value = ""] = splitPair(text);
      return { name, key: name.trim().toLowerCase(), values: { value }, text };
    }
    const [name = "", ...pairs] = parseCommandLine(text, property);
    return { name, key: name.toLowerCase(), values: Object.fromEntries(pairs.map(splitPair)), text };
  });
}

function splitPair(pair: string): string[] {
  return pair.split(/=(.*)/s, 2);
}

/** The name of the object that a NAME/OPTION=VALUE belongs to. */
const OPTION_OWNER = /^[^/=]+(?=\/)/;

/** The key of the object that an option belongs to; undefined = it belongs to none. */
export function ownerOfOption(pair: string): string | undefined {
  return OPTION_OWNER.exec(pair)?.[0].trim().toLowerCase();
}

/** The options after a rename of objects. @param names the new ones, by the former keys */
export function withRenamedOwners(options: readonly string[], names: ReadonlyMap<string, string>): string[] {
  return options.map((pair) => pair.replace(OPTION_OWNER, (owner) => names.get(ownerOfOption(pair)!) ?? owner));
}
