import { readFileSync, writeFileSync } from "node:fs";
import { MusterError } from "../model/errors.ts";
import { isVersion6 } from "../model/networks/addresses.ts";
import type { ResourceContext } from "../monitor/resource-type.ts";
import { reasonOf } from "../monitor/resource-type.ts";
import { monotonicMs } from "../platform/clock.ts";
import { chooseAdapter } from "../platform/network/adapter-choice.ts";
import type { AddressRequest } from "../platform/network/adapter-choice.ts";
import type { AddressTable, WantedAddress } from "../platform/network/addresses.ts";
import { AdvertisementWatch } from "../platform/network/advertisement-watch.ts";
import { Announcer } from "../platform/network/announcements.ts";
import { ASKING, findOtherHolder, FIRST_PROBING, HANDOVER_PROBING } from "../platform/network/duplicates.ts";
import { addGateway, gatewayRemoval, removeGateway } from "../platform/network/gateway-routes.ts";
import { ADDRESS_PROTOCOL, AddressFlag } from "../platform/network/netlink-messages.ts";
import type { LinkAddress } from "../platform/network/netlink-messages.ts";
import { describedAdapters, inwardAdapters } from "../platform/network/outward-adapters.ts";
import type { ClaimRequest } from "./address-route.ts";
import { sharedAddressTable } from "./shared-address-table.ts";

/**
 * An address on an adapter of this node (Windows: resource types): checked for duplicates, let through the gate, put on
 * the adapter, announced; and watched through kernel notifications, so that a health check costs nothing. Loaded only
 * where nodes have gates: it needs the kernel's own sockets.
 */

/** The kernel's own test of an IPv6 address takes one to two seconds. */
const DUPLICATE_TEST_LIMIT_MS = 10_000;
/**
 * A carrier that is back by then causes no failure. Where another node is better, the cluster moves the role sooner.
 */
const CARRIER_LIMIT_MS = 3_000;
/** An address that another program removes more often than this fails, so that the role can leave the node. */
const REPAIRS_MAX = 3;
const REPAIR_PERIOD_MS = 60_000;
const GATEWAY_RENEWAL_MS = 10_000;
/** Some answer the probe for a free address too. */
const PROXY_ARP = " (if that is a firewall or router, exclude the address from its proxy ARP)";

/** The addresses claimed in this process, and their roles. Two resources of one node cannot share an address. */
const claimed = new Map<string, string>();

export class NetworkClaim {
  readonly #context: ResourceContext;
  readonly #table: AddressTable;
  readonly #wanted: WantedAddress;
  /** The kernel was asked to put it there: what is found of it is this claim's. */
  #isAdded = false;
  #announcer: Announcer | null = null;
  readonly #request: ClaimRequest;
  #carrierTimer: NodeJS.Timeout | undefined;
  /** The adapter has not been ready for longer than the limit. */
  #isUnplugged = false;
  #repairing: Promise<void> | null = null;
  #renewing: Promise<unknown> | null = null;
  #gatewayAtMs = Number.NEGATIVE_INFINITY;
  #repairsMs: readonly number[] = [];
  #unsubscribe: (() => void) | null = null;
  #released: Promise<void> | null = null;

  /**
   * @throws MusterError MUSTER_ADDRESS_NO_ADAPTER, MUSTER_ADDRESS_IN_USE with the hardware address of the holder,
   *   MUSTER_NEEDS_CAPABILITY, MUSTER_ADDRESS_LOST
   */
  static async take(context: ResourceContext, request: ClaimRequest): Promise<NetworkClaim> {
    const { address } = request;
    const holder = claimed.get(address);
    if (holder !== undefined) throw new MusterError("MUSTER_ADDRESS_IN_USE", { address, holder });
    claimed.set(address, `role '${context.groupName}' on this node`);
    let claim: NetworkClaim | null = null;
    try {
      const table = await sharedAddressTable();
      const { adapter, prefixLength } = await chosen(request, table);
      // The kernel's own test takes one to two seconds, which clients would wait at every move.
      const wanted = { address, adapter, prefixLength, ...(context.isHandover ? { untested: true } : {}) };
      claim = new NetworkClaim(context, table, wanted, request);
      await claim.#take();
      return claim;
    } catch (error) {
      if (claim === null) forget(address);
      else await claim.release();
      throw error;
    }
  }

