import { isIP } from "node:net";
import { invalid } from "../model/errors.ts";
import { addressBytes, isUsableAddress, normalizeAddress, parseAddress } from "../model/networks/addresses.ts";
import { isInSubnet } from "../model/networks/subnets.ts";
import type { Subnet } from "../model/networks/subnets.ts";
import type { PrivateValues } from "../monitor/resource-type.ts";
import type { AddressRequest } from "../platform/network/adapter-choice.ts";
import { text } from "./application-place.ts";
import { isLoopback } from "./loopback-claim.ts";

/** The properties Adapter and Gateway, which both types of address have. */

/** An address, with the routes that come and go with it. */
export interface ClaimRequest extends AddressRequest {
  readonly gateway?: string;
  readonly sourceFor?: readonly Subnet[];
}

export function routeOf(values: PrivateValues): Pick<ClaimRequest, "adapter" | "gateway"> {
  const adapter = text(values, "Adapter");
  const gateway = text(values, "Gateway");
  return { ...(adapter !== "" && { adapter }), ...(gateway !== "" && { gateway: normalizeAddress(gateway) }) };
}

/** @param prefixLength null = that of the adapter @throws MusterError MUSTER_INVALID_ARGUMENT */
export function validateRoute(values: PrivateValues, prefixLength: number | null): void {
  const address = text(values, "Address");
  const adapter = text(values, "Adapter");
  const gateway = text(values, "Gateway");
  if (isLoopback(address) && adapter + gateway !== "")
    throw invalid(adapter === "" ? "Gateway" : "Adapter", `${address} is reached on this machine alone`);
  if (adapter !== "" && !/^\w[\w.@-]{0,14}$/.test(adapter))
    throw invalid("Adapter", `'${adapter}' is not the name of an adapter, such as eth1`);
  if (gateway === "") return;
  if (isIP(gateway) !== isIP(address) || isIP(gateway) === 0 || gateway.includes("%"))
    throw invalid("Gateway", `'${gateway}' is not an address of the same IP version as ${address}`);
  // IPv6 routers are usually known by such an address.
  if (parseAddress(gateway)?.range() === "linkLocal") return;
  if (!isUsableAddress(addressBytes(gateway)) || normalizeAddress(gateway) === normalizeAddress(address))
    throw invalid("Gateway", `${gateway} cannot be the address of a router`);
  if (prefixLength !== null && !isInSubnet(gateway, address, prefixLength))
    throw invalid("Gateway", `${gateway} is not in the subnet of ${address}/${prefixLength}`);
}
