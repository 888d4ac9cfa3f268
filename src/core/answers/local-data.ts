import { invalid } from "../../model/errors.ts";
import type { MusterError } from "../../model/errors.ts";
import type { RiskLine } from "../../model/health.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { LOCAL_DATA, LOCAL_DATA_LEVEL } from "../../model/properties/generic-service.ts";
import { DATA_DIRECTORY } from "../../model/properties/references.ts";
import { agentDirectoryOf } from "../../model/roles/agent-data.ts";
import { localDataOf, needsDisk, serviceDirectoryOn } from "../../model/roles/service-data.ts";
import { mountPointOf } from "../../model/storage/disks.ts";
import { muster, quoteWord } from "../../model/text/quote.ts";
import { allProviders } from "../state/dependency.ts";
import { levelOf } from "../state/level.ts";
import type { ClusterState } from "../state/state.ts";
import { pathsOfRole } from "./readiness.ts";

/** Services that would serve another node's old data after a failover. Reads only. */

interface Service {
  readonly type: string;
  /** The id of its role. */
  readonly group: string;
  readonly privateProperties: PropertyBag;
}

function localDirectoriesOf(state: ClusterState, { type, group, privateProperties }: Service): readonly string[] {
  // Most resources have no known data, and this spares them the search of their role.
  if (localDataOf(type, privateProperties, []).length === 0) return [];
  const role = state.tables.groups.get(group);
  // Each instance is a server of its own.
  if (role === undefined || role.instance !== undefined || role.instances !== undefined) return [];
  return localDataOf(type, privateProperties, pathsOfRole(state, group));
}

/** The DataDirectory on one of these disks. An agent has no such setting. */
function directoryFor({ type, privateProperties }: Service, mountPoints: readonly string[]): string | undefined {
  const mountPoint = mountPoints.find((one) => one !== "");
  if (mountPoint === undefined || agentDirectoryOf(type, privateProperties) !== undefined) return undefined;
  return serviceDirectoryOn(mountPoint);
}

/** Why such a service is not created. At the previous level, it could not state that it wants local data. */
export function refusalOfLocalData(state: ClusterState, service: Service): MusterError | null {
  const local = levelOf(state) < LOCAL_DATA_LEVEL ? [] : localDirectoriesOf(state, service);
  if (local.length === 0) return null;
  const mountPoints = state.resourceIdsOf(service.group).map((id) => mountPointOf(state.tables.resources.get(id)!));
  const directory = directoryFor(service, mountPoints);
  const remedy = directory ? `Add ${quoteWord(`${DATA_DIRECTORY}=${directory}`)}` : "Give it one that is mounted there";
  return invalid("privateProperties", needsDisk(local, remedy));
}

/** Those that are older than that refusal, or that were restored or forced. */
export function servicesWithLocalData(state: ClusterState): RiskLine[] {
  const { resources } = state.tables;
  return resources.keys().flatMap((id) => {
    const resource = resources.get(id)!;
    const local = localDirectoriesOf(state, resource);
    if (local.length === 0) return [];
    const text = `'${resource.name}' has its data in ${local.join(", ")} of each node, so a failover loses them.`;
    const directory = directoryFor(resource, allProviders(state, resource).map(mountPointOf));
    if (directory) return { text, command: muster`resource set ${resource.name} ${`DataDirectory=${directory}`}` };
    const advice = `${text} Give it a disk that is mounted there, or state that this is intended`;
    return levelOf(state) < LOCAL_DATA_LEVEL
      ? { text: `${advice} after the upgrade.`, command: muster`cluster upgrade --dry-run` }
      : { text: `${advice}.`, command: muster`resource set ${resource.name} ${`${LOCAL_DATA}=yes`}` };
  });
}
