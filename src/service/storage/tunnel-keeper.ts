import {
  allNetworks,
  choosePorts,
  isCut,
  networkAt,
  networksAt,
  protectionOn,
  tunnelEndsOf,
  unconfirmedNodes,
} from "../../core/index.ts";
import type { ClusterState, TunnelPair } from "../../core/index.ts";
import { areInForce } from "../../drivers/storage/routes.ts";
import { isSetUp, removeTunnels, setUpTunnel } from "../../drivers/storage/tunnels.ts";
import type { Tunnel } from "../../drivers/storage/tunnels.ts";
import { finding } from "../../model/findings.ts";
import type { NodeFinding } from "../../model/findings.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { TUNNEL_HEADER_BYTES, TUNNEL_PORTS, TUNNEL_PREFIX } from "../../model/networks/tunnels.ts";
import { mtuOf } from "../../platform/network/outward-adapters.ts";
import type { TunnelKeys } from "../../platform/security/tunnel-keys.ts";
import { probeTcp } from "../../platform/tcp-probe.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";
import { probeRouteOf } from "./flows.ts";

export interface TunnelKeeperOptions {
  readonly self: { readonly id: NodeId; readonly name: string };
  /** As the present state requires. */
  readonly pairs: () => readonly TunnelPair[];
  readonly keys: TunnelKeys;
  /** A TCP port that is open between the nodes. */
  readonly probedPort: number;
}

const PROBE_LIMIT_MS = 1_500;
/** For a tunnel that has worked. Others are tried in every pass. */
const PROBE_AGAIN_MS = 20_000;
/** A peer needs a moment to set its end up, and a lost handshake is repeated after 5 s. */
const PATIENCE_MS = 12_000;
const SET_UP_AGAIN_MS = 5_000;

/** What the last probes of a tunnel have shown. */
type Trial = { readonly workedAtMs: number } | { readonly failsSinceMs: number };

/** A tunnel whose other node is up, and that is not known to be cut. */
interface Testable {
  readonly key: string;
  readonly pair: TunnelPair;
  readonly peerName: string;
  readonly networks: readonly { readonly id: string; readonly name: string }[];
  /** null = one of the nodes has not published its end. */
  readonly route: ReturnType<typeof probeRouteOf>;
  readonly listens: boolean;
}

/**
 * Keeps this node's tunnel devices as the log requires, and tries them. Safety does not depend on it: without a
 * tunnel, the port filter drops the traffic.
 */
export class TunnelKeeper implements Controller {
  readonly name = "tunnels";
  readonly runsOn = "member";
  readonly everyMs = 1_000;
  readonly #options: TunnelKeeperOptions;
  #trials = new Map<string, Trial>();
  #failure: { readonly problem: string; readonly atMs: number } | null = null;
  /** The ports whose devices were kept by the last removal; null = an earlier run may have left others. */
  #kept: string | null = null;

  constructor(options: TunnelKeeperOptions) {
    this.#options = options;
  }

  /** A new disk waits for the ends that its nodes publish. */
  wakesOn(state: ClusterState): number {
    return state.nodeIds().reduce((sum, id) => sum + tunnelEndsOf(state, id).length, 0);
  }

