import koffi from "koffi";
import type { NodeId } from "../../model/identifiers.ts";
import { bind, check, CorosyncCallError, Result } from "./native.ts";

/**
 * corosync's map of statistics. Every call waits for corosync's answer.
 *
 * libcmap asks for three buffers of 1 MiB with each connection, and corosync touches all of them. So the two requests
 * that are needed go through libqb, which is below libcmap. Their layout is that of corosync 3 (ipc_cmap.h), where each
 * field begins at a multiple of 8, in little-endian order.
 */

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
const FOR_EVER = -1;
const MAP_STATISTICS = 1;
const SIZE_AT = 8;
const RESULT_AT = 16;
const CHOOSE_MAP = { name: "cmap_initialize_map", id: 9, answerId: 10, bytes: 24, mapAt: 16 } as const;
const GET = { name: "cmap_get", id: 2, answerId: 2, bytes: 288, keyLengthAt: 16, keyAt: 24, roomAt: 280 } as const;
const VALUE_AT = 40;

/** By way of libcmap: its version stands for the layout, and it brings the libqb that corosync has. */
const library = bind("libcmap.so.4", {
  connect: "void *qb_ipcc_connect(const char *service, size_t bytes)",
  disconnect: "void qb_ipcc_disconnect(void *connection)",
  descriptor: "int qb_ipcc_fd_get(void *connection, _Out_ int *descriptor)",
  ask: "intptr_t qb_ipcc_sendv_recv(void *connection, io_vector *parts, uint32_t, void *answer, size_t, int ms)",
  resultOf: "int qb_to_cs_error(int negativeErrno)",
});

/** Reads what corosync knows of the links to other nodes. Each key wakes corosync. */
export class LinkReader {
  readonly #connection: unknown;

  /** @throws CorosyncCallError while there is no corosync, or it is not ready, or it refuses this user */
  constructor() {
    this.#connection = library.connect("cmap", BUFFER_BYTES);
    if (this.#connection === null) throw failure(CHOOSE_MAP.name, -koffi.errno());
    try {
      const request = Buffer.alloc(CHOOSE_MAP.bytes);
      request.writeInt32LE(MAP_STATISTICS, CHOOSE_MAP.mapAt);
      check(CHOOSE_MAP.name, this.#ask(CHOOSE_MAP, request).readInt32LE(RESULT_AT));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Shutting it down ends the waiting for an answer. */
  get descriptor(): number {
    const descriptor = [-1];
    const problem = library.descriptor(this.#connection, descriptor) as number;
    if (problem < 0) throw failure("cmap_fd_get", problem);
    return descriptor[0]!;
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
    library.disconnect(this.#connection);
  }

  #isConnected({ node, link }: LinkName): boolean | null {
    const request = Buffer.alloc(GET.bytes);
    request.writeUInt16LE(request.write(`stats.knet.node${node}.link${link}.connected`, GET.keyAt), GET.keyLengthAt);
    request.writeUInt32LE(1, GET.roomAt);
    const answer = this.#ask(GET, request);
    const result = answer.readInt32LE(RESULT_AT);
    if (result === Result.notExist) return null;
    check(GET.name, result);
    return answer[VALUE_AT] === 1;
  }

  #ask({ name, id, answerId }: typeof GET | typeof CHOOSE_MAP, request: Buffer): Buffer {
    request.writeInt32LE(id);
    request.writeInt32LE(request.length, SIZE_AT);
    const answer = Buffer.alloc(VALUE_AT + 1);
    const part = { base: request, bytes: request.length };
    const bytes = Number(library.ask(this.#connection, part, 1, answer, answer.length, FOR_EVER));
    if (bytes < 0) throw failure(name, bytes);
    // What corosync refuses before it has read the request has no id.
    const isUnderstood = answer.readInt32LE() === answerId || answer.readInt32LE(RESULT_AT) !== Result.ok;
    if (!isUnderstood) throw new CorosyncCallError(name, Result.library);
    return answer;
  }
}

function failure(call: string, negativeErrno: number): CorosyncCallError {
  return new CorosyncCallError(call, library.resultOf(negativeErrno) as number);
}
