import {
  addressBytes,
  addressText,
  hardwareAddressBytes,
  hardwareAddressText,
} from "../../model/networks/addresses.ts";

/** ARP frames and neighbour advertisements as bytes: pure. */

export const ETHERTYPE_ARP = 0x0806;
const ETHERTYPE_IPV4 = 0x0800;
const HARDWARE_ETHERNET = 1;
const BROADCAST = "ff:ff:ff:ff:ff:ff";
const NOBODY = "00:00:00:00:00:00";
const ETHERNET_BYTES = 14;
const ARP_BYTES = 28;
export const ArpOperation = { request: 1, reply: 2 } as const;

export interface ArpFrame {
  readonly operation: number;
  readonly senderHardware: string;
  readonly sender: string;
  readonly targetHardware: string;
  readonly target: string;
}

/** A whole Ethernet frame to all machines. @param source the address from which switches learn */
export function encodeArp(arp: ArpFrame, source = arp.senderHardware): Buffer {
  const { operation, senderHardware, sender, targetHardware, target } = arp;
  const frame = Buffer.alloc(ETHERNET_BYTES + ARP_BYTES);
  frame.set(hardwareAddressBytes(BROADCAST), 0);
  frame.set(hardwareAddressBytes(source), 6);
  frame.writeUInt16BE(ETHERTYPE_ARP, 12);
  frame.writeUInt16BE(HARDWARE_ETHERNET, 14);
  frame.writeUInt16BE(ETHERTYPE_IPV4, 16);
  frame[18] = 6;
  frame[19] = 4;
  frame.writeUInt16BE(operation, 20);
  frame.set(hardwareAddressBytes(senderHardware), 22);
  frame.set(addressBytes(sender), 28);
  frame.set(hardwareAddressBytes(targetHardware), 32);
  frame.set(addressBytes(target), 38);
  return frame;
}

/** The decoded frame; null = no ARP about IPv4 on Ethernet. */
export function decodeArp(frame: Buffer): ArpFrame | null {
  if (
    frame.length < ETHERNET_BYTES + ARP_BYTES ||
    frame.readUInt16BE(12) !== ETHERTYPE_ARP ||
    frame.readUInt16BE(16) !== ETHERTYPE_IPV4 ||
    frame[18] !== 6 ||
    frame[19] !== 4
  )
    return null;
  return {
    operation: frame.readUInt16BE(20),
    senderHardware: hardwareAddressText(frame.subarray(22, 28)),
    sender: frame.subarray(28, 32).join("."),
    targetHardware: hardwareAddressText(frame.subarray(32, 38)),
    target: frame.subarray(38, 42).join("."),
  };
}

/** Asks whether a machine has the address, without announcing that one has it (RFC 5227 2.1.1). */
export function arpProbe(own: string, address: string): Buffer {
  return encodeArp({
    operation: ArpOperation.request,
    senderHardware: own,
    sender: "0.0.0.0",
    targetHardware: NOBODY,
    target: address,
  });
}

/**
 * Announces the holder of the address (RFC 5227 2.3), as a request and as an answer: some devices learn from one kind
 * only.
 */
export function arpAnnouncements(own: string, address: string, source = own): Buffer[] {
  const about = { senderHardware: own, sender: address, target: address };
  return [
    encodeArp({ ...about, operation: ArpOperation.request, targetHardware: NOBODY }, source),
    encodeArp({ ...about, operation: ArpOperation.reply, targetHardware: BROADCAST }, source),
  ];
}

/** The other holder of the address; null = the frame is not about it. */
export function holderIn(frame: ArpFrame, own: string, address: string): string | null {
  return frame.senderHardware !== own && frame.sender === address ? frame.senderHardware : null;
}

/** Which other machine has, or is about to take, the address; null = the frame is not about it (RFC 5227 2.1.1). */
export function conflictIn(frame: ArpFrame, own: string, address: string): string | null {
  const isProbe = frame.senderHardware !== own && frame.sender === "0.0.0.0" && frame.target === address;
  return isProbe ? frame.senderHardware : holderIn(frame, own, address);
}

const SOLICITATION = 135;
const ADVERTISEMENT = 136;
/** Replace what you know. */
const OVERRIDE = 0x20000000;
const OPTION_SOURCE_HARDWARE = 1;
const OPTION_TARGET_HARDWARE = 2;

/** An unsolicited neighbour advertisement (RFC 4861 7.2.6); the kernel fills in the checksum. */
export function neighbourAdvertisement(own: string, address: string): Buffer {
  const message = Buffer.alloc(32);
  message[0] = ADVERTISEMENT;
  message.writeUInt32BE(OVERRIDE, 4);
  message.set(addressBytes(address), 8);
  message[24] = OPTION_TARGET_HARDWARE;
  message[25] = 1;
  message.set(hardwareAddressBytes(own), 26);
  return message;
}

/** Asks for the holder of an address (RFC 4861 7.2.2). It has the layout of an advertisement. */
export function neighbourSolicitation(own: string, address: string): Buffer {
  const message = neighbourAdvertisement(own, address);
  message[0] = SOLICITATION;
  message.writeUInt32BE(0, 4);
  message[24] = OPTION_SOURCE_HARDWARE;
  return message;
}

/** The multicast group in which the holder of an address listens for solicitations (RFC 4291 2.7.1). */
export function solicitedGroup(address: string): string {
  const group = addressBytes("ff02::1:ff00:0");
  group.set(addressBytes(address).subarray(13), 13);
  return addressText(group);
}

/** Whose hardware address an advertisement of this address names; null = it is of another one, or names none. */
export function advertisedBy(message: Buffer, address: string): string | null {
  if (message.length < 24 || message[0] !== ADVERTISEMENT || !message.subarray(8, 24).equals(addressBytes(address)))
    return null;
  for (let at = 24; at + 8 <= message.length;) {
    const length = 8 * (message[at + 1] ?? 0);
    if (length === 0) return null;
    if (message[at] === OPTION_TARGET_HARDWARE) return hardwareAddressText(message.subarray(at + 2, at + 8));
    at += length;
  }
  return null;
}
