import { invalid } from "../errors.ts";
import { addressBytes, addressText, parseAddress } from "./addresses.ts";
import { isInside, parseSubnet } from "./subnets.ts";
import type { Subnet } from "./subnets.ts";

/** The addresses of one site as those of another: `--map OLD=NEW`. */

export type AddressMap = readonly { readonly from: Subnet; readonly to: Subnet }[];

/** With the length of a subnet, if one follows. An address in a longer word, such as a version, is none. */
const ADDRESSES =
  /(?<![\w.])(?:\d{1,3}(?:\.\d{1,3}){3}(?!\w|\.\d)|(?<!:)[\da-f]{0,4}(?::[\da-f]{0,4}){2,7}(?![\w:.]))/gi;

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function readAddressMap(pairs: readonly string[] = []): AddressMap {
  const map = pairs.map((pair) => {
    const [from, to, ...rest] = pair.split("=").map((side) => subnetOf(side.trim()));
    if (!from || !to || rest.length > 0)
      throw invalid("--map", `write '${pair}' as OLD=NEW, with two addresses or subnets: 10.0.0.0/24=10.9.0.0/24`);
    if (from.version !== to.version || from.length !== to.length)
      throw invalid("--map", `${from.prefix} and ${to.prefix} must have the same size. Map single addresses instead`);
    return { from, to };
  });
  const twice = map.find(({ from }, at) => map.findIndex((other) => other.from.prefix === from.prefix) < at);
  if (twice !== undefined) throw invalid("--map", `${twice.from.prefix} is mapped twice`);
  return map.toSorted((one, other) => other.from.length - one.from.length);
}

function subnetOf(text: string): Subnet | null {
  return parseSubnet(text.includes("/") ? text : `${text}/${text.includes(":") ? 128 : 32}`);
}

/** Replaces the addresses in any text. The smallest subnet that has an address decides. */
export function withMappedAddresses(text: string, map: AddressMap): string {
  if (map.length === 0) return text;
  return text.replaceAll(ADDRESSES, (word, at: number) => {
    if (parseAddress(word) === null) return word;
    const length = Number(/^\/(\d{1,3})\b/.exec(text.slice(at + word.length, at + word.length + 5))?.[1] ?? Infinity);
    // A rule for a larger subnet does not mean the mapped one.
    const isLarger = (from: Subnet): boolean =>
      length < from.length && parseSubnet(`${word}/${length}`)?.prefix === `${word}/${length}`;
    const pair = map.find(({ from }) => isInside(word, from.prefix) && !isLarger(from));
    return pair === undefined ? word : movedTo(word, pair.to);
  });
}

function movedTo(address: string, { address: base, length }: Subnet): string {
  const network = addressBytes(base);
  const moved = addressBytes(address).map((byte, at) => {
    const mask = (0xff_00 >> Math.min(8, Math.max(0, length - 8 * at))) & 0xff;
    return (network[at]! & mask) | (byte & ~mask);
  });
  return addressText(moved);
}
