import type { Member, NodeId, Recipients } from "../../../model/identifiers.ts";
import type { KeySource } from "../../../platform/key-ring.ts";
import { FAMILIES, familyOf, UdpPort } from "../../../platform/udp.ts";
import type { Family } from "../../../platform/udp.ts";
import { DATAGRAM_BYTES_MAX } from "../contract.ts";
import { DatagramCipher } from "./datagram-cipher.ts";
import { Paced } from "./paced.ts";

export interface DatagramOptions {
  /** The cluster key. */
  readonly key: KeySource;
  /** The same on all nodes. */
  readonly port: number;
  /** Where a node is reached, the best way first; none = not known. */
  readonly addressesOf: (node: NodeId) => readonly string[];
  /** An authentic one came from the node. */
  readonly onHeard?: (node: NodeId) => void;
}

interface Surroundings {
  readonly clusterId: string;
  readonly self: Member;
  readonly onDatagram: (from: Member, payload: Uint8Array) => void;
  readonly onNotice: (text: string) => void;
}

/** A burst of entries is to find space while the loop is busy. */
const RECEIVE_BUFFER_BYTES = 1024 * 1024;
/** Members that do not wait for a message get it when none has followed for so long: each costs a wake-up there. */
const UNAWAITED_MS = 20;

/** Small messages from each member to each other, past corosync: no token is waited for, and nothing is promised. */
export class Datagrams {
  readonly #options: DatagramOptions & Surroundings;
  readonly #cipher: DatagramCipher;
  readonly #unawaited = new Paced(UNAWAITED_MS);
  readonly #sockets = new Map<Family, UdpPort>();
  #members: readonly Member[] = [];
  #senders: readonly Member[] = [];

  constructor(options: DatagramOptions & Surroundings) {
    this.#options = options;
    this.#cipher = new DatagramCipher(options.clusterId, options.self, options.key);
  }

  /** Without its port this node sends and hears no datagrams; corosync carries everything then. */
  start(): void {
    for (const family of FAMILIES) {
      const port = new UdpPort(family, this.#options.port);
      this.#sockets.set(family, port);
      port.socket.on("error", (error) => this.#giveUp(family, error));
      port.socket.on("message", (message) => this.#receive(message));
      port.bind(() => port.socket.setRecvBufferSize(RECEIVE_BUFFER_BYTES));
    }
  }

  #giveUp(family: Family, error: Error): void {
    this.#options.onNotice(`datagrams (${family}, port ${this.#options.port}): ${error.message}`);
    this.#sockets.get(family)?.close();
    this.#sockets.delete(family);
  }

  /** Only those are sent to and listened to. @param formers are listened to as well */
  follow(members: readonly Member[], formers: readonly Member[] = []): void {
    this.#members = members;
    this.#senders = [...members, ...formers];
  }

  /** To each of these addresses, whether the node is a member or not. */
  sendToAll(addresses: readonly string[], payload: Uint8Array): void {
    const message = this.#cipher.seal(payload);
    for (const address of addresses) this.#sendTo([address], message);
  }

  /** To the other members; one that is too long is lost, like any other. */
  send(payload: Uint8Array, { only, awaitedBy }: Recipients = {}): void {
    if (payload.length > DATAGRAM_BYTES_MAX || this.#sockets.size === 0) return;
    // Encrypted once, and not at all if there is no recipient.
    let message: Buffer | undefined;
    const sendWhere = (isAwaited: boolean): void => {
      for (const { node } of this.#members)
        if (
          node !== this.#options.self.node &&
          only?.includes(node) !== false &&
          (awaitedBy?.includes(node) ?? true) === isAwaited
        )
          this.#sendTo(this.#options.addressesOf(node), (message ??= this.#cipher.seal(payload)));
    };
    sendWhere(true);
    if (awaitedBy !== undefined) this.#unawaited.give(() => sendWhere(false));
  }

  /** Tries the next address if the kernel refuses to send. Lost datagrams are not repeated. */
  #sendTo(addresses: readonly string[], message: Buffer): void {
    const address = addresses[0];
    if (address === undefined) return;
    this.#sockets.get(familyOf(address))?.send(message, address, () => this.#sendTo(addresses.slice(1), message));
  }

  close(): void {
    for (const socket of this.#sockets.values()) socket.close();
    this.#sockets.clear();
    this.follow([]);
  }

  #receive(message: Buffer): void {
    const from = this.#cipher.senderOf(message, this.#senders);
    if (from === null || from.node === this.#options.self.node) return;
    const payload = this.#cipher.open(from, message);
    if (payload === null) return;
    this.#options.onHeard?.(from.node);
    this.#options.onDatagram(from, payload);
  }
}
