import type { ClusterClient } from "../../client/cluster-client.ts";
import { readProperties } from "../../model/commands/property-syntax.ts";
import { MusterError } from "../../model/errors.ts";
import { maskOf, parseSubnet } from "../../model/networks/subnets.ts";
import { requireProperties, validateProperties } from "../../model/properties.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { networkNameProperties } from "../../model/properties/network-name.ts";
import { CORE_ADDRESS, CORE_GROUP } from "../../model/roles/core-roles.ts";

const CORE_NAME = "Cluster Name";
const CLUSTER_GROUP_TYPE = 1;

export interface CoreGroup {
  readonly address: { readonly type: "IP Address" | "IPv6 Address"; readonly properties: PropertyBag };
  /** The properties of its Network Name; null = no DNS registration. */
  readonly name: PropertyBag | null;
}

/**
 * Parses the cluster address and name given to `cluster create`.
 *
 * @returns null when it is to have none
 * @throws MusterError MUSTER_INVALID_ARGUMENT naming the option, or what is wrong with a property
 */
export function coreGroupOf(
  clusterName: string,
  { address, dns }: { readonly address?: string; readonly dns?: readonly string[] },
): CoreGroup | null {
  if (address === undefined) {
    if (dns !== undefined)
      throw new MusterError("MUSTER_INVALID_ARGUMENT", {
        field: "--dns",
        problem: "a name needs an address: --address ADDRESS/LENGTH",
      });
    return null;
  }
  const subnet = parseSubnet(address);
  if (subnet === null)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "--address",
      problem: "it is written ADDRESS/LENGTH, for example 10.0.0.10/24",
    });
  const name =
    dns === undefined ? null : { Name: clusterName, ...readProperties(dns, networkNameProperties, "Network Name") };
  if (name !== null) {
    validateProperties(networkNameProperties, name, "the resource type Network Name");
    requireProperties(networkNameProperties, name, "Network Name");
  }
  return subnet.version === 4
    ? {
        address: { type: "IP Address", properties: { Address: subnet.address, SubnetMask: maskOf(subnet.length) } },
        name,
      }
    : { address: { type: "IPv6 Address", properties: { Address: subnet.address, PrefixLength: subnet.length } }, name };
}

export async function createCoreGroup(client: ClusterClient, { address, name }: CoreGroup): Promise<void> {
  await client.run("role create", { name: CORE_GROUP });
  await client.run("role set", { group: CORE_GROUP, properties: { GroupType: CLUSTER_GROUP_TYPE } });
  await client
    .run("resource create", {
      name: CORE_ADDRESS,
      group: CORE_GROUP,
      type: address.type,
      privateProperties: address.properties,
    })
    .catch((error: unknown) => {
      // The usual advice is to repeat the command, but the cluster exists by now.
      const { code, details } = MusterError.from(error);
      const next = "The cluster exists. To give it another address: muster cluster set-address ADDRESS";
      throw new MusterError(code, { ...details, next }, { cause: error });
    });
  if (name !== null)
    await client.run("resource create", {
      name: CORE_NAME,
      group: CORE_GROUP,
      type: "Network Name",
      privateProperties: name,
      dependency: `[${CORE_ADDRESS}]`,
    });
  await client.run("role start", { group: CORE_GROUP });
}
