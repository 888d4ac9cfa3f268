import { monotonicMs } from "../../platform/clock.ts";
import { RECORD_BYTES, KnownConnections } from "../../platform/network/connections/records.ts";
import { ConnectionsThread } from "../../platform/network/connections/thread.ts";
import type { ClusterParameters, HostId } from "../core/parameters.ts";
import { virtualAddresses } from "../core/parameters.ts";
import type { BalancerSnapshot } from "./messages.ts";
import type { Peers } from "./peers.ts";

/** The number of peers that a host reports to. They rarely fail together. */
const CONFIDANTS = 2;
/** A host that is silent as a host, but answers its API, may still serve: it is asked again so often. */
const ASK_AGAIN_MS = 1_000;
const PATH = "/v1/nlb/connections/waiting";

type Seen = Pick<BalancerSnapshot, "self" | "map" | "peers" | "lease">;

interface Lost {
  readonly sinceMs: number;
  timer: NodeJS.Timeout | null;
}

export interface WaitingClientsOptions {
  readonly peers: Pick<Peers, "ask">;
  readonly log: (line: string) => void;
}

/**
 * Frees clients that have sent a request and wait for a host that is gone. Each host reports to the next two of its map
 * which of its connections are idle. They reset those connections when the host has left the map, its lease has
 * certainly run out, and its API does not answer either. The client then retries, and another host answers.
 */
export class WaitingClients {
  readonly #options: WaitingClientsOptions;
  readonly #thread: ConnectionsThread;
  readonly #known = new Map<HostId, KnownConnections>();
  /** By host: where its API was. */
  readonly #addresses = new Map<HostId, string>();
  readonly #lost = new Map<HostId, Lost>();
  #seen: Seen | null = null;

  constructor(options: WaitingClientsOptions) {
    this.#options = options;
    this.#thread = new ConnectionsThread({
      reports: "still",
      send: (datagram) => this.#send(datagram),
      onFreed: (host, connections) =>
        options.log(`clients of host ${host} were notified that it is gone (connections: ${connections})`),
      log: options.log,
    });
  }

  use(cluster: ClusterParameters): void {
    this.#thread.send({ kind: "own", addresses: virtualAddresses(cluster) });
  }

  async stop(): Promise<void> {
    for (const { timer } of this.#lost.values()) if (timer !== null) clearTimeout(timer);
    this.#lost.clear();
    await this.#thread.close();
  }

  /** Another host's idle connections. */
  heard(host: HostId, datagram: Uint8Array): void {
    const known = this.#known.get(host) ?? new KnownConnections();
    this.#known.set(host, known);
    known.learn(datagram, monotonicMs());
  }

  /** The map may be another one. */
  check(seen: Seen): void {
    this.#seen = seen;
    for (const { host, address } of seen.peers) if (address !== null) this.#addresses.set(host, address);
    for (const host of this.#known.keys()) {
      const isThere = seen.map?.members.some((member) => member.host === host) === true;
      const lost = this.#lost.get(host);
      if (isThere && lost !== undefined) {
        if (lost.timer !== null) clearTimeout(lost.timer);
        this.#lost.delete(host);
      } else if (!isThere && lost === undefined && seen.map !== null) this.#lose(host, seen.lease.holdMs);
    }
  }

  #lose(host: HostId, holdMs: number): void {
    const lost: Lost = { sinceMs: monotonicMs(), timer: null };
    this.#lost.set(host, lost);
    const check = (afterMs: number): void => {
      // While its lease may still be open there is time to ask it.
      const answered = this.#answers(host, afterMs);
      lost.timer = setTimeout(() => {
        void answered.then((isAnswered) => {
          if (this.#lost.get(host) !== lost) return;
          if (isAnswered || this.#seen?.lease.isOpen !== true) check(ASK_AGAIN_MS);
          else this.#free(host);
        });
      }, afterMs);
    };
    check(holdMs);
  }

  #free(host: HostId): void {
    const records = this.#known.get(host)?.take(null) ?? Buffer.alloc(0);
    this.#known.delete(host);
    this.#lost.delete(host);
    if (records.length >= RECORD_BYTES) this.#thread.send({ kind: "reset", host: String(host), records });
  }

  async #answers(host: HostId, limitMs: number): Promise<boolean> {
    const address = this.#addresses.get(host);
    if (address === undefined) return false;
    const silence = new Promise<false>((resolve) => setTimeout(() => resolve(false), limitMs));
    const answer = this.#options.peers.ask(address, "GET", "/v1/nlb/configuration").then(
      () => true,
      () => false,
    );
    return Promise.race([answer, silence]);
  }

  #send(datagram: Uint8Array): void {
    const { self, map } = this.#seen ?? { self: null, map: null };
    if (self === null || map === null) return;
    const others = map.members
      .map(({ host }) => host)
      .filter((host) => host !== self.host)
      .sort((a, b) => a - b);
    const next = [...others.filter((host) => host > self.host), ...others.filter((host) => host < self.host)];
    const body = { host: self.host, connections: Buffer.from(datagram).toString("base64") };
    for (const host of next.slice(0, CONFIDANTS)) {
      const address = this.#addresses.get(host);
      // A lost report is sent again.
      if (address !== undefined) this.#options.peers.ask(address, "POST", PATH, body).catch(() => undefined);
    }
  }
}
