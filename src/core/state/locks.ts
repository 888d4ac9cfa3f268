import type { GroupId } from "../../model/identifiers.ts";
import type { LockRecord, LockSubject, LockView } from "../../model/locks.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { AVAILABLE_STORAGE } from "../../model/storage/disks.ts";
import { operationText } from "./activities.ts";
import { roleOf } from "./instances.ts";
import { foldName } from "./order.ts";
import type { ClusterState } from "./state.ts";
import { sharedVolumes } from "./volumes.ts";

/** The table of locks. A key is the id of a role or of an unused disk, or a name that is about to be given. */

/** An object that a lock can cover. */
export interface Lockable {
  /** "Role 'db'" */
  readonly title: string;
  /** A lock under any of them covers it. The first is the one to take. */
  readonly keys: readonly string[];
}

const keyOfName = (name: string): string => `name ${foldName(name)}`;

export function lockableRole(state: ClusterState, group: GroupRecord): Lockable {
  const { id, name } = state.tables.groups.get(roleOf(group)) ?? group;
  return { title: `Role '${name}'`, keys: [id, keyOfName(name)] };
}

/** The disks in Available Storage have nothing to do with each other, so each has a lock of its own. */
export function lockableResource(state: ClusterState, { id, name, group }: ResourceRecord): Lockable {
  const own = [id, keyOfName(name)];
  const record = state.tables.groups.get(group);
  if (record === undefined || record.name === AVAILABLE_STORAGE) return { title: `Resource '${name}'`, keys: own };
  const { title, keys } = lockableRole(state, record);
  return { title, keys: [...keys, ...own] };
}

/** @returns undefined if there is none of that name or id */
export function existingLockable(state: ClusterState, { kind, name }: LockSubject): Lockable | undefined {
  const { groups, resources } = state.tables;
  if (kind === "resource") {
    const resource = resources.get(state.resourceIdNamed(name) ?? name);
    return resource && lockableResource(state, resource);
  }
  const group =
    kind === "volume"
      ? sharedVolumes(state).find((volume) => foldName(volume.name) === foldName(name))?.group
      : groups.get(state.groupIdNamed(name) ?? name);
  return group && lockableRole(state, group);
}

/** Several restores may read one target, so each has its own key for it. */
export function keyOfTarget(name: string, token = ""): string {
  return `target ${foldName(name)}/${token}`;
}

export function isKeyOfTarget(key: string): boolean {
  return key.startsWith("target ");
}

export function lockableOf(state: ClusterState, subject: LockSubject, token: string): Lockable {
  const { kind, name } = subject;
  if (kind === "target") return { title: `Backup target '${name}'`, keys: [keyOfTarget(name, token)] };
  return existingLockable(state, subject) ?? { title: `The name '${name}'`, keys: [keyOfName(name)] };
}

/** The keys that one run of a procedure holds. */
export function keysHeldBy({ tables: { locks } }: ClusterState, token: string | undefined): string[] {
  return locks.keys().filter((key) => locks.get(key)!.token === token);
}

export function lockOfRole({ tables: { locks } }: ClusterState, role: GroupId): LockRecord | undefined {
  return locks.get(role);
}

/** Whether a procedure needs the role to stay where it is. Only a failure moves it then. */
export function mustStay(state: ClusterState, group: GroupRecord): boolean {
  return lockOfRole(state, roleOf(group))?.strength === "running";
}

export function describeLock(state: ClusterState, lock: LockRecord): LockView {
  const { operations } = state.tables;
  const { procedure, node, strength, sinceWallMs, token } = lock;
  const own = operations.get(operations.keys().find((key) => operations.get(key)!.procedure?.token === token) ?? "");
  const holder = own === undefined ? `'muster ${procedure}' on ${node}` : operationText(state, own);
  return { procedure, node, strength, sinceWallMs, operation: own?.id ?? null, holder };
}
