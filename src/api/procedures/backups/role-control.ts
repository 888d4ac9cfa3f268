import { describeResource, describeRole, describeVolumes, findReplicaSet } from "../../../core/index.ts";
import { checkIscsiTargets, isStorage, refuseInitiators, vmOf } from "../../../core/index.ts";
import type { RoleDocument } from "../../../model/cluster-document.ts";
import type { Command } from "../../../model/commands/index.ts";
import { VOLUME_SERVER } from "../../../model/storage/volumes.ts";
import type { VolumeView } from "../../../model/storage/volumes.ts";
import { muster } from "../../../model/text/quote.ts";
import { pollUntil } from "../../../platform/clock.ts";
import type { Work } from "../work.ts";
import { failed, orderOn } from "./nodes.ts";

/** Mounts the storage of a role for a restore, and stops what uses its data. These throw MusterError. */

const POLL_MS = 100;
/** A database recovers at its first start, and giving up would undo the restore. Resources have their own limits. */
const SETTLE_LIMITS = { stallMs: 3_600_000 };

/** The primary's node if it is up, so that the role stays where it is. */
export function memberFor(work: Work, name: string): string {
  const { members, ledger } = findReplicaSet(work.state, name);
  const isUp = (id: number): boolean => work.state.tables.nodeRuntime.get(String(id))?.state === "Up";
  const able = members.filter(({ id, isSynchronous }) => isSynchronous && isUp(id)).map(({ node }) => node);
  if (able.length === 0) throw failed(`No synchronous member of '${name}' is up.`);
  return able.find((node) => node === ledger.node) ?? able[0]!;
}

/** A guest that is off and has no cluster disk may have no owner. */
export function nodeWithStorage(work: Work, name: string): string {
  const { ownerNode } = describeRole(work.state, name);
  const isUp = work.state
    .nodeIds()
    .some(
      (id) =>
        work.state.tables.nodes.get(String(id))!.name === ownerNode &&
        work.state.tables.nodeRuntime.get(String(id))?.state !== "Down",
    );
  if (isUp) return ownerNode!;
  const guest = vmOf(work.state, work.state.groupIdNamed(name)!);
  const owners = (guest && describeResource(work.state, guest.name).possibleOwners) ?? [];
  return owners.includes(work.here) ? work.here : (owners[0] ?? work.here);
}

/**
 * The roles and resources that use the role's data now, in the order in which they are stopped. The guests on a volume
 * keep their files, and continue to run.
 */
export function usersOf(work: Work, name: string, { resources = {} }: RoleDocument) {
  const { state } = work;
  const isReplicated = state.tables.replicaSets.has(state.groupIdNamed(name)!);
  const volumeUsers = rolesOnVolume(work, name);
  const guest = vmOf(state, state.groupIdNamed(name)!);
  // A guest that needs a restore may not shut down, and its disks are replaced anyway.
  const isWhole = isReplicated || (guest !== undefined && describeResource(state, guest.name).wantedState === "Online");
  const mode = guest && ({ mode: "turnOff" } as const);
  const roles = (isWhole ? [name] : volumeUsers).filter((one) => describeRole(state, one).wantedState === "Online");
  const own = Object.keys(isWhole ? {} : resources)
    .filter((one) => !isStorage(resources[one]!) && resources[one]!.type !== VOLUME_SERVER)
    .filter((one) => describeResource(state, one).wantedState === "Online");
  const user = (role: string, title: string, stop: Command, start: Command) => ({ role, title, stop, start });
  return [
    ...roles.map((group) =>
      user(group, `role '${group}'`, { verb: "group.offline", group, ...mode }, { verb: "group.online", group }),
    ),
    ...own.map((resource) =>
      user(name, `'${resource}'`, { verb: "resource.offline", resource }, { verb: "resource.online", resource }),
    ),
  ];
}

function rolesOnVolume({ state }: Work, name: string): string[] {
  return describeVolumes(state)
    .flatMap(({ role, usedBy }) => (role === name ? usedBy : []))
    .filter((role) => vmOf(state, state.groupIdNamed(role)!) === undefined);
}

