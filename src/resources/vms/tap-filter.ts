import { readFileSync } from "node:fs";
import { tapName } from "../../drivers/qemu/devices.ts";
import { droppedFrames, tapRules, tapTableName } from "../../drivers/qemu/tap-rules.ts";
import { muster } from "../../model/text/quote.ts";
import { clusterAddressesPath, filteredNetworks } from "../../model/vms/spec.ts";
import type { VmSpec } from "../../model/vms/spec.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";
import { monotonicMs, pollUntil } from "../../platform/clock.ts";
import { heldTables } from "../../platform/network/held-tables.ts";
import { isInstalled, runTool, startTool } from "../../platform/run.ts";

const TOOL_LIMIT_MS = 10_000;
/** The service writes the addresses within a second after the cluster has got its first VM. */
const ADDRESSES_LIMIT_MS = 10_000;
const RETRY_MS = 50;
/** The VMs of a monitor share a listing of the tables for this long. */
const LISTING_MS = 2_000;

let listing: { readonly atMs: number; readonly text: Promise<string | null> } | null = null;

/** The filter on the taps of one running QEMU. It outlasts the service, as the guest may. */
export class TapFilter {
  readonly #context: ResourceContext;
  #spec: VmSpec;
  #addresses: readonly string[] | null = null;
  /** The rules that were last loaded into the kernel. */
  #loaded: { readonly rules: string; readonly hasTable: boolean; readonly atMs: number } | null = null;
  #work: Promise<void> | null = null;
  #problem = "";
  #hasWarnedOfDrops = false;
  #isClosed = false;

  constructor(context: ResourceContext, spec: VmSpec) {
    this.#context = context;
    this.#spec = spec;
  }

  /** To be called when the taps of this hardware exist, and before they join a bridge. @throws Error, as a clause */
  async open(spec = this.#spec): Promise<void> {
    this.#spec = spec;
    if (spec.networks.length === 0 && this.#loaded === null) return;
    const isKnown = (): boolean => this.#taps().length === 0 || this.#readAddresses() !== null;
    await pollUntil(isKnown, { everyMs: RETRY_MS, limitMs: ADDRESSES_LIMIT_MS, signal: this.#context.signal });
    while (this.#work !== null) await this.#work.catch(() => undefined);
    await this.#track(this.#load());
  }

  /** Follows the cluster's addresses and UnfilteredNetworks, and restores a table that was deleted. */
  refresh(): void {
    if (this.#loaded === null || this.#work !== null) return;
    this.#track(this.#load()).then(
      () => (this.#problem = ""),
      ({ message }: Error) => {
        if (message !== this.#problem && !this.#isClosed) this.#context.warn(message);
        this.#problem = message;
      },
    );
  }

  /** Stops changing the table, so that it can be removed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#work?.catch(() => undefined);
    if (this.#loaded?.hasTable === true) heldTables().release(tapTableName(this.#spec.uuid), "netdev");
    this.#loaded = null;
  }

  #track(work: Promise<void>): Promise<void> {
    return (this.#work = work.finally(() => (this.#work = null)));
  }

  async #load(): Promise<void> {
    const taps = this.#taps();
    const addresses = this.#readAddresses();
    if (taps.length > 0 && addresses === null)
      throw new Error("Networks: the adapters cannot be filtered, because the cluster's addresses are not known");
    const rules = tapRules(this.#spec.uuid, taps, addresses ?? []);
    const isLost = rules === this.#loaded?.rules && (await this.#examineTable());
    if (this.#isClosed || (rules === this.#loaded?.rules && !isLost)) return;
    if (taps.length > 0 || isInstalled("nft")) await nft(rules);
    if (taps.length > 0 || this.#loaded?.hasTable === true) heldTables().hold(tapTableName(this.#spec.uuid), "netdev");
    this.#loaded = { rules, hasTable: taps.length > 0, atMs: monotonicMs() };
    if (isLost)
      this.#context.warn("another program deleted the filter of its adapters (nft flush ruleset?). It is restored");
  }

  /** Warns once if the table has dropped frames. @returns whether it is gone */
  async #examineTable(): Promise<boolean> {
    const { hasTable, atMs } = this.#loaded!;
    if (!hasTable) return false;
    if (listing === null || listing.atMs <= Math.max(atMs, monotonicMs() - LISTING_MS)) {
      const text = runTool("nft", ["list", "counters", "netdev"], TOOL_LIMIT_MS);
      listing = { atMs: monotonicMs(), text: text.then(({ code, output }) => (code === 0 ? output : null)) };
    }
    const text = await listing.text;
    const dropped = text === null ? 0 : droppedFrames(text, this.#spec.uuid);
    if (dropped !== null && dropped > 0 && !this.#hasWarnedOfDrops && !this.#isClosed) {
      this.#hasWarnedOfDrops = true;
      const { name } = filteredNetworks(this.#spec, this.#context.values)[0] ?? this.#spec.networks[0]!;
      this.#context.warn(
        "the guest has sent frames with another MAC address or an address of the cluster, which were dropped. If " +
          "it bridges or routes, allow that: " +
          muster`resource set ${this.#context.resource.name} UnfilteredNetworks+=${name}`,
      );
    }
    return dropped === null;
  }

  #taps() {
    const networks = filteredNetworks(this.#spec, this.#context.values);
    return networks.map((network) => ({ tap: tapName(this.#spec, network), mac: network.mac }));
  }

  /** @returns the last addresses that could be read; null = none yet */
  #readAddresses(): readonly string[] | null {
    const { clusterId, nodeName } = this.#context;
    try {
      this.#addresses = JSON.parse(readFileSync(clusterAddressesPath(clusterId, nodeName), "utf8")) as string[];
    } catch {
      // The service has not written them yet.
    }
    return this.#addresses;
  }
}

async function nft(rules: string): Promise<void> {
  if (!isInstalled("nft")) throw new Error("Networks: there is no program 'nft'. On Debian: apt install nftables");
  const { code, errors } = await startTool("nft", ["--file", "-"])(rules, TOOL_LIMIT_MS);
  if (code !== 0) throw new Error(`Networks: the adapters cannot be filtered (${errors})`);
}
