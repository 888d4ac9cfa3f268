import { invalid } from "../../model/errors.ts";

/** What an administrator carries to the second site: where to ask, how to know the first site, and a secret. */
export interface StandbyToken {
  readonly id: string;
  readonly secret: string;
  /** The fingerprint of the first site's authority. */
  readonly authority: string;
  readonly apiPort: number;
  /** For each node, one for each link. */
  readonly addresses: readonly (readonly string[])[];
}

const PREFIX = "muster-standby-1.";

export function formatStandbyToken({ id, secret, authority, apiPort, addresses }: StandbyToken): string {
  return PREFIX + Buffer.from(JSON.stringify([id, secret, authority, apiPort, addresses])).toString("base64url");
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT naming the token */
export function parseStandbyToken(given: string): StandbyToken {
  const text = given.trim();
  const isList = (value: unknown, check: (one: unknown) => boolean): boolean =>
    Array.isArray(value) && value.length > 0 && value.every(check);
  const isAddress = (one: unknown): boolean => typeof one === "string" && /^[\da-f.:]+$/i.test(one);
  try {
    const parts: unknown = JSON.parse(Buffer.from(text.slice(PREFIX.length), "base64url").toString());
    const [id, secret, authority, apiPort, addresses] = parts as unknown[];
    const hasTexts = text.startsWith(PREFIX) && [id, secret, authority].every((one) => typeof one === "string");
    if (hasTexts && Number.isInteger(apiPort) && isList(addresses, (ofNode) => isList(ofNode, isAddress)))
      return { id, secret, authority, apiPort, addresses } as StandbyToken;
  } catch {
    // The same error follows.
  }
  throw invalid("token", "it is not a complete standby token. Create one at the first site: muster standby token");
}
