import { changesBackTo, describeBackup, describeResources, foreignAddresses } from "../../../core/index.ts";
import { fork, hasOwnSource, isStreamed, lastingIdOf, renamedAhead, requirePairing } from "../../../core/index.ts";
import { followsPeer, generatedAhead, pendingOfResource, replicaSets } from "../../../core/index.ts";
import {
  hasUnreadDisk,
  roleAhead,
  secretsWithOldAddress,
  shapeOf,
  shareUserNames,
  siteRoles,
} from "../../../core/index.ts";
import { withOpenSecrets } from "../../../model/cluster-backup.ts";
import type { ClusterBackup } from "../../../model/cluster-backup.ts";
import type { ClusterDocument, RoleDocument } from "../../../model/cluster-document.ts";
import type { Command } from "../../../model/commands/index.ts";
import { MusterError } from "../../../model/errors.ts";
import { readAddressMap } from "../../../model/networks/address-map.ts";
import { isCoreRole } from "../../../model/roles/core-roles.ts";
import { STANDBY_JOB } from "../../../model/standby/pairing.ts";
import { setsWhatIsKept } from "../../../service/admission/secret-values.ts";
import type { OpenBackup } from "../backups/choice.ts";
import type { RefreshWork } from "./refresh-work.ts";

/** Gives a standby the roles, start orders, rules, alerts and keys of the active site. */

/** What a refresh leaves undone. */
export class Undone {
  readonly #texts = new Map<string, string[]>();
  /** Nothing of the active site is missing here. */
  isComplete = true;

  /** The role has all that the active site has, but could not serve as it is. */
  lack(role: string, text: string): void {
    this.#texts.set(role, [...(this.#texts.get(role) ?? []), text.slice(0, 1_000)]);
  }

  /** The role has no backup yet. */
  await(role: string): void {
    this.#texts.set(role, this.#texts.get(role) ?? []);
  }

  fail(role: string, text: string): void {
    this.isComplete = false;
    this.lack(role, text);
  }