  private constructor(context: ResourceContext, table: AddressTable, wanted: WantedAddress, request: ClaimRequest) {
    this.#context = context;
    this.#table = table;
    this.#wanted = wanted;
    this.#request = request;
  }

  async #take(): Promise<void> {
    const { address, adapter } = this.#wanted;
    const own = (): Promise<void> => this.#context.ownAddress(address, () => this.#announcer?.again());
    // Before it is there: what the gate does not know passes it. What was the cluster's a moment ago is let through
    // while the network is asked: nothing answers at it yet.
    if (this.#context.isHandover) await Promise.all([own(), this.#refuseIfInUse()]);
    else {
      await this.#refuseIfInUse();
      this.#throwIfEnded();
      await own();
    }
    await this.#add();
    this.#unsubscribe = this.#table.subscribe(() => this.#check());
    this.#check();
    this.#context.log(`${address}/${this.#wanted.prefixLength} is on ${adapter} (${this.#hardwareAddress})`);
  }

  async #add(): Promise<void> {
    const { address, adapter } = this.#wanted;
    this.#throwIfEnded();
    const watch = isVersion6(address) && this.#wanted.untested !== true ? new AdvertisementWatch(address) : null;
    try {
      if (watch === null) keepOtherAddresses(adapter);
      await this.#table.add(this.#wanted);
      this.#isAdded = true;
      if (watch !== null) await this.#untilTested(watch);
      else if (isVersion6(address)) await this.#untilReported();
    } finally {
      watch?.close();
    }
    if (this.#request.gateway !== undefined) this.#context.noteRemainder(gatewayRemoval(address));
    await this.#addGateway();
    this.#throwIfEnded();
    this.#announce();
    for (const destination of this.#request.sourceFor ?? []) await this.#table.sendFrom(address, destination);
  }

  async #addGateway(): Promise<void> {
    const { gateway } = this.#request;
    if (gateway === undefined) return;
    this.#gatewayAtMs = monotonicMs();
    await addGateway({ ...this.#wanted, gateway });
  }

  /** The kernel drops the route when the adapter is set down, and a network manager may remove it or its rules. */
  #renewGateway(): void {
    if (this.#renewing !== null || this.#carrierTimer !== undefined || this.#context.isOnHold) return;
    if (this.#request.gateway === undefined || monotonicMs() < this.#gatewayAtMs + GATEWAY_RENEWAL_MS) return;
    this.#renewing = this.#addGateway()
      .catch((error: unknown) => this.#context.warn(reasonOf(error)))
      .finally(() => (this.#renewing = null));
  }

  /** Empty for a tunnel, which has no neighbours to probe or notify. */
  get #hardwareAddress(): string {
    return this.#table.link(this.#wanted.adapter)?.hardwareAddress ?? "";
  }

  async #refuseIfInUse(isQuick = this.#context.isHandover): Promise<void> {
    const { address, adapter } = this.#wanted;
    const { signal } = this.#context;
    if (isVersion6(address) || this.#hardwareAddress === "") return;
    const probing = isQuick ? HANDOVER_PROBING : FIRST_PROBING;
    const holder = await findOtherHolder(adapter, this.#hardwareAddress, address, signal, probing);
    if (holder !== null) throw inUse(address, holder, adapter);
  }

  #announce(): void {
    const { address, adapter } = this.#wanted;
    if (this.#hardwareAddress === "") return;
    this.#announcer?.stop();
    const hasLease = (): boolean => this.#context.hasLease;
    this.#announcer = new Announcer({ adapter, hardwareAddress: this.#hardwareAddress, address, hasLease }, (problem) =>
      this.#context.log(`${address} could not be announced: ${problem}`),
    );
  }

  /** Until the kernel has asked the network whether another machine has the IPv6 address. */
  async #untilTested(watch: AdvertisementWatch): Promise<void> {
    const { address, adapter } = this.#wanted;
    const outcome = await this.#table.waitFor(
      () => {
        const flags = this.#table.find(address)?.flags;
        // The kernel may report it only when the test is done.
        if (flags === undefined) return null;
        if ((flags & AddressFlag.duplicate) !== 0) return "duplicate";
        return (flags & AddressFlag.tentative) === 0 ? "free" : null;
      },
      DUPLICATE_TEST_LIMIT_MS,
      this.#context.signal,
    );
    if (outcome === "duplicate") throw inUse(address, await watch.holder(), adapter);
    if (outcome === null && !this.#context.signal.aborted)
      throw new MusterError("MUSTER_ADDRESS_LOST", {
        address,
        problem: `the kernel did not finish its test for duplicates within ${DUPLICATE_TEST_LIMIT_MS} ms`,
      });
  }

  /** The kernel may report an IPv6 address after it has confirmed it. Until then it would look as if it was removed. */
  async #untilReported(): Promise<void> {
    await this.#table.waitFor(
      () => this.#table.find(this.#wanted.address),
      DUPLICATE_TEST_LIMIT_MS,
      this.#context.signal,
    );
  }

  /** On hold it changes nothing: the polls report the problem, and call this again after the release. */
  #check(): void {
    if (this.#repairing !== null || this.#released !== null) return;
    const { address } = this.#wanted;
    this.#followCarrier();
    const problem = this.#problem();
    if (problem === null) {
      this.#renewGateway();
      if (!this.#context.isOnHold && this.#table.displacesOwn(address) && keepOtherAddresses(this.#wanted.adapter))
        this.#repairing = this.#yieldToRival();
      return;
    }
    const found = this.#table.find(address);
    const isFinal = ((found?.flags ?? 0) & AddressFlag.duplicate) !== 0;
    if (this.#context.isOnHold && !isFinal) return;
    this.#repairsMs = this.#repairsMs.filter((atMs) => monotonicMs() - atMs < REPAIR_PERIOD_MS);
    if (found !== null || this.#isUnplugged || !this.#table.isCurrent)
      this.#context.signalFailure({ reason: problem, isFinal });
    else if (this.#repairsMs.length >= REPAIRS_MAX)
      this.#context.signalFailure(`${problem}, after it was added again ${REPAIRS_MAX} times within a minute`);
    else this.#repairing = this.#repair(problem);
  }

  /** The address was removed, for example by a network manager. Sockets that are bound to it survive that. */
  async #repair(problem: string): Promise<void> {
    const { address, adapter } = this.#wanted;
    this.#repairsMs = [...this.#repairsMs, monotonicMs()];
    try {
      await this.#refuseIfInUse(true);
      await this.#add();
      this.#context.warn(`${address} was removed from ${adapter}, and was added again`);
      this.#repairing = null;
      this.#check();
    } catch (error) {
      this.#context.signalFailure({
        reason: `${problem}, and could not be added again: ${reasonOf(error)}`,
        isFinal: true,
      });
    }
  }

  /** The kernel promotes the next address when this one is removed. Sockets that are bound to it survive that. */
  async #yieldToRival(): Promise<void> {
    const { address, adapter } = this.#wanted;
    try {
      await this.#table.remove(this.#table.find(address)!);
      await this.#add();
      this.#context.log(`${address} was added to ${adapter} again, after the node's own address`);
      this.#repairing = null;
      this.#check();
    } catch (error) {
      this.#context.signalFailure({ reason: `${address} could not be added again: ${reasonOf(error)}`, isFinal: true });
    }
  }

  /** False also while it is restarted: it is down then, or has lost the node's own address. */
  #isAdapterReady(): boolean {
    const { address, adapter } = this.#wanted;
    if (this.#table.link(adapter)?.isUp !== true) return false;
    if (this.#table.find(address) !== null) return true;
    try {
      return chooseAdapter(this.#request, this.#table.links(), this.#table.addresses()).adapter === adapter;
    } catch {
      return false;
    }
  }

  #followCarrier(): void {
    if (!this.#isAdapterReady()) {
      this.#carrierTimer ??= setTimeout(() => {
        this.#isUnplugged = true;
        this.#check();
      }, CARRIER_LIMIT_MS);
    } else if (this.#carrierTimer !== undefined) {
      clearTimeout(this.#carrierTimer);
      this.#carrierTimer = undefined;
      this.#isUnplugged = false;
      this.#gatewayAtMs = Number.NEGATIVE_INFINITY;
      // The cable may be in another port now.
      this.#announcer?.again();
    }
  }

  /** Why it does not serve; null = it does, or is about to again. */
  problem(): string | null {
    this.#check();
    return this.#repairing === null ? this.#problem() : null;
  }

  #problem(): string | null {
    const { address, adapter } = this.#wanted;
    if (this.#carrierTimer !== undefined && !this.#isUnplugged) return null;
    const unplugged = this.#isUnplugged ? `the adapter ${adapter} has no link` : null;
    const problem = this.#table.problemOf(this.#wanted) ?? unplugged;
    return problem === null ? null : `${address}: ${problem}`;
  }

  /** Out of the gate first, then off the adapter. Called again it waits for the same end. */
  release(): Promise<void> {
    this.#released ??= this.#release();
    return this.#released;
  }

  async #release(): Promise<void> {
    const { address } = this.#wanted;
    this.#unsubscribe?.();
    clearTimeout(this.#carrierTimer);
    this.#announcer?.stop();
    this.#announcer = null;
    try {
      await this.#context
        .disownAddress(address)
        .catch((error: unknown) =>
          this.#context.log(`the gate could not be notified that ${address} was released: ${String(error)}`),
        );
      await Promise.all([this.#repairing, this.#renewing]);
      const found = this.#table.find(address);
      if (found !== null && (this.#isAdded || found.protocol === ADDRESS_PROTOCOL)) await this.#table.remove(found);
      if (this.#isAdded && this.#request.gateway !== undefined) {
        await removeGateway(address);
        this.#context.noteRemainder(null);
      }
    } finally {
      forget(address);
    }
  }

  #throwIfEnded(): void {
    if (this.#context.signal.aborted || this.#released !== null)
      throw new Error("it was stopped while it was being started");
  }
}

/** Why this node cannot have an address now, as far as that is seen without taking it; null = nothing is known. */
export async function whyNotHere(request: AddressRequest): Promise<string | null> {
  const { address } = request;
  const table = await sharedAddressTable();
  const there = table.find(address);
  if (there !== null) return there.protocol === ADDRESS_PROTOCOL ? null : onThisNode(table, there).message;
  const { adapter } = chooseAdapter(request, table.links(), table.addresses(), localAdapters);
  const hardwareAddress = table.link(adapter)?.hardwareAddress ?? "";
  if (isVersion6(address) || hardwareAddress === "") return null;
  const holder = await findOtherHolder(adapter, hardwareAddress, address, new AbortController().signal, ASKING);
  return holder === null ? null : inUse(address, holder, adapter).message;
}

/** The same for its adapter alone. It sends nothing, so it can run while another node has the address. */
export async function whyNoAdapter(request: AddressRequest): Promise<string | null> {
  const table = await sharedAddressTable();
  try {
    chooseAdapter(request, table.links(), table.addresses(), localAdapters);
    return null;
  } catch (error) {
    return reasonOf(error);
  }
}

function localAdapters(): readonly string[] {
  return inwardAdapters(describedAdapters());
}

/** Remove an address left by an earlier start here, but never one that is not Muster's. */
async function chosen(
  request: AddressRequest,
  table: AddressTable,
): Promise<{ adapter: string; prefixLength: number }> {
  const left = table.find(request.address);
  if (left !== null && left.protocol !== ADDRESS_PROTOCOL) throw onThisNode(table, left);
  if (left !== null) await table.remove(left);
  return chooseAdapter(request, table.links(), table.addresses(), localAdapters);
}

function onThisNode(table: AddressTable, { address, link }: LinkAddress): MusterError {
  const adapter = table.links().find(({ index }) => index === link)?.name ?? "one of its adapters";
  return new MusterError("MUSTER_ADDRESS_IN_USE", {
    address,
    holder: `this node itself: another program put the address on ${adapter}`,
  });
}

function inUse(address: string, holder: string | null, adapter: string): MusterError {
  return new MusterError("MUSTER_ADDRESS_IN_USE", {
    address,
    holder:
      holder === null
        ? `another host on the network of ${adapter}`
        : `the host with the hardware address ${holder} on the network of ${adapter}${PROXY_ARP}`,
  });
}

function forget(address: string): void {
  claimed.delete(address);
}

/**
 * Of several IPv4 addresses in one subnet the first is the primary one, and the others go with it unless this setting
 * promotes the next one. Best effort: without it the watch notices what happened.
 *
 * @returns whether it is set
 */
function keepOtherAddresses(adapter: string): boolean {
  const path = `/proc/sys/net/ipv4/conf/${adapter}/promote_secondaries`;
  try {
    if (readFileSync(path, "utf8").trim() !== "1") writeFileSync(path, "1");
    return true;
  } catch {
    // A container without the right to it.
    return false;
  }
}
