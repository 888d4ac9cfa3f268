import { randomBytes, scrypt, timingSafeEqual } from "node:crypto";
import { MusterError } from "../../model/errors.ts";

/** The passwords of local users. A hash names its parameters by its prefix. */

const PREFIX = "scrypt-15-8-3";
/** One of the settings that OWASP recommends: 32 MiB, and about a quarter of a second. */
const PARAMETERS = { N: 2 ** 15, r: 8, p: 3, maxmem: 64 * 1024 ** 2 };
const BYTES = 32;
const HASH = new RegExp(`^${PREFIX}:([\\da-f]{64}):([\\da-f]{64})$`);
const WAITING_MAX = 64;

let last: Promise<unknown> = Promise.resolve();
let waiting = 0;

/** @throws MusterError MUSTER_BUSY */
export async function hashPassword(password: string): Promise<string> {
  const salt = randomBytes(BYTES);
  return `${PREFIX}:${salt.toString("hex")}:${(await derive(password, salt)).toString("hex")}`;
}

/** Takes as long without a hash, so that the time does not show who has one. @throws MusterError MUSTER_BUSY */
export async function isPassword(password: string, hash: string): Promise<boolean> {
  const [, salt = "", expected] = HASH.exec(hash) ?? [];
  const derived = await derive(password, Buffer.from(salt, "hex"));
  return expected !== undefined && timingSafeEqual(derived, Buffer.from(expected, "hex"));
}

/** One at a time: that bounds the memory, and leaves Node's other threads to the files of the service. */
function derive(password: string, salt: Buffer): Promise<Buffer> {
  if (waiting >= WAITING_MAX)
    throw new MusterError("MUSTER_BUSY", { what: "The queue of passwords to check", limit: WAITING_MAX });
  waiting++;
  const run = (): Promise<Buffer> =>
    new Promise((resolve, reject) =>
      scrypt(password.normalize("NFKC"), salt, BYTES, PARAMETERS, (error, key) =>
        error === null ? resolve(key) : reject(error),
      ),
    );
  const result = last.then(run, run).finally(() => waiting--);
  last = result;
  return result;
}
