import { diskOf } from "../../model/disks.ts";
import type { DiskView } from "../../model/disks.ts";
import { hasChecked, whyStartFails } from "../state/readiness.ts";
import type { ClusterState } from "../state/state.ts";
import { byName, describeResource, nodeName } from "./describe.ts";

/** All cluster disks. Reads only. */
export function describeDisks(state: ClusterState): DiskView[] {
  const { resources } = state.tables;
  return resources
    .keys()
    .flatMap((key): DiskView[] => {
      const record = resources.get(key)!;
      const disk = diskOf(record);
      if (disk === null) return [];
      const { name, group, state: now, ownerNode, privateProperties, reason } = describeResource(state, key);
      const reachedBy = state
        .nodeIds()
        .filter((node) => record.possibleOwners?.includes(node) !== false)
        .filter((node) => hasChecked(state, record, node) && whyStartFails(state, record, node) === null);
      return [
        {
          name,
          id: disk.id,
          driver: disk.driver,
          role: group,
          state: now,
          ownerNode,
          fileSystem: String(privateProperties["FileSystem"]),
          mountPoint: String(privateProperties["MountPoint"]),
          reachedBy: reachedBy.map((node) => nodeName(state, node)),
          reason: reason.text,
        },
      ];
    })
    .sort(byName);
}
