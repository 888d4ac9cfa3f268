/** Between a service's thread and the one that looks after connections. */

/** Given to the thread when it starts. */
export interface ConnectionsOptions {
  /**
   * Which connections are reported: all that are new or have advanced; or only those that are idle, with numbers that
   * are right when they arrive.
   */
  readonly reports: "changed" | "still";
}

export type ToWorker =
  /** All clustered addresses that are served here, or are about to be. */
  | { readonly kind: "own"; readonly addresses: readonly string[] }
  /** An address comes here: its last owner had these connections. */
  | { readonly kind: "free"; readonly address: string; readonly records: Uint8Array }
  /** Another host that served addresses of this one is gone: these were its connections. */
  | { readonly kind: "reset"; readonly host: string; readonly records: Uint8Array };

export type FromWorker =
  | { readonly kind: "changes"; readonly datagrams: readonly Uint8Array[] }
  /** @param of the address or the host whose clients they were */
  | { readonly kind: "freed"; readonly of: string; readonly connections: number }
  | { readonly kind: "problem"; readonly problem: string };
