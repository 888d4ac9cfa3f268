import { isFormerContainer } from "../../model/containers/former.ts";
import { CONTAINER } from "../../model/containers/types.ts";
import { MusterError, invalid } from "../../model/errors.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import type { ClusterState } from "../state/state.ts";
import { resourceWantedOnline } from "../state/wanted.ts";

/** In the command that creates its successor, so that a role never has both containers, or neither. */
export function removeReplaced(
  state: ClusterState,
  group: GroupRecord,
  replaced: ResourceRecord,
  successor: string,
): void {
  const { resources } = state.tables;
  if (replaced.group !== group.id || (replaced.type !== CONTAINER && !isFormerContainer(replaced)))
    throw invalid("replaces", `'${replaced.name}' is not a container of role '${group.name}'`);
  if (resourceWantedOnline(group, replaced))
    throw new MusterError("MUSTER_RESOURCE_NOT_OFFLINE", { field: "replaces", name: replaced.name });
  for (const dependent of state.dependentIdsOf(replaced.id).map((id) => resources.get(id)!)) {
    const dependencies = dependent.dependencies.map((ids) => ids.map((id) => (id === replaced.id ? successor : id)));
    resources.put(dependent.id, { ...dependent, dependencies });
  }
  resources.remove(replaced.id);
}
