import type { ClusterBackup } from "../../model/cluster-backup.ts";
import type { ClusterDocument, RoleDocument } from "../../model/cluster-document.ts";
import { CORE_GROUP } from "../../model/roles/core-roles.ts";
import { AVAILABLE_STORAGE } from "../../model/storage/disks.ts";
import { databaseValue } from "../answers/describe.ts";
import { backupTargets } from "../state/backups.ts";
import type { ClusterState } from "../state/state.ts";
import { describeDocument } from "./document.ts";
import { PresentNames } from "./present-names.ts";

/** Selects the parts of a lost cluster's backups that are restored into a new cluster. */

/**
 * The saved configuration, once the roles with data are restored. Those keep their new storage, and the old pools and
 * disks are left out, because their devices are gone. So are the witness and the properties of the nodes: the fence
 * agent of an old node would report another machine as off.
 *
 * @param isRepeated an earlier attempt has come this far, so whatever differs now is a repair
 */
export function configurationAfterRoles(
  state: ClusterState,
  given: ClusterBackup,
  rolesWithData: readonly string[],
  isRepeated = false,
): ClusterBackup {
  // A role may have been renamed after an earlier attempt has restored it.
  const names = new PresentNames(state, given);
  const { pools: _gone, ids: _used, backups, ...saved } = names.backup(given).backup;
  const withData = rolesWithData.map((name) => names.nameOf("roles", name));
  const now = describeDocument(state, true);
  const { roles: present = {}, nodes: presentNodes } = now;
  const { witness: _old, ...document } = isRepeated ? withRepairs(saved.document, now) : saved.document;
  const nodes = Object.entries(document.nodes ?? {}).map(([name, node]) => [
    name,
    { ...node, properties: presentNodes?.[name]?.properties ?? {} },
  ]);
  const roles = Object.entries(saved.document.roles ?? {}).flatMap(([name, role]): [string, RoleDocument][] => {
    if (name === AVAILABLE_STORAGE) return [];
    if (withData.includes(name)) return present[name] === undefined ? [] : [[name, startedAs(present[name], role)]];
    // Users may reach this cluster at the address that it has.
    if (present[name] === undefined || !(isRepeated || name === CORE_GROUP)) return [[name, role]];
    const missing = Object.entries(role.resources ?? {}).filter(([one]) => state.resourceIdNamed(one) === undefined);
    const resources = { ...Object.fromEntries(missing), ...present[name].resources };
    return [[name, startedAs({ ...present[name], resources }, role)]];
  });
  const isKept = ([key]: [string, unknown]): boolean => !isRepeated || databaseValue(state, key) == null;
  // The target that is being read may have another name here.
  const nameOf = (name: string): string => {
    const { repository } = backups!.targets.find((one) => one.name === name)!;
    return backupTargets(state).find((one) => one.repository === repository)?.name ?? name;
  };
  return {
    ...saved,
    database: Object.fromEntries(Object.entries(saved.database).filter(isKept)),
    document: { ...document, nodes: Object.fromEntries(nodes), roles: Object.fromEntries(roles) },
    ...(backups && {
      backups: {
        targets: backups.targets.map((target) => ({ ...target, name: nameOf(target.name) })),
        jobs: backups.jobs.map((job) => ({ ...job, target: nameOf(job.target) })),
      },
    }),
  };
}

/** An object that exists stays as it is, and so does a setting that differs from its default. */
function withRepairs(saved: ClusterDocument, present: ClusterDocument): ClusterDocument {
  const sections = ["properties", "sites", "networks", "orders", "rules", "realms", "users", "alerts"] as const;
  const merged = sections.flatMap((key) => (saved[key] ? [[key, { ...saved[key], ...present[key] }]] : []));
  return { ...saved, name: present.name, ...Object.fromEntries(merged) };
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
