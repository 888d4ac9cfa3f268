import { MusterError } from "../../model/errors.ts";
import type { UserView } from "../../model/logins/users.ts";
import type { GroupRecord, UserRecord } from "../../model/objects.ts";
import { Access } from "../../model/states.ts";
import { muster } from "../../model/text/quote.ts";
import { roleOf } from "../state/instances.ts";
import { compareText, foldName } from "../state/order.ts";
import { findGroup, findResource } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { findUser } from "../state/users.ts";
import { volumeNamed } from "../state/volumes.ts";

/** Access control. Every interface checks permissions here. */

/** The credentials that a client presents. */
export interface Credentials {
  /** SHA-256 of a token. */
  readonly tokenHash?: string;
  /** SHA-256 of a certificate whose key the client has. */
  readonly certificate?: string;
  /** The login name with which a program of a node runs. */
  readonly login?: string;
}

/** The action that a client requests. */
export interface AccessRequest {
  readonly needs: Access;
  /** Names or ids of the objects that it affects. */
  readonly group?: string;
  readonly resource?: string;
  readonly volume?: string;
}

/** The user with these credentials; null = none. Explicit credentials take precedence over the login name. */
export function userWith(
  state: ClusterState,
  { tokenHash, certificate, login }: Credentials,
  nowWallMs: number,
): UserRecord | null {
  const users = state.tables.users.keys().map((id) => state.tables.users.get(id) as UserRecord);
  const hasToken = ({ token }: UserRecord): boolean =>
    token?.hash === tokenHash && nowWallMs < (token?.untilWallMs ?? 0);
  return (
    (tokenHash === undefined ? undefined : users.find(hasToken)) ??
    (certificate === undefined ? undefined : users.find((user) => user.certificate === certificate)) ??
    (login === undefined ? undefined : users.find((user) => user.login === login)) ??
    null
  );
}

/**
 * @param who the name of the caller, if the record is that of a group
 * @throws MusterError MUSTER_FORBIDDEN with what the user may do, and who can change that
 */
export function checkAccess(state: ClusterState, user: UserRecord, request: AccessRequest, who = user.name): void {
  const role = Access[request.needs] === Access.Operate ? roleMeant(state, request) : null;
  const isEnough = Access[user.access] >= Access[request.needs];
  const isOwn = user.access === "Full" || role === null || user.roles === null || user.roles.includes(roleOf(role));
  if (isEnough && isOwn) return;
  const may = { Read: "has read-only access", Operate: "may only start, stop and move roles", Full: "" }[user.access];
  // For a member of several realm groups, `user` has the roles of all of them. The suggested command changes one stored
  // record, so it must list only the roles of that record.
  const stored = namesOfRoles(state, findUser(state, user.id)) ?? [];
  throw new MusterError("MUSTER_FORBIDDEN", {
    user: who,
    problem: isEnough ? `may not operate role '${role!.name}'` : may,
    change: isEnough
      ? muster`user set ${user.name} --roles ${[...stored, role!.name].join(",")}`
      : role === null
        ? muster`user set ${user.name} --access ${request.needs.toLowerCase()}`
        : muster`user set ${user.name} --access operate --roles ${role.name}`,
  });
}

function roleMeant(state: ClusterState, { group, resource, volume }: AccessRequest): GroupRecord | null {
  if (volume !== undefined) return volumeNamed(state, volume)?.group ?? null;
  if (group !== undefined) return findGroup(state, group);
  return resource === undefined ? null : findGroup(state, findResource(state, resource).group);
}

function namesOfRoles(state: ClusterState, { roles }: UserRecord): string[] | null {
  return roles?.map((id) => state.tables.groups.get(id)?.name ?? id) ?? null;
}

export function describeUsers(state: ClusterState): UserView[] {
  return state.tables.users
    .keys()
    .map((id) => viewOfUser(state, state.tables.users.get(id) as UserRecord))
    .sort((left, right) => compareText(foldName(left.name), foldName(right.name)));
}

/** @throws MusterError MUSTER_USER_NOT_FOUND */
export function describeUser(state: ClusterState, name: string): UserView {
  return viewOfUser(state, findUser(state, name));
}

export function viewOfUser(state: ClusterState, user: UserRecord): UserView {
  const { id, name, access, token, certificate = null, login = null, realm = null, membersOf = null } = user;
  return {
    id,
    name,
    access,
    roles: access === "Operate" ? namesOfRoles(state, user) : null,
    tokenUntilMs: token?.untilWallMs ?? null,
    certificate,
    login,
    hasPassword: user.password !== undefined,
    realm,
    membersOf,
  };
}
