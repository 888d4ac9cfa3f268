import type { ClusterBackup } from "../../model/cluster-backup.ts";
import type { RoleDocument } from "../../model/cluster-document.ts";
import { AVAILABLE_STORAGE } from "../../model/storage/disks.ts";
import { backupTargets } from "../state/backups.ts";
import type { ClusterState } from "../state/state.ts";
import { describeDocument } from "./document.ts";
import { PresentNames } from "./present-names.ts";

/** Selects the parts of a lost cluster's backups that are restored into a new cluster. */

/**
 * The saved configuration, once the roles with data are restored. Those keep their new storage, and the old pools and
 * disks are left out, because their devices are gone. So are the witness and the properties of the nodes: the fence
 * agent of an old node would report another machine as off.
 */
export function configurationAfterRoles(
  state: ClusterState,
  given: ClusterBackup,
  rolesWithData: readonly string[],
): ClusterBackup {
  // A role may have been renamed after an earlier attempt has restored it.
  const names = new PresentNames(state, given);
  const { pools: _gone, ids: _used, backups, ...saved } = names.backup(given).backup;
  const withData = rolesWithData.map((name) => names.nameOf("roles", name));
  const { roles: present = {}, nodes: presentNodes } = describeDocument(state, true);
  const { witness: _old, ...document } = saved.document;
  const nodes = Object.entries(document.nodes ?? {}).map(([name, node]) => [
    name,
    { ...node, properties: presentNodes?.[name]?.properties ?? {} },
  ]);
  const roles = Object.entries(saved.document.roles ?? {}).flatMap(([name, role]): [string, RoleDocument][] => {
    if (!withData.includes(name)) return name === AVAILABLE_STORAGE ? [] : [[name, role]];
    return present[name] === undefined ? [] : [[name, startedAs(present[name], role)]];
  });
  // The target that is being read may have another name here.
  const nameOf = (name: string): string => {
    const { repository } = backups!.targets.find((one) => one.name === name)!;
    return backupTargets(state).find((one) => one.repository === repository)?.name ?? name;
  };
  return {
    ...saved,
    document: { ...document, nodes: Object.fromEntries(nodes), roles: Object.fromEntries(roles) },
    ...(backups && {
      backups: {
        targets: backups.targets.map((target) => ({ ...target, name: nameOf(target.name) })),
        jobs: backups.jobs.map((job) => ({ ...job, target: nameOf(job.target) })),
      },
    }),
  };
}

function startedAs({ online: _now, resources = {}, ...role }: RoleDocument, saved: RoleDocument): RoleDocument {
  const started = Object.entries(resources).map(([name, { online: _own, ...resource }]) => {
    const { online } = saved.resources?.[name] ?? {};
    return [name, { ...resource, ...(online !== undefined && { online }) }];
  });
  return {
    ...role,
    ...(saved.online === false && { online: false }),
    startsAfter: saved.startsAfter ?? [],
    resources: Object.fromEntries(started),
  };
}
