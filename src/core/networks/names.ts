import type { ResourceRecord } from "../../model/objects.ts";
import type { PropertyBag, PropertyValue } from "../../model/properties/definition.ts";
import { clientAddressOf, servedVolumeOf } from "../../model/resource-types.ts";
import { diskOf } from "../../model/storage/disks.ts";

/** Commands store the id of a network, but a property can be set to its name. */

/** Gets each name or id in such a property, and returns what takes its place. */
type Rename = (network: string) => string;

function inList(list: PropertyValue, rename: Rename): string {
  return String(list).replaceAll(/[^,+\s](?:[^,+]*[^,+\s])?/g, (one) => rename(one));
}

function changed(bag: PropertyBag, name: string, change: (value: PropertyValue) => PropertyValue): PropertyBag {
  return bag[name] === undefined ? bag : { ...bag, [name]: change(bag[name]) };
}

export function renameNetworksOfCluster(properties: PropertyBag, rename: Rename): PropertyBag {
  return changed(properties, "MigrationNetwork", (list) => inList(list, rename));
}

/** @returns its private properties */
export function renameNetworksOfResource(
  resource: Pick<ResourceRecord, "type" | "privateProperties">,
  rename: Rename,
): PropertyBag {
  const values = resource.privateProperties;
  const inSettings = (pairs: PropertyValue): string[] =>
    (pairs as readonly string[]).map((pair) => pair.replace(/(?<=^network=).*/, (list) => inList(list, rename)));
  if (diskOf(resource) !== null) return changed(values, "DiskSettings", inSettings);
  const hasNetwork = servedVolumeOf(resource) !== null || clientAddressOf(resource) !== null;
  return hasNetwork ? changed(values, "Network", (list) => inList(list, rename)) : values;
}
