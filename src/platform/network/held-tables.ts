import { attribute, attributesOf, Flag } from "./netlink-messages.ts";
import { batchOf, header, NftablesSocket, TABLE_FAMILY, text } from "./nftables-batch.ts";
import type { Change } from "./nftables-batch.ts";

/**
 * Copies of Muster's tables that `nft flush ruleset` leaves alone, so that a reload of the firewall opens nothing. They
 * have the flag `owner`, and so exist only for as long as their socket does. The originals outlast the process.
 *
 * A copy is made from the kernel's own description of the original (linux/netfilter/nf_tables.h). libnftables could
 * write it too, but only that library's socket could then change it, which is too slow for each round of the lease.
 */

export type TableFamily = keyof typeof TABLE_FAMILY;

const TableMessage = { add: 0, delete: 2 } as const;
const OWNER = 2;
const APPEND = 0x800;
/** In every message about a part of a table. */
const TABLE = 1;
const TABLE_FLAGS = 2;
const CHAIN_HOOK = 4;
const HOOK_PRIORITY = 2;
const SET_NAME = 2;
const SET_ID = 10;

/** The messages that read and add each kind of part, and the attributes that describe it. The others are handles. */
const PARTS = {
  counters: { read: 19, add: 18, kept: [2, 3, 4] },
  chains: { read: 4, add: 3, kept: [3, CHAIN_HOOK, 5, 7] },
  sets: { read: 10, add: 9, kept: [SET_NAME, 3, 4, 5, 6, 7, 8, 9, 11, 13] },
  elements: { read: 13, add: 12, kept: [SET_NAME, 3] },
  rules: { read: 7, add: 6, kept: [2, 4] },
} as const;

type Part = (typeof PARTS)[keyof typeof PARTS];
type Attributes = ReadonlyMap<number, Buffer>;

export function heldName(table: string): string {
  return `held_${table}`;
}

/** Methods throw MusterError, as {@link NftablesSocket} does. */
export class HeldTables {
  readonly #socket: NftablesSocket;

  /** @param socket the only one that can change the copies */
  constructor(socket = new NftablesSocket()) {
    this.#socket = socket;
  }

  /**
   * Replaces the copies of these tables by what the originals have now, in one transaction.
   *
   * @returns false = there are none now: an original is gone, or the kernel is older than 5.13
   */
  hold(table: string, ...families: readonly TableFamily[]): boolean {
    try {
      this.#socket.run(batchOf(families.flatMap((family) => this.#copying(family, table))));
      return true;
    } catch {
      // An earlier copy would still filter by its old rules.
      this.release(table, ...families);
      return false;
    }
  }

  release(table: string, ...families: readonly TableFamily[]): void {
    const held = families.filter((family) => this.#socket.hasTable(family, heldName(table)));
    if (held.length > 0)
      this.#socket.run(batchOf(held.map((family) => tableChange(TableMessage.delete, family, table))));
  }

  close(): void {
    this.#socket.close();
  }

  #copying(family: TableFamily, table: string): Change[] {
    const read = (part: Part, ...more: readonly Buffer[]): Attributes[] =>
      this.#socket
        .dump(part.read, Buffer.concat([header(TABLE_FAMILY[family], 0), attribute(TABLE, text(table)), ...more]))
        .filter((found) => found.get(TABLE)?.equals(text(table)) === true);
    const adding = (part: Part, found: Attributes, ...more: readonly Buffer[]): Change => ({
      type: part.add,
      flags: Flag.create | APPEND,
      body: Buffer.concat([
        header(TABLE_FAMILY[family], 0),
        attribute(TABLE, text(heldName(table))),
        ...part.kept.flatMap((type) => (found.has(type) ? attribute(type, found.get(type)!) : [])),
        ...more,
      ]),
    });
    const chains = read(PARTS.chains).map(afterOriginal);
    if (chains.length === 0) throw new Error("the original is gone");
    const sets = read(PARTS.sets);
    const elements = sets.flatMap((set) => read(PARTS.elements, attribute(SET_NAME, set.get(SET_NAME)!)));
    const create = tableChange(TableMessage.add, family, table, attribute(TABLE_FLAGS, word(OWNER)));
    return [
      create,
      tableChange(TableMessage.delete, family, table),
      create,
      ...read(PARTS.counters).map((found) => adding(PARTS.counters, found)),
      ...chains.map((found) => adding(PARTS.chains, found)),
      ...sets.map((found, at) => adding(PARTS.sets, found, attribute(SET_ID, word(at + 1)))),
      ...elements.map((found) => adding(PARTS.elements, found)),
      ...read(PARTS.rules).map((found) => adding(PARTS.rules, found)),
    ];
  }
}

function tableChange(type: number, family: TableFamily, table: string, ...more: readonly Buffer[]): Change {
  const body = Buffer.concat([header(TABLE_FAMILY[family], 0), attribute(TABLE, text(heldName(table))), ...more]);
  return { type, flags: type === TableMessage.add ? Flag.create : 0, body };
}

/** The original sees each packet first, so its counters stay complete. */
function afterOriginal(chain: Attributes): Attributes {
  const priority = chain.has(CHAIN_HOOK) ? attributesOf(chain.get(CHAIN_HOOK)!).get(HOOK_PRIORITY) : undefined;
  priority?.writeInt32BE(priority.readInt32BE() + 1);
  return chain;
}

function word(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

let ofProcess: HeldTables | undefined;

/** For resources, which share the socket of their monitor. */
export function heldTables(): HeldTables {
  return (ofProcess ??= new HeldTables());
}
