import { isKnownPlain } from "./plain-names.ts";
import type { PropertyBag, PropertyDefinition, PropertyTable, PropertyValue } from "./properties/definition.ts";
import { splitKey } from "./properties/lists.ts";
import { HIDDEN, isSealed, PLAIN_MARK, seemsSecret } from "./secret-forms.ts";

/**
 * Passwords and the like. The node that is asked encrypts them before they reach the log, so that they are never stored
 * in clear text; people are shown only that there is one.
 */

export { HIDDEN, hideSealed, isSealed, isSecretName, mapSealed } from "./secret-forms.ts";
export { SEALED_PREFIX, SECRET_MARK, seemsSecret } from "./secret-forms.ts";

/**
 * "unknown" = it is encrypted unless it has the plain mark, so one that is stored in clear text had that mark.
 * "plain" = it can be made secret. "public" = it cannot, because Muster must read it.
 */
export type Secrecy = "secret" | "unknown" | "plain" | "public";

/** Where a text is. */
export interface TextPlace {
  /** Of the property, and in a list of NAME=VALUE also the name there. */
  readonly name: string;
  /** The secrecy that a text has in this place. */
  secrecyOf(text: string): Secrecy;
  /** Whether the plain mark has a meaning here. */
  readonly takesPlainMark: boolean;
}

export type ChangeText = (text: string, place: TextPlace) => string;

/** The place of a field, or of a property that is no list. */
export function placeOf(definition: Pick<PropertyDefinition, "name" | "secret">, variable?: string): TextPlace {
  const { name, secret = false } = definition;
  return {
    name: variable === undefined ? name : `${name}: ${variable}`,
    takesPlainMark: secret === "byName",
    secrecyOf(text) {
      if (secret === true || isSealed(text)) return "secret";
      if (secret === false) return "public";
      // A known name is no guess, even if it is `password_encryption`.
      const isKnown = secret === "byName" && isKnownPlain(name, variable ?? name, text);
      if (seemsSecret(isKnown ? "" : (variable ?? name), text)) return "secret";
      return isKnown || secret === "byForm" ? "plain" : "unknown";
    },
  };
}

const TABLES = new WeakMap<PropertyTable, PropertyTable>();

/**
 * The private properties of a type. Any free text of an OCF agent or a user's type may be a secret. Of a built-in type,
 * commands and URLs may be; Muster itself must read its other values, such as addresses.
 */
export function withPossibleSecrets(table: PropertyTable, isBuiltIn: boolean): PropertyTable {
  const secretOf = ({ name, oneOf }: PropertyDefinition): PropertyDefinition["secret"] =>
    isBuiltIn ? (/Command(Line)?$|Url$/.test(name) ? "byForm" : undefined) : oneOf === undefined ? "byName" : undefined;
  if (!TABLES.has(table))
    TABLES.set(
      table,
      table.map((one) => (one.secret === undefined && secretOf(one) ? { ...one, secret: secretOf(one) } : one)),
    );
  return TABLES.get(table)!;
}

/** Changes the texts of properties. Of a list, those are the values of NAME=VALUE. Empty ones stay. */
export function mapTexts(table: PropertyTable, bag: PropertyBag, change: ChangeText): PropertyBag {
  const mapValue = (definition: PropertyDefinition, value: PropertyValue): PropertyValue => {
    if (typeof value === "string") {
      // The default is in the description of the type.
      const isDefault = definition.secret === "byName" && value === definition.default;
      return value === "" || isDefault ? value : change(value, placeOf(definition));
    }
    if (!Array.isArray(value)) return value;
    return (value as readonly string[]).map((pair) => {
      const [, variable, text = ""] = /^([^=]*)=([^]+)$/.exec(pair) ?? [];
      return variable === undefined ? pair : `${variable}=${change(text, placeOf(definition, variable))}`;
    });
  };
  return Object.fromEntries(
    Object.entries(bag).map(([name, value]) => {
      const definition = table.find((one) => one.name.toLowerCase() === splitKey(name).name.toLowerCase());
      return [name, definition === undefined ? value : mapValue(definition, value)];
    }),
  );
}

/** Changes the stored secrets among the properties, and leaves all other values as they are. */
export function mapSecrets(table: PropertyTable, bag: PropertyBag, change: (text: string) => string): PropertyBag {
  return mapTexts(table, bag, (text, place) => (place.secrecyOf(text) === "secret" ? change(text) : text));
}

/** Whether a stored text must not be shown. @param isUnsorted an earlier release may have stored secrets in clear */
export function isStoredSecret(text: string, place: TextPlace, isUnsorted: boolean): boolean {
  const secrecy = place.secrecyOf(text);
  return secrecy === "secret" || (secrecy === "unknown" && isUnsorted);
}

export function hideStored(isUnsorted: boolean): ChangeText {
  return (text, place) => (isStoredSecret(text, place, isUnsorted) ? HIDDEN : text);
}

/** Stored properties as readers see them. @param isUnsorted as for {@link isStoredSecret} */
export function hideSecrets(table: PropertyTable, bag: PropertyBag, isUnsorted = false): PropertyBag {
  return mapTexts(table, bag, hideStored(isUnsorted));
}

export const withoutPlainMark: ChangeText = (text, { takesPlainMark }) =>
  takesPlainMark && text.startsWith(PLAIN_MARK) ? text.slice(PLAIN_MARK.length) : text;

/** A text that is known to be plain, as a command must have it. */
export const withPlainMark: ChangeText = (text, place) =>
  place.secrecyOf(text) === "unknown" && !text.startsWith(PLAIN_MARK) ? PLAIN_MARK + text : text;

/** A text of a command as it may be shown. */
export const hideGiven: ChangeText = (text, place) => {
  const bare = withoutPlainMark(text, place);
  return bare !== HIDDEN && isStoredSecret(bare, place, bare === text) ? HIDDEN : text;
};

/** A text without the queries of its URLs, which can be signatures that grant access. */
export function hideUrlQueries(text: string): string {
  return text.replaceAll(/(\bhttps?:\/\/[^\s?"]{1,2048}\?)[^\s"']+/gi, `$1${HIDDEN}`);
}
