import { getCACertificates } from "node:tls";

let known: string[] | null = null;

/** Whom this machine trusts, beside whom Node does: a server of one's own may have an authority of one's own. */
export function authorities(): string[] {
  // Not "default": a service is started without Node's own (lean-process.ts).
  known ??= [...new Set((["bundled", "extra", "system"] as const).flatMap((kind) => getCACertificates(kind)))];
  return known;
}
