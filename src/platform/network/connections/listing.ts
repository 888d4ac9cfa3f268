import { readSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { bpf, checked, loadObject } from "../bpf-library.ts";
import { inNetworkNamespace } from "../sockets.ts";
import { keyOfAddress } from "./records.ts";

const OBJECT_PATH = fileURLToPath(new URL("./list.bpf.o", import.meta.url));
const READ_BYTES = 64 * 1024;

/** The kernel's list of connections to some addresses, with their true numbers, which no tool of the system shows. */
export class ConnectionListing {
  readonly #object: unknown;
  readonly #link: unknown;
  readonly #addresses: number;
  readonly #buffer = Buffer.alloc(READ_BYTES);
  #wanted: readonly string[] = [];

  private constructor(object: unknown) {
    const library = bpf();
    this.#object = object;
    this.#addresses = checked("the map", library.bpf_object__find_map_fd_by_name(object, "clustered"));
    this.#link = library.bpf_program__attach_iter(library.bpf_object__find_program_by_name(object, "list"), null);
    if (this.#link === null) throw new Error("this kernel lists no connections");
  }

  /** @throws MusterError as {@link loadObject}; Error when this kernel cannot list connections */
  static async open(): Promise<ConnectionListing> {
    const object = await loadObject(OBJECT_PATH);
    try {
      return new ConnectionListing(object);
    } catch (error) {
      bpf().bpf_object__close(object);
      throw error;
    }
  }

  /** Whose connections are listed. */
  follow(addresses: readonly string[]): void {
    const library = bpf();
    for (const address of this.#wanted)
      if (!addresses.includes(address)) library.bpf_map_delete_elem(this.#addresses, keyOfAddress(address));
    for (const address of addresses)
      checked("an address", library.bpf_map_update_elem(this.#addresses, keyOfAddress(address), Buffer.alloc(4), 0n));
    this.#wanted = addresses;
  }

  /** One record after the other. @param namespace the descriptor of a network namespace; default: the node's */
  read(namespace?: number): Buffer {
    const library = bpf();
    // A list stays with the namespace in which it was created.
    const create = (): number => library.bpf_iter_create(library.bpf_link__fd(this.#link));
    const list = checked("the list", namespace === undefined ? create() : inNetworkNamespace(namespace, create));
    const parts: Buffer[] = [];
    try {
      for (;;) {
        const length = readSync(list, this.#buffer);
        if (length === 0) return Buffer.concat(parts);
        parts.push(Buffer.from(this.#buffer.subarray(0, length)));
      }
    } finally {
      // Node's own would warn of a file that it has not opened.
      library.close(list);
    }
  }

  close(): void {
    bpf().bpf_link__destroy(this.#link);
    bpf().bpf_object__close(this.#object);
  }
}
