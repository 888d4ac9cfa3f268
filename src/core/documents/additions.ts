import type { ByName, ClusterDocument, ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import { AVAILABLE_STORAGE } from "../../model/storage/disks.ts";
import { parseDependency } from "../state/dependency.ts";
import { foldName } from "../state/order.ts";
import { typeNamed } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import type { MergeOptions } from "./entries.ts";
import { mergeEntries } from "./entries.ts";

/** Protects later additions to the cluster from being undone by an older document. */

export interface WithAdditions {
  /** The document, including the additions that are kept. */
  readonly document: ClusterDocument;
  /** Entries that the document lacks, such as "share hr of 'files server'". */
  readonly others: readonly string[];
  /** Sentences about the values that are kept although the document has other ones. */
  readonly warnings: readonly string[];
}

type Places = ReadonlyMap<string, { readonly group: string; readonly resource: ResourceDocument }>;

/** Every resource with its role, by its folded name. */
export function placesOf({ roles = {} }: ClusterDocument): Places {
  return new Map(
    Object.entries(roles).flatMap(([group, { resources = {} }]) =>
      Object.entries(resources).map(([name, resource]) => [foldName(name), { group, resource }] as const),
    ),
  );
}

const isAvailableStorage = (role: string): boolean => foldName(role) === foldName(AVAILABLE_STORAGE);

function mapValues<Value>(all: ByName<Value>, change: (value: Value, name: string) => Value | null): ByName<Value> {
  const changed = Object.entries(all).map(([name, value]) => [name, change(value, name)] as const);
  return Object.fromEntries(changed.filter(([, value]) => value !== null)) as ByName<Value>;
}

/** Keeps the entries of lists, and the disks that a role has taken since. With `deletes`, neither is kept. */
export function withAdditions(
  state: ClusterState,
  is: ClusterDocument,
  given: ClusterDocument,
  options: MergeOptions,
): WithAdditions {
  const places = placesOf(is);
  const others = [] as string[];
  const warnings = [] as string[];
  const merge = (wanted: ResourceDocument, name: string, role: string): ResourceDocument | null => {
    const now = places.get(foldName(name));
    if (now === undefined || foldName(now.resource.type) !== foldName(wanted.type)) return wanted;
    if (!options.deletes && isAvailableStorage(role) && !isAvailableStorage(now.group)) return null;
    // A disk that goes to another role is mounted where that role had it.
    const isBackup = options.isBackup && foldName(role) === foldName(now.group);
    const table = typeNamed(state, now.resource.type)?.privateProperties ?? [];
    const merged = mergeEntries(table, now.resource.properties ?? {}, wanted.properties ?? {}, {
      ...options,
      isBackup,
    });
    others.push(...merged.others.map((entry) => `${entry} of '${name}'`));
    warnings.push(...merged.kept.map((clause) => `In '${name}', ${clause}.`));
    return { ...wanted, properties: merged.properties };
  };
  const ofRole = (wanted: RoleDocument, role: string): RoleDocument => ({
    ...wanted,
    resources: mapValues(wanted.resources ?? {}, (resource, name) => merge(resource, name, role)),
  });
  return { document: { ...given, ...(given.roles && { roles: mapValues(given.roles, ofRole) }) }, others, warnings };
}

/** A role of a backup whose resource is now in a role that the backup does not have. */
export interface TakenResource {
  readonly role: string;
  readonly resource: string;
  readonly takenBy: string;
}

/** Restoring such a role would stop the newer one. */
export function takenResources(is: ClusterDocument, { roles = {} }: ClusterDocument): TakenResource[] {
  const places = placesOf(is);
  const known = new Set(Object.keys(roles).map(foldName));
  return Object.entries(roles).flatMap(([role, { resources = {} }]) =>
    Object.keys(isAvailableStorage(role) ? {} : resources).flatMap((resource) => {
      const takenBy = places.get(foldName(resource))?.group;
      const isFree = takenBy === undefined || isAvailableStorage(takenBy) || known.has(foldName(takenBy));
      return isFree ? [] : [{ role, resource, takenBy }];
    }),
  );
}

/** A backup with the dependencies, rules and start orders that tie newer objects to its own. */
export function withNewerTies(is: ClusterDocument, backup: ClusterDocument): ClusterDocument {
  const known = new Set([...Object.keys(backup.roles ?? {}), ...Object.keys(backup.orders ?? {})].map(foldName));
  const places = placesOf(is);
  const former = placesOf(backup);
  const joined = (then: readonly string[] = [], now: readonly string[] = []): string[] => [
    ...then,
    ...now.filter((name) => !known.has(foldName(name))),
  ];
  const isNewer = (name: string): boolean => isAvailableStorage(former.get(foldName(name))?.group ?? AVAILABLE_STORAGE);
  const ofResource = (resource: ResourceDocument, name: string): ResourceDocument => {
    const now = places.get(foldName(name))?.resource.needs;
    const clauses = (now === undefined ? [] : parseDependency(now)).filter((clause) => clause.every(isNewer));
    const all = [...(resource.needs === undefined ? [] : parseDependency(resource.needs)), ...clauses];
    const needs = all.map((clause) => `(${clause.map((one) => `[${one}]`).join(" or ")})`).join(" and ");
    return clauses.length === 0 ? resource : { ...resource, needs };
  };
  return {
    ...backup,
    roles: mapValues(backup.roles ?? {}, (role, name) => ({
      ...role,
      startsAfter: joined(role.startsAfter, is.roles?.[name]?.startsAfter),
      resources: mapValues(role.resources ?? {}, ofResource),
    })),
    orders: mapValues(backup.orders ?? {}, (order, name) => ({
      ...order,
      roles: joined(order.roles, is.orders?.[name]?.roles),
      startsAfter: joined(order.startsAfter, is.orders?.[name]?.startsAfter),
    })),
    rules: mapValues(backup.rules ?? {}, (rule, name) => ({
      ...rule,
      roles: joined(rule.roles, is.rules?.[name]?.roles),
    })),
  };
}

/** The present roles, with one of them as a backup has it. Nothing else differs from the cluster. */
export function withOneRole(is: ClusterDocument, name: string, role: RoleDocument): ClusterDocument {
  const own = new Set(Object.keys(role.resources ?? {}).map(foldName));
  const others = mapValues(is.roles ?? {}, (other, otherName) =>
    foldName(otherName) === foldName(name)
      ? null
      : { ...other, resources: mapValues(other.resources ?? {}, (one, key) => (own.has(foldName(key)) ? null : one)) },
  );
  return { ...is, roles: { ...others, [name]: role } };
}
