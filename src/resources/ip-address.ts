import { isIPv4 } from "node:net";
import { MusterError } from "../model/errors.ts";
import { addressBytes, isUsableAddress, normalizeAddress } from "../model/networks/addresses.ts";
import { lengthOfMask, parseSubnet } from "../model/networks/subnets.ts";
import type { Examining, PrivateValues, ResourceContext } from "../monitor/resource-type.ts";
import { defineResourceType } from "../monitor/resource-type.ts";
import type { AddressClaim, AddressState } from "./address-claim.ts";
import { looksAlive, releaseClaim, takeClaim } from "./address-claim.ts";
import type { ClaimRequest } from "./address-route.ts";
import { routeOf, validateRoute } from "./address-route.ts";
import { builtIn } from "./built-in.ts";
import { LoopbackClaim, isLoopback } from "./loopback-claim.ts";
import { withProbePort } from "./probe-port.ts";

/**
 * IP Address (Windows: resource types, private properties). Where nodes have gates it is an address on an adapter of
 * the owner; addresses in 127.0.0.0/8, which are all that the embedded engine serves, only need a claim on the
 * machine.
 */
export const ipAddress = defineResourceType<AddressState>({
  ...builtIn("IP Address"),
  // The claim is this process's: a hung monitor of an excluded node is fenced through the lock.
  lockHolder: "monitor",
  startsNoPrograms: true,

  validate(values, { isGated }) {
    const address = String(values["Address"]);
    const mask = String(values["SubnetMask"]);
    if (mask !== "" && lengthOfMask(mask) === null)
      throw new MusterError("MUSTER_INVALID_ARGUMENT", {
        field: "SubnetMask",
        problem: `'${mask}' is not a subnet mask such as 255.255.255.0`,
      });
    const destinations = values["SourceFor"] as readonly string[];
    const wrong = destinations.find((text) => isLoopback(address) || !isDestination(text));
    if (wrong !== undefined)
      throw new MusterError("MUSTER_INVALID_ARGUMENT", {
        field: "SourceFor",
        problem: isLoopback(address)
          ? `${address} is reached on this machine alone`
          : `'${wrong}' is not an IPv4 subnet such as 203.0.113.0/24. It cannot be 0.0.0.0/0: all that the ` +
            "node sends would depend on the role",
      });
    validateRoute(values, mask === "" ? null : lengthOfMask(mask));
    if (isLoopback(address)) return;
    if (!isGated) throw new MusterError("MUSTER_ADDRESS_UNSUPPORTED", { address });
    if (!isIPv4(address) || !isUsableAddress(addressBytes(address)))
      throw new MusterError("MUSTER_INVALID_ARGUMENT", {
        field: "Address",
        problem: `'${address}' is not an IPv4 address that a host can use`,
      });
  },

  whyNotHere(values, place) {
    const request = requestOf(values);
    return isLoopback(request.address) ? null : whyNoAddress(request, place);
  },

  open: () => ({ taking: null, claim: null }),
  online: (context, state) => takeClaim(state, take(context)),

  offline: releaseClaim,
  terminate: releaseClaim,
  looksAlive,
  isAlive: looksAlive,
  close: releaseClaim,
});

/** Kept, because even to import what is loaded already takes milliseconds. */
let claims: Promise<typeof import("./network-claim.ts")> | undefined;

/** The module for addresses on adapters; it is loaded only where nodes have gates. */
export function networkClaims(): NonNullable<typeof claims> {
  claims ??= import("./network-claim.ts");
  return claims;
}

/** Why this node cannot have an address on an adapter, as a clause; null = nothing is known against it. */
export async function whyNoAddress(request: ClaimRequest, place: Examining): Promise<string | null> {
  if (place.isPrepared === true) return (await networkClaims()).whyNoAdapter(request);
  if (!place.isReadinessCheck) return (await networkClaims()).whyNotHere(request);
  // The core knows the adapters that have addresses, but it misses one that is away for only a few seconds.
  const isKnownToCore = request.adapter === undefined && place.isAfterFailure !== true;
  return isKnownToCore ? null : (await networkClaims()).whyNoAdapter(request);
}

async function take(context: ResourceContext): Promise<AddressClaim> {
  const claim = await takeAddress(context);
  const address = String(context.values["Address"]);
  const port = Number(context.values["ProbePort"]);
  // A load balancer probes the node's own address. A loopback address must not open a port to other machines.
  return port === 0 ? claim : withProbePort(claim, isLoopback(address) ? address : "0.0.0.0", port);
}

async function takeAddress(context: ResourceContext): Promise<AddressClaim> {
  const request = requestOf(context.values);
  if (isLoopback(request.address)) return LoopbackClaim.take(context, request.address);
  const { NetworkClaim } = await networkClaims();
  const sourceFor = (context.values["SourceFor"] as readonly string[]).map((text) => parseSubnet(text)!);
  return NetworkClaim.take(context, { ...request, sourceFor });
}

function requestOf(values: PrivateValues): ClaimRequest {
  return {
    address: normalizeAddress(String(values["Address"])),
    prefixLength: maskLength(values),
    anyNetwork: values["OverrideAddressMatch"] === 1,
    ...routeOf(values),
  };
}

function isDestination(text: string): boolean {
  const subnet = parseSubnet(text);
  return subnet !== null && subnet.version === 4 && subnet.length > 0;
}

function maskLength(values: PrivateValues): number | null {
  const mask = String(values["SubnetMask"]);
  return mask === "" ? null : lengthOfMask(mask);
}
