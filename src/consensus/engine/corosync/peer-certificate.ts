import { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { fingerprintOfPublicKey } from "../../../platform/key-ring.ts";

export interface KnownPeer {
  readonly name: string;
  /** Fingerprint of its key. Absent only for the founder of a cluster of an earlier release, until it has started. */
  readonly machine?: string;
}

/**
 * Why the other side of a TLS connection is not this node; null = it is. A node is known by its own key, because every
 * node that ever was a member has the key of the authority. Dates do not count, so a wrong clock keeps no node out.
 *
 * @param authority PEM, for a node whose key is not known
 */
export function peerProblem(
  socket: TLSSocket,
  { name, machine: fingerprint }: KnownPeer,
  authority: string,
): string | null {
  const shown = socket.getPeerX509Certificate();
  if (shown === undefined) return "it presents no certificate";
  if (fingerprint !== undefined)
    return fingerprintOfPublicKey(shown.publicKey) === fingerprint ? null : `it does not have the key of '${name}'`;
  if (!shown.verify(new X509Certificate(authority).publicKey))
    return "the certificate was not issued by this cluster's authority";
  const subject = /^CN=(.*)$/m.exec(shown.subject)?.[1] ?? "";
  return subject === name ? null : `its certificate is for '${subject}', not for '${name}'`;
}
