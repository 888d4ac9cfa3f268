import type { ResourceRecord } from "../../model/objects.ts";
import { traitsOf } from "../../model/resource-types.ts";
import { ISCSI_PORT } from "../../model/storage/iscsi.ts";
import type { ChapLogin, IscsiTargetView } from "../../model/storage/iscsi.ts";
import { diskSourcesOf, ISCSI_PREFIX } from "../../model/vms/spec.ts";
import { iscsiServers } from "../state/iscsi.ts";
import { groupOf } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { describeIscsiTargets } from "./iscsi.ts";

/**
 * How guests log in to Muster's own iSCSI targets. A guest keeps no copy of a secret, and gets the present one at each
 * start. Reads only.
 */

/** The portal must match too, so that no other server gets a login. */
function isServedBy({ portals, iqn }: IscsiTargetView, source: string): boolean {
  const withPort = source.replace(/^(iscsi:\/\/(?:\[[^\]]*\]|[^:/]*))\//, `$1:${ISCSI_PORT}/`);
  return portals.some((portal) => withPort.startsWith(`${ISCSI_PREFIX}${portal}/${iqn}/`));
}

function sharedDisksOf({ type, privateProperties }: ResourceRecord): { name: string; source: string }[] {
  const disks = traitsOf(type).hasImages === true ? diskSourcesOf(privateProperties) : [];
  return disks.filter(({ source }) => source.startsWith(ISCSI_PREFIX));
}

/** The secrets are encrypted. Empty for a resource that is not a guest. */
export function chapLoginsOf(state: ClusterState, resource: ResourceRecord): ChapLogin[] {
  return sharedDisksOf(resource).flatMap(({ name: disk, source }) => {
    const target = describeIscsiTargets(state).find((one) => isServedBy(one, source));
    if (target === undefined || target.chapUser === null) return [];
    const { settings } = iscsiServers(state).find(({ server }) => server.name === target.resource)!;
    return { disk, user: target.chapUser, secret: settings.secrets.get(target.name)! };
  });
}

/** The roles of the guests that may have a session with the target. */
export function runningGuestsOf(state: ClusterState, target: IscsiTargetView): string[] {
  const { resources, resourceRuntime } = state.tables;
  return resources
    .keys()
    .filter((id) => !["Offline", "Failed"].includes(resourceRuntime.get(id)?.state ?? "Offline"))
    .map((id) => resources.get(id)!)
    .filter((one) => sharedDisksOf(one).some(({ source }) => isServedBy(target, source)))
    .map((one) => groupOf(state, one).name);
}
