import koffi from "koffi";
import { IpcConnection, RESULT_AT } from "./ipc.ts";
import { check, CorosyncCallError, guarded } from "./native.ts";

/**
 * A closed process group for small messages, whose members nobody asks for. It takes 2.6 MB less than one of libcpg
 * (cpg.ts). The layout is that of ipc_cpg.h.
 */

export interface SmallGroupListener {
  /** Valid until it returns. */
  onMessage(message: Uint8Array): void;
  /** Called once: corosync has ended or closed the connection. It is closed by then. */
  onLost(problem: CorosyncCallError): void;
}

const SERVICE = "cpg";
/** Of each of the three buffers: two ticks of each of 64 nodes. What finds no room waits in corosync. */
const BUFFER_BYTES = 128 * 1024;
/** So much is handed on at one go, so that sending is not starved by a flood. */
const DISPATCH_MESSAGES_MAX = 256;
const NAME_BYTES_MAX = 128;
const GUARANTEE_AGREED = 2;
const JOIN = { name: "cpg_join", id: 0, answerId: 0, bytes: 168, lengthAt: 16, nameAt: 24, processAt: 152 } as const;
const MULTICAST = { name: "cpg_mcast_joined", id: 2, guaranteeAt: 24, lengthAt: 32, messageAt: 40 } as const;
const DELIVER = { id: 5, lengthAt: 160, messageAt: 184 } as const;

/** It must be closed before its thread ends: a descriptor that is still watched then ends the process with SIGABRT. */
export class SmallGroup {
  readonly #connection: IpcConnection;
  readonly #listener: SmallGroupListener;
  readonly #event = Buffer.alloc(BUFFER_BYTES);
  readonly #poll: ReturnType<typeof koffi.node.poll>;
  #isClosed = false;

  /** The slow part of making one, in another thread. @returns null when it failed */
  static prepare(): Promise<IpcConnection | null> {
    return IpcConnection.connectAside(SERVICE, BUFFER_BYTES);
  }

  /** @param prepared by {@link prepare}; it is used up @throws CorosyncCallError */
  constructor(listener: SmallGroupListener, prepared: IpcConnection | null = null) {
    this.#listener = listener;
    this.#connection = prepared ?? IpcConnection.connect(SERVICE, BUFFER_BYTES);
    this.#poll = koffi.node.poll(
      this.#connection.descriptor,
      { readable: true, disconnect: true },
      guarded(() => this.#dispatch()),
    );
  }

  /**
   * @throws CorosyncCallError; CS_ERR_TRY_AGAIN while a membership forms, CS_ERR_EXIST when this process is in the
   *   group already
   */
  join(group: string): void {
    const request = Buffer.alloc(JOIN.bytes);
    request.writeUInt32LE(request.write(group, JOIN.nameAt, NAME_BYTES_MAX), JOIN.lengthAt);
    request.writeUInt32LE(process.pid, JOIN.processAt);
    check(JOIN.name, this.#connection.ask(JOIN, request).readInt32LE(RESULT_AT));
  }

  /**
   * @returns false when corosync takes nothing at the moment
   * @throws CorosyncCallError when the connection is gone
   */
  multicast(message: Uint8Array): boolean {
    const request = Buffer.alloc(MULTICAST.messageAt + message.length);
    request.writeUInt32LE(GUARANTEE_AGREED, MULTICAST.guaranteeAt);
    request.writeUInt32LE(message.length, MULTICAST.lengthAt);
    request.set(message, MULTICAST.messageAt);
    return this.#connection.send(MULTICAST, request);
  }

  /** No more calls. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#poll.stop();
    this.#poll.close();
    this.#connection.close();
  }

  /** The kernel tells again of what is left over. */
  #dispatch(): void {
    const event = this.#event;
    for (let count = 0; count < DISPATCH_MESSAGES_MAX && !this.#isClosed && this.#receive(); count++) {
      if (event.readInt32LE() !== DELIVER.id) continue;
      const { lengthAt, messageAt } = DELIVER;
      this.#listener.onMessage(event.subarray(messageAt, messageAt + event.readUInt32LE(lengthAt)));
    }
  }

  #receive(): boolean {
    try {
      return this.#connection.receive(this.#event);
    } catch (error) {
      if (!(error instanceof CorosyncCallError)) throw error;
      this.close();
      this.#listener.onLost(error);
      return false;
    }
  }
}
