import { createSocket } from "node:dgram";
import type { Socket } from "node:dgram";

export const FAMILIES = ["IPv4", "IPv6"] as const;
export type Family = (typeof FAMILIES)[number];

/** @param address is known to be one */
export function familyOf(address: string): Family {
  return address.includes(":") ? "IPv6" : "IPv4";
}

/** A socket for one family that sends to addresses, never to names: Node would look up each of them each time. */
export function udpSocket(family: Family, { reuseAddr = false } = {}): Socket {
  const number = family === "IPv4" ? 4 : 6;
  return createSocket({
    type: `udp${number}`,
    reuseAddr,
    ipv6Only: number === 6,
    lookup: (address, _options, done) => done(null, address, number),
  });
}

/** A UDP port on all addresses of one family, which sends to the same port of other machines. */
export class UdpPort {
  /** For its events and options. It emits "error" when the port cannot be bound. */
  readonly socket: Socket;
  readonly #port: number;

  constructor(family: Family, port: number) {
    this.socket = udpSocket(family);
    this.#port = port;
  }

  /** Call it once the listeners are attached. */
  bind(onBound?: () => void): void {
    this.socket.bind({ port: this.#port }, onBound);
  }

  /** @param onRefused called if this machine cannot send the message. Losses on the network are not reported */
  send(message: Uint8Array, address: string, onRefused?: () => void): void {
    this.socket.send(message, this.#port, address, (error) => error === null || onRefused?.());
  }

  close(): void {
    this.socket.close();
  }
}
