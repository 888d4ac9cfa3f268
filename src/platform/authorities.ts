import { getCACertificates } from "node:tls";

let known: string[] | null = null;

/** The authorities that this machine trusts in addition to Node's: a private server may have a private authority. */
export function authorities(): string[] {
  // Not "default": a service is started without Node's own (lean-process.ts).
  known ??= [...new Set((["bundled", "extra", "system"] as const).flatMap((kind) => getCACertificates(kind)))];
  return known;
}
