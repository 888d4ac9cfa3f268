import type { RiskLine } from "../../model/health.ts";
import { LOCAL_DATA } from "../../model/properties/generic-service.ts";
import { localAgentDataOf } from "../../model/roles/agent-data.ts";
import { localDataOf, serviceDirectoryOn } from "../../model/roles/service-data.ts";
import { mountPointOf } from "../../model/storage/disks.ts";
import { muster } from "../../model/text/quote.ts";
import type { ClusterState } from "../state/state.ts";

/** The services that would serve another node's old data after a failover. No new role is one. Reads only. */
export function servicesWithLocalData(state: ClusterState): RiskLine[] {
  const { resources, groups } = state.tables;
  return resources.keys().flatMap((id) => {
    const { name, type, group, privateProperties, dependencies } = resources.get(id)!;
    const isAgent = localAgentDataOf(type, privateProperties, []).length > 0;
    if (!isAgent && localDataOf(privateProperties, []).length === 0) return [];
    const role = groups.get(group)!;
    if (role.instance !== undefined || role.instances !== undefined) return [];
    const mountPoints = dependencies.flat().flatMap((one) => mountPointOf(resources.get(one)!) || []);
    const local = isAgent
      ? localAgentDataOf(type, privateProperties, mountPoints)
      : localDataOf(privateProperties, mountPoints);
    if (local.length === 0) return [];
    const text = `'${name}' has its data in ${local.join(", ")} of each node, so a failover loses them.`;
    if (mountPoints[0] !== undefined && !isAgent)
      return { text, command: muster`resource set ${name} ${`DataDirectory=${serviceDirectoryOn(mountPoints[0])}`}` };
    return {
      text: `${text} Give it a disk ${isAgent ? "there" : "and a DataDirectory"}, or state that this is intended.`,
      command: muster`resource set ${name} ${`${LOCAL_DATA}=yes`}`,
    };
  });
}
