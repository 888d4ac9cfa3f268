import type { NodeFinding } from "../../src/model/findings.ts";
import type { NodeId } from "../../src/model/identifiers.ts";
import type { Adapter, AdapterReader } from "../../src/platform/network/adapters.ts";
import type { World } from "./world.ts";

/** Two nodes of three have an adapter in the second network. */
const SECOND_NETWORK_SKIPS = 3;
const CONTAINERS = "172.17.0.1/16";

/**
 * The networks on which clients are, apart from the one that carries the log: what fails here breaks no view. In some
 * clusters no node knows of any, as on one machine.
 */
export class Cables {
  readonly #world: World;
  readonly #areKnown: boolean;
  /** Every node has the same bridge, with the same address, as a container engine makes it. */
  readonly #haveContainers: boolean;
  readonly #unplugged = new Set<string>();
  /** Adapters whose address was removed; their link is up. */
  readonly #bare = new Set<string>();
  /** Adapters that no other node reaches, and pairs of nodes that do not reach each other. */
  readonly #cut = new Set<string>();
  readonly #apart = new Set<string>();

  constructor(world: World) {
    this.#world = world;
    this.#areKnown = world.random.chance(0.7);
    this.#haveContainers = world.random.chance(0.5);
  }

  /** What a node finds out about its adapters. */
  of(node: NodeId): {
    readonly adapters?: AdapterReader;
    readonly heardThrough?: (addresses: readonly string[]) => readonly NodeId[] | null;
    readonly found?: () => readonly NodeFinding[];
  } {
    if (!this.#areKnown) return {};
    return {
      found: () => this.#findingsOf(node),
      adapters: {
        adapters: () =>
          this.#adaptersOf(node).filter(
            ({ adapter }) => !this.#unplugged.has(`${node} ${adapter}`) && !this.#bare.has(`${node} ${adapter}`),
          ),
        isLinkDown: (adapter) => this.#unplugged.has(`${node} ${adapter}`),
      },
      heardThrough: (addresses) => {
        // No link of the engine is there.
        if (addresses.includes(CONTAINERS)) return null;
        const adapter = addresses.some((address) => address.startsWith("10.0.1.")) ? "eth1" : "eth0";
        return this.#world.slots
          .map((slot) => slot.node)
          .filter((other) => other !== node && this.#reach(node, other, adapter));
      },
    };
  }

  /** Whatever a node finds wrong with itself: here it is its adapters. */
  #findingsOf(node: NodeId): readonly NodeFinding[] {
    const faulty = [...this.#bare, ...this.#unplugged, ...this.#cut].filter((one) => one.startsWith(`${node} `));
    return faulty.length === 0
      ? []
      : [
          {
            code: "configuration",
            text: `Not healthy: ${faulty.toSorted().join(", ")}.`,
            command: "muster interface list",
          },
        ];
  }

  /**
   * One adapter fails for a while, or two nodes do not reach each other, or a switch is gone. A route that is gone and
   * a firewall that rejects are a cut, as others see it.
   */
  disturb(): void {
    const { random, slots, scheduler, trace } = this.#world;
    const { node } = random.pick(slots);
    const adapter = random.pick(["eth0", "eth0", "eth1"]);
    const what = random.pick(["cut", "cut", "cut", "unplugged", "bare", "apart", "switch", "heal"] as const);
    trace.add(scheduler.nowMs, node, "cables", `${adapter} ${what}`);
    if (what === "heal") return this.heal();
    const faults =
      what === "switch"
        ? slots.map((slot) => `${slot.node} ${adapter}`)
        : [what === "apart" ? pair(node, random.pick(slots).node, adapter) : `${node} ${adapter}`];
    const where = {
      cut: this.#cut,
      switch: this.#cut,
      unplugged: this.#unplugged,
      bare: this.#bare,
      apart: this.#apart,
    }[what];
    for (const fault of faults) where.add(fault);
    scheduler.after(random.pick([300, 2_000, 6_000, 9_000]), () => {
      for (const fault of faults) where.delete(fault);
    });
  }

  /** Cuts the node off from the main client network. @returns false when no node knows of that network */
  cutOff(node: NodeId): boolean {
    this.#world.trace.add(this.#world.scheduler.nowMs, node, "cables", "eth0 cut");
    this.#cut.add(`${node} eth0`);
    return this.#areKnown;
  }

  heal(): void {
    for (const faults of [this.#unplugged, this.#bare, this.#cut, this.#apart]) faults.clear();
  }

  #adaptersOf(node: NodeId): Adapter[] {
    const numbers = node % SECOND_NETWORK_SKIPS === 0 ? [0] : [0, 1];
    const common = { hardwareAddress: "", loopback: false };
    const bridge = { adapter: "docker0", addresses: [CONTAINERS], defaultGateway: false, ...common };
    return [
      ...(this.#haveContainers ? [bridge] : []),
      ...numbers.map((number) => ({
        adapter: `eth${number}`,
        addresses: [`10.0.${number}.${node}/24`],
        defaultGateway: number === 0,
        ...common,
      })),
    ];
  }

  #reach(node: NodeId, other: NodeId, adapter: string): boolean {
    return (
      !this.#apart.has(pair(node, other, adapter)) &&
      [node, other].every(
        (end) =>
          !this.#cut.has(`${end} ${adapter}`) &&
          !this.#unplugged.has(`${end} ${adapter}`) &&
          !this.#bare.has(`${end} ${adapter}`) &&
          this.#adaptersOf(end).some((one) => one.adapter === adapter),
      )
    );
  }
}

function pair(node: NodeId, other: NodeId, adapter: string): string {
  return `${Math.min(node, other)} ${Math.max(node, other)} ${adapter}`;
}
