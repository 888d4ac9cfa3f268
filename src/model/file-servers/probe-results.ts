import { installAdvice } from "../metapackages.ts";
import { muster } from "../text/quote.ts";

/**
 * The results of a file server's attempts to open its own shares (docs/reference/file-servers.md, "Probes of shares").
 */

export const SHARE_STATES = ["Online", "Pending", "Failed", "Offline", "NotChecked"] as const;
export type ShareState = (typeof SHARE_STATES)[number];

/** The server, as commands name it. */
export interface ServerNames {
  readonly role: string;
  readonly resource: string;
}

interface Meaning {
  readonly state: ShareState;
  /** A clause about the share. */
  readonly text: (detail: string, names: ServerNames) => string;
}

const seeLog = ({ role }: ServerNames): string => `See: ${muster`role log ${role}`}`;
const notChecked = (why: Meaning["text"]): Meaning => ({
  state: "NotChecked",
  text: (detail, names) => `it is not checked, because ${why(detail, names)}`,
});

/** In the order in which they get space in a memo. */
const MEANINGS = {
  module: {
    state: "Failed",
    text: (name, { resource }) =>
      `clients cannot open it, because Samba has no module '${name}'. Install that, or correct 'vfs objects' with: ` +
      muster`resource set ${resource} SambaOptions=OPTIONS`,
  },
  error: {
    state: "Failed",
    text: (status, names) => `clients cannot open it, because the server answers ${status}. ${seeLog(names)}`,
  },
  waiting: { state: "Pending", text: () => "its first probe has not finished" },
  open: { state: "Online", text: () => "a client can open it" },
  login: notChecked((status) => `the login of the probe has failed (${status})`),
  denied: notChecked(() => "the share or its directory refuses the probe. Clients may still be admitted"),
  domain: notChecked(() => "no controller of the domain answers"),
  unclear: notChecked((status, names) => `the probe got no clear answer (${status}). ${seeLog(names)}`),
  program: notChecked(() => `there is no program 'smbclient'. ${installAdvice("smbclient")}`),
  unknown: notChecked(() => "the node reports no result for it"),
} as const satisfies Readonly<Record<string, Meaning>>;

export interface ProbeResult {
  readonly kind: keyof typeof MEANINGS;
  /** Without blanks: the status that the server has sent, or the name of a module. */
  readonly detail?: string;
}

const KINDS = Object.keys(MEANINGS) as ProbeResult["kind"][];
const DETAIL_MAX = 48;
const DIGIT_BITS = 5;

export const stateAfter = ({ kind }: ProbeResult): ShareState => MEANINGS[kind].state;

/** A clause about the share. */
export function describeResult({ kind, detail = "" }: ProbeResult, names: ServerNames): string {
  const meaning: Meaning = MEANINGS[kind];
  return meaning.text(detail, names);
}

/**
 * Fields for a memo, one for each distinct result: KIND=DETAIL=BITS, with one bit for each position in the list of
 * shares. Results without space are read as unknown.
 *
 * @param space in characters, with a blank before each field
 */
export function writeResults(results: ReadonlyMap<number, ProbeResult>, space: number): string[] {
  const sorted = [...results].sort(([, one], [, other]) => KINDS.indexOf(one.kind) - KINDS.indexOf(other.kind));
  const bits = new Map<string, bigint>();
  for (const [position, { kind, detail = "" }] of sorted) {
    const key = `${kind}=${detail.replaceAll(/[^\w./-]/g, "?").slice(-DETAIL_MAX)}`;
    bits.set(key, (bits.get(key) ?? 0n) | (1n << BigInt(position)));
  }
  const fields: string[] = [];
  for (const [key, positions] of bits) {
    const field = `${key}=${positions.toString(2 ** DIGIT_BITS)}`;
    if (["", ...fields, field].join(" ").length <= space) fields.push(field);
  }
  return fields;
}

/** @returns by the position of the share. Fields that are no known result are left out */
export function readResults(fields: readonly string[]): Map<number, ProbeResult> {
  const results = new Map<number, ProbeResult>();
  for (const field of fields) {
    const [name, detail = "", digits = ""] = field.split("=");
    const kind = KINDS.find((one) => one === name);
    if (kind === undefined) continue;
    for (const [at, digit] of digits.split("").reverse().entries())
      for (let bit = 0; bit < DIGIT_BITS; bit++)
        if ((Number.parseInt(digit, 2 ** DIGIT_BITS) >> bit) & 1) results.set(at * DIGIT_BITS + bit, { kind, detail });
  }
  return results;
}
