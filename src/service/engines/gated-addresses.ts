import type { LeaseHost } from "../../consensus/lease/thread/host.ts";
import { isPrepared } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { parseAddress } from "../../model/networks/addresses.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import type { AddressOwner } from "../../monitor/contract.ts";
import { hostAdapters } from "../../platform/network/adapters.ts";
import type { AdapterReader } from "../../platform/network/adapters.ts";
import type { AddressTable } from "../../platform/network/addresses.ts";
import type { ConnectionWatch } from "../../platform/network/connections/watch.ts";
import type { KeptAdapters } from "../../platform/network/kept-adapters.ts";
import { askNeighbours, hostNeighbours } from "../../platform/network/neighbour-table.ts";
import { OutsideWatch } from "../../platform/network/outside-watch.ts";
import { describedAdapters, inwardAdapters } from "../../platform/network/outward-adapters.ts";
import { isOfRole, hostAddresses } from "../../platform/network/own-addresses.ts";

/**
 * Which addresses the gate of this machine is for: those of all roles, but none that is the machine's own. Shutting
 * that one would cut the machine off, and it could not even hear that the role was deleted.
 */
export class GatedAddresses {
  /** Where the other nodes reach this one. */
  readonly #links: () => readonly string[];
  readonly #log: (line: string) => void;
  #table: AddressTable | null = null;
  #kept: KeptAdapters | null = null;
  #lease: Pick<LeaseHost, "setClustered"> | null = null;
  #ofRoles: readonly string[] = [];
  #sparesPrepared = false;
  /** The addresses last sent to the current gate; null = nothing yet, and it waits for the state of its incarnation. */
  #reported: string | null = null;

  constructor(links: () => readonly string[], log: (line: string) => void) {
    this.#links = links;
    this.#log = log;
  }

  readonly #outside = new OutsideWatch({ neighboursOf: hostNeighbours, ask: askNeighbours });

  /** Without the addresses of roles: they come and go with them and do not describe the machine. */
  readonly adapters: AdapterReader = {
    ...hostAdapters,
    withoutCarrier: () => this.#table?.withoutCarrier ?? new Map(),
    glance: () => this.#kept?.read() ?? hostAdapters.adapters(),
    isAnswered: (adapter, by, known) => this.#outside.isAnswered(adapter, by, known),
    adapters: () => {
      const gated = this.#gated();
      const isRoles = (address: string): boolean => {
        const found = this.#table?.find(address) ?? null;
        return gated.includes(address) || (found !== null && isOfRole(found));
      };
      const inward = inwardAdapters(describedAdapters());
      // An administrator who named one for the cluster knows better.
      const isLink = (text: string): boolean => this.#links().includes(text.split("/")[0]!);
      return hostAdapters.adapters().map((one) => ({
        ...one,
        addresses: one.addresses.filter((text) => !isRoles(text.split("/")[0]!)),
        isLocal: !one.loopback && inward.includes(one.adapter) && !one.addresses.some(isLink),
      }));
    },
  };

  async open(): Promise<void> {
    try {
      // The kernel's bindings are loaded where there is a gate alone.
      const { AddressTable } = await import("../../platform/network/addresses.ts");
      this.#table = await AddressTable.open();
      this.#table.subscribe(() => {
        if (this.#reported !== null) this.#report();
      });
      const { KeptAdapters } = await import("../../platform/network/kept-adapters.ts");
      this.#kept = new KeptAdapters();
    } catch (error) {
      this.#log(`the addresses of this machine cannot be watched: ${String(error)}`);
    }
  }

  close(): void {
    this.#table?.close();
    this.#table = null;
    this.#kept?.forget();
    this.#kept = null;
  }

  /** The initial addresses of a new gate. */
  initial(): { readonly clustered: readonly string[]; readonly exempt: readonly string[] } {
    return { clustered: this.#gated(), exempt: this.#own() };
  }

  /** The gate of this lease is followed from now on. */
  attach(lease: Pick<LeaseHost, "setClustered">): void {
    this.#lease = lease;
    this.#reported = null;
  }

  /**
   * The address of a prepared role is still that of the old service, which must not depend on this gate.
   *
   * @param hasOtherResources false = only groups have changed
   */
  follow(state: ClusterState, hasOtherResources = true): void {
    if (!hasOtherResources && !this.#sparesPrepared) return;
    const { resources } = state.tables;
    const all = resources.keys().flatMap((key) => {
      const resource = resources.get(key)!;
      const address = parseAddress(clientAddressOf(resource) ?? "")?.toString();
      return address === undefined || address.startsWith("127.") ? [] : [{ address, group: resource.group }];
    });
    const served = all.filter(({ group }) => !isPrepared(state, group));
    this.#sparesPrepared = served.length < all.length;
    this.#ofRoles = [...new Set(served.map(({ address }) => address))].sort();
    this.#report();
  }

  /** Whether an address of a role is still on this machine. */
  isAnyLeft(): boolean {
    const gated = this.#gated();
    return this.#table === null || this.#table.addresses().some((one) => isOfRole(one) || gated.includes(one.address));
  }

  #own(): readonly string[] {
    return [...this.#links(), ...hostAddresses(this.#table?.addresses() ?? [])];
  }

  #gated(): readonly string[] {
    const own = this.#own();
    return this.#ofRoles.filter((address) => !own.includes(address));
  }

  #report(): void {
    const gated = this.#gated();
    const text = gated.join();
    if (text === this.#reported) return;
    this.#reported = text;
    this.#lease?.setClustered(gated).catch((error: unknown) => {
      // The next change of a resource tries again.
      this.#reported = null;
      this.#log(`the gate did not take the addresses: ${String(error)}`);
    });
  }
}

/** Receives the addresses of a role while it is online here, so that the gate lets them pass. */
export function addressesOf(incarnation: {
  readonly connections: Pick<ConnectionWatch, "own">;
  readonly lease: LeaseHost | null;
}): AddressOwner {
  return {
    own: (addresses) => {
      incarnation.connections.own(addresses);
      return incarnation.lease!.ownAddresses(addresses);
    },
  };
}
