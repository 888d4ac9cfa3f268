import type { ClusterFile, RoleEntry } from "../../model/cluster-file/entries.ts";
import { isFormerContainer } from "../../model/containers/former.ts";
import { IMAGE } from "../../model/containers/images.ts";
import { MusterError } from "../../model/errors.ts";
import type { ClusterState } from "../state/state.ts";
import { without } from "./implied.ts";
import { entryNamed } from "./planner.ts";
import { impliedByOptions } from "./role-options.ts";
import { splitProperties } from "./wanted.ts";

function withProgramAsResource(state: ClusterState, name: string, entry: RoleEntry): RoleEntry {
  const { ofWorkload } = splitProperties(entry);
  const { role, workload } = impliedByOptions(state, name, entry, undefined);
  const present = state.tables.resources.get(state.resourceIdNamed(workload!) ?? "");
  if (present !== undefined && isFormerContainer(present)) return entry;
  const implied = role.resources![workload!]!;
  const stated = entryNamed(entry.resources, workload!);
  const properties = { ...implied.properties, ...ofWorkload, ...stated?.properties };
  const { program: _program, port: _port, user: _user, ...rest } = entry;
  return {
    ...rest,
    properties: without(entry.properties, Object.keys(ofWorkload)),
    resources: { ...entry.resources, [workload!]: { ...implied, ...stated, properties } },
  };
}

/**
 * An export has `program` for a container of release 0.5.0 whose resource is named like a program. `role create` would
 * refuse it, so it is listed as a resource, which the comparison converts (../documents/containers.ts).
 */
export function withFormerContainersListed(state: ClusterState, file: ClusterFile): ClusterFile {
  if (file.roles === undefined) return file;
  const roles = Object.entries(file.roles).map(([name, entry]) => {
    if (entry.program === undefined || entry.image !== undefined || !entry.properties?.[IMAGE]) return [name, entry];
    try {
      return [name, withProgramAsResource(state, name, entry)];
    } catch (error) {
      // The planner reports that mistake, with its place.
      if (error instanceof MusterError) return [name, entry];
      throw error;
    }
  });
  return { ...file, roles: Object.fromEntries(roles) };
}
