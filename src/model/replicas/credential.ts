/** The Credential of a replicated role: a key, its certificate, and during a rotation one more that members accept. */

const KEY = /-----BEGIN [A-Z ]*PRIVATE KEY-----[^-]+-----END [A-Z ]*PRIVATE KEY-----/;
const CERTIFICATES = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** The parts of a credential, as PEM. */
export interface Credential {
  /** The key and the certificate that a member presents. */
  readonly identity: string;
  /** The certificates that it accepts. */
  readonly trusted: string;
}

/** Each as PEM, in their order. */
export function certificatesIn(text: string): string[] {
  return (text.match(CERTIFICATES) ?? []).map((one) => `${one}\n`);
}

/** The parts of the property's value. */
export function readCredential(text: string): Credential {
  const certificates = certificatesIn(text);
  return { identity: `${KEY.exec(text)?.[0] ?? ""}\n${certificates[0] ?? ""}`, trusted: certificates.join("") };
}

/**
 * The values that lead to a new key: accept it, present it, and refuse the old one. Members with neighbouring values
 * accept each other, so each value is stored when all have the one before.
 */
export function rotationSteps(present: string, fresh: string): readonly string[] {
  const old = readCredential(present).identity;
  return [old + readCredential(fresh).trusted, fresh + readCredential(old).trusted, fresh];
}
