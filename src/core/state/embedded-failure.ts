import type { ResourceRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { typeNamed } from "./resolve.ts";
import type { ClusterState } from "./state.ts";

/** The action for a failure inside the resource: its own setting, or else its type's. */
export function embeddedFailureAction(state: ClusterState, resource: ResourceRecord): number {
  const ofType = typeNamed(state, resource.type)?.properties;
  return numberPropertyOf(resourceProperties, { ...ofType, ...resource.properties }, "EmbeddedFailureAction");
}
