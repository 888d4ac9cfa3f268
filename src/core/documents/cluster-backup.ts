import { NOT_RESTORED, jsonBytes, OWN_KEYS } from "../../model/cluster-backup.ts";
import type { ClusterBackup, RestoreObstacle } from "../../model/cluster-backup.ts";
import type { ClusterDocument } from "../../model/cluster-document.ts";
import type { Command, CommandOf } from "../../model/commands/index.ts";
import { invalid } from "../../model/errors.ts";
import { IDS_LEVEL } from "../../model/identifiers.ts";
import { limits } from "../../model/limits.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { outlivesRole } from "../../model/resource-types.ts";
import { finish } from "../../model/sliced.ts";
import { AVAILABLE_STORAGE, diskDrivers, diskSpecOf } from "../../model/storage/disks.ts";
import { TAKE_OVER_LEVEL } from "../../model/take-over.ts";
import { muster } from "../../model/text/quote.ts";
import { savedBackupSettings } from "../answers/backup-status.ts";
import { databaseKeys, databaseValue, nodeName } from "../answers/describe.ts";
import { rolesWithData } from "../backups/sources.ts";
import { lastingIdOf, rolesByLastingId } from "../state/backups.ts";
import { levelOf } from "../state/level.ts";
import { foldName } from "../state/order.ts";
import { allPools } from "../state/pools.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { takenResources, withNewerTies, withOneRole } from "./additions.ts";
import { changesTo } from "./changes.ts";
import type { Changes } from "./changes.ts";
import { withContainersConverted } from "./containers.ts";
import type { Sealing } from "./containers.ts";
import { describeDocument } from "./document.ts";
import { idsOf } from "./ids.ts";
import { PresentNames } from "./present-names.ts";
import { refuseRenamedRoles, refuseReusedNames, renameBack, renamedResources, renamedRoles } from "./renames.ts";
import { withoutRevokedRights } from "./revoked-rights.ts";
import { isSame } from "./values.ts";

/** Creates backups of the state, and restores them as commands, so that unchanged roles keep running. */

type Kept = Pick<ClusterBackup, "document" | "database" | "nodes" | "pools" | "backups" | "roleIds" | "ids">;
type BackupChanges = Changes & { readonly obstacles: readonly RestoreObstacle[] };
type Restored = Kept & Partial<Pick<ClusterBackup, "clusterId">>;
type Operation = CommandOf<"database.batch">["operations"][number];

/** One request carries 64 KiB. */
const BATCH_BYTES_MAX = 32 * 1024;

export function describeBackup(state: ClusterState): Kept {
  const nodes = state.nodeIds().map((id) => nodeName(state, id));
  const pools = allPools(state).map(({ name, settings, ceph, members, disks }) => ({
    name,
    ...settings,
    ...(ceph && { ceph }),
    members: members.map(({ id, node, devices, volumeGroup }) => ({
      id,
      node,
      devices,
      ...(volumeGroup && { volumeGroup }),
    })),
    disks,
  }));
  return {
    document: describeDocument(state, true),
    nodes,
    ...(pools.length > 0 && { pools }),
    ...(state.tables.backupTargets.size > 0 && { backups: savedBackupSettings(state) }),
    ...(state.tables.backupTargets.size > 0 && {
      roleIds: Object.fromEntries(rolesWithData(state).map((role) => [role.name, lastingIdOf(state, role)])),
    }),
    ...(levelOf(state) >= IDS_LEVEL && { ids: idsOf(state) }),
    database: freeKeys(state),
  };
}

/** A role that is created again keeps the backups of its data. */
function linksOfNewRoles(state: ClusterState, { roleIds = {} }: Restored, commands: readonly Command[]): Command[] {
  const created = commands.flatMap((command) => (command.verb === "group.create" ? command.name : []));
  const taken = rolesByLastingId(state);
  return Object.entries(roleIds)
    .filter(([group, roleId]) => created.includes(group) && !taken.has(roleId))
    .map(([group, roleId]) => ({ verb: "restore.link", group, roleId }));
}

/** A pool that exists stays as it is, because its record describes what is on the devices now. */
function missingPools(state: ClusterState, { pools = [] }: Restored): CommandOf<"pool.create">[] {
  return pools.filter(({ name }) => !state.tables.pools.has(name)).map((pool) => ({ ...pool, verb: "pool.create" }));
}

/**
 * The commands that create the missing backup targets and jobs. Existing ones stay as they are: they may have newer
 * credentials, and an older retention could delete backups.
 */
