import { commands } from "../../model/commands/index.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import type { Command } from "../../model/inputs.ts";
import { excludes, LOCK_STRENGTHS, SUBJECT_KINDS } from "../../model/locks.ts";
import type { LockNeed, LockSubject } from "../../model/locks.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { OPERATIONS_RUNNING_MAX } from "../../model/operations.ts";
import { AVAILABLE_STORAGE } from "../../model/storage/disks.ts";
import { muster } from "../../model/text/quote.ts";
import { continueDrains } from "../nodes/drain.ts";
import { followersOf } from "../placement/following.ts";
import { unitOf } from "../placement/units.ts";
import { failBackWhenOnline } from "../roles/failback.ts";
import { incarnationOf } from "../state/incarnations.ts";
import { describeLock, existingLockable, isKeyOfTarget, keyOfTarget, keysHeldBy } from "../state/locks.ts";
import { lockableOf, lockableResource, lockableRole } from "../state/locks.ts";
import type { Lockable } from "../state/locks.ts";
import { requireText } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { NO_REACTION } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";

/** One changer for each role. Only the commands of users are held back, so failovers continue under every lock. */

export const locksHandlers = {
  "lock.take": takeLocks,
  "lock.release": ({ state }, { token }) => releaseLocks(state, requireText(token, "token")),
} satisfies Partial<Handlers>;

/** A restore of a volume locks every role on it. */
const LOCKS_MAX = 16 * OPERATIONS_RUNNING_MAX;

/** The fields in which commands name a role, or a part of one. */
const NAMING_FIELDS: Readonly<Record<string, LockSubject["kind"]>> = {
  group: "role",
  role: "role",
  resource: "resource",
  dependency: "resource",
  volume: "volume",
};

/** These take nothing away from the roles that need the one that they name. */
const STARTS: ReadonlySet<Command["verb"]> = new Set(["group.online", "resource.online"]);

/** All or nothing. The strength applies to all that the procedure holds. */
function takeLocks({ state, stamp }: Configuring, command: CommandOf<"lock.take">): Reaction {
  const { locks } = state.tables;
  const { subjects, strength, incarnation } = command;
  const token = requireText(command.token, "token");
  if (!LOCK_STRENGTHS.includes(strength)) throw invalid("strength", `one of ${LOCK_STRENGTHS.join(", ")} is required`);
  if (!Number.isSafeInteger(incarnation)) throw invalid("incarnation", "a whole number is required");
  if (!Array.isArray(subjects) || !subjects.every(isSubject))
    throw invalid("subjects", "a list of kinds and names is required");
  if (locks.size + subjects.length > LOCKS_MAX)
    throw new MusterError("MUSTER_LIMIT", { what: "The number of locks", limit: LOCKS_MAX });
  const wanted = subjects.map((subject) => lockableOf(state, subject, token));
  refuseHeld(state, wanted, "configuration", token);
  const held = keysHeldBy(state, token);
  const sinceWallMs = locks.get(held[0] ?? "")?.sinceWallMs ?? stamp.wallTimeMs;
  const procedure = requireText(command.procedure, "procedure");
  const node = requireText(command.node, "node");
  const wasStrong = held.filter((key) => locks.get(key)!.strength === "running");
  for (const key of [...held, ...wanted.map(({ keys }) => keys[0]!)])
    locks.put(key, { token, procedure, node, incarnation, strength, sinceWallMs });
  return strength === "running" ? NO_REACTION : lettingMove(state, wasStrong);
}

function isSubject(value: Partial<LockSubject> | null): boolean {
  return typeof value?.name === "string" && SUBJECT_KINDS.includes(value.kind!);
}

export function releaseLocks(state: ClusterState, token: string): Reaction {
  const { locks } = state.tables;
  const held = keysHeldBy(state, token);
  const wasStrong = held.filter((key) => locks.get(key)!.strength === "running");
  for (const key of held) locks.remove(key);
  return lettingMove(state, wasStrong);
}

/** Continues the drains, queued moves, returns and preemptions that have waited for these locks. */
function lettingMove(state: ClusterState, keys: readonly string[]): Reaction {
  const roles = keys.filter((key) => state.tables.groups.has(key));
  if (roles.length === 0) return NO_REACTION;
  return (context) => {
    continueDrains(context, roles);
    for (const one of roles.flatMap((role) => unitOf(context, state.tables.groups.get(role)!))) {
      if (context.group(one.id).queuedMove !== null) context.touched.add(one.id);
      if (state.tables.failbacks.get(one.id)?.isAfterDrain === true) failBackWhenOnline(context, one);
    }
    if (roles.some((role) => context.group(role).owner !== null)) context.touchWaiting();
    return null;
  };
}

/** The commands that the orderer must send for the locks of nodes that have left. */
export function lockDuties(state: ClusterState): Command[] {
  const { locks } = state.tables;
  const all = locks.keys().map((key) => locks.get(key)!);
  const lost = all.filter(({ node, incarnation }) => incarnationOf(state, node) !== incarnation);
  return [...new Set(lost.map(({ token }) => token))].map((token) => ({ verb: "lock.release", token }));
}

