/** How a text shows that it is a secret: hidden, encrypted, marked, or by its look. */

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

/** Put before a value, it makes the value secret whatever its name is. */
export const SECRET_MARK = "secret:";

/** Put before a value that would be secret only because nothing is known about it, it lets readers see the value. */
export const PLAIN_MARK = "plain:";

/** These overrule a plain name and the plain mark. They never decide that a value is plain. */
const SECRET_NAME =
  /passw|passphrase|pwd$|secret|token$|api_?key$|credential|(?<!by)pass([_\d]*)$|(^|[_-])(pw|key|psk|auth)$/i;
/** A URL with a password, a connection string, an option or a rule of pg_hba.conf with one, or a PEM key. */
const SECRET_VALUES = [
  /:\/\/[^\s/@:]*:[^\s@]+@/,
  /\b(password|passwd|pwd|ldapbindpasswd|radiussecrets)=/i,
  /-(password|secret|token|api-key)[ =]\S/i,
  /PRIVATE KEY-----/i,
];

export function isSecretName(name: string): boolean {
  return SECRET_NAME.test(name);
}

/** Whether a value is secret by its name, its form or its mark. */
export function seemsSecret(name: string, text: string): boolean {
  return (
    isSecretName(name) ||
    SECRET_VALUES.some((form) => form.test(text)) ||
    text.startsWith(SECRET_MARK) ||
    isSealed(text) ||
    text === HIDDEN
  );
}
