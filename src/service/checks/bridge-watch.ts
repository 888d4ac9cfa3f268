import { bridgesOf, hasCarrierElsewhere, levelOf } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { BRIDGE_SETTLE_MS } from "../../model/bridges.ts";
import type { BridgeCarriers } from "../../model/bridges.ts";
import type { NodeId, ResourceId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";

/** Asks the kernel about these bridges. */
export type ReadBridges = (names: readonly string[]) => BridgeCarriers;

/** An earlier core does not store the carriers. */
const LEVEL_MIN = 6;

/** Finds the virtual machines whose bridge has a carrier on another node, but not on this one. */
export class BridgeWatch {
  readonly #self: NodeId;
  readonly #read: ReadBridges;
  /** By bridge. */
  #worseSinceMs = new Map<string, number>();
  /** undefined = no machine has a bridge with an uplink. */
  carriers: BridgeCarriers | undefined;
  /** A clause for each such machine. */
  problems: ReadonlyMap<ResourceId, string> = new Map();

  constructor(self: NodeId, read: ReadBridges) {
    this.#self = self;
    this.#read = read;
  }

  /** @returns whether the carriers or the problems have changed */
  check(state: ClusterState, resources: readonly ResourceRecord[], nowMs: number): boolean {
    if (levelOf(state) < LEVEL_MIN) return false;
    const summary = (): string => JSON.stringify([this.carriers, [...this.problems]]);
    const before = summary();
    const uses = resources.flatMap((one) => bridgesOf(state, one).map((bridge) => ({ id: one.id, bridge })));
    const bridges = [...new Set(uses.map(({ bridge }) => bridge))].sort();
    const carriers = this.#read(bridges);
    const worse = bridges.filter((one) => carriers[one] !== true && hasCarrierElsewhere(state, one, this.#self));
    this.#worseSinceMs = new Map(worse.map((one) => [one, this.#worseSinceMs.get(one) ?? nowMs]));
    this.carriers = Object.keys(carriers).length === 0 ? undefined : carriers;
    this.problems = new Map(
      uses
        .filter(({ bridge }) => nowMs - (this.#worseSinceMs.get(bridge) ?? nowMs) >= BRIDGE_SETTLE_MS)
        .map(({ id, bridge }) => [id, `the bridge '${bridge}' has no port with a carrier`]),
    );
    return summary() !== before;
  }
}
