import type { ClusterDocument, UserDocument } from "../../model/cluster-document.ts";
import { invalid } from "../../model/errors.ts";
import { ADMITTING_SETTINGS } from "../../model/logins/realms.ts";
import type { RealmDocument } from "../../model/logins/realms.ts";
import { Access } from "../../model/states.ts";
import { muster, quoteWord } from "../../model/text/quote.ts";
import { foldName } from "../state/order.ts";
import { wasChangedHere } from "../state/revocations.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { shareUserNames, withoutRevokedShareUsers } from "./revoked-share-users.ts";
import type { KeptRight } from "./revoked-share-users.ts";
import { pairsOf } from "./values.ts";

/**
 * What was revoked stays revoked. A right that a cluster's own backup has, and the cluster lacks, was taken away. With
 * the backup of another cluster, that holds only for the users and realms that were changed or deleted here.
 */

interface Restoring {
  readonly present: ClusterDocument;
  /** The cluster that made the backup. */
  readonly clusterId: string | undefined;
  /** The users and realms that are restored all the same; absent = the command cannot name any. */
  readonly readmit: readonly string[] | undefined;
  /** What the backup lacks is deleted. */
  readonly deletes: boolean;
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT if the document lacks a name to readmit */
export function withoutRevokedRights(
  state: ClusterState,
  wanted: ClusterDocument,
  { present, clusterId, readmit, deletes }: Restoring,
): { readonly document: ClusterDocument; readonly warnings: readonly string[] } {
  const named = new Set(readmit?.map(foldName));
  const saved = new Set(
    [...Object.keys({ ...wanted.users, ...wanted.realms }), ...shareUserNames(wanted)].map(foldName),
  );
  const unknown = readmit?.find((name) => !saved.has(foldName(name)));
  if (unknown !== undefined)
    throw invalid("readmit", `the backup has no user or realm '${unknown}'. Write a user of shares as ROLE/USER`);
  const isOwn = clusterId === state.tables.cluster.get(ONLY)!.id;
  const isGuarded = (kind: "user" | "realm", name: string): boolean =>
    !named.has(foldName(name)) && (isOwn || wasChangedHere(state, kind, name));
  const users = new Map(Object.entries(wanted.users ?? {}));
  const realms = new Map(Object.entries(wanted.realms ?? {}));
  const secondFactors = new Map(Object.entries(wanted.secondFactors ?? {}));
  const kept: KeptRight[] = [];
  for (const { name, is, wanted: then } of pairsOf(present.users, wanted.users)) {
    if (!isGuarded("user", name) || (is !== undefined && !givesMore(is, then))) continue;
    if (is === undefined) {
      users.delete(name);
      secondFactors.delete(name);
    } else users.set(name, is);
    const what = is === undefined ? "was deleted, and stays deleted" : "has lost a right or a credential, and stays so";
    kept.push([name, `User '${name}' ${what}.`]);
  }
  // A deleted realm returns: without its groups, it admits no one.
  for (const { name, is, wanted: then } of pairsOf(present.realms, wanted.realms)) {
    if (is === undefined || !isGuarded("realm", name) || !admitsOthers(is, then)) continue;
    realms.set(name, is);
    kept.push([name, `Realm '${name}' keeps its settings, because those of the backup may admit other people.`]);
  }
  const servers = withoutRevokedShareUsers(state, wanted.roles ?? {}, { present, isOwn, deletes, named });
  kept.push(...servers.kept);
  const networks = new Map(Object.entries(wanted.networks ?? {}));
  // Also for another cluster: the network of that name may have other machines on it here.
  for (const { name, is, wanted: then } of pairsOf(present.networks, wanted.networks)) {
    const { Private, ...properties } = then.properties ?? {};
    if (Private !== 1 || is?.properties?.["Private"] === 1) continue;
    networks.set(name, { ...then, properties });
    const command = muster`network set ${name} Private=yes`;
    kept.push([null, `Network '${name}' stays encrypted. If only the nodes are on it: ${command}`]);
  }
  if (kept.length === 0) return { document: wanted, warnings: [] };
  const advice = (name: string | null): string =>
    readmit === undefined || name === null ? "" : ` To restore it, add: --readmit ${quoteWord(name)}`;
  return {
    document: {
      ...wanted,
      ...(servers.kept.length > 0 && { roles: servers.roles }),
      networks: Object.fromEntries(networks),
      users: Object.fromEntries(users),
      realms: Object.fromEntries(realms),
      secondFactors: Object.fromEntries(secondFactors),
    },
    warnings: kept.map(([name, text]) => text + advice(name)),
  };
}

function givesMore(is: UserDocument, then: UserDocument): boolean {
  const credentials = ["login", "certificate", "realm", "membersOf"] as const;
  if (credentials.some((one) => then[one] !== undefined && then[one] !== is[one])) return true;
  if (is.access !== then.access) return Access[then.access] > Access[is.access];
  const own = is.roles?.map(foldName);
  if (is.access !== "Operate" || own === undefined) return false;
  return then.roles?.some((role) => !own.includes(foldName(role))) ?? true;
}

function admitsOthers(is: RealmDocument, then: RealmDocument): boolean {
  return ADMITTING_SETTINGS.some((one) => is[one] !== then[one]);
}
