/** The text of the event that a node reports for a change or a refusal. */

export interface AskedChange {
  /** The name of the user, or "root". */
  readonly who: string;
  /** The address, or the node where it was asked. */
  readonly from: string;
  /** The command line that does the same. */
  readonly what: string;
  /** Why it was refused; null = it was carried out. */
  readonly refusal: string | null;
}

const REFUSED = ". Refused: ";

export function askedText({ who, from, what, refusal }: AskedChange): string {
  return `${who} (${from}): ${what}${refusal === null ? "" : `${REFUSED}${refusal}`}`;
}
