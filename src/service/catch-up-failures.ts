import { connect } from "node:net";
import type { NodeId } from "../model/identifiers.ts";

/**
 * A member that cannot fetch what it lacks would have the others form a new view every few seconds, and would be
 * counted on without ever taking part. So it leaves, reports why, and stays out until the cause may be gone.
 */

/** Longer than it takes to form a view without a source that has died. */
const GIVE_UP_MS = 8_000;
const FAILURES_MIN = 3;
const CONNECT_MS = 1_500;

/** Counts the failed fetches of an incarnation since its last success. */
export class CatchUpFailures {
  #first: { readonly node: NodeId; readonly atMs: number } | null = null;
  #count = 0;
  /** The peer because of which this node has left; null = it has not. */
  gaveUpOn: NodeId | null = null;

  /** A fetch has succeeded, or this node is in a view. */
  reset(): void {
    this.#first = null;
  }

  /** @returns whether this node should leave */
  failed(node: NodeId, nowMs: number): boolean {
    if (this.#first?.node !== node) {
      this.#first = { node, atMs: nowMs };
      this.#count = 0;
    }
    if (++this.#count < FAILURES_MIN || nowMs - this.#first.atMs < GIVE_UP_MS) return false;
    this.gaveUpOn = node;
    return true;
  }
}

/** Whether one of the addresses accepts a TCP connection. */
export async function isPortOpen(addresses: readonly string[], port: number): Promise<boolean> {
  const attempts = addresses.map(
    (host) =>
      new Promise<boolean>((resolve) => {
        const socket = connect({ host, port, signal: AbortSignal.timeout(CONNECT_MS) });
        socket.on("error", () => resolve(false));
        socket.once("connect", () => {
          socket.destroy();
          resolve(true);
        });
      }),
  );
  return (await Promise.all(attempts)).includes(true);
}
