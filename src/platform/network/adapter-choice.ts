import { MusterError } from "../../model/errors.ts";
import { isVersion6 } from "../../model/networks/addresses.ts";
import { isInSubnet } from "../../model/networks/subnets.ts";
import type { Link, LinkAddress } from "./netlink-messages.ts";
import { isBrought } from "./own-addresses.ts";

/** Which adapter carries an address: pure. */
export interface Choice {
  readonly adapter: string;
  readonly prefixLength: number;
}

export interface AddressRequest {
  readonly address: string;
  /** The prefix length; null = that of the adapter's own subnet. */
  readonly prefixLength: number | null;
  /** OverrideAddressMatch: also an adapter without an address in that subnet, the only one to other machines. */
  readonly anyNetwork: boolean;
  /** Only this adapter, which needs no address of its own; absent = any. */
  readonly adapter?: string;
}

/**
 * The adapter that has an address of its own in the same subnet; the first by name of several, one that is up before
 * one that is not.
 *
 * @param inward names the adapters that lead to no other machine, such as those of containers; asked only when needed
 * @throws MusterError MUSTER_ADDRESS_NO_ADAPTER, with what there is
 */
export function chooseAdapter(
  { address, prefixLength, anyNetwork, adapter }: AddressRequest,
  links: readonly Link[],
  all: readonly LinkAddress[],
  inward: () => readonly string[] = () => [],
): Choice {
  const addresses = all.filter((one) => !isBrought(one));
  if (adapter !== undefined) return namedAdapter(address, prefixLength, adapter, links, addresses);
  const outside = links
    .filter((link) => !link.loopback)
    .sort((a, b) => Number(b.isUp) - Number(a.isUp) || (a.name < b.name ? -1 : 1));
  for (const link of outside) {
    const own = addresses.filter(
      (one) => one.link === link.index && one.address !== address && isVersion6(one.address) === isVersion6(address),
    );
    const match = own.find((one) => isInSubnet(address, one.address, prefixLength ?? one.prefixLength));
    const near = own.find((one) => isInSubnet(address, one.address, one.prefixLength));
    // The address of a cloud's load balancer is given as /32. That adds no route, so it fits any mask.
    if (!isVersion6(address) && prefixLength === 32 && near !== undefined) return checked(address, link, 32);
    // With another mask than the rest of that network it would not be reached by some, or keep others from being
    // reached.
    if (
      !isVersion6(address) &&
      prefixLength !== null &&
      !anyNetwork &&
      near !== undefined &&
      !own.some((one) => one.prefixLength === prefixLength)
    ) {
      throw new MusterError("MUSTER_ADDRESS_NO_ADAPTER", {
        address,
        problem: `its mask is /${prefixLength}, and that of ${link.name} is /${near.prefixLength} (${near.address})`,
      });
    }
    // An address that is alone in its subnet reveals nothing about the network it is in.
    if (match !== undefined && match.prefixLength < (isVersion6(address) ? 128 : 32))
      return checked(address, link, prefixLength ?? match.prefixLength);
  }
  const local = anyNetwork && outside.length > 1 ? inward() : [];
  const [only, ...others] = outside.filter(({ name }) => !local.includes(name));
  if (anyNetwork && only !== undefined && others.length === 0) {
    if (prefixLength === null)
      throw new MusterError("MUSTER_ADDRESS_NO_ADAPTER", {
        address,
        problem: "with OverrideAddressMatch=1, SubnetMask must be set",
      });
    return checked(address, only, prefixLength);
  }
  const several =
    anyNetwork && others.length > 0
      ? ", and OverrideAddressMatch=1 needs exactly one that leads to other machines"
      : "";
  const seen = outside.map(
    (link) =>
      `${link.name} (${
        addresses
          .filter((one) => one.link === link.index)
          .map((one) => `${one.address}/${one.prefixLength}`)
          .join(", ") || "no address"
      })`,
  );
  throw new MusterError("MUSTER_ADDRESS_NO_ADAPTER", {
    address,
    problem: `none has an address in the same subnet${several}. Adapters: ${seen.join(", ") || "only the loopback"}`,
  });
}

function namedAdapter(
  address: string,
  prefixLength: number | null,
  name: string,
  links: readonly Link[],
  addresses: readonly LinkAddress[],
): Choice {
  const refuse = (problem: string): MusterError => new MusterError("MUSTER_ADDRESS_NO_ADAPTER", { address, problem });
  const outside = links.filter((one) => !one.loopback);
  const link = outside.find((one) => one.name === name);
  if (link === undefined) throw refuse(`it has no adapter ${name}, only ${outside.map((one) => one.name).join(", ")}`);
  const own = addresses.find(
    (one) => one.link === link.index && one.address !== address && isInSubnet(address, one.address, one.prefixLength),
  );
  const length = prefixLength ?? own?.prefixLength;
  if (length !== undefined) return checked(address, link, length);
  const property = isVersion6(address) ? "PrefixLength" : "SubnetMask";
  throw refuse(`${name} has no address in the same subnet, so ${property} must be set`);
}

function checked(address: string, link: Link, prefixLength: number): Choice {
  if (!link.isUp)
    throw new MusterError("MUSTER_ADDRESS_NO_ADAPTER", { address, problem: `the adapter ${link.name} has no link` });
  return { adapter: link.name, prefixLength };
}
