import type { ByName, ClusterDocument, ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import { readShareConfiguration, writeShareConfiguration } from "../../model/file-servers/settings.ts";
import type { Share, ShareUser } from "../../model/file-servers/settings.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { traitsOf } from "../../model/resource-types.ts";
import { foldName } from "../state/order.ts";
import { passwordKeyOf, shareUserKeyOf, wasChangedHere } from "../state/revocations.ts";
import type { ClusterState } from "../state/state.ts";
import { placesOf } from "./additions.ts";

/** The part of revoked-rights.ts for the users of file servers. entries.ts keeps their newer passwords. */

/** @param name as `--readmit` takes it; null = the text is about no user */
export type KeptRight = readonly [name: string | null, text: string];

interface Restoring {
  readonly present: ClusterDocument;
  /** This cluster has made the backup. */
  readonly isOwn: boolean;
  readonly deletes: boolean;
  /** The folded names that are restored all the same. */
  readonly named: ReadonlySet<string>;
}

/** With its role, so that readmitting it gives nothing to a user of the cluster or of another server. */
const nameOf = (role: string, { name }: ShareUser): string => `${role}/${name}`;

export function shareUserNames({ roles = {} }: ClusterDocument): string[] {
  return Object.entries(roles).flatMap(([role, { resources = {} }]) =>
    Object.values(resources).flatMap(({ type, properties = {} }) =>
      traitsOf(type).hasShareUsers ? readShareConfiguration(properties).users.map((user) => nameOf(role, user)) : [],
    ),
  );
}

export function withoutRevokedShareUsers(
  state: ClusterState,
  wanted: ByName<RoleDocument>,
  restoring: Restoring,
): { readonly roles: ByName<RoleDocument>; readonly kept: readonly KeptRight[] } {
  const places = placesOf(restoring.present);
  const kept: KeptRight[] = [];
  const ofResource = (role: string, name: string, resource: ResourceDocument): ResourceDocument => {
    if (!traitsOf(resource.type).hasShareUsers) return resource;
    const found = places.get(foldName(name))?.resource;
    const is = (found?.type === resource.type && found.properties) || {};
    const server = ofServer(state, role, is, resource.properties ?? {}, restoring);
    kept.push(...server.kept);
    return server.kept.length === 0 ? resource : { ...resource, properties: server.properties };
  };
  const roles = Object.entries(wanted).map(([role, one]) => {
    const resources = Object.entries(one.resources ?? {}).map(([name, each]) => [name, ofResource(role, name, each)]);
    return [role, { ...one, resources: Object.fromEntries(resources) }];
  });
  return { roles: Object.fromEntries(roles), kept };
}

/** @param is empty = the server does not exist now */
function ofServer(state: ClusterState, role: string, is: PropertyBag, then: PropertyBag, restoring: Restoring) {
  const { isOwn, deletes, named } = restoring;
  const saved = readShareConfiguration(then);
  const present = readShareConfiguration(is).users;
  const kept: KeptRight[] = [];
  const gone: string[] = [];
  const replaced: string[] = [];
  const users = saved.users.flatMap((user): ShareUser[] => {
    const name = nameOf(role, user);
    if (named.has(foldName(name))) return [user];
    const now = present.find((one) => one.name === user.name);
    const keep = (what: string) => kept.push([name, `Share user '${name}' ${what}.`]);
    // A server that was created again and has not reached this number never had the user.
    const wasHere = isOwn && user.id <= Number(is["LastId"] ?? 0);
    const groups = user.groups.filter((group) => now?.groups.includes(group));
    if (now?.id === user.id) {
      const isGuarded = isOwn || wasChangedHere(state, "share user", shareUserKeyOf(is, user));
      if (!isGuarded || groups.length === user.groups.length) return [user];
      keep("has left a group, and stays out of it");
      return [{ ...user, groups }];
    }
    if (!wasHere && !wasChangedHere(state, "share password", passwordKeyOf(then, user))) return [user];
    if (now === undefined) {
      keep("was deleted or lost the password of the backup, and is not restored");
      gone.push(user.name);
      return [];
    }
    // Without deletions, a newer entry of the same name stays in any case.
    if (!deletes) return [user];
    keep("was deleted and added again, and keeps the new account");
    replaced.push(user.name);
    return [{ ...now, groups }];
  });
  const others = (list: readonly string[]): string[] => list.filter((one) => !gone.includes(one));
  const shares = saved.shares.flatMap((share): Share[] => {
    const write = others(share.write);
    const read = others(share.read);
    if (share.protocol === "nfs") return [share];
    if (write.length + read.length > 0) return [{ ...share, write, read }];
    kept.push([null, `Share '${share.name}' of '${role}' is not restored, because none of its users is.`]);
    return [];
  });
  const passwordsOf = ({ Passwords = [] }: PropertyBag) => Passwords as readonly string[];
  const isOf = (names: readonly string[], pair: string): boolean => names.some((one) => pair.startsWith(`${one}=`));
  const Passwords = [
    ...passwordsOf(then).filter((pair) => !isOf([...gone, ...replaced], pair)),
    ...passwordsOf(is).filter((pair) => isOf(replaced, pair)),
  ];
  return { properties: { ...then, ...writeShareConfiguration({ ...saved, users, shares }), Passwords }, kept };
}
