import { diskOf } from "../../model/disks.ts";
import type { ResourceId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { isStalled, lacksStorage, stalledResources } from "../state/stalled-storage.ts";
import type { ClusterState } from "../state/state.ts";
import { runningSpecOf } from "../state/vms.ts";
import { nodeName } from "./describe.ts";

/** Storage that does not answer, as people see it. Reads only. */

interface Line {
  readonly text: string;
  readonly command: string;
}

/** For `status`: one line for each resource that waits. */
export function stalledStorage(state: ClusterState): Line[] {
  return state.sight === null ? stalledResources(state).map((id) => lineOf(state, id)) : [];
}

/** For `why`; null = the storage of the role answers. */
export function stalledStorageOf(state: ClusterState, group: GroupRecord): Line | null {
  const id = state.resourceIdsOf(group.id).find((one) => isStalled(state, one));
  return id === undefined ? null : lineOf(state, id);
}

function lineOf(state: ClusterState, id: ResourceId): Line {
  const { resources, groups, groupRuntime } = state.tables;
  const resource = resources.get(id)!;
  const images = runningSpecOf(state, resource)?.disks.flatMap(({ kind, source }) => (kind === "rbd" ? [source] : []));
  const storage = diskOf(resource)?.id ?? images?.join(", ") ?? resource.type;
  const nodes = state
    .nodeIds()
    .filter((node) => node === groupRuntime.get(resource.group)?.owner || lacksStorage(state, resource, node))
    .map((node) => nodeName(state, node));
  const what = `The storage of '${resource.name}' (${storage}) does not answer on ${nodes.join(", ")}.`;
  return { text: `${what} Role ${groups.get(resource.group)!.name} waits for it.`, command: "muster node check" };
}
