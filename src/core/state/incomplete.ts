import { MusterError } from "../../model/errors.ts";
import type { ResourceId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { missingProperties } from "../../model/properties.ts";
import { muster } from "../../model/text/quote.ts";
import { findType } from "./resolve.ts";
import type { ClusterState } from "./state.ts";

/** Resources that were created without their required properties, as scripts for Windows create them. */

/**
 * The incomplete resource that keeps this one from starting: itself, or one that it needs and has no alternative to.
 *
 * @param known results so far, because many paths can lead to one provider
 */
export function incompleteBlocker(
  state: ClusterState,
  resource: ResourceRecord,
  known = new Map<ResourceId, ResourceRecord | null>(),
): ResourceRecord | null {
  if (resource.isIncomplete === true) return resource;
  if (!known.has(resource.id)) {
    const blocked = resource.dependencies
      .map((clause) => clause.map((id) => incompleteBlocker(state, state.tables.resources.get(id)!, known)))
      .find((blockers) => !blockers.includes(null));
    known.set(resource.id, blocked?.[0] ?? null);
  }
  return known.get(resource.id)!;
}

/** The error that names the properties that an incomplete resource lacks, and the command that sets them. */
export function incompleteError(state: ClusterState, resource: ResourceRecord): MusterError {
  const names = missingProperties(findType(state, resource.type).privateProperties, resource.privateProperties);
  // The copies for further instances, such as web#2, follow their original.
  return new MusterError("MUSTER_RESOURCE_INCOMPLETE", {
    name: resource.name,
    missing: names.join(", "),
    command: muster`resource set ${resource.name.replace(/#.*$/, "")} ${names.map((name) => `${name}=VALUE`)}`,
  });
}