/** From now on, no one else starts, stops or moves the role, or those that use its volume, also if they are stopped. */
export function lockUsers(work: Work, name: string): Promise<void> {
  const subjects = [name, ...rolesOnVolume(work, name)].map((role) => ({ kind: "role", name: role }) as const);
  return work.lock(subjects, "running");
}

export async function checkInitiators(work: Work, name: string): Promise<void> {
  const { iqns, hasUnseen } = checkIscsiTargets(work.state, name);
  if (iqns.length > 0)
    refuseInitiators(name, await orderOn(work, nodeWithStorage(work, name), "backup.initiators", { iqns }));
  if (hasUnseen)
    work.warn(`Muster cannot see the initiators that wait for '${name}'. Log them out first: their caches are wrong.`);
}

function storageOf({ resources = {} }: RoleDocument): string[] {
  return Object.keys(resources).filter((name) => isStorage(resources[name]!));
}

async function startStorage(work: Work, role: RoleDocument): Promise<void> {
  const storage = storageOf(role);
  for (const resource of storage)
    if (describeResource(work.state, resource).state !== "Online")
      await work.complete({ verb: "resource.online", resource }, SETTLE_LIMITS);
  // The nodes mount a volume on CephFS only after its server is online.
  const isMounted = ({ server, disk, nodes }: VolumeView): boolean =>
    disk !== null || !storage.includes(server) || nodes.every(({ isPending }) => !isPending);
  await pollUntil(() => describeVolumes(work.state).every(isMounted), { everyMs: POLL_MS, limitMs: work.limitMs });
}

/**
 * Starts the disks and volumes of a role.
 *
 * @returns a function that stops again those that were to be off, unless the role has been started meanwhile
 */
export async function mountStorage(work: Work, role: RoleDocument): Promise<() => Promise<void>> {
  // At level 7, a resource can be renamed or removed meanwhile.
  const isWanted = (name: string): boolean =>
    work.state.resourceIdNamed(name) !== undefined && describeResource(work.state, name).wantedState === "Online";
  const storage = storageOf(role);
  const off = Object.keys(role.resources ?? {}).filter((name) => !isWanted(name));
  const unmount = async (): Promise<void> => {
    if (off.some((name) => !storage.includes(name) && isWanted(name))) return;
    for (const resource of off.filter((name) => storage.includes(name)))
      await work.complete({ verb: "resource.offline", resource });
  };
  work.undo(unmount, "Its disks may still be mounted.");
  await startStorage(work, role);
  return unmount;
}

/** Stops and starts those that use the data at this moment. The storage stays mounted. */
export function controlOfUsers(work: Work, name: string, role: RoleDocument) {
  const users = usersOf(work, name, role);
  // Another role on the volume that was broken already shows nothing about the restored data.
  const ailing = users.filter((one) => one.role !== name && describeRole(work.state, one.role).state !== "Online");
  const programs = Object.entries(role.resources ?? {}).filter(
    ([, one]) => !isStorage(one) && one.type !== VOLUME_SERVER,
  );
  const isOff = (): boolean =>
    usersOf(work, name, role).length === 0 &&
    programs.every(([resource]) => ["Offline", "Failed"].includes(describeResource(work.state, resource).state));
  const requireStopped = async (): Promise<void> => {
    await work.refresh();
    if (!isOff()) throw failed(`'${name}' does not stay stopped.`, `See: ${muster`why ${name}`}`);
  };
  return {
    requireStopped,
    async start(): Promise<void> {
      const errors: unknown[] = [];
      for (const user of users.toReversed())
        await work.complete(user.start, SETTLE_LIMITS).catch((error: unknown) => {
          if (!ailing.includes(user)) errors.push(error);
          else work.warn(`Role '${user.role}' does not run, as before. See: ${muster`why ${user.role}`}`);
        });
      if (errors.length > 0) throw errors[0];
    },
    async stop(): Promise<void> {
      for (const user of usersOf(work, name, role)) await work.complete(user.stop, SETTLE_LIMITS);
      // An administrator's own stop may still be under way.
      await work.until(
        isOff,
        programs.map(([resource]) => resource),
      );
      await startStorage(work, role);
      await requireStopped();
    },
  };
}