function missingBackupSettings({ tables }: ClusterState, { backups }: Restored): Command[] {
  const targets = backups?.targets.filter(({ name }) => !tables.backupTargets.has(name)) ?? [];
  const jobs = backups?.jobs.filter(({ name }) => !tables.backupJobs.has(name)) ?? [];
  return [
    ...targets.map((target) => ({ ...target, verb: "backuptarget.create" }) as const),
    ...jobs.map((job) => ({ ...job, verb: "backupjob.create" }) as const),
  ];
}

/** The options that limit or extend a restore of the configuration. */
export interface RestoreScope {
  /** Also delete what the backup does not name. */
  readonly deletes: boolean;
  /** Restore only this role: its name in the backup, or else its present one. */
  readonly role?: string | undefined;
  /** The users and realms that get back what was revoked; absent = the command cannot name any. */
  readonly readmit?: readonly string[] | undefined;
}

/**
 * @returns `obstacles`: the roles that are left out because a newer role uses one of their resources, and the
 *   containers that could not be converted whole
 * @throws MusterError MUSTER_INVALID_ARGUMENT if the backup lacks the role, or a rename must come first
 */
export function changesBackTo(
  state: ClusterState,
  saved: Restored,
  { deletes, role: asked, readmit }: RestoreScope,
  sealing?: Sealing,
): BackupChanges & { readonly roleNames: readonly string[] } {
  if (asked !== undefined && readmit?.some((name) => !name.includes("/")))
    throw invalid("readmit", "the restore of one role changes only the users of its shares. Write them as ROLE/USER");
  const present = describeDocument(state, true);
  const names = new PresentNames(state, saved);
  const only = asked === undefined ? undefined : savedRoleNamed(saved, names, asked);
  const { backup, warnings: renamed } = names.backup(saved, only);
  const role = only && names.nameOf("roles", only);
  const roles = Object.fromEntries(chosenRoles(backup.document, role));
  const converted = withContainersConverted(present, { ...backup.document, roles }, { isBackup: true, sealing });
  const document = { ...backup.document, roles: { ...backup.document.roles, ...converted.document.roles } };
  const changes = changesOfConverted(state, { present, names }, { ...backup, document }, { deletes, role, readmit });
  const warnings = [...renamed, ...converted.warnings, ...(changes.warnings ?? [])];
  return {
    ...changes,
    roleNames: Object.keys(roles),
    ...(warnings.length > 0 && { warnings }),
    obstacles: [...changes.obstacles, ...converted.obstacles],
  };
}

function chosenRoles({ roles = {} }: ClusterDocument, role: string | undefined) {
  return Object.entries(roles).filter(([name]) => foldName(name) === foldName(role ?? name));
}

function savedRoleNamed({ document }: Restored, names: PresentNames, asked: string): string {
  const [found] = [asked, names.savedNameOf("roles", asked) ?? asked].flatMap((name) => chosenRoles(document, name));
  if (found !== undefined) return found[0];
  throw invalid("role", `the backup has no role '${asked}', only: ${Object.keys(document.roles ?? {}).join(", ")}`);
}

