import { closeSync, openSync, readFileSync, readSync } from "node:fs";

/** Chance from the kernel, for threads that need nothing else of `node:crypto`: it takes 0.6 MB of each. */

/** Of version 4. */
export function randomUuid(): string {
  return readFileSync("/proc/sys/kernel/random/uuid", "latin1").trim();
}

/** So many random bytes, in hexadecimal. */
export function randomHex(bytes: number): string {
  const random = Buffer.alloc(bytes);
  const descriptor = openSync("/dev/urandom", "r");
  try {
    if (readSync(descriptor, random) < bytes) throw new Error(`the kernel gave fewer than ${bytes} random bytes`);
    return random.toString("hex");
  } finally {
    closeSync(descriptor);
  }
}
