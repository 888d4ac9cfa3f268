import { HeldTables } from "./held-tables.ts";
import { NftablesSocket } from "./nftables-batch.ts";
import { Nftables } from "./nftables.ts";

/** A table of the family `inet`, with its held copy. Methods throw MusterError, as {@link Nftables} does. */
export class KeptTable {
  readonly #table: string;
  readonly #chain: string;
  /** Both are opened when they are first needed. */
  #nftables: Nftables | null = null;
  #socket: NftablesSocket | null = null;
  /** null = not known. */
  #installed: string | null = null;

  /** @param chain one that the table always has */
  constructor(table: string, chain: string) {
    this.#table = table;
    this.#chain = chain;
  }

  /** Whether the kernel has the table. Costs one system call. */
  get isThere(): boolean {
    this.#socket ??= new NftablesSocket();
    return !this.#socket.lacksChain("inet", this.#table, this.#chain);
  }

  /**
   * It blocks only if the text has changed, or the table was removed.
   *
   * @param text replaces the table
   * @param isWanted false = the text only removes it
   */
  set(text: string, isWanted: boolean): void {
    const isKnown = text === this.#installed;
    if (isWanted ? isKnown && this.isThere : isKnown) return;
    if (this.isThere || isWanted) (this.#nftables ??= new Nftables()).run(text);
    const held = new HeldTables(this.#socket!);
    if (isWanted) held.hold(this.#table, "inet");
    else held.release(this.#table, "inet");
    this.#installed = text;
  }

  /** The table stays, and its copy does not. */
  close(): void {
    this.#nftables?.close();
    this.#socket?.close();
    this.#nftables = null;
    this.#socket = null;
    this.#installed = null;
  }
}
