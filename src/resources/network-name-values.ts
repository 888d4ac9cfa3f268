import { MusterError } from "../model/errors.ts";
import { normalizeAddress } from "../model/networks/addresses.ts";
import type { ProviderRecord } from "../model/objects.ts";
import { clientAddressOf, uniqueValueOf } from "../model/resource-types.ts";
import type { PrivateValues } from "../monitor/resource-type.ts";
import { markerName } from "../platform/network/dns-marker.ts";
import { isDomainName, isHostLabel, parseServer } from "../platform/network/dns-text.ts";
import type { ServerName } from "../platform/network/dns-text.ts";
import { builtIn } from "./built-in.ts";

/** Interprets the properties of a Network Name. Pure. An accepted value cannot inject commands into a script. */

/** NetBIOS allows no more, and clients and scripts from Windows count on it (Windows: Network Name). */
const NAME_CHARACTERS_MAX = 15;

export interface NameConfiguration {
  /** In lower case, with the zone, without a dot at the end. */
  readonly name: string;
  readonly zone: string;
  /** The name server; null = the zone's primary. */
  readonly server: ServerName | null;
  readonly keyFile: string;
  readonly ttlS: number;
  readonly publishesPointers: boolean;
  readonly registersAll: boolean;
  readonly isRequired: boolean;
}

/** DnsName, or else Name, in the zone: what no other resource may have. */
export function fullName(values: PrivateValues): string {
  return uniqueValueOf(builtIn("Network Name"), values) ?? "";
}

/** The values must have passed {@link checkNameValues}. */
export function readConfiguration(values: PrivateValues): NameConfiguration {
  const server = String(values["DnsServer"]);
  return {
    name: fullName(values),
    zone: String(values["DnsZone"]).toLowerCase(),
    server: server === "" ? null : parseServer(server),
    keyFile: String(values["TsigKeyFile"]),
    ttlS: Number(values["HostRecordTTL"]),
    publishesPointers: values["PublishPTRRecords"] === 1,
    registersAll: values["RegisterAllProvidersIP"] === 1,
    isRequired: values["RequireDNS"] === 1,
  };
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT naming the property */
export function checkNameValues(values: PrivateValues): void {
  const name = String(values["Name"]);
  if (!isHostLabel(name) || name.length > NAME_CHARACTERS_MAX)
    throw wrong(
      "Name",
      `'${name}' must be at most ${NAME_CHARACTERS_MAX} letters, digits and hyphens (DnsName can be longer)`,
    );
  const label = String(values["DnsName"]);
  if (label !== "" && !isHostLabel(label))
    throw wrong(
      "DnsName",
      `'${label}' is not a single label of letters, digits and hyphens (the rest belongs in DnsZone)`,
    );
  const zone = String(values["DnsZone"]);
  if (!isDomainName(zone)) throw wrong("DnsZone", `'${zone}' is not a zone such as cluster.example.org`);
  if (!isDomainName(markerName(fullName(values)))) throw wrong("DnsZone", `the name '${fullName(values)}' is too long`);
  const server = String(values["DnsServer"]);
  if (server !== "" && parseServer(server) === null)
    throw wrong("DnsServer", `'${server}' is not a server such as 192.0.2.53, [2001:db8::53]:5353 or ns1.example.org`);
  const keyFile = String(values["TsigKeyFile"]);
  // eslint-disable-next-line no-control-regex
  if (!keyFile.startsWith("/") || /[\u0000-\u001f]/.test(keyFile))
    throw wrong(
      "TsigKeyFile",
      "an absolute path on each node is required (the key itself is not kept in the database)",
    );
}

function wrong(field: string, problem: string): MusterError {
  return new MusterError("MUSTER_INVALID_ARGUMENT", { field, problem });
}

/**
 * The addresses a name stands for, sorted.
 *
 * @param all also of those that are not online
 */
export function addressesOf(providers: readonly ProviderRecord[], all: boolean): string[] {
  const addresses = providers
    .filter(({ isOnline }) => all || isOnline)
    .flatMap(({ resource }) => clientAddressOf(resource) ?? [])
    .map((address) => normalizeAddress(address));
  return [...new Set(addresses)].sort();
}

/** @throws MusterError MUSTER_DNS_NO_ADDRESS */
export function requireAddresses(resource: string, providers: readonly ProviderRecord[], all: boolean): string[] {
  if (!providers.some((provider) => clientAddressOf(provider.resource) !== null))
    throw new MusterError("MUSTER_DNS_NO_ADDRESS", { resource, problem: "" });
  const addresses = addressesOf(providers, all);
  if (addresses.length === 0) throw new MusterError("MUSTER_DNS_NO_ADDRESS", { resource, problem: " that is online" });
  return addresses;
}
