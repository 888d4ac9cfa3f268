/**
 * A role that takes over from a service outside the cluster (docs/proofs/take-over.md). Until its first start it is
 * *prepared*: its addresses, ports and units may still be in use, and the cluster leaves them alone.
 */

/** The functional level that has prepared roles. */
export const TAKE_OVER_LEVEL = 8;

/** The default of keepalived. A backup takes over within one such interval after its master has resigned. */
export const VRRP_INTERVAL_MS = 1_000;
/** For a backup to put the address on its adapter, and to answer. */
export const VRRP_MARGIN_MS = 100;
/** A backup waits for three advertisements of a master that has crashed, and then for up to one more interval. */
export const VRRP_TAKEOVER_MS = 4 * VRRP_INTERVAL_MS + VRRP_MARGIN_MS;

export interface WatchedAddress {
  readonly address: string;
  /** Absent = the adapter in its subnet. */
  readonly adapter?: string;
}

export interface AddressHolder {
  readonly address: string;
  /** A noun phrase, such as "the node n1 itself, on its adapter eth0". */
  readonly holder: string;
  /** The node that answers has it. */
  readonly isOwn: boolean;
}

/** The jobs about addresses that one node does for another (src/service/peers/jobs.ts). */
export interface AddressOrders {
  /** Those that are in use outside the cluster now. */
  holders(addresses: readonly WatchedAddress[]): readonly AddressHolder[];
  /** Returns when all are free, and no VRRP backup is about to take one. */
  awaitRelease(addresses: readonly WatchedAddress[]): null;
}

/** As a clause. */
export function inUseText({ address, holder }: AddressHolder): string {
  return `${address} is in use by ${holder}`;
}
