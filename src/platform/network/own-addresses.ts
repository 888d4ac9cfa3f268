import { ADDRESS_PROTOCOL, BALANCED_ADDRESS_PROTOCOL } from "./netlink-messages.ts";
import type { LinkAddress } from "./netlink-messages.ts";

/**
 * The addresses of this machine that no role brought: pure. They keep it reachable, whatever a role's configuration
 * contains.
 *
 * Kernels since 5.18 show the mark that Muster puts on the addresses of roles, and marks of their own. As long as there
 * is no mark at all, the kernel may be older, and any address may be a role's.
 */
export function hostAddresses(addresses: readonly LinkAddress[]): readonly string[] {
  return addresses.some(({ protocol }) => protocol !== 0)
    ? addresses.filter(({ protocol }) => protocol !== ADDRESS_PROTOCOL).map(({ address }) => address)
    : [];
}

/**
 * Whether a role or load balancing brought the address. Such a one comes and goes: nothing may be concluded from it
 * about the adapter, nor may anything rely on it.
 */
export function isBrought({ protocol }: Pick<LinkAddress, "protocol">): boolean {
  return protocol === ADDRESS_PROTOCOL || protocol === BALANCED_ADDRESS_PROTOCOL;
}

/** Whether Muster put the address there for a role. */
export function isOfRole({ protocol }: Pick<LinkAddress, "protocol">): boolean {
  return protocol === ADDRESS_PROTOCOL;
}
