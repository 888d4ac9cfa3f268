import type { PropertyBag, PropertyDefinition, PropertyTable, PropertyValue } from "./properties/definition.ts";
import { splitKey } from "./properties/lists.ts";

/**
 * Passwords and the like. The node that is asked encrypts them before they reach the log, so that they are never stored
 * in clear text; people are shown only that there is one.
 */

/** The placeholder that is shown for a secret. Sending it back keeps the stored value. */
export const HIDDEN = "(set)";

/** How a secret is stored in the log, the database, and backups. */
export const SEALED_PREFIX = "sealed:";
const SEALED = /^sealed:[\w-]+$/;
const ALL_SEALED = /\bsealed:[\w-]+/g;

export function isSealed(text: string): boolean {
  return SEALED.test(text);
}

/** Replaces every encrypted value in a text. */
export function mapSealed(text: string, change: (sealed: string) => string): string {
  return text.replaceAll(ALL_SEALED, change);
}

export function hideSealed(text: string): string {
  return text.replaceAll(ALL_SEALED, HIDDEN);
}

/** @param name of the property, and in a list of NAME=VALUE the name there */
export type ChangeSecret = (text: string, name: string) => string;

/** Put before a value, it makes the value secret whatever its name is. */
export const SECRET_MARK = "secret:";

/** Other programs do not declare which settings are secret, so the name or the form of the value decides. */
const SECRET_NAME =
  /passw|passphrase|pwd$|secret|token$|api_?key$|credential|(?<!by)pass([_\d]*)$|(^|[_-])(pw|key|psk|auth)$/i;
/** A URL with a password, a connection string or an option with one, or a PEM key. */
const SECRET_VALUE =
  /:\/\/[^\s/@:]*:[^\s@]+@|\b(password|passwd|pwd)=|-(password|secret|token|api-key)[ =]\S|PRIVATE KEY-----/i;

export function isSecretName(name: string): boolean {
  return SECRET_NAME.test(name);
}

/** Whether a value that no declaration covers is treated as a secret. */
export function seemsSecret(name: string, text: string): boolean {
  return (
    isSecretName(name) || SECRET_VALUE.test(text) || text.startsWith(SECRET_MARK) || isSealed(text) || text === HIDDEN
  );
}

/**
 * The private properties of a type. Any value of an OCF agent or a user's type may be a secret. Of a built-in type,
 * commands and URLs may be; Muster itself must read its other values, such as addresses.
 */
export function withPossibleSecrets(table: PropertyTable, isBuiltIn: boolean): PropertyTable {
  return table.map((one) =>
    one.secret === undefined && (!isBuiltIn || /Command(Line)?$|Url$/.test(one.name))
      ? { ...one, secret: "byName" }
      : one,
  );
}

/**
 * Changes the secrets among the properties, and leaves all other values as they are.
 *
 * @param isAlsoSecret by the name that `change` gets: values that were marked when they were last set
 */
export function mapSecrets(
  table: PropertyTable,
  bag: PropertyBag,
  change: ChangeSecret,
  isAlsoSecret: (name: string) => boolean = () => false,
): PropertyBag {
  const mapText = (text: string, name: string, isSecret: boolean): string =>
    text !== "" && (isSecret || isAlsoSecret(name)) ? change(text, name) : text;
  const mapValue = ({ name, secret }: PropertyDefinition, value: PropertyValue): PropertyValue => {
    if (typeof value === "string")
      return mapText(
        value,
        name,
        secret === true || (secret === "byName" ? seemsSecret(name, value) : isSealed(value)),
      );
    if (!Array.isArray(value)) return value;
    return (value as readonly string[]).map((pair) => {
      const [, variable, text = ""] = /^([^=]*)=([^]+)$/.exec(pair) ?? [];
      if (variable === undefined) return pair;
      const isSecret = secret === true || (secret === "byName" ? seemsSecret(variable, text) : isSealed(text));
      return `${variable}=${mapText(text, `${name}: ${variable}`, isSecret)}`;
    });
  };
  return Object.fromEntries(
    Object.entries(bag).map(([name, value]) => {
      const definition = table.find((one) => one.name.toLowerCase() === splitKey(name).name.toLowerCase());
      return [name, definition === undefined ? value : mapValue(definition, value)];
    }),
  );
}

export function hideSecrets(table: PropertyTable, bag: PropertyBag): PropertyBag {
  return mapSecrets(table, bag, () => HIDDEN);
}

/** A text without the queries of its URLs, which can be signatures that grant access. */
export function hideUrlQueries(text: string): string {
  return text.replaceAll(/(\bhttps?:\/\/[^\s?"]{1,2048}\?)[^\s"']+/gi, `$1${HIDDEN}`);
}
