import { isIPv6 } from "node:net";
import { MusterError } from "../model/errors.ts";
import { normalizeAddress } from "../model/networks/addresses.ts";
import type { PrivateValues, ResourceContext } from "../monitor/resource-type.ts";
import { defineResourceType } from "../monitor/resource-type.ts";
import type { AddressClaim, AddressState } from "./address-claim.ts";
import { looksAlive, releaseClaim, takeClaim } from "./address-claim.ts";
import type { ClaimRequest } from "./address-route.ts";
import { routeOf, validateRoute } from "./address-route.ts";
import { builtIn } from "./built-in.ts";
import { networkClaims, whyNoAddress } from "./ip-address.ts";

/**
 * IPv6 Address (Windows: resource types, private properties): the same as IP Address, for the other version, and only
 * where nodes have gates.
 */
export const ipv6Address = defineResourceType<AddressState>({
  ...builtIn("IPv6 Address"),
  lockHolder: "monitor",
  startsNoPrograms: true,

  validate(values, { isGated }) {
    const address = String(values["Address"]);
    if (!isGated) throw new MusterError("MUSTER_ADDRESS_UNSUPPORTED", { address });
    if (!isIPv6(address) || !isUsable(address))
      throw new MusterError("MUSTER_INVALID_ARGUMENT", {
        field: "Address",
        problem: `'${address}' is not an IPv6 address that clients can reach`,
      });
    validateRoute(values, requestOf(values).prefixLength);
  },

  whyNotHere: (values, place) => whyNoAddress(requestOf(values), place),

  open: () => ({ taking: null, claim: null }),
  online: (context, state) => takeClaim(state, take(context)),

  offline: releaseClaim,
  terminate: releaseClaim,
  looksAlive,
  isAlive: looksAlive,
  close: releaseClaim,
});

async function take(context: ResourceContext): Promise<AddressClaim> {
  const { NetworkClaim } = await networkClaims();
  return NetworkClaim.take(context, requestOf(context.values));
}

function requestOf(values: PrivateValues): ClaimRequest {
  const length = Number(values["PrefixLength"]);
  return {
    address: normalizeAddress(String(values["Address"])),
    prefixLength: length === 0 ? null : length,
    anyNetwork: false,
    ...routeOf(values),
  };
}

/** Neither of a zone, nor multicast, link-local, loopback, unspecified, nor an IPv4 address in disguise. */
function isUsable(address: string): boolean {
  if (address.includes("%")) return false;
  const normal = normalizeAddress(address);
  return !/^(ff|fe[89ab])/.test(normal) && !/^::(1?|ffff:.*)$/.test(normal);
}
