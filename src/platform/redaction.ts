import { HIDDEN, hideSealed, hideUrlQueries, isSecretName } from "../model/secrets.ts";

/**
 * A log or a reason can repeat whatever a program printed. Before it reaches a reader or a support bundle, it is
 * searched for the secrets that the node knows, and for what looks like one.
 */

/** Shorter values appear in texts by chance. */
const SECRET_LENGTH_MIN = 4;
/** A regular expression has a limited size. */
const SECRETS_PER_PATTERN = 200;

const PRIVATE_KEY = /-----BEGIN [A-Z ]*PRIVATE KEY-----[^]*?(?:-----END [A-Z ]*PRIVATE KEY-----|$)/g;
const TOKEN = /muster-(?:join-\d+\.|user-)[\w-]{16,}|(?<=\bBearer )[\w.~+/=-]{16,}/g;
/** The credentials of a URL, or of an iSCSI root on the kernel's command line. */
const LOGIN = /(?<=:\/\/[^\s/@:]{0,256}:|=iscsi:)[^\s@]{1,512}(?=@)/g;
const SETTING = /(?<![\w-])(?:([\w-]{1,64})=|--([\w-]{1,64}) (?!-))(?=("[^"\n]*"|'[^'\n]*'|[^\s"']+))/g;
/** Reasons quote the last line of a program, and nothing marks the end of the quotation. 0.3.0 wrote `end`. */
const QUOTED_OUTPUT =
  /(last output: |(?:exited with code \w+|was killed by \w+|did not (?:exit|end) within \d+ ms) \().*/g;

export class Redaction {
  readonly #known: RegExp[] = [];
  readonly #keepsOutput: boolean;

  /** @param keepsOutput whether reasons may quote what the programs of roles wrote */
  constructor(secrets: readonly string[], keepsOutput: boolean) {
    this.#keepsOutput = keepsOutput;
    // The longest first, because one may contain another.
    const forms = [...new Set(secrets.flatMap(piecesOf).flatMap(formsOf))].sort((a, b) => b.length - a.length);
    for (let at = 0; at < forms.length; at += SECRETS_PER_PATTERN) {
      const escaped = forms.slice(at, at + SECRETS_PER_PATTERN).map((one) => one.replace(/[^\w\s]/g, "\\$&"));
      this.#known.push(new RegExp(escaped.join("|"), "g"));
    }
  }

  text(text: string): string {
    const withoutKeys = hideSealed(text).replace(PRIVATE_KEY, HIDDEN).replace(TOKEN, HIDDEN);
    const withoutKnown = this.#known.reduce((rest, pattern) => rest.replace(pattern, HIDDEN), withoutKeys);
    const hidden = hideSettings(hideUrlQueries(withoutKnown).replace(LOGIN, HIDDEN));
    return this.#keepsOutput ? hidden : hidden.replace(QUOTED_OUTPUT, "$1…");
  }

  /** Each string is treated by itself, so that the result is still JSON. */
  json(value: unknown, indent = 2): string {
    const hide = (name: string, inner: unknown): unknown =>
      typeof inner !== "string" || inner === "" ? inner : isSecretName(name) ? HIDDEN : this.text(inner);
    return `${JSON.stringify(value, hide, indent)}\n`;
  }
}

/** A secret may be a whole URL, command line or PEM file, of which a program repeats only a piece. */
function piecesOf(secret: string): string[] {
  const pieces = [...secret.split("\n"), ...(secret.match(LOGIN) ?? []), ...secretSettings(secret).map(([, v]) => v)];
  return pieces
    .map((piece) => piece.trim().replace(/^(["'])(.*)\1$/, "$2"))
    .filter((piece) => piece.length >= SECRET_LENGTH_MIN && !piece.startsWith("-----"));
}

function formsOf(secret: string): string[] {
  const bytes = Buffer.from(secret);
  const base64 = bytes.toString("base64").replace(/=+$/, "");
  const hex = bytes.toString("hex");
  const quoted = JSON.stringify(secret).slice(1, -1);
  const upper = /^[0-9a-f]+$/.test(secret) ? secret.toUpperCase() : secret;
  return [secret, upper, quoted, encodeURIComponent(secret.toWellFormed()), base64, hex, hex.toUpperCase()];
}

/** The values of NAME=VALUE and --NAME VALUE with the name of a secret, and where each begins. */
function secretSettings(text: string): (readonly [at: number, value: string])[] {
  return [...text.matchAll(SETTING)]
    .filter(([, name, option]) => isSecretName(name ?? option!))
    .map((found) => [found.index + found[0].length, found[3]!]);
}

function hideSettings(text: string): string {
  let result = "";
  let copied = 0;
  for (const [at, value] of secretSettings(text)) {
    if (at >= copied) result += text.slice(copied, at) + HIDDEN;
    copied = Math.max(copied, at + value.length);
  }
  return result + text.slice(copied);
}
