import { createHash, randomBytes } from "node:crypto";

/** A user's token is a random string. The cluster stores only its hash, from which it cannot be recovered. */

const PREFIX = "muster-user-";
const SECRET_BYTES = 32;

export function newUserToken(): string {
  return `${PREFIX}${randomBytes(SECRET_BYTES).toString("base64url")}`;
}

/** With so much chance in it a fast hash is enough. */
export function hashOfToken(token: string): string {
  return createHash("sha256").update(token).digest("hex");
}
