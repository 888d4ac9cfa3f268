import type { Field } from "../commands/field.ts";
import { cliName } from "../commands/nouns.ts";
import { writeList } from "../properties/lists.ts";
import { HIDDEN, hideGiven, placeOf, seemsSecret } from "../secrets.ts";
import { quoteCommandLine } from "../text/command-line.ts";
import { writeDuration } from "../text/durations.ts";
import { writeSize } from "../text/sizes.ts";
import { argumentsOf, enteredFields } from "./declaration.ts";
import type { Procedure } from "./declaration.ts";
import { optionName } from "./field.ts";
import { procedures } from "./index.ts";
import type { ProcedureName } from "./index.ts";

/** A procedure as it is typed: the inverse of `readTexts` in field.ts. */

/** One value of a field, or one item of a repeated one. */
export function writeText(value: unknown, { written }: Field): string {
  if (written === "size") return writeSize(value as number);
  if (written === "mebibytes") return writeSize((value as number) * 1024 ** 2);
  if (written === "length") return writeDuration(value as number);
  if (Array.isArray(value)) return value.length === 0 ? "none" : writeList(value);
  const choices = typeof written === "object" && "choices" in written ? Object.entries(written.choices) : [];
  return choices.find(([, one]) => one === value)?.[0] ?? String(value);
}

/** For people: secrets and the contents of files are `(set)`. */
export function procedureLine(name: ProcedureName, input: object): string {
  const declaration: Procedure = procedures[name];
  const values = input as Readonly<Record<string, unknown>>;
  const positional = argumentsOf(declaration);
  const options = enteredFields(declaration).flatMap(([key, field]) => {
    const value = values[key];
    const option = `--${optionName(key, field)}`;
    if (value === undefined || positional.includes(key)) return [];
    if (field.written === "flag")
      return value !== (field.isNegated === true) ? [option] : field.opposite ? [`--${field.opposite}`] : [];
    if (field.isSecret === true || field.written === "file") return [option, HIDDEN];
    if (field.isSecretUnlessPlain === true && value !== "")
      return [option, hideGiven(String(value), placeOf({ name: key, secret: "byName" }))];
    return (field.isRepeated === true ? [value].flat() : [value]).flatMap((one) => [
      option,
      hidden(writeText(one, field)),
    ]);
  });
  const { settings = [], program = [] } = values as { readonly settings?: string[]; readonly program?: string[] };
  return quoteCommandLine([
    "muster",
    ...cliName(name).split(" "),
    ...positional
      .filter((key) => values[key] !== undefined)
      .map((key) => (declaration.fields[key]!.isSecret === true ? HIDDEN : hidden(String(values[key])))),
    ...settings.map(hiddenPair),
    ...options,
    ...(program.length === 0 ? [] : ["--", ...(seemsSecret("", program.join(" ")) ? [HIDDEN] : program)]),
  ]);
}

function hidden(text: string): string {
  return seemsSecret("", text) ? HIDDEN : text;
}

/** A list is hidden as a whole if any of its pairs seems to be secret. */
function hiddenPair(pair: string): string {
  const name = pair.slice(0, pair.indexOf("="));
  const parts = pair.split(/[=,]/);
  return seemsSecret("", pair) || parts.some((part) => seemsSecret(part, part)) ? `${name}=${HIDDEN}` : pair;
}
