import { quoteWord } from "./quote.ts";

/** Values that a guest, a program or a client controls. */

/** Control characters, and those that reverse the direction of the text after them. */
const CONTROLS = /[\p{Cc}\u202a-\u202e\u2066-\u2069]/gu;
// eslint-disable-next-line no-control-regex
const COLOURS = /\u001b\[[0-9;]*[A-Za-z]/g;
/** Enough for a reason, which is replicated to all nodes. */
const CLAUSE_MAX = 200;

/** The text as one line that cannot control a terminal. Colours are removed, and other controls become spaces. */
export function printable(text: string, lengthMax = CLAUSE_MAX): string {
  return text.replace(COLOURS, "").slice(0, lengthMax).replace(CONTROLS, " ");
}

/** The same without a limit, and with its tabs and line breaks. */
export function printableLines(text: string): string {
  return text.replace(COLOURS, "").replace(CONTROLS, (control) => ("\t\n".includes(control) ? control : " "));
}

/** The text as one word that bash reads back, with escapes for its controls. */
export function printableWord(text: string): string {
  if (text.search(CONTROLS) < 0) return quoteWord(text);
  const escapeOf = (control: string): string => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return `$'${text.replace(/['\\]/g, "\\$&").replace(CONTROLS, escapeOf)}'`;
}

/** The fields of a parsed JSON value. Anything but an object has none. */
export function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : {};
}

/** The fields of a JSON text; null = it is not JSON, or not an object. */
export function parseFields(text: string): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = JSON.parse(text);
    return fieldsOf(value) === value && !Array.isArray(value) ? fieldsOf(value) : null;
  } catch {
    return null;
  }
}
