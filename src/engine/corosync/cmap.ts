import type { NodeId } from "../../model/identifiers.ts";
import { IpcConnection, RESULT_AT } from "./ipc.ts";
import { check, Result } from "./native.ts";

/** corosync's map of statistics. Every call waits for corosync's answer. The layout is that of ipc_cmap.h. */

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

/** Of each of the three buffers. */
const BUFFER_BYTES = 16 * 1024;
const MAP_STATISTICS = 1;
const CHOOSE_MAP = { name: "cmap_initialize_map", id: 9, answerId: 10, bytes: 24, mapAt: 16 } as const;
const GET = { name: "cmap_get", id: 2, answerId: 2, bytes: 288, keyLengthAt: 16, keyAt: 24, roomAt: 280 } as const;
const VALUE_AT = 40;

/** Reads what corosync knows of the links to other nodes. Each key wakes corosync. */
export class LinkReader {
  readonly #connection: IpcConnection;

  /** @throws CorosyncCallError while there is no corosync, or it is not ready, or it refuses this user */
  constructor() {
    this.#connection = IpcConnection.connect("cmap", BUFFER_BYTES);
    try {
      const request = Buffer.alloc(CHOOSE_MAP.bytes);
      request.writeInt32LE(MAP_STATISTICS, CHOOSE_MAP.mapAt);
      check(CHOOSE_MAP.name, this.#connection.ask(CHOOSE_MAP, request).readInt32LE(RESULT_AT));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Shutting it down ends the waiting for an answer. */
  get descriptor(): number {
    return this.#connection.descriptor;
  }

  /** Those that corosync does not have are left out. @throws CorosyncCallError */
  read(names: readonly LinkName[]): LinkState[] {
    // A node without links asks, too: this is how a corosync that hangs is noticed.
    if (names.length === 0) this.#isConnected({ node: 0, link: 0 });
    return names.flatMap((name) => {
      const isConnected = this.#isConnected(name);
      return isConnected === null ? [] : [{ ...name, isConnected }];
    });
  }

  /** No more calls. */
  close(): void {
    this.#connection.close();
  }

  #isConnected({ node, link }: LinkName): boolean | null {
    const request = Buffer.alloc(GET.bytes);
    request.writeUInt16LE(request.write(`stats.knet.node${node}.link${link}.connected`, GET.keyAt), GET.keyLengthAt);
    request.writeUInt32LE(1, GET.roomAt);
    const answer = this.#connection.ask(GET, request, VALUE_AT + 1);
    const result = answer.readInt32LE(RESULT_AT);
    if (result === Result.notExist) return null;
    check(GET.name, result);
    return answer[VALUE_AT] === 1;
  }
}
