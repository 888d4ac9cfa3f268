import { invalid } from "../../model/errors.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { VOLUME_SERVER, volumeNameOf } from "../../model/storage/volumes.ts";
import { muster } from "../../model/text/quote.ts";
import { quoted } from "../context/text.ts";
import { roleOf } from "../state/instances.ts";
import { groupOf } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { usersOfVolume } from "../state/volumes.ts";

/**
 * A volume is deleted with its server. The roles that use it would lose their mounts and their unsent writes.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT if one of these resources is the server of a volume that others use
 */
export function refuseUsedVolumes(state: ClusterState, deleted: readonly ResourceRecord[]): void {
  for (const name of deleted.filter(({ type }) => type === VOLUME_SERVER).map(volumeNameOf)) {
    const users = usersOfVolume(state, name).filter((user) => !deleted.some(({ id }) => id === user.id));
    const roles = [...new Set(users.map((user) => state.tables.groups.get(roleOf(groupOf(state, user)))!.name))];
    if (roles.length > 0)
      throw invalid(
        "volume",
        `'${name}' is used by ${quoted(roles)}. Delete each role, or its Volume Access. ` +
          `See: ${muster`role show ${roles[0]!}`}`,
      );
  }
}
