import type { NodeId } from "../../src/model/identifiers.ts";
import { BrokenInvariant } from "./checker.ts";
import type { Started } from "./disk-start.ts";
import type { World } from "./world.ts";

/** What the kernels do for one shared volume: servers that admit clients, and clients that keep unsent writes. */

/** Longer than any takeover wait. */
const WRITE_BACK_MAX_MS = 10_000;

/** One run of the program of a role. */
export interface Writer {
  readonly role: string;
  readonly node: NodeId;
  /** Counts the starts of all programs. */
  readonly number: number;
}

export interface Server {
  readonly node: NodeId;
  readonly started: Started;
  admitted: readonly string[];
  isInGrace: boolean;
}

/** One mount. It outlives the service that has made it. */
export interface Client {
  readonly id: string;
  readonly node: NodeId;
  isMounted: boolean;
  /** It can never reach a server again. */
  isCut: boolean;
  /** Its service has withdrawn it, or is gone. */
  isAbandoned: boolean;
  mayHoldLocks: boolean;
  readonly unsent: Set<Writer>;
  sendAtMs: number;
  /** The server that it has found last, and when it has reclaimed its locks there. */
  session: { readonly server: Server; readonly reclaimedAtMs: number } | null;
}

export class Nfs {
  readonly name: string;
  /** The node that has fenced the disk last. The server of another one answers nothing. */
  holder: NodeId | null = null;
  readonly servers = new Map<NodeId, Server>();
  readonly clients = new Map<NodeId, Client>();
  /** Where each node sends its requests. */
  readonly routes = new Map<NodeId, NodeId | null>();
  /** The number of the last start of each role, by node. */
  readonly #starts = new Map<string, Map<NodeId, number>>();
  readonly #world: World;
  readonly #isConnected: (from: NodeId, to: NodeId) => boolean;

  constructor(world: World, name: string, isConnected: (from: NodeId, to: NodeId) => boolean) {
    this.#world = world;
    this.name = name;
    this.#isConnected = isConnected;
  }

  createClient(id: string, node: NodeId): Client {
    if (this.clients.has(node)) throw new BrokenInvariant(`n${node} makes a client before it has discarded the last`);
    const flags = { isMounted: false, isCut: false, isAbandoned: false, mayHoldLocks: false };
    const client: Client = { id, node, ...flags, unsent: new Set(), sendAtMs: 0, session: null };
    this.clients.set(node, client);
    return client;
  }

  /** The client of the node loses its connection for good, and its unsent writes. */
  discard(node: NodeId): void {
    const client = this.clients.get(node);
    if (client === undefined) return;
    if (client.unsent.size > 0) this.#world.coverage.count("volume: unsent writes discarded");
    [client.isCut, client.isAbandoned] = [true, true];
    client.unsent.clear();
    this.clients.delete(node);
  }

  /** An ordinary request, which a client sends only when it has reclaimed. @returns whether it is answered */
  ask(client: Client): boolean {
    const { coverage, isCalm, random, scheduler } = this.#world;
    const server = this.servers.get(this.routes.get(client.node) ?? 0);
    if (client.isCut || server?.node !== this.holder || !this.#isConnected(client.node, server.node)) return false;
    if (!server.admitted.includes(client.id)) {
      if (client.isAbandoned && client.unsent.size > 0) coverage.count("volume: late writes barred");
      return false;
    }
    if (client.session?.server !== server) {
      const delayMs = client.isMounted ? random.integer(0, isCalm || random.chance(0.7) ? 50 : 2_000) : 0;
      client.session = { server, reclaimedAtMs: scheduler.nowMs + delayMs };
    }
    return scheduler.nowMs >= client.session.reclaimedAtMs;
  }

  onStart(writer: Writer, client: Client): void {
    client.mayHoldLocks = true;
    const starts = this.#starts.get(writer.role) ?? new Map<NodeId, number>();
    this.#starts.set(writer.role, starts.set(writer.node, writer.number));
    const others = [...this.clients.values()].filter(({ node }) => node !== writer.node);
    if (others.some(({ unsent }) => [...unsent].some(({ role }) => role === writer.role)))
      this.#world.coverage.count("volume: a role starts while its former owner has unsent writes");
  }

  write(writer: Writer, client: Client): void {
    const { random, scheduler } = this.#world;
    if (client.isCut) return;
    if (client.unsent.size === 0) client.sendAtMs = scheduler.nowMs + random.integer(0, WRITE_BACK_MAX_MS);
    client.unsent.add(writer);
  }

  /** Sends the writes that are due. A write that is not answered is repeated without a limit. */
  writeBack(): void {
    for (const client of this.clients.values()) if (this.#world.scheduler.nowMs >= client.sendAtMs) this.flush(client);
  }

  /** @returns whether nothing is left to send */
  flush(client: Client): boolean {
    if (client.unsent.size === 0) return true;
    if (!this.ask(client)) return false;
    for (const { role, node, number } of client.unsent)
      for (const [other, started] of this.#starts.get(role)!)
        if (other !== node && started > number)
          throw new BrokenInvariant(
            `a write of '${role}' on n${node} reaches ${this.name} after its start on n${other}`,
          );
    this.#world.coverage.count(client.isAbandoned ? "volume: late writes arrive in time" : "volume: writes arrive");
    client.unsent.clear();
    return true;
  }

  /** @param living the nodes that must keep their locks */
  admit(server: Server, clients: readonly string[], living: readonly NodeId[]): void {
    for (const { id, node } of this.#lockHolders(server, living))
      if (server.admitted.includes(id) && !clients.includes(id))
        throw new BrokenInvariant(`n${server.node} bars the living client of n${node} from ${this.name}`);
    server.admitted = clients;
  }

  endGrace(server: Server, living: readonly NodeId[]): void {
    for (const { node, session } of this.#lockHolders(server, living)) {
      if (session?.server !== server || this.#world.scheduler.nowMs < session.reclaimedAtMs)
        throw new BrokenInvariant(
          `n${server.node} ends the grace period of ${this.name} before n${node} has reclaimed`,
        );
      this.#world.coverage.count("volume: reclaimed in the grace period");
    }
    server.isInGrace = false;
  }

  #lockHolders(server: Server, living: readonly NodeId[]): Client[] {
    if (server.node !== this.holder || this.servers.get(server.node) !== server) return [];
    return [...this.clients.values()].filter(
      ({ node, mayHoldLocks, isAbandoned }) => mayHoldLocks && !isAbandoned && living.includes(node),
    );
  }
}
