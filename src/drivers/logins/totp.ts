import { createHash } from "node:crypto";
import { Secret, TOTP } from "otpauth";
import { encode } from "uqr";
import { RECOVERY_CODES } from "../../model/logins/second-factors.ts";
import type { SecondFactorOffer } from "../../model/logins/second-factors.ts";

/** Codes with the parameters that every authenticator app supports: SHA-1, six digits and 30 seconds (RFC 6238). */

const SECRET_BYTES = 20;
/** A recovery code has 80 random bits, so it needs neither a slow hash nor a limit on guesses. */
const RECOVERY_BYTES = 10;
/** The code before and the one after the present one count too, for slow typing and an inexact clock. */
const WINDOW_STEPS = 1;

/** @param cluster and `user` label the entry in the app */
export function offerSecret(cluster: string, user: string): SecondFactorOffer {
  const secret = new Secret({ size: SECRET_BYTES });
  const uri = new TOTP({ issuer: `Muster ${cluster}`, label: user, secret }).toString();
  return { secret: secret.base32, qrCode: encode(uri, { ecc: "M", border: 4 }).data };
}

/** A code as it is compared. Apps and printed lists show it in groups. */
export function normalCode(typed: string): string {
  return typed.replaceAll(/[\s-]/g, "").toUpperCase();
}

export function isAppCode(code: string): boolean {
  return /^\d{6}$/.test(code);
}

/** @param secret in Base32 @returns the number of the 30-second period of the code; null = the code is wrong */
export function stepOfCode(secret: string, code: string, nowWallMs: number): number | null {
  if (!isAppCode(code) || secret === "") return null;
  const totp = new TOTP({ secret: Secret.fromBase32(secret) });
  const delta = totp.validate({ token: code, timestamp: nowWallMs, window: WINDOW_STEPS });
  return delta === null ? null : totp.counter({ timestamp: nowWallMs }) + delta;
}

/** Such as "k3fd-7qzm-2hxa-p6ne". */
export function newRecoveryCodes(): string[] {
  const one = (): string => new Secret({ size: RECOVERY_BYTES }).base32.toLowerCase().match(/.{4}/g)!.join("-");
  return Array.from({ length: RECOVERY_CODES }, one);
}

export function hashOfRecoveryCode(typed: string): string {
  return createHash("sha256").update(normalCode(typed)).digest("hex");
}
