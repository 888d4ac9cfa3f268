import { NftablesSocket } from "./nftables-batch.ts";
import { Nftables } from "./nftables.ts";
import { PORT_FILTER_CHAIN, portFilterTable, portFilterText } from "./port-filter-rules.ts";
import type { FilteredPort } from "./port-filter-rules.ts";

/** The port filter in the kernel. Methods throw MusterError, as {@link Nftables} does. */
export class PortFilter {
  readonly #table: string;
  /** Both are opened when they are first needed. */
  #nftables: Nftables | null = null;
  #socket: NftablesSocket | null = null;
  /** As text; null = not known. */
  #installed: string | null = null;

  constructor(cluster: string) {
    this.#table = portFilterTable(cluster);
  }

  /** Whether the kernel has the table. Costs one system call. */
  get isThere(): boolean {
    this.#socket ??= new NftablesSocket();
    return !this.#socket.lacksChain("inet", this.#table, PORT_FILTER_CHAIN);
  }

  /** Filters these ports and no others. It blocks only if they have changed, or the table was removed. */
  set(ports: readonly FilteredPort[]): void {
    const text = JSON.stringify(ports);
    const isRight =
      ports.length === 0 ? text === this.#installed || !this.isThere : text === this.#installed && this.isThere;
    if (!isRight) (this.#nftables ??= new Nftables()).run(portFilterText(this.#table, ports));
    this.#installed = text;
  }

  /** The table stays. */
  close(): void {
    this.#nftables?.close();
    this.#socket?.close();
    this.#nftables = null;
    this.#socket = null;
  }
}
