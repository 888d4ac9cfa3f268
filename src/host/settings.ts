import { hostname, networkInterfaces } from "node:os";
import { MusterError, invalid } from "../model/errors.ts";
import { detectionText, PROFILES } from "../model/heartbeat.ts";
import type { Profile } from "../model/heartbeat.ts";
import { isInside, parseSubnet, refuseReservedAddress } from "../model/networks/subnets.ts";
import { isVirtual, VIRTUAL_PROFILE } from "../model/vms/hypervisors.ts";
import { hostAdapters } from "../platform/network/adapters.ts";
import type { Adapter } from "../platform/network/adapters.ts";
import { describedAdapters, inwardAdapters } from "../platform/network/outward-adapters.ts";
import type { AdapterDescription } from "../platform/network/outward-adapters.ts";
import { ownHypervisor } from "../service/vms/hypervisor.ts";

/** The local settings of a machine that becomes a node. */

export { DIRECTORY_DEFAULT } from "../service/directory/cluster-files.ts";

/** Where Windows' cluster service listens (Windows: ports), and the one beside it. */
export const defaultPorts = { apiPort: 3343, transferPort: 3344 } as const;

/** The profile of a cluster that is created on this machine, and the reason if it is not the usual one. */
export function chooseProfile(given: Profile | undefined): { readonly profile: Profile; readonly why: string[] } {
  const hypervisor = ownHypervisor();
  if (given !== undefined || !isVirtual(hypervisor)) return { profile: given ?? "standard", why: [] };
  const why =
    `This is a virtual machine (${hypervisor}), which can be paused, so the profile is ${VIRTUAL_PROFILE}. ` +
    `${detectionText(PROFILES[VIRTUAL_PROFILE])} A failover takes longer than with --profile standard.`;
  return { profile: VIRTUAL_PROFILE, why: [why] };
}

/** Milliseconds. @throws MusterError for a profile that does not exist */
export function tokenOf(profile: string): number {
  if (!Object.hasOwn(PROFILES, profile))
    throw invalid("profile", `it must be one of ${Object.keys(PROFILES).join(", ")}`);
  return PROFILES[profile as Profile];
}

/** Checks a node's name, which is a file name and a name in certificates. @throws MusterError */
export function checkNodeName(name: string): void {
  if (!/^[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?$/.test(name))
    throw invalid("node", "it must have 1 to 63 letters, digits and hyphens, with no hyphen at the beginning or end");
}

/** The machine's own name without its domain. */
export function ownName(): string {
  return hostname().split(".")[0] ?? "";
}

/**
 * An address of another machine would make a node that no other node hears, without any visible reason.
 *
 * @throws MusterError MUSTER_NOT_OWN_ADDRESS naming the first that is on no adapter
 */
export function checkOwnAddresses(addresses: readonly string[]): void {
  const own = Object.values(networkInterfaces()).flatMap((infos) => (infos ?? []).map(({ address }) => address));
  const wrong = addresses.find((address) => !own.includes(address));
  if (wrong !== undefined)
    throw new MusterError("MUSTER_NOT_OWN_ADDRESS", {
      address: wrong,
      own: own.filter((address) => !/^(127\.|::1$|fe[89ab])/i.test(address)).join(", ") || "none",
    });
}

/** An address of an adapter that is not used unless an administrator names it. */
export interface LeftOut {
  readonly adapter: string;
  readonly address: string;
}

export interface LinkAddresses {
  /** One in each network that joins the nodes. */
  readonly addresses: readonly string[];
  readonly leftOut: readonly LeftOut[];
}

/**
 * The default addresses by which the others reach this machine: pure. The first IPv4 address of each adapter that leads
 * to other machines, or its first global IPv6 address when it has no other.
 */
export function linkAddresses(adapters: readonly Adapter[], described: readonly AdapterDescription[]): LinkAddresses {
  const inward = inwardAdapters(described);
  const found = adapters
    .filter((one) => !one.loopback)
    .map(({ adapter, addresses }) => {
      const chosen = addresses.find((text) => !text.includes(":")) ?? addresses[0]!;
      return { adapter, address: chosen.split("/")[0]! };
    });
  return {
    addresses: found.filter(({ adapter }) => !inward.includes(adapter)).map(({ address }) => address),
    leftOut: found.filter(({ adapter }) => inward.includes(adapter)),
  };
}

/** {@link linkAddresses} of this machine. @throws MusterError when there is none */
export function ownAddresses(): LinkAddresses {
  const own = linkAddresses(hostAdapters.adapters(), describedAdapters());
  if (own.addresses.length > 0) return own;
  const problem = "this machine has no address that other machines can reach. Add one, or specify it";
  throw invalid("--network", own.leftOut.length === 0 ? problem : `${problem}. ${leftOutText(own.leftOut)}`);
}

/** For people, without a full stop. */
export function leftOutText(leftOut: readonly LeftOut[]): string {
  const adapters = leftOut.map(({ adapter, address }) => `${adapter} (${address})`).join(", ");
  return `Not used, because they do not lead to other machines: ${adapters}`;
}

/**
 * Before a cluster gets an address of its own: no machine may have it already, and an adapter must be in its subnet.
 *
 * @throws MusterError MUSTER_ADDRESS_IN_USE, MUSTER_ADDRESS_NO_ADAPTER
 */
export function checkClusterAddress(address: string, adapters: readonly Adapter[] = hostAdapters.adapters()): void {
  const own = adapters.flatMap((one) =>
    one.addresses.map((text) => ({ adapter: one.adapter, text, subnet: parseSubnet(text) })),
  );
  const holder = own.find(({ subnet }) => subnet?.address === address);
  if (holder !== undefined)
    throw new MusterError("MUSTER_ADDRESS_IN_USE", {
      field: "--address",
      address,
      holder: `this machine itself, on its adapter ${holder.adapter}`,
    });
  for (const { subnet } of own)
    if (subnet !== null && isInside(address, subnet.prefix)) refuseReservedAddress(address, subnet.length, "--address");
  if (!own.some(({ subnet }) => subnet !== null && isInside(address, subnet.prefix)))
    throw new MusterError("MUSTER_ADDRESS_NO_ADAPTER", {
      address,
      problem: `none has an address in the same subnet. There are: ${own.map(({ text }) => text).join(", ") || "none"}`,
    });
}
