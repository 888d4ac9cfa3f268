import { MusterError } from "./errors.ts";
import { HIDDEN, SECRET_MARK } from "./secrets.ts";

/** Errors of checks, types and other programs quote what they refuse. Readers see them in the audit log and events. */

/** Shorter values appear in messages by chance. */
const SECRET_LENGTH_MIN = 4;

/** A message may have the value without its mark, in JSON, or only one word of a marked value. */
function formsOf(secret: string): string[] {
  const marked = secret.split(SECRET_MARK)[1];
  const forms = [secret, ...(marked === undefined ? [] : [marked, ...marked.split(/\s+/)])];
  return forms.flatMap((form) => [form, JSON.stringify(form).slice(1, -1)]);
}

export function withoutQuotes(text: string, secrets: readonly string[]): string {
  return secrets
    .flatMap(formsOf)
    .filter(({ length }) => length >= SECRET_LENGTH_MIN)
    .sort((one, other) => other.length - one.length)
    .reduce((rest, form) => rest.replaceAll(form, HIDDEN), text);
}

/** The same error if it quotes none of them. */
export function errorWithoutQuotes<Thrown>(error: Thrown, secrets: readonly string[]): Thrown | MusterError {
  const { code, details } = MusterError.from(error);
  const hidden = Object.entries(details).map(
    ([key, value]) =>
      [key, typeof value === "string" && key !== "field" ? withoutQuotes(value, secrets) : value] as const,
  );
  return hidden.every(([key, value]) => value === details[key])
    ? error
    : new MusterError(code, Object.fromEntries(hidden));
}

/** A word of a command line that sets variables, settings or parameters. Those of agents begin in lower case. */
const FORMER_NAME = String.raw`(?:Environment|Settings|AccessRules|CreatedFrom|\w+Parameters|[a-z]\w*)[+-]?`;
const FORMER_VALUE = new RegExp(String.raw`(?<= )'?(${FORMER_NAME})=(?:(?<='[\w+-]+=)(?:[^']|'\\'')*'?|\S*)`, "g");

/** A line of the audit log, or its event. Releases below level 8 hid only the values that looked like secrets. */
export function withoutFormerValues(line: string): string {
  return /\bmuster (resource|node) (create|set) /.test(line) ? line.replaceAll(FORMER_VALUE, `'$1=${HIDDEN}'`) : line;
}