  async reconcile(pass: Pass): Promise<PassResult> {
    const { state, nowMs } = pass;
    const { self, keys } = this.#options;
    const pairs = this.#options.pairs();
    const ports = choosePorts(state, self.id, pairs);
    const ends = [...ports].map(([address, port]) => ({ address, port, publicKey: keys.pairOf(port).publicKey }));
    const confirmed = this.#confirmed(state, pairs);
    if (confirmed.length > 0 || JSON.stringify(ends) !== JSON.stringify(tunnelEndsOf(state, self.id)))
      void pass.send({ verb: "network.tunnels", node: self.name, ends, confirmed });
    const tunnels = [...ports].map(([address, port]) => this.#tunnelAt(state, pairs, address, port));
    const testable = pairs.flatMap((pair) => testableOf(pass, pair));
    await this.#setUp(tunnels, nowMs);
    if (this.#failure === null) pass.start("probes", () => this.#try(testable, nowMs));
    const findings = this.#failure === null ? this.#silent(testable, nowMs) : this.#failed(pairs);
    return { findings };
  }

  #tunnelAt(state: ClusterState, pairs: readonly TunnelPair[], address: string, port: number): Tunnel {
    const { self, keys } = this.#options;
    const peers = pairs.flatMap(({ own, peer, sources }) => {
      const end = tunnelEndsOf(state, peer.id).find((one) => one.address === peer.address);
      return own.address === address && end !== undefined ? [{ ...end, sources }] : [];
    });
    const [adapter = ""] = networkAt(state, { id: self.id, address })?.adapters ?? [];
    const { privateKey } = keys.pairOf(port);
    const mtu = mtuOf(adapter) - TUNNEL_HEADER_BYTES;
    return { address, port, privateKey, presharedKey: keys.presharedKey, mtu, peers };
  }

  async #setUp(tunnels: readonly Tunnel[], nowMs: number): Promise<void> {
    if (this.#failure !== null && tunnels.length > 0 && nowMs < this.#failure.atMs + SET_UP_AGAIN_MS) return;
    const ports = tunnels.map(({ port }) => port);
    try {
      if (String(ports) !== this.#kept) await removeTunnels(ports);
      this.#kept = String(ports);
      await Promise.all(tunnels.filter((tunnel) => !isSetUp(tunnel)).map(setUpTunnel));
      this.#failure = null;
    } catch (error) {
      this.#failure = { problem: (error as Error).message, atMs: nowMs };
    }
  }

  /** A handshake would prove too little: a firewall that trusts adapters drops what arrives through a new one. */
  async #try(testable: readonly Testable[], nowMs: number): Promise<void> {
    const tryOne = async ({ key, route, listens }: Testable): Promise<[string, Trial]> => {
      const before = this.#trials.get(key);
      if (before !== undefined && "workedAtMs" in before && nowMs < before.workedAtMs + PROBE_AGAIN_MS)
        return [key, before];
      const failed = before !== undefined && "failsSinceMs" in before ? before : { failsSinceMs: nowMs };
      if (route === null || !areInForce([route])) return [key, failed];
      const ends = { host: route.peer, port: this.#options.probedPort, localAddress: route.local };
      const problem = await probeTcp({ ...ends, localPort: route.port, limitMs: PROBE_LIMIT_MS });
      return [key, problem === null || (problem === "ECONNREFUSED" && !listens) ? { workedAtMs: nowMs } : failed];
    };
    this.#trials = new Map(await Promise.all(testable.map(tryOne)));
  }

  /** The switching networks on which all tunnels of this node work, unless the log has that already. */
  #confirmed(state: ClusterState, pairs: readonly TunnelPair[]): string[] {
    const switching = allNetworks(state).filter((network) => {
      const waiting = unconfirmedNodes(state, network);
      // No node is left if the last node that had not confirmed was removed.
      const isDue = waiting.length === 0 || waiting.includes(this.#options.self.id);
      return protectionOn(state, network) === "switching" && isDue;
    });
    if (switching.length === 0) return [];
    const untried = pairs.filter((pair) => !("workedAtMs" in (this.#trials.get(keyOf(pair)) ?? {})));
    const blocked = networksAt(
      state,
      untried.flatMap(({ own, peer }) => [own, peer]),
    );
    return switching.flatMap(({ id }) => (blocked.some((one) => one.id === id) ? [] : id));
  }

  /** The offered command is never the one that gives the protection up, because people paste it without reading. */
  #failed(pairs: readonly TunnelPair[]): NodeFinding[] {
    const text =
      `${this.#options.self.name} cannot encrypt its storage traffic: ${this.#failure!.problem}. ${effectOf(pairs)} ` +
      "A network that only the nodes are on needs no encryption, once it has the property Private=yes.";
    return finding(codeOf(pairs), text, "modprobe wireguard && wg show");
  }

  #silent(testable: readonly Testable[], nowMs: number): NodeFinding[] {
    const silent = testable.filter(({ key }) => {
      const trial = this.#trials.get(key);
      return trial !== undefined && "failsSinceMs" in trial && nowMs >= trial.failsSinceMs + PATIENCE_MS;
    });
    if (silent.length === 0) return [];
    const pairs = silent.map(({ pair }) => pair);
    const where = new Set(silent.map(({ peerName, networks }) => `${peerName} on '${networks[0]?.name ?? ""}'`));
    const text =
      `The tunnel from ${this.#options.self.name} to ${[...where].join(", ")} does not work. ${effectOf(pairs)} ` +
      `The firewalls of both nodes must allow UDP ports ${TUNNEL_PORTS.first} to ${TUNNEL_PORTS.last} between ` +
      `them, and all that arrives on the adapters ${TUNNEL_PREFIX}*.`;
    return finding(codeOf(pairs), text, "wg show");
  }
}

function keyOf({ own, peer }: TunnelPair): string {
  return `${own.address} ${peer.address}`;
}

function testableOf({ state, members }: Pass, pair: TunnelPair): Testable[] {
  const { own, peer } = pair;
  if (!members.some(({ node }) => node === peer.id) || isCut(state, [own, peer])) return [];
  const { name, addresses = [] } = state.tables.nodes.get(String(peer.id))!;
  const networks = networksAt(state, [own]);
  const route = probeRouteOf(state, pair);
  return [{ key: keyOf(pair), pair, peerName: name, networks, route, listens: addresses.includes(peer.address) }];
}

function carriesTraffic({ protection, isFirst }: TunnelPair): boolean {
  return protection === "tunnel" && isFirst;
}

function codeOf(pairs: readonly TunnelPair[]): "tunnels" | "unusedTunnels" {
  return pairs.some(carriesTraffic) ? "tunnels" : "unusedTunnels";
}

function effectOf(pairs: readonly TunnelPair[]): string {
  if (pairs.some(carriesTraffic)) return "Replication, volumes and CTDB wait for it.";
  return pairs.some(({ protection }) => protection === "switching")
    ? "Storage traffic stays unencrypted until it does."
    : "Storage traffic cannot fall back to that network.";
}
