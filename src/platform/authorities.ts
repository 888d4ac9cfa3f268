import { X509Certificate } from "node:crypto";
import { getCACertificates } from "node:tls";
import { invalid } from "../model/errors.ts";

let known: string[] | null = null;

/** The authorities that this machine trusts in addition to Node's: a private server may have a private authority. */
export function authorities(): string[] {
  // Not "default": a service is started without Node's own (lean-process.ts).
  known ??= [...new Set((["bundled", "extra", "system"] as const).flatMap((kind) => getCACertificates(kind)))];
  return known;
}

/** Whom to trust for one server. @param own in PEM; it replaces all others. "" = it has none */
export function authoritiesFor(own = ""): string[] {
  return own === "" ? authorities() : [own];
}

/** @param text certificates in PEM, or "" @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkAuthority(text: string, field: string): void {
  if (text.includes("PRIVATE KEY")) throw invalid(field, "it has a private key. Give only the certificate");
  try {
    if (text !== "") void new X509Certificate(text);
  } catch {
    throw invalid(field, "a certificate in PEM is required, which begins with -----BEGIN CERTIFICATE-----");
  }
}
