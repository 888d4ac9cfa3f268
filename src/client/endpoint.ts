/** Where a node answers: its Unix socket, or a URL with a token. */
export type Endpoint =
  | { readonly socket: string; readonly token?: string | undefined }
  | { readonly url: string; readonly token: string | null; readonly trust?: Trust };

/**
 * Whom a client with TLS believes: who is signed by this authority (PEM), or by the one with this fingerprint. Absent =
 * those the system trusts.
 */
export type Trust = { readonly authority: string } | { readonly fingerprint: string };