/** @param backup under the present names, as far as its ids show them */
function changesOfConverted(
  state: ClusterState,
  { present, names }: { readonly present: ClusterDocument; readonly names: PresentNames },
  backup: Restored,
  { deletes, role, readmit }: RestoreScope,
): BackupChanges {
  const chosen = chosenRoles(backup.document, role);
  const unidentified = names.withoutFound(backup.document);
  if (role === undefined) refuseReusedNames(present, unidentified);
  // Only a restore of everything would delete the newer role.
  const mayTake = deletes && role === undefined;
  const renamed = renamedRoles(present, unidentified).filter((one) => chosen.some(([name]) => name === one.role));
  const moved = takenResources(present, { ...backup.document, roles: Object.fromEntries(chosen) });
  // Each role is named once, with the best evidence.
  const evidence = [...renamed.filter(({ isByData }) => isByData), ...moved, ...renamed];
  const taken = mayTake ? [] : [...Map.groupBy(evidence, (one) => one.role).values()].map((all) => all[0]!);
  const misnamed = deletes ? [] : renamedResources(present, { ...backup.document, roles: Object.fromEntries(chosen) });
  const roles = chosen.filter(([name]) => ![...taken, ...misnamed].some((one) => one.role === name));
  // A backup leaves out the sections that were empty. Unlike a hand-written file, it means that there was nothing.
  const empty = { sites: {}, orders: {}, rules: {}, realms: {}, users: {}, alerts: {} };
  const whole = { ...empty, ...backup.document, roles: Object.fromEntries(roles) };
  const tied = mayTake ? whole : withNewerTies(present, whole);
  const [only] = Object.entries((deletes ? whole : tied).roles ?? {});
  const document = role === undefined ? tied : only === undefined ? present : withOneRole(present, ...only);
  finish(refuseRenamedRoles(present, names.withoutFound(document), deletes));
  const admitted = withoutRevokedRights(state, document, { present, clusterId: backup.clusterId, readmit, deletes });
  const { commands, others, warnings: kept = [] } = changesTo(state, admitted.document, deletes, true);
  const warnings = [...kept, ...admitted.warnings];
  const database = role === undefined ? backup.database : freeKeys(state);
  const is = freeKeys(state);
  const set = Object.entries(database)
    .filter(([key, value]) => !key.startsWith(OWN_KEYS) && !isSame(is[key], value))
    .map(([key, value]): Operation => ({ operation: "set", key, value }));
  const gone = Object.keys(is).filter((key) => !Object.hasOwn(database, key));
  // Deletions come first, because the store may be full.
  const operations = [...(deletes ? gone.map((key): Operation => ({ operation: "delete", key })) : []), ...set];
  return {
    commands: [
      ...awaitFormerNodes(state, backup, commands),
      ...raiseGenerations(state, backup, commands),
      ...batches(operations),
      ...missingPools(state, backup),
      ...commands.map((command) => asPrepared(state, backup, command)),
      ...linksOfNewRoles(state, backup, commands),
      ...(role === undefined ? missingBackupSettings(state, backup) : []),
    ],
    others: [...others, ...gone.map((key) => `database key ${key}`)],
    ...(warnings.length > 0 && { warnings }),
    obstacles: [
      ...taken.map(({ role: name, resource, takenBy }) => ({
        what: `role ${name}`,
        problem:
          `Its resource '${resource}' is now in role '${takenBy}', which would stop. ` +
          `If that is the same role, first run: ${renameBack(present, name, takenBy)}`,
        outcome: NOT_RESTORED,
      })),
      ...misnamed.map(({ role: name, resource, now }) => ({
        what: `role ${name}`,
        problem:
          `Its resource '${resource}' is now named '${now}'. ` +
          `First run: ${muster`resource rename ${now} ${resource}`}`,
        outcome: NOT_RESTORED,
      })),
    ],
  };
}

/** A role that comes back stopped may never have taken over, so its addresses may be those of another service. */
function asPrepared<One extends Command>(state: ClusterState, { document }: Restored, command: One): One {
  const isStopped = command.verb === "group.create" && document.roles?.[command.name]?.online === false;
  return isStopped && command.name !== AVAILABLE_STORAGE && levelOf(state) >= TAKE_OVER_LEVEL
    ? { ...command, isPrepared: true }
    : command;
}

/** A backup has no claims, so any node of its cluster may still have what needs one. */
function awaitFormerNodes(state: ClusterState, { clusterId, nodes = [] }: Restored, commands: Changes["commands"]) {
  const needsClaim = commands.some((one) =>
    one.verb === "group.create" || one.verb === "group.set"
      ? one.properties?.["RequireFencing"] === 1
      : one.verb === "resource.create" && outlivesRole(one.type) && !hasFence(one.privateProperties ?? {}),
  );
  if (!needsClaim || clusterId === state.tables.cluster.get(ONLY)?.id) return [];
  const up = state.nodeIds().filter((id) => state.tables.nodeRuntime.get(String(id))?.state === "Up");
  const absent = nodes.filter((name) => !up.some((id) => foldName(nodeName(state, id)) === foldName(name)));
  return absent.length === 0 ? [] : [{ verb: "disk.await", nodes: absent } as const];
}

/** Other servers may have stored the fencing tokens of the backup's cluster. */
function raiseGenerations(state: ClusterState, { clusterId }: Restored, commands: Changes["commands"]) {
  const isForeign = clusterId !== undefined && clusterId !== state.tables.cluster.get(ONLY)?.id;
  const isDue = isForeign && levelOf(state) >= IDS_LEVEL && commands.some(({ verb }) => verb === "group.create");
  return isDue ? [{ verb: "restore.generations" } as const] : [];
}

function hasFence(values: PropertyBag): boolean {
  return diskDrivers[diskSpecOf(values).driver]?.fences === true;
}

function freeKeys(state: ClusterState): ClusterBackup["database"] {
  const keys = databaseKeys(state).filter((key) => !key.startsWith(OWN_KEYS));
  return Object.fromEntries(keys.map((key) => [key, databaseValue(state, key)!]));
}

function batches(operations: readonly Operation[]): CommandOf<"database.batch">[] {
  const all: Operation[][] = [];
  let bytes = 0;
  for (const operation of operations) {
    const length = jsonBytes(operation);
    const last = all.at(-1);
    if (last === undefined || last.length >= limits.batch.max || bytes + length > BATCH_BYTES_MAX) {
      all.push([operation]);
      bytes = length;
    } else {
      last.push(operation);
      bytes += length;
    }
  }
  return all.map((each) => ({ verb: "database.batch", operations: each }));
}
