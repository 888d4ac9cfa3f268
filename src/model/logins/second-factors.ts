/** Second factors: codes from an authenticator app (TOTP, RFC 6238), with recovery codes for a lost device. */

export const RECOVERY_CODES = 10;
/** "alice@corp", as `qualifiedName` gives it. */
export const ACCOUNT_LENGTH_MAX = 200;
/** 160 bits in Base32, the length that RFC 4226 recommends. */
export const TOTP_SECRET_PATTERN = "^[A-Z2-7]{32}$";

/** A second factor as a backup has it. */
export interface SecondFactorDocument {
  /** The secret that the app shares with the cluster, encrypted. */
  readonly secret: string;
  /** The SHA-256 of each unused recovery code. */
  readonly recoveryHashes: readonly string[];
  /** The lasting id of a directory's user. With it, the factor still applies after the user was renamed there. */
  readonly entryId?: string;
}

export interface SecondFactorRecord extends SecondFactorDocument {
  /** The id of a local user, or the name of a directory's user, such as "alice@corp". */
  readonly owner: string;
  /** Sessions are valid only for the revision that their login has proved. */
  readonly revision: string;
  readonly sinceWallMs: number;
  /** The 30-second period of the last accepted code. Codes up to that one are refused, so each works once. */
  readonly lastStep: number;
}

/** A user who needs a code to log in with a password. */
export interface SecondFactorView {
  /** A local user, or a directory's user such as "alice@corp". */
  readonly name: string;
  /** When it was set up or restored, as wall time in ms. */
  readonly sinceWallMs: number;
  readonly recoveryCodesLeft: number;
}

/** The request with which a user sets up a second factor. */
export interface NewSecondFactor {
  /** From an offer, and the code that the app shows for it. */
  readonly secret: string;
  readonly newCode: string;
  readonly password: string;
  /** A code of the second factor that is replaced. */
  readonly code?: string | undefined;
}

/** A new secret for an app. Nothing is stored until the user has confirmed it with a code. */
export interface SecondFactorOffer {
  readonly secret: string;
  /** The rows of a QR code that has the secret; true = a dark module. */
  readonly qrCode: readonly (readonly boolean[])[];
}
