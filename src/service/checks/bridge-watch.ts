import { isIPv4 } from "node:net";
import { bridgesOf, hasUplinkElsewhere, hostsOf, uplinkOn } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { NodeId, ResourceId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { BRIDGE_CHECK_MS, BRIDGE_SETTLE_MS, BRIDGE_SILENT_PROBES, UPLINK_PROBLEMS } from "../../model/vms/bridges.ts";
import type { Uplinks, UplinkState } from "../../model/vms/bridges.ts";

/** The bridges of this machine. */
export interface Bridges {
  /** The states that the kernel shows, so none is `silent`. */
  read(names: readonly string[]): Uplinks;
  gatewaysOf(bridge: string): readonly string[];
  /** Sends ARP probes. @returns the addresses that have answered within the limit */
  ask(bridge: string, addresses: readonly string[], limitMs: number): Promise<readonly string[]>;
}

interface Probes {
  /** The addresses that have ever answered. The silence of others means nothing: they may not be connected. */
  readonly answered: Set<string>;
  unanswered: number;
  nextAtMs: number;
}

const PEERS_ASKED_MAX = 3;
/** While nothing has answered. A switch that inspects ARP logs each probe that it drops. */
const FIRST_CONTACT_MS = 30_000;

/**
 * Finds the virtual machines whose bridge works on another node, but not on this one. A bridge needs no address for the
 * probes: by default, Linux answers ARP for any of its addresses on any adapter.
 */
export class BridgeWatch {
  readonly #self: NodeId;
  readonly #bridges: Bridges;
  /** By bridge. */
  #worseSinceMs = new Map<string, number>();
  readonly #probes = new Map<string, Probes>();
  /** undefined = no machine has a bridge with an uplink. */
  uplinks: Uplinks | undefined;
  /** A clause for each such machine. */
  problems: ReadonlyMap<ResourceId, string> = new Map();

  constructor(self: NodeId, bridges: Bridges) {
    this.#self = self;
    this.#bridges = bridges;
  }

  /** To be called every {@link BRIDGE_CHECK_MS}. @returns whether the uplinks or the problems have changed */
  check(state: ClusterState, resources: readonly ResourceRecord[], nowMs: number): boolean {
    const summary = (): string => JSON.stringify([this.uplinks, [...this.problems]]);
    const before = summary();
    const uses = resources.flatMap((one) => bridgesOf(state, one).map((bridge) => ({ id: one.id, bridge })));
    const bridges = [...new Set(uses.map(({ bridge }) => bridge))].sort();
    for (const bridge of this.#probes.keys()) if (!bridges.includes(bridge)) this.#probes.delete(bridge);
    const uplinks: Record<string, UplinkState> = { ...this.#bridges.read(bridges) };
    for (const bridge of bridges)
      if (uplinks[bridge] === "up" && this.#isSilent(state, bridge, nowMs)) uplinks[bridge] = "silent";
    const worse = bridges.filter((one) => uplinks[one] !== "up" && hasUplinkElsewhere(state, one, this.#self));
    this.#worseSinceMs = new Map(worse.map((one) => [one, this.#worseSinceMs.get(one) ?? nowMs]));
    this.uplinks = Object.keys(uplinks).length === 0 ? undefined : uplinks;
    const problemOf = (bridge: string): string =>
      `the bridge '${bridge}' ${UPLINK_PROBLEMS[uplinks[bridge] === "silent" ? "silent" : "noCarrier"]}`;
    this.problems = new Map(
      uses
        .filter(({ bridge }) => nowMs - (this.#worseSinceMs.get(bridge) ?? nowMs) >= BRIDGE_SETTLE_MS)
        .map(({ id, bridge }) => [id, problemOf(bridge)]),
    );
    return summary() !== before;
  }

  /** Judges the probes so far, and sends the next one. */
  #isSilent(state: ClusterState, bridge: string, nowMs: number): boolean {
    const probes = this.#probes.get(bridge) ?? { answered: new Set(), unanswered: 0, nextAtMs: 0 };
    this.#probes.set(bridge, probes);
    const targets = [...this.#bridges.gatewaysOf(bridge), ...this.#peersOn(state, bridge)];
    const isExpected = targets.some((one) => probes.answered.has(one));
    if (!isExpected) probes.unanswered = 0;
    if (targets.length > 0 && (isExpected || nowMs >= probes.nextAtMs)) {
      probes.nextAtMs = nowMs + FIRST_CONTACT_MS;
      void this.#bridges.ask(bridge, targets, BRIDGE_CHECK_MS / 2).then((answers) => {
        for (const one of answers) probes.answered.add(one);
        probes.unanswered = answers.length > 0 ? 0 : probes.unanswered + 1;
      });
    }
    return probes.unanswered >= BRIDGE_SILENT_PROBES;
  }

  /** An address of other nodes whose bridge has a carrier. Those that are known to work come first. */
  #peersOn(state: ClusterState, bridge: string): string[] {
    const others = hostsOf(state).filter(({ id }) => id !== this.#self);
    return ["up", "silent"]
      .flatMap((wanted) => others.filter(({ id }) => uplinkOn(state, bridge, id) === wanted))
      .flatMap(({ addresses = [] }) => addresses.find((one) => isIPv4(one)) ?? [])
      .slice(0, PEERS_ASKED_MAX);
  }
}
