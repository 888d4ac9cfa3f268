import type { Engine } from "../../consensus/engine/contract.ts";
import type { LeaseHost } from "../../consensus/lease/thread/host.ts";
import type { ClusterNode } from "../../consensus/node/node.ts";
import type { NodeFinding } from "../../model/findings.ts";
import type { Member, NodeId } from "../../model/identifiers.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";
import type { EngineSource } from "../engines/engines.ts";
import { ClockDifference } from "./clock-difference.ts";

export interface PeerWatchOptions {
  readonly self: NodeId;
  /** The members of the view; none while there is none. */
  readonly members: () => readonly Member[];
  readonly nameOf: (node: NodeId) => string;
  /** Whether heartbeats of the node come. */
  readonly hears: (node: NodeId) => boolean;
  /** To all other members, as updates of the database go; may be lost. */
  readonly send: (datagram: Uint8Array) => void;
  readonly ports: { readonly heartbeats: number; readonly datagrams: number };
  /** For so long a member may be paused and stay in the view; absent = not for long. */
  readonly detectionMs?: () => number;
}

/** Watches the peers of this incarnation's node. */
export function watchPeers(
  { node: self, engines }: { readonly node: { readonly id: NodeId }; readonly engines: Pick<EngineSource, "hears"> },
  incarnation: {
    readonly node: ClusterNode;
    readonly engine: Pick<Engine, "datagram">;
    readonly lease: Pick<LeaseHost, "failoverWaits"> | null;
  },
  ports: PeerWatchOptions["ports"],
): PeerWatch {
  return new PeerWatch({
    self: self.id,
    members: () => {
      const { status } = incarnation.node.replica;
      return status.phase === "active" ? status.members : [];
    },
    nameOf: (id) => incarnation.node.stateMachine.state.tables.nodes.get(String(id))?.name ?? `node ${id}`,
    hears: (id) => engines.hears?.(id) ?? true,
    send: (datagram) => incarnation.engine.datagram?.(datagram),
    ports,
    detectionMs: () => incarnation.lease?.failoverWaits.detectionMs ?? 0,
  });
}

/** The first byte of such a datagram: those of the log are text, and connections have 1. */
export const GREETING_MARK = 2;
const GREETING_BYTES = 9;
const GREET_MS = 4_000;
/** Three greetings, or more than fifty heartbeats. */
const SILENT_MS = 14_000;
/** After a pause of its own a node has to listen first. */
const PAUSED_MS = 2_000;

/**
 * Whether what members of one view send each other past corosync arrives. A firewall with a port closed does no harm at
 * once: changes are slower, and a partial cut is noticed too late. Without this check, it would go unnoticed until
 * then.
 */