/**
 * Configures the command of a user, unless another run of a procedure holds a role that it names or writes. The
 * command of a procedure that holds a lock extends it to those roles.
 *
 * @param token of the procedure that sends it
 * @throws MusterError MUSTER_ROLE_BUSY
 */
export function underLocks(
  state: ClusterState,
  command: Command,
  token: string | undefined,
  configure: () => Reaction,
) {
  const need = needOf(state, command);
  if (need === "none") return configure();
  const named = refuseLocked(state, command, token);
  const reaction = configure();
  const written = writtenBy(state);
  refuseHeld(state, written, need, token);
  const { locks } = state.tables;
  // The restore of a cluster holds only its target, and leaves each role to a run of its own.
  const own = locks.get(keysHeldBy(state, token).find((key) => !isKeyOfTarget(key)) ?? "");
  if (own === undefined) return reaction;
  for (const { keys } of [...named, ...written]) if (!locks.has(keys[0]!)) locks.put(keys[0]!, own);
  return reaction;
}

/**
 * The part of the check that needs only the command's fields. A node makes it first, so that a request waits before
 * it is judged by a state that is half changed.
 *
 * @returns the objects that the command names @throws MusterError MUSTER_ROLE_BUSY
 */
export function refuseLocked(state: ClusterState, command: Command, token?: string): Lockable[] {
  const need = needOf(state, command);
  if (need === "none") return [];
  const named = namedBy(state, command);
  refuseHeld(state, named, need, token);
  return named;
}

function needOf(state: ClusterState, { verb }: Command): LockNeed {
  // An entry of the log can hold a verb that this release does not have.
  return state.tables.locks.size === 0 || !Object.hasOwn(commands, verb) ? "none" : commands[verb].lock;
}

function namedBy(state: ClusterState, command: Command): Lockable[] {
  const { locks, groups } = state.tables;
  if (command.verb === "backuptarget.delete") {
    const keys = locks.keys().filter((key) => key.startsWith(keyOfTarget(String(command.target))));
    return keys.map((key) => ({ title: `Backup target '${command.target}'`, keys: [key] }));
  }
  const rolesOf = (ids: readonly string[]): Lockable[] =>
    ids.flatMap((id) => groups.get(id) ?? []).map((group) => lockableRole(state, group));
  if (command.verb === "cluster.stop") return rolesOf(locks.keys());
  const named = Object.entries(command).flatMap(([field, name]) => {
    const kind = Object.hasOwn(NAMING_FIELDS, field) ? NAMING_FIELDS[field] : undefined;
    return (kind !== undefined && typeof name === "string" && existingLockable(state, { kind, name })) || [];
  });
  const isMove = command.verb === "group.move" && named.length > 0;
  const own = isMove ? rolesOf(withPartners(state, named[0]!.keys[0]!)) : named;
  if (commands[command.verb].lock !== "running" || STARTS.has(command.verb)) return own;
  const roles = own.flatMap(({ keys }) => groups.get(keys[0]!) ?? []);
  return [...own, ...roles.flatMap((role) => withFollowers(state, role)).map((role) => lockableRole(state, role))];
}

/** A role stops or moves when the instance that it needs does. */
function withFollowers(state: ClusterState, role: GroupRecord): GroupRecord[] {
  const found = new Set([role]);
  for (const one of found) for (const next of followersOf(state, one)) found.add(next);
  return [...found];
}

/** A move takes along the roles that rules of affinity tie to it. */
function withPartners({ tables: { affinityRules } }: ClusterState, role: string): string[] {
  const rules = affinityRules.keys().map((key) => affinityRules.get(key)!);
  const found = new Set([role]);
  for (const id of found)
    for (const { groups, enabled, type } of rules)
      if (enabled && type.startsWith("Same") && groups.includes(id)) for (const other of groups) found.add(other);
  return [...found];
}

/** The roles whose records this step has written, as they were and as they are. */
function writtenBy(state: ClusterState): Lockable[] {
  const { groups, resources } = state.tables;
  const roles = [...groups.former].flatMap(([id, before]) => [before ?? [], groups.get(id) ?? []].flat());
  const parts = [...resources.former].flatMap(([id, before]) => [before ?? [], resources.get(id) ?? []].flat());
  return [
    ...roles.filter(({ name }) => name !== AVAILABLE_STORAGE).map((role) => lockableRole(state, role)),
    ...parts.map((resource) => lockableResource(state, resource)),
  ];
}

function refuseHeld(
  state: ClusterState,
  objects: readonly Lockable[],
  need: LockNeed,
  token: string | undefined,
): void {
  for (const { title, keys } of objects)
    for (const key of keys) {
      const lock = state.tables.locks.get(key);
      if (lock === undefined || lock.token === token || !excludes(lock.strength, need)) continue;
      const { holder, operation } = describeLock(state, lock);
      const next = operation === null ? undefined : `Wait for it: ${muster`operation wait ${operation}`}`;
      const held = { key, token: lock.token, strength: lock.strength };
      throw new MusterError("MUSTER_ROLE_BUSY", { what: title, holder, ...held, ...(next && { next }) });
    }
}
