import { addHash, hashText, printHash, subtractHash } from "../../model/hash.ts";
import type { Hash } from "../../model/hash.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";

/** Digests of the configuration that readiness checks read. They show whether a result is still current. */

export function isReadinessChecked({ properties, isIncomplete }: ResourceRecord): boolean {
  return isIncomplete !== true && numberPropertyOf(resourceProperties, properties, "CheckReadiness") === 1;
}

function partsOf(resource: ResourceRecord): readonly unknown[] {
  const { id, type, privateProperties, possibleOwners, dependencies, checkpoints } = resource;
  return [id, type, privateProperties, possibleOwners, dependencies, checkpoints, isReadinessChecked(resource)];
}

function hashOf(resource: ResourceRecord): Hash {
  return hashText(JSON.stringify(partsOf(resource)));
}

/** The digest of one resource. */
export function readinessDigestOf(resource: ResourceRecord): string {
  return printHash(hashOf(resource));
}

/** The sum over all resources after one of them was created, changed or deleted. */
export function updatedReadinessSum(sum: Hash, before?: ResourceRecord, after?: ResourceRecord): Hash {
  const without = before === undefined ? sum : subtractHash(sum, hashOf(before));
  return after === undefined ? without : addHash(without, hashOf(after));
}
