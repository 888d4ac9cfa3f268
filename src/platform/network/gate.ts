import { normalizeAddress } from "../../model/networks/addresses.ts";
import { closeBatch, clusteredText, installText, ownBatch, ownText, removeText, slotBatches } from "./gate-rules.ts";
import type { GateState } from "./gate-state.ts";
import { parseGateState } from "./gate-state.ts";
import { HeldTables, heldName } from "./held-tables.ts";
import type { SlotBatches } from "./lease-slots.ts";
import { NftablesSocket } from "./nftables-batch.ts";
import type { Nftables } from "./nftables.ts";

/** So many fit into one message to the kernel, with space to spare. */
const BATCH_ADDRESSES_MAX = 1_024;
const FAMILIES = ["inet", "arp"] as const;

/**
 * The gate in the kernel. It does what `GateModel` of the lease does: an armed slot opens nothing,
 * the slot it points at alone decides, and a slot that ran out stays closed. No process needs to be
 * alive for it to close. Every method is one transaction, and blocks until the kernel has it.
 * All throw MusterError MUSTER_PACKET_FILTER, for instance when another program removed the tables.
 */
export class KernelGate {
  readonly #nftables: Nftables;
  readonly #table: string;
  /** Opened when it is needed for the first time. */
  #socket: NftablesSocket | null = null;
  readonly #descriptor: number | undefined;
  /** The name of the tables, and that of their held copies if there are any. Each batch changes all. */
  #tables: readonly string[];
  #slots: SlotBatches;
  #clustered: readonly string[] = [];
  #owned: readonly string[] = [];

  /** @param descriptor of the socket that is to own the copies. Default: it opens one, until {@link release} */
  constructor(nftables: Nftables, table: string, descriptor?: number) {
    this.#descriptor = descriptor;
    this.#tables = [table];
    this.#nftables = nftables;
    this.#table = table;
    this.#slots = slotBatches(table);
  }

  /**
   * Makes the tables again: closed, nothing owned. Addresses that a predecessor's gate was for stay
   * in it until `setClustered`, because this process may not know all of them yet.
   *
   * @param exempt addresses that keep this machine reachable: the gate is for none of them
   */
  install(clustered: readonly string[], exempt: readonly string[] = []): void {
    const spared = unite(exempt, []);
    this.#clustered = unite(clustered, this.#state()?.clustered ?? []).filter((address) => !spared.includes(address));
    this.#owned = [];
    this.#change(installText(this.#table, this.#clustered, []));
  }

  /**
   * Adopts the tables of a predecessor as they are. @returns the slot that they point at; null = they are not there, or
   * closed
   */
  take(): number | null {
    const state = this.#state();
    if (state === null || !state.isOpen) return null;
    this.#clustered = state.clustered;
    this.#owned = state.owned;
    this.#hold();
    return state.pointed;
  }

  /** After another program changed the tables: everything as it was, but closed until the next confirmation. */
  repair(): void {
    this.#change(installText(this.#table, unite(this.#clustered, this.#owned), this.#owned));
  }

  /** Puts the slot into the gate with a time-out, whatever it held before. */
  arm(slot: number, timeoutMs: number): void {
    this.#run(this.#slots.arm(slot, timeoutMs));
  }

  /** From now on this slot alone decides. */
  point(slot: number): void {
    this.#run(this.#slots.point(slot));
  }

  close(): void {
    this.#run(closeBatch(...this.#tables));
  }

  /** The addresses that pass while the gate is open. They are clustered ones from then on. */
  own(addresses: readonly string[]): void {
    const owned = unite(addresses, []);
    const missing = owned.some((address) => !this.#clustered.includes(address));
    const clustered = missing ? unite(this.#clustered, owned) : this.#clustered;
    // The gate lets unknown addresses pass, so it must know an address before a node owns it.
    if (missing || owned.length > BATCH_ADDRESSES_MAX)
      this.#change(`${clusteredText(this.#table, clustered)}\n${ownText(this.#table, owned)}`);
    else this.#run(ownBatch(this.#tables, owned));
    this.#clustered = clustered;
    this.#owned = owned;
  }

  /** All addresses of the cluster that this node knows. Those it owns stay among them. */
  setClustered(addresses: readonly string[]): void {
    const clustered = unite(addresses, this.#owned);
    this.#change(clusteredText(this.#table, clustered));
    this.#clustered = clustered;
  }

  /** Reads the gate's state from the kernel; null = there are no such tables. */
  state(): GateState | null {
    return this.#state();
  }

  /** Removes all gating. Only when no clustered address is left on this machine. */
  remove(): void {
    this.#nftables.run(removeText(this.#table));
    this.#hold();
    this.#clustered = [];
    this.#owned = [];
  }

  /** Gives back what this instance holds; the tables stay, without their copies. It can be used again. */
  release(): void {
    if (this.#socket !== null) new HeldTables(this.#socket).release(this.#table, ...FAMILIES);
    this.#use([this.#table]);
    this.#socket?.close();
    this.#socket = null;
  }

  #run(batch: Buffer): void {
    this.#opened().run(batch);
  }

  #opened(): NftablesSocket {
    return (this.#socket ??= new NftablesSocket(this.#descriptor));
  }

  #change(commands: string): void {
    this.#nftables.run(commands);
    this.#hold();
  }

  /** A packet must pass both, so the copies can only close the gate further, and keep it closed through a flush. */
  #hold(): void {
    const isHeld = new HeldTables(this.#opened()).hold(this.#table, ...FAMILIES);
    this.#use(isHeld ? [this.#table, heldName(this.#table)] : [this.#table]);
  }

  #use(tables: readonly string[]): void {
    if (tables.length === this.#tables.length) return;
    this.#tables = tables;
    this.#slots = slotBatches(...tables);
  }

  #state(): GateState | null {
    const listed = this.#list("inet");
    return listed === null ? null : parseGateState(this.#table, listed, this.#list("arp") ?? "");
  }

  #list(family: string): string | null {
    // The list of tables is asked first: an error for one that is not there cannot be distinguished from others.
    const there = this.#nftables.run("list tables").split("\n").includes(`table ${family} ${this.#table}`);
    return there ? this.#nftables.run(`list table ${family} ${this.#table}`) : null;
  }
}

function unite(left: readonly string[], right: readonly string[]): string[] {
  return [...new Set([...left, ...right].map((address) => normalizeAddress(address)))].sort();
}
