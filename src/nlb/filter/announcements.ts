import { Announcer } from "../../platform/network/announcements.ts";
import type { FilterPlan } from "../core/filter-contract.ts";

/**
 * Announces the cluster's hardware address for the virtual addresses. Without it, clients and routers keep what they
 * have cached, for up to four hours on some routers: the address of the single server that had the virtual address
 * before, or the cluster's own from before a change of its mode or its primary address.
 */
export class ClusterAnnouncements {
  readonly #adapter: string;
  readonly #ownHardwareAddress: string;
  /** By virtual address. */
  readonly #announcers = new Map<string, Announcer>();
  #hardwareAddress: string | null = null;

  constructor(adapter: string, ownHardwareAddress: string) {
    this.#adapter = adapter;
    this.#ownHardwareAddress = ownHardwareAddress;
  }

  /**
   * Starts to announce what is new, and stops for all other addresses.
   *
   * @param addresses virtual addresses that the adapter has, and for which the filter is in place
   * @returns what could not be started; the next call tries again
   */
  update(plan: Pick<FilterPlan, "operationMode" | "hardwareAddress">, addresses: readonly string[]): string[] {
    this.#keepOnly(plan.hardwareAddress === this.#hardwareAddress ? addresses : []);
    this.#hardwareAddress = plan.hardwareAddress;
    const problems: string[] = [];
    for (const address of addresses.filter((one) => !this.#announcers.has(one))) {
      // The filter puts the cluster's address into an advertisement, and corrects the checksum by the difference from
      // the adapter's own. ARP frames leave below the filter.
      const isRewritten = address.includes(":") && plan.operationMode !== "windowsUnicast";
      const announced = {
        adapter: this.#adapter,
        address,
        hardwareAddress: isRewritten ? this.#ownHardwareAddress : plan.hardwareAddress,
        frameSource: this.#ownHardwareAddress,
        hasLease: () => true,
      };
      try {
        // A frame that cannot be sent is made up for by the next one, and by the other hosts.
        this.#announcers.set(address, new Announcer(announced, () => undefined));
      } catch (error) {
        problems.push(`${address} is not announced: ${(error as Error).message}`);
      }
    }
    return problems;
  }

  stop(): void {
    this.#keepOnly([]);
  }

  #keepOnly(addresses: readonly string[]): void {
    for (const [address, announcer] of this.#announcers) {
      if (addresses.includes(address)) continue;
      announcer.stop();
      this.#announcers.delete(address);
    }
  }
}
