import { isDeepStrictEqual } from "node:util";
import { tunnelPairsOf } from "../../core/index.ts";
import type { ClusterState, DataPath, TunnelPair } from "../../core/index.ts";
import { finding } from "../../model/findings.ts";
import type { NodeFinding } from "../../model/findings.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { listenedPorts } from "../../platform/listening-ports.ts";
import type { FallbackRoute } from "../../platform/network/fallback-routes.ts";
import { KeptTable } from "../../platform/network/kept-table.ts";
import type { FilteredPort } from "../../platform/network/port-filter-rules.ts";
import { PORT_FILTER_CHAIN, portFilterTable, portFilterText } from "../../platform/network/port-filter-rules.ts";
import { filteredPorts, plainPeersOf, withFallbacks, withPlainPeers } from "./filtered-ports.ts";
import type { FilteredNode } from "./filtered-ports.ts";
import { fallbackRoutes, flowsOf, plainPathsOf, probeRouteOf } from "./flows.ts";
import type { Flow } from "./flows.ts";
import { RouteKeeper } from "./route-keeper.ts";

export interface PortKeeperOptions {
  readonly self: FilteredNode;
  readonly state: () => ClusterState;
  /** Outside a view, the state may be out of date. */
  readonly isActive: () => boolean;
  readonly log: (line: string) => void;
}

/** A change of routes waits for the next check. */
const CHECK_MS = 250;
/** For changes that no listener waits for. Reading the state takes a scan of all resources. */
const READ_MS = 1_000;
/** A failed attempt blocks the loop too. */
const RETRY_MS = 5_000;
/** The peer may change its route a moment later, and DRBD disconnects if its packets are dropped meanwhile. */
const LINGER_MS = 3_000;

/**
 * Keeps the port filter and the storage routes of this node as the log requires. Both outlast the service, as DRBD
 * does.
 */
export class PortKeeper {
  readonly #options: PortKeeperOptions;
  readonly #filter: KeptTable;
  /** The text of the table, and the ports that it was made for, as JSON. */
  #rules = { ports: "", text: "" };
  #read: { readonly state: ClusterState; readonly revision: number; readonly ports: FilteredPort[] } | null = null;
  readonly #routeKeeper: RouteKeeper;
  #flows: readonly Flow[] = [];
  #pairs: readonly TunnelPair[] = [];
  /** By address: until when a peer's plain packets are accepted, after its traffic has moved into a tunnel. */
  readonly #plainUntilMs = new Map<string, number>();
  #routes: readonly FallbackRoute[] = [];
  /** The routes before the last change, whose packets are still accepted. */
  #former: { readonly routes: readonly FallbackRoute[]; readonly untilMs: number } = { routes: [], untilMs: 0 };
  /** The revision that the routes were chosen for; null = the flows have been read again since. */
  #routedAt: number | null = null;
  /** By migration. */
  #taken = new Map<string, ReadonlySet<number>>();
  #checkAtMs = 0;
  #readAtMs = 0;
  #logged = "";
  #isClosed = false;

  constructor(options: PortKeeperOptions) {
    this.#options = options;
    this.#filter = new KeptTable(portFilterTable(options.self.clusterId), PORT_FILTER_CHAIN);
    this.#routeKeeper = new RouteKeeper(options.log);
  }

  /** Of the traffic that can move to another network. */
  get paths(): DataPath[] {
    return this.#flows.map(({ path }) => path).filter(({ fallbacks }) => fallbacks.length > 0);
  }

  /** The tunnels that the present state requires. */
  readonly pairs = (): readonly TunnelPair[] => {
    this.#currentPorts();
    return this.#pairs;
  };

