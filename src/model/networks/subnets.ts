import ipaddr from "ipaddr.js";
import { invalid } from "../errors.ts";
import { parseAddress } from "./addresses.ts";

/** Subnets and masks. What two nodes write differently becomes the same here. */

export interface Subnet {
  readonly version: 4 | 6;
  /** The address in its one form. */
  readonly address: string;
  /** `address/length` of the address itself. */
  readonly text: string;
  readonly length: number;
  /** `address/length` of the subnet. */
  readonly prefix: string;
}

/** `address/length` taken apart. Null if it is not that. */
export function parseSubnet(text: string): Subnet | null {
  const [, addressPart = "", lengthPart = ""] = /^([^/]+)\/([0-9]{1,3})$/.exec(text) ?? [];
  const parsed = parseAddress(addressPart);
  if (parsed === null) return null;
  const isFour = parsed.kind() === "ipv4";
  const length = Number(lengthPart);
  if (length > (isFour ? 32 : 128)) return null;
  const address = parsed.toString();
  const whole = `${address}/${length}`;
  const network = (isFour ? ipaddr.IPv4 : ipaddr.IPv6).networkAddressFromCIDR(whole);
  return { version: isFour ? 4 : 6, address, length, text: whole, prefix: `${network.toString()}/${length}` };
}

/** Whether an address is in the subnet `prefix`, which is written `address/length`. */
export function isInside(address: string, prefix: string): boolean {
  const [, length = ""] = prefix.split("/");
  return parseSubnet(`${address}/${length}`)?.prefix === prefix;
}

/** Whether an address is in the same subnet as `other`, which has `length` bits. */
export function isInSubnet(address: string, other: string, length: number): boolean {
  const subnet = parseSubnet(`${other}/${length}`);
  return subnet !== null && isInside(address, subnet.prefix);
}

/**
 * Whether an address belongs where an adapter has the subnet `prefix`. It may specify that its own subnet is larger.
 *
 * @param length bits of its own subnet; null = it has that of the adapter
 */
export function fitsSubnet(address: string, length: number | null, prefix: string): boolean {
  return isInside(address, prefix) || (length !== null && isInSubnet(address, prefix.split("/")[0]!, length));
}

/** 255.255.255.0 -> 24. Null if it is not a mask. */
export function lengthOfMask(mask: string): number | null {
  const address = parseAddress(mask);
  return address !== null && "prefixLengthFromSubnetMask" in address && address.kind() === "ipv4"
    ? address.prefixLengthFromSubnetMask()
    : null;
}

/** 24 -> 255.255.255.0 */
export function maskOf(length: number): string {
  return ipaddr.IPv4.subnetMaskFromPrefixLength(length).toString();
}

/**
 * The first address of a subnet names the subnet, and the last one of IPv4 is for broadcasts. Point-to-point subnets
 * (/31, /127) and single addresses have neither.
 *
 * @param field what to name in the error
 * @throws MusterError MUSTER_INVALID_ARGUMENT if the address is one of the two in its subnet of that length
 */
export function refuseReservedAddress(address: string, length: number, field: string): void {
  const subnet = parseSubnet(`${address}/${length}`);
  if (subnet === null || length >= (subnet.version === 4 ? 31 : 127)) return;
  const isBroadcast =
    subnet.version === 4 && ipaddr.IPv4.broadcastAddressFromCIDR(subnet.text).toString() === subnet.address;
  if (isBroadcast || subnet.text === subnet.prefix)
    throw invalid(
      field,
      `${address} is the ${isBroadcast ? "broadcast" : "network"} address of ${subnet.prefix}. Choose another one`,
    );
}