export class PeerWatch implements Controller {
  readonly name = "check of ports and clocks";
  readonly runsOn = "node";
  readonly everyMs = 250;
  readonly #options: PeerWatchOptions;
  readonly #heartbeats = new Arrivals();
  readonly #datagrams = new Arrivals();
  readonly #clock = new ClockDifference();
  #tickedAtMs = Number.NEGATIVE_INFINITY;
  #greetAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: PeerWatchOptions) {
    this.#options = options;
  }

  reconcile({ nowMs, wallMs }: Pick<Pass, "nowMs" | "wallMs">): PassResult {
    this.#listenAndGreet(nowMs, wallMs);
    return { findings: this.found(nowMs) };
  }

  #listenAndGreet(nowMs: number, wallMs: number): void {
    const { self, members, hears, send } = this.#options;
    const others = members()
      .map(({ node }) => node)
      .filter((node) => node !== self);
    const wasPaused = nowMs - this.#tickedAtMs > PAUSED_MS;
    this.#tickedAtMs = nowMs;
    for (const arrivals of [this.#heartbeats, this.#datagrams]) arrivals.follow(wasPaused ? [] : others, nowMs);
    this.#clock.follow(others);
    for (const node of others) if (hears(node)) this.#heartbeats.heard(node, nowMs);
    if (others.length === 0 || nowMs < this.#greetAtMs) return;
    this.#greetAtMs = nowMs + GREET_MS;
    const greeting = Buffer.alloc(GREETING_BYTES);
    greeting.writeUInt8(GREETING_MARK);
    greeting.writeDoubleBE(wallMs, 1);
    send(greeting);
  }

  greeted(from: NodeId, datagram: Uint8Array, nowMs: number, wallMs: number): void {
    if (datagram.length !== GREETING_BYTES || from === this.#options.self) return;
    this.#datagrams.heard(from, nowMs);
    const theirMs = new DataView(datagram.buffer, datagram.byteOffset).getFloat64(1);
    if (Number.isFinite(theirMs)) this.#clock.learn(from, theirMs, wallMs);
  }

  found(nowMs: number): NodeFinding[] {
    const { self, nameOf, ports } = this.#options;
    const name = nameOf(self);
    const closed = (code: "heartbeats" | "datagrams", from: readonly NodeId[], harm: string): NodeFinding[] => {
      if (from.length === 0) return [];
      const what = code === "heartbeats" ? "Heartbeats" : "Datagrams";
      const text =
        `${what} of ${from.map(nameOf).join(", ")} do not reach ${name}, although the nodes work together. ` +
        `Open UDP port ${ports[code]} between them. Until then, ${harm}.`;
      return [{ code, text, command: "muster interface list" }];
    };
    const judgedMs = nowMs - Math.max(0, (this.#options.detectionMs?.() ?? 0) + GREET_MS - SILENT_MS);
    return [
      ...closed("heartbeats", this.#heartbeats.missing(judgedMs), "partial failures of the network go unnoticed"),
      ...closed("datagrams", this.#datagrams.missing(judgedMs), "changes take longer"),
      ...this.#clockFinding(name),
    ];
  }

  #clockFinding(name: string): NodeFinding[] {
    const behindMs = this.#clock.behindMs();
    if (behindMs === null) return [];
    const { self, members, nameOf } = this.#options;
    const others = members().filter(({ node }) => node !== self);
    const seconds = `${Math.round(Math.abs(behindMs) / 1_000)} s ${behindMs > 0 ? "behind" : "ahead of"}`;
    const [other] = others;
    // With two clocks it is unknown which one is wrong, so one node reports for both.
    if (others.length === 1 && other!.node < self) return [];
    const whose = others.length === 1 ? `that of ${nameOf(other!.node)}` : "those of the other nodes";
    const text = `The clock of ${name} is ${seconds} ${whose}. Check its time synchronisation: timedatectl`;
    return [{ code: "clock", text, command: null }];
  }
}

/** Tracks which nodes were heard recently, among those that have been members for long enough. */
class Arrivals {
  readonly #lastMs = new Map<NodeId, number>();

  /** A node that has just joined gets a grace period. */
  follow(nodes: readonly NodeId[], nowMs: number): void {
    for (const node of this.#lastMs.keys()) if (!nodes.includes(node)) this.#lastMs.delete(node);
    for (const node of nodes) if (!this.#lastMs.has(node)) this.#lastMs.set(node, nowMs);
  }

  heard(node: NodeId, nowMs: number): void {
    if (this.#lastMs.has(node)) this.#lastMs.set(node, nowMs);
  }

  /** Nodes that fell silent together are reported together, although they are heard at different times. */
  missing(nowMs: number): readonly NodeId[] {
    const silent = [...this.#lastMs].map(([node, lastMs]) => ({ node, forMs: nowMs - lastMs }));
    if (!silent.some(({ forMs }) => forMs > SILENT_MS)) return [];
    return silent
      .filter(({ forMs }) => forMs > SILENT_MS - GREET_MS)
      .map(({ node }) => node)
      .sort((left, right) => left - right);
  }
}