  /** Must come before a socket listens. @throws Error, as a clause, if the rules are not in force */
  readonly protect = (): void => {
    if (this.#isClosed) throw new Error("this node has left the view");
    this.#set(() => this.#currentPorts());
  };

  /** As {@link protect}, for a migration. That has a key of its own, so a failure is only logged. @returns success */
  tryToProtect(): boolean {
    return this.#logging(this.protect);
  }

  tick(nowMs: number): void {
    if (nowMs < this.#checkAtMs || this.#isClosed) return;
    const isDone = this.#logging(() => this.#set(() => this.#duePorts(nowMs)));
    this.#checkAtMs = nowMs + (isDone ? CHECK_MS : RETRY_MS);
    if (this.#options.isActive() || this.#routes.length > 0) this.#routeKeeper.tick(this.#routes, nowMs);
  }

  findings(): NodeFinding[] {
    const problem = this.#routes.length === 0 ? null : this.#routeKeeper.problem;
    const text =
      problem &&
      `Storage traffic of ${this.#options.self.name} cannot take its tunnels, or leave a failed network: ${problem}.`;
    return finding("routes", text, "muster interface list");
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#filter.close();
    return this.#routeKeeper.close();
  }

  /** The ports to filter; null = the table stays as it is. */
  #duePorts(nowMs: number): readonly FilteredPort[] | null {
    if (!this.#options.isActive()) return this.#read?.ports ?? (this.#filter.isThere ? null : this.#currentPorts());
    if (nowMs < this.#readAtMs && this.#read !== null) return this.#read.ports;
    this.#readAtMs = nowMs + READ_MS;
    return this.#currentPorts();
  }

  #currentPorts(): readonly FilteredPort[] {
    const state = this.#options.state();
    if (this.#read?.state === state && this.#read.revision === state.revision) return this.#read.ports;
    const taken = new Map<string, ReadonlySet<number>>();
    const ports = filteredPorts(state, this.#options.self, (migration) => {
      taken.set(migration, this.#taken.get(migration) ?? listenedPorts());
      return taken.get(migration)!;
    });
    this.#read = { state, revision: state.revision, ports };
    this.#taken = taken;
    this.#flows = flowsOf(state, this.#options.self.id);
    this.#pairs = tunnelPairsOf(state, this.#options.self.id, plainPathsOf(this.#flows));
    this.#routedAt = null;
    return ports;
  }

  #chooseRoutes(): void {
    const { self, isActive, log } = this.#options;
    const state = this.#options.state();
    if (!isActive() || this.#routedAt === state.revision) return;
    const probes = this.#pairs.flatMap((pair) => probeRouteOf(state, pair) ?? []);
    const routes = [...fallbackRoutes(state, self.id, this.#flows, this.#routes), ...probes];
    if (textOf(routes) !== textOf(this.#routes)) {
      log(`fallback routes: ${textOf(routes)}`);
      this.#former = { routes: this.#routes, untilMs: monotonicMs() + LINGER_MS };
    }
    if (!isDeepStrictEqual(routes, this.#routes)) this.#routes = routes;
    this.#routedAt = state.revision;
  }

  #set(portsOf: () => readonly FilteredPort[] | null): void {
    try {
      const ports = portsOf();
      this.#chooseRoutes();
      const former = monotonicMs() < this.#former.untilMs ? this.#former.routes : [];
      if (ports !== null) this.#filterOnly(withFallbacks(this.#lingering(ports), [...this.#routes, ...former]));
    } catch (error) {
      const problem = (error as Error).message.replace(/\.$/, "");
      throw new Error(`the ports of storage and migrations cannot be filtered: ${problem}`, { cause: error });
    }
  }

  #filterOnly(ports: readonly FilteredPort[]): void {
    const json = JSON.stringify(ports);
    if (json !== this.#rules.ports)
      this.#rules = { ports: json, text: portFilterText(portFilterTable(this.#options.self.clusterId), ports) };
    this.#filter.set(this.#rules.text, ports.length > 0);
  }

  #lingering(ports: readonly FilteredPort[]): FilteredPort[] {
    const nowMs = monotonicMs();
    for (const [peer, untilMs] of this.#plainUntilMs) if (untilMs < nowMs) this.#plainUntilMs.delete(peer);
    for (const peer of plainPeersOf(ports)) this.#plainUntilMs.set(peer, nowMs + LINGER_MS);
    return withPlainPeers(ports, new Set(this.#plainUntilMs.keys()));
  }

  #logging(action: () => void): boolean {
    try {
      action();
      this.#logged = "";
      return true;
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#logged) this.#options.log(message);
      this.#logged = message;
      return false;
    }
  }
}

function textOf(routes: readonly FallbackRoute[]): string {
  const fallbacks = routes.filter(({ peer, gateway }) => peer !== gateway);
  return [...new Set(fallbacks.map(({ peer, gateway }) => `${peer} via ${gateway}`))].join(", ") || "none";
}
