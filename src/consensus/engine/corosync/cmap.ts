import type { NodeId } from "../../../model/identifiers.ts";
import { bind, check, Result } from "./native.ts";
import type { Handle } from "./native.ts";

/** corosync's maps of keys and values: libcmap, as far as it is needed. Every call waits for corosync's answer. */

/** One link to another node. */
export interface LinkName {
  readonly node: NodeId;
  /** corosync's number of it. */
  readonly link: number;
}

/** A link as the engine sees it. */
export interface LinkState extends LinkName {
  readonly isConnected: boolean;
}

const MAP_STATISTICS = 1;

const library = bind("libcmap.so.4", {
  initialize: "int cmap_initialize_map(_Out_ uint64_t *handle, int map)",
  finalize: "int cmap_finalize(uint64_t handle)",
  descriptor: "int cmap_fd_get(uint64_t handle, _Out_ int *descriptor)",
  get: "int cmap_get_uint8(uint64_t handle, const char *key, _Out_ uint8_t *value)",
});

/** Reads what corosync knows of the links to other nodes. Each connection costs 3 MB, and each key wakes corosync. */
export class LinkReader {
  readonly #handle: Handle;
  readonly #value = Buffer.alloc(1);

  /** @throws CorosyncCallError while there is no corosync, or it is not ready, or it refuses this user */
  constructor() {
    const handle: Handle[] = [0n];
    check("cmap_initialize_map", library.initialize(handle, MAP_STATISTICS) as number);
    this.#handle = handle[0]!;
  }

  /** Shutting it down interrupts the wait for an answer. */
  get descriptor(): number {
    const descriptor = [-1];
    check("cmap_fd_get", library.descriptor(this.#handle, descriptor) as number);
    return descriptor[0]!;
  }

  /** Links that corosync does not have are omitted. @throws CorosyncCallError */
  read(names: readonly LinkName[]): LinkState[] {
    // A node without links asks, too: this is how a corosync that hangs is noticed.
    if (names.length === 0) this.#isConnected({ node: 0, link: 0 });
    return names.flatMap((name) => {
      const isConnected = this.#isConnected(name);
      return isConnected === null ? [] : [{ ...name, isConnected }];
    });
  }

  close(): void {
    library.finalize(this.#handle);
  }

  #isConnected({ node, link }: LinkName): boolean | null {
    const result = library.get(this.#handle, `stats.knet.node${node}.link${link}.connected`, this.#value) as number;
    if (result === Result.notExist) return null;
    check("cmap_get_uint8", result);
    return this.#value[0] === 1;
  }
}
