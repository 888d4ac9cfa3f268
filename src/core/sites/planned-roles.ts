import type { BackupManifest } from "../../model/backup-manifest.ts";
import type { ClusterBackup } from "../../model/cluster-backup.ts";
import type { ClusterDocument, ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import type { Command } from "../../model/commands/index.ts";
import { IMAGE } from "../../model/containers/images.ts";
import { outlivesRole, traitsOf } from "../../model/resource-types.ts";
import { mapValues } from "../documents/values.ts";
import { destinationAsBefore, withDisks } from "../new-roles/restored.ts";
import type { ClusterState } from "../state/state.ts";

/**
 * For the dry run of a cluster's restore: the configuration with the roles that would have got their data by then.
 * So the nodes are asked about all programs and addresses before anything is read.
 *
 * @param roles the backups of those roles, by their names
 * @param saved for whether they are to run
 * @returns `first`: the commands that stand for the earlier steps. `unexamined`: the resources that need those steps
 */
export function withPlannedRoles(
  state: ClusterState,
  configuration: BackupManifest,
  roles: ReadonlyMap<string, BackupManifest>,
  saved: ClusterDocument,
): { readonly backup: ClusterBackup; readonly first: Command[]; readonly unexamined: Set<string> } {
  const manifests = [configuration, ...roles.values()];
  const types = manifests.flatMap((one) => one.types ?? []);
  const images = manifests.flatMap(({ parts }) =>
    parts.flatMap(({ kind, resource }) => (kind === "image" ? resource : [])),
  );
  const planned = [...roles].map(([name, { role }]): [string, RoleDocument] => {
    const { online: _stopped, ...document } = destinationAsBefore(state, role!.document).document;
    const stopped = saved.roles?.[name]?.online === false && ({ online: false } as const);
    return [name, { ...withDisks(document, mapValues(document.resources!, diskFor(state))), ...stopped }];
  });
  const cluster = configuration.cluster!;
  const all = { ...cluster.document.roles, ...Object.fromEntries(planned) };
  const isProvided = ({ type, properties = {} }: ResourceDocument): boolean =>
    types.some(({ name }) => name === type) || images.includes(String(properties[IMAGE])) || needsData(type);
  const resources = Object.values(all).flatMap((role) => Object.entries(role.resources ?? {}));
  return {
    backup: { ...cluster, document: { ...cluster.document, roles: all } },
    first: types.map((type) => ({ verb: "type.register", type })),
    unexamined: new Set(resources.flatMap(([name, resource]) => (isProvided(resource) ? name : []))),
  };
}

function needsData(type: string): boolean {
  const { isStorage, hasImages, volume } = traitsOf(type);
  return isStorage === true || hasImages === true || volume !== undefined;
}

/** The unused disk with that name, or a stand-in for the one that a pool would create. */
function diskFor(state: ClusterState) {
  return (resource: ResourceDocument, name: string): ResourceDocument => {
    if (!outlivesRole(resource.type)) return resource;
    const standIn = { DiskId: `planned:${name.replaceAll(/[^\w-]/g, "_")}`, DiskDriver: "scsi" };
    const present = state.tables.resources.get(state.resourceIdNamed(name) ?? "")?.privateProperties;
    return {
      ...resource,
      properties: present ?? { ...standIn, FileSystemUuid: resource.properties?.["FileSystemUuid"] ?? "0" },
    };
  };
}
