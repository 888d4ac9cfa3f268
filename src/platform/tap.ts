import { closeSync, openSync } from "node:fs";
import { getSystemErrorName } from "node:util";
import koffi from "koffi";

/** linux/if_tun.h */
const TUNSETIFF = 0x40_04_54_ca;
const IFF_TAP = 0x0002;
const IFF_NO_PI = 0x1000;
const IFF_VNET_HDR = 0x4000;
/** `struct ifreq`: the name, then the flags. */
const REQUEST_BYTES = 40;
const FLAGS_AT = 16;

let control: ((descriptor: number, request: number, argument: Buffer) => number) | null = null;

/**
 * Creates a tap that exists until its last descriptor is closed. `ip tuntap` makes only persistent ones, which would
 * outlast a program that is killed.
 *
 * @param name at most 15 characters
 * @returns its descriptor
 * @throws Error, as a clause
 */
export function openTap(name: string): number {
  const request = Buffer.alloc(REQUEST_BYTES);
  request.write(name, 0, FLAGS_AT - 1);
  request.writeUInt16LE(IFF_TAP | IFF_NO_PI | IFF_VNET_HDR, FLAGS_AT);
  control ??= koffi.load("libc.so.6").func("ioctl", "int", ["int", "unsigned long", "void *"]);
  const descriptor = openSync("/dev/net/tun", "r+");
  if (control(descriptor, TUNSETIFF, request) === 0) return descriptor;
  const code = getSystemErrorName(-koffi.errno());
  closeSync(descriptor);
  throw new Error(`the tap ${name} cannot be created: ${code}`);
}