  get byRole(): Record<string, string[]> {
    return Object.fromEntries(this.#texts);
  }
}

/** The lasting id of each role of the backup. */
function idsOf({ ids, clusterId, document }: ClusterBackup): Map<string, string> {
  const names = Object.keys(document.roles ?? {}).filter((name) => !isCoreRole(name));
  return new Map(
    names
      .map((name) => [name, ids!.roles![name]!])
      .map(([name, id]) => [name!, id!.includes("/") ? id! : `${clusterId}/${id}`]),
  );
}

function presentOf({ state, facade }: RefreshWork): ClusterBackup["document"] {
  return withOpenSecrets(describeBackup(state), (text) => facade.secrets.read(text)).document;
}

async function send(work: RefreshWork, undone: Undone, role: string, command: Command): Promise<void> {
  await work.command(command).catch((error: unknown) => {
    const { code, message } = MusterError.from(error);
    if (code === "MUSTER_NO_QUORUM" || requirePairing(work.state).term !== work.term) throw error;
    undone.fail(role, message);
  });
}

/** Deletes the roles that the active site no longer has, and follows its renames. Their data stay where they are. */
export async function matchRoles(work: RefreshWork, { manifest }: OpenBackup, undone: Undone): Promise<void> {
  const saved = manifest.cluster!.document.roles!;
  const names = new Map([...idsOf(manifest.cluster!)].map(([name, id]) => [id, name]));
  const present = presentOf(work).roles ?? {};
  const roles = siteRoles(work.state).map((role) => ({ ...role, wanted: names.get(lastingIdOf(work.state, role)) }));
  for (const { id, name, wanted } of roles.toReversed()) {
    const isOther = wanted && isStreamed(present[name]!) && shapeOf(present[name]!) !== shapeOf(saved[wanted]!);
    if ((wanted === undefined || isOther) && work.state.tables.groups.has(id))
      await send(work, undone, name, { verb: "group.delete", group: id, force: true });
  }
  const misnamed = () =>
    roles.filter(({ id, wanted }) => wanted && (work.state.tables.groups.get(id)?.name ?? wanted) !== wanted);
  // Two roles may have exchanged their names.
  for (const { id, wanted } of misnamed().filter((one) => work.state.groupIdNamed(one.wanted!) !== undefined))
    await send(work, undone, wanted!, { verb: "group.set", group: id, name: `renamed-${id}` });
  for (const { id, wanted } of misnamed())
    await send(work, undone, wanted!, { verb: "group.set", group: id, name: wanted! });
  for (const [role, document] of Object.entries(presentOf(work).roles ?? {}))
    for (const [resource, name] of isCoreRole(role) ? [] : renamedAhead(saved[role] ?? {}, document))
      await send(work, undone, role, { verb: "resource.set", resource, name });
}

export async function applySettings(work: RefreshWork, { manifest }: OpenBackup, undone: Undone): Promise<void> {
  const { cluster, checkpoints = {}, types = [] } = manifest;
  await work.refresh();
  const present = presentOf(work);
  const roles = rolesAhead(work, manifest, present.roles ?? {}, undone);
  const isHere = (name: string): boolean => name in roles || name in (cluster!.document.orders ?? {});
  const tied = <One extends { roles?: readonly string[]; startsAfter?: readonly string[] }>(
    all: Readonly<Record<string, One>> = {},
  ) =>
    Object.fromEntries(
      Object.entries(all).map(([name, one]) => [
        name,
        {
          ...one,
          ...(one.roles && { roles: one.roles.filter(isHere) }),
          ...(one.startsAfter && { startsAfter: one.startsAfter.filter(isHere) }),
        },
      ]),
    ) as Record<string, One>;
  const { orders, rules, alerts } = cluster!.document;
  // A site's own alerts stay, and mail needs its own settings.
  const newAlerts = Object.entries(alerts ?? {}).filter(
    ([, { to }]) => !to.startsWith("mailto:") || present.properties?.["SmtpServer"],
  );
  const document: ClusterDocument = {
    ...present,
    roles: tied(roles),
    orders: tied(orders),
    rules: tied(rules),
    alerts: { ...Object.fromEntries(newAlerts), ...present.alerts },
  };
  for (const type of types)
    if (!work.state.tables.resourceTypes.has(type.name))
      await work.command({ verb: "type.register", type }).catch(() => undefined);
  await apply(work, { document, database: cluster!.database }, true, undone);
  for (const [role, is] of Object.entries(presentOf(work).roles ?? {}))
    for (const [resource, privateProperties] of generatedAhead(roles[role] ?? {}, is))
      await send(work, undone, role, { verb: "resource.set", resource, privateProperties, force: true });
  const ids = idsOf(cluster!);
  for (const { name, origin } of siteRoles(work.state))
    if (
      origin === undefined &&
      ids.has(name) &&
      lastingIdOf(work.state, work.state.tables.groups.get(work.state.groupIdNamed(name)!)!) !== ids.get(name)
    )
      await send(work, undone, name, { verb: "restore.link", group: name, roleId: ids.get(name)! });
  await updateCheckpoints(work, checkpoints, undone);
  await restartCopies(work, undone);
}

/** A copy of a database runs, so a change such as a new port would wait for a restart. It has no clients to disturb. */
async function restartCopies(work: RefreshWork, undone: Undone): Promise<void> {
  for (const { role, resource } of replicaSets(work.state))
    if (followsPeer(resource) && pendingOfResource(work.state, resource).restartPending !== undefined)
      await send(work, undone, role.name, { verb: "resource.restart", resource: resource.name });
}

/** Gives the resources the files that they have at the active site. A node that has those already does nothing. */
export async function updateCheckpoints(
  work: RefreshWork,
  checkpoints: NonNullable<OpenBackup["manifest"]["checkpoints"]>,
  undone: Undone,
) {
  for (const { id, name, group } of describeResources(work.state)) {
    if (!Object.hasOwn(checkpoints, name) || work.state.tables.resources.get(id)?.atRest !== "offline") continue;
    const { problem } = await work.on(work.here, "backup.checkpoint", { resource: id, files: checkpoints[name]! });
    if (problem !== undefined) undone.fail(group, `The checkpointed files of '${name}' cannot be restored: ${problem}`);
  }
}

function rolesAhead(
  work: RefreshWork,
  manifest: OpenBackup["manifest"],
  present: Readonly<Record<string, RoleDocument>>,
  undone: Undone,
) {
  const { state } = work;
  const { peer, map: pairs } = requirePairing(state);
  const map = readAddressMap(pairs);
  const roles: Record<string, RoleDocument> = { ...present };
  for (const [name, saved] of Object.entries(manifest.cluster!.document.roles ?? {})) {
    if (isCoreRole(name)) continue;
    const is = present[name];
    if (hasUnreadDisk(saved)) undone.fail(name, "It has a disk without a MountPoint, which no backup has.");
    if (hasOwnSource(saved))
      undone.fail(name, "It follows a server outside the cluster, and is copied after its takeover.");
    else if (!isStreamed(saved) && shapeOf(saved) !== shapeOf(is ?? {}))
      // With the settings alone, it would start without its data.
      undone.isComplete = false;
    else {
      const role = (roles[name] = roleAhead(state, saved, is, { peer: peer!, map }));
      for (const text of secretsWithOldAddress(role, map)) undone.lack(name, text);
      const foreign = foreignAddresses(state, role);
      if (foreign.length > 0)
        undone.lack(name, `No network here has ${foreign.join(", ")}. See: muster standby pair --help`);
    }
  }
  return roles;
}

/** The standby takes what the active site runs, whether or not its nodes could run that now. */
async function apply(work: RefreshWork, wanted: Parameters<typeof changesBackTo>[1], deletes: boolean, undone: Undone) {
  const state = fork(work.state);
  const { secrets } = work.facade;
  // The users of shares are those of the active site, also if they were removed here before.
  const changes = changesBackTo(state, wanted, { deletes, readmit: shareUserNames(wanted.document) });
  const commands = changes.commands
    .filter((one) => !setsWhatIsKept(state, secrets, one))
    .map((one) =>
      one.verb === "resource.set"
        ? { ...one, force: true, dataMoved: true }
        : one.verb === "resource.create"
          ? { ...one, force: true }
          : one,
    );
  const isStart = ({ verb }: Command): boolean => verb.endsWith(".online");
  const plan = await work.facade.planRestore(
    state,
    commands.filter((one) => !isStart(one)),
  );
  const owners = new Map(
    Object.entries(wanted.document.roles ?? {}).flatMap(([role, { resources = {} }]) =>
      [role, ...Object.keys(resources)].map((name) => [name, role] as const),
    ),
  );
  const roleOf = (command: Command): string => {
    const { group, resource, name } = command as { group?: string; resource?: string; name?: string };
    return owners.get(group ?? resource ?? name ?? "") ?? OF_CLUSTER;
  };
  const refused = commands.filter((one) => !isStart(one)).length > plan.commands.length;
  for (const { what, problem, outcome } of [...changes.obstacles, ...(refused ? plan.obstacles : [])])
    undone.fail(owners.get(what.replace(/^\S+ /, "")) ?? OF_CLUSTER, `${what}: ${outcome}. ${problem}`);
  for (const command of [...plan.commands, ...commands.filter(isStart)])
    await send(work, undone, roleOf(command), command);
}

/** In the place of a role's name. */
const OF_CLUSTER = "(cluster)";

/** After a takeover. Until then, the users of the other site could erase this site's earlier states. */
export async function addUsersAndJobs(work: RefreshWork, { manifest }: OpenBackup): Promise<void> {
  const { document: saved, backups } = manifest.cluster!;
  const present = presentOf(work);
  const shared = requirePairing(work.state).target;
  const there = backups?.jobs.find(({ name }) => name === STANDBY_JOB)?.target;
  const jobs = (backups?.jobs ?? []).flatMap((job) => (job.target === there ? { ...job, target: shared } : []));
  const { realms, users, secondFactors } = present;
  const document = {
    ...present,
    realms: { ...saved.realms, ...realms },
    users: { ...saved.users, ...users },
    secondFactors: { ...saved.secondFactors, ...secondFactors },
  };
  await apply(work, { document, database: {}, backups: { targets: [], jobs } }, false, new Undone());
}
