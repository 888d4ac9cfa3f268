import type { ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import { withMappedAddresses } from "../../model/networks/address-map.ts";
import type { AddressMap } from "../../model/networks/address-map.ts";
import type { PropertyBag, PropertyValue } from "../../model/properties/definition.ts";
import { virtualMachineProperties } from "../../model/properties/virtual-machine.ts";
import { OWN_DATA, SOURCE } from "../../model/replicas/members.ts";
import { builtInResourceTypes, outlivesRole, replicationPartOf, traitsOf } from "../../model/resource-types.ts";
import { SECRET_MARK } from "../../model/secrets.ts";
import type { Peer } from "../../model/standby/pairing.ts";
import { described } from "../backups/replacements.ts";
import { holdsData, unreadDisks } from "../backups/sources.ts";
import { mapValues } from "../documents/values.ts";
import { destinationAsBefore, OF_THE_DEVICE } from "../new-roles/restored.ts";
import { sourceAt } from "../standby/peer-source.ts";
import { sameValue } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";

/** The settings of a role at the standby: those of the active site, except what must differ between sites. */

interface Sites {
  readonly peer: Peer;
  readonly map: AddressMap;
}

const isMember = ({ type }: ResourceDocument): boolean => replicationPartOf(type) === "member";

export function isStreamed({ resources = {} }: RoleDocument): boolean {
  return Object.values(resources).some(isMember);
}

/** Whether the role itself follows servers outside its cluster, and so has nothing to send yet. */
export function hasOwnSource({ resources = {} }: RoleDocument): boolean {
  return Object.values(resources).some((one) => isMember(one) && Boolean(one.properties?.[SOURCE]));
}

export function hasUnreadDisk({ resources = {} }: RoleDocument): boolean {
  return unreadDisks(Object.values(resources).map(described)).length > 0;
}

/** Two roles with the same have places for the same data. With another, the standby creates the role again. */
export function shapeOf({ resources = {} }: RoleDocument): string {
  const holding = Object.values(resources).filter((one) => outlivesRole(one.type) || holdsData(described(one)));
  const fixed = (one: ResourceDocument): unknown[] =>
    isMember(one) ? ["DataId", "Version", "Directory"].map((name) => one.properties?.[name]) : [];
  return JSON.stringify(holding.map((one) => JSON.stringify([one.type, ...fixed(one)])).sort());
}

/** The resources that have another name at the active site. Each is the only such one of its type. */
export function renamedAhead(saved: RoleDocument, present: RoleDocument): (readonly [from: string, to: string])[] {
  const onlyIn = ({ resources = {} }: RoleDocument, other: RoleDocument) =>
    Map.groupBy(
      Object.keys(resources).filter((name) => !Object.hasOwn(other.resources ?? {}, name)),
      (name) => resources[name]!.type,
    );
  const added = onlyIn(saved, present);
  return [...onlyIn(present, saved)].flatMap(([type, gone]) =>
    gone.length === 1 && added.get(type)?.length === 1 ? [[gone[0]!, added.get(type)![0]!] as const] : [],
  );
}

/**
 * @param saved with the addresses of this site. The secrets of both are open
 * @param present undefined = this site lacks the role
 */
export function roleAhead(
  state: ClusterState,
  saved: RoleDocument,
  present: RoleDocument | undefined,
  { peer, map }: Sites,
): RoleDocument {
  const placed = destinationAsBefore(state, saved).document;
  const resources = mapValues(saved.resources ?? {}, ({ possibleOwners: members, ...resource }, name) => {
    const is = present?.resources?.[name]?.type === resource.type ? present.resources[name] : undefined;
    const { possibleOwners, properties: own = {} } = is ?? placed.resources![name]!;
    const ofSite = ownPropertiesOf(resource);
    const given = Object.entries(resource.properties ?? {}).filter(([key]) => !ofSite.includes(key));
    const properties: PropertyBag = {
      ...Object.fromEntries(given.map(([key, value]) => [key, withOwnSecrets(value, own[key], map)])),
      ...Object.fromEntries(Object.entries(own).filter(([key]) => ofSite.includes(key))),
    };
    const placement = possibleOwners && { possibleOwners };
    if (!isMember(resource)) return { ...resource, ...placement, properties };
    const synchronous = possibleOwners!.length - ((own["AsynchronousReplicas"] ?? []) as readonly string[]).length;
    const copies = Number(own["MinimumCopies"]) > synchronous && { MinimumCopies: synchronous };
    const source = { [SOURCE]: sourceAt(peer, properties, members) };
    return { ...resource, ...placement, properties: { ...properties, ...copies, ...source } };
  });
  return { ...saved, preferredOwners: (present ?? placed).preferredOwners ?? [], resources };
}

/**
 * A restore of settings leaves generated properties as they are, but some are the same at both sites.
 *
 * @returns those that have changed at the active site, by the name of a resource. The secrets of both are open
 */
export function generatedAhead(saved: RoleDocument, present: RoleDocument): [resource: string, values: PropertyBag][] {
  return Object.entries(present.resources ?? {}).flatMap(([name, { type, properties: own = {} }]) => {
    if (saved.resources?.[name]?.type !== type) return [];
    const wanted = saved.resources[name].properties ?? {};
    const table = builtInResourceTypes.find((one) => one.name === type)?.privateProperties ?? [];
    const changed = table
      .filter(({ atStandby }) => atStandby === "same")
      .filter((one) => !sameValue(own[one.name] ?? one.default, wanted[one.name] ?? one.default))
      .map((one) => [one.name, wanted[one.name] ?? one.default]);
    return changed.length === 0 ? [] : [[name, Object.fromEntries(changed)]];
  });
}

/** The hardware of a guest comes with the backup of its disks. */
function ownPropertiesOf(resource: ResourceDocument): readonly string[] {
  if (outlivesRole(resource.type)) return OF_THE_DEVICE;
  if (traitsOf(resource.type).hasImages) return virtualMachineProperties.map(({ name }) => name);
  return isMember(resource) ? ["AsynchronousReplicas", "MinimumCopies", OWN_DATA] : ["Network"];
}

/** A secret with an address of the other site cannot be mapped, so the value that was set here stays. */
function withOwnSecrets(value: PropertyValue, own: PropertyValue | undefined, map: AddressMap): PropertyValue {
  const isForeign = (text: string): boolean => withMappedAddresses(text, map) !== text;
  const chosen = (text: string): string => {
    const at = text.indexOf(SECRET_MARK);
    if (at < 0 || !isForeign(text.slice(at))) return text;
    const set = [own ?? []].flat().find((one) => typeof one === "string" && one.startsWith(text.slice(0, at)));
    return typeof set === "string" && !isForeign(set) ? set : text;
  };
  return typeof value === "string" ? chosen(value) : typeof value === "object" ? value.map(chosen) : value;
}
