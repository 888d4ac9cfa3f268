import type { ClusterDocument, ResourceDocument } from "../../model/cluster-document.ts";
import { invalid } from "../../model/errors.ts";
import { readersOf } from "../../model/resource-readers.ts";
import { firstFree, nameAfterRename } from "../../model/roles/derived-names.ts";
import { finish, flatMapSliced } from "../../model/sliced.ts";
import type { Sliced } from "../../model/sliced.ts";
import { muster } from "../../model/text/quote.ts";
import { foldName } from "../state/order.ts";
import { placesOf } from "./additions.ts";

/**
 * Guesses at renames, for a file and where the ids of a backup are missing (present-names.ts). A role that was renamed
 * since is recognized by its resources, and not created twice.
 */

/** The properties that identify a guest or a database. Unlike a disk, no later role takes these over. */
const ROLE_MARKS = ["Uuid", "DataId"];
/** The properties that identify data. */
const DATA_MARKS = [...ROLE_MARKS, "DiskId"];
/** The properties whose values only one resource can have. */
const MARKS = [...DATA_MARKS, "Address"];
/** The properties by which a resource is recognized within its role. */
const MARKS_IN_ROLE = [...DATA_MARKS, "StateDirectory"];

function haveSameMark(
  { properties: one = {} }: ResourceDocument,
  { properties: other = {} }: ResourceDocument,
  marks = MARKS,
) {
  return marks.some((name) => Boolean(one[name]) && one[name] === other[name]);
}

/** @param wanted of the same type as `present`, and in the same role */
function isSameInRole(present: ResourceDocument, wanted: ResourceDocument): boolean {
  const own = readersOf(present.type).continuesData?.(wanted.properties ?? {}, present.properties ?? {});
  return own ?? haveSameMark(present, wanted, MARKS_IN_ROLE);
}

function areAlike(one: ResourceDocument, other: ResourceDocument): boolean {
  return haveSameMark(one, other) || JSON.stringify(one.properties) === JSON.stringify(other.properties);
}

/** The roles of a document that exist under the name `takenBy`, each with a resource that shows it. */
export function renamedRoles(is: ClusterDocument, document: ClusterDocument, isSame = areAlike) {
  return finish(renamedRolesSliced(is, document, isSame));
}

/** It compares each role of the document with each that the document lacks. */
function* renamedRolesSliced(is: ClusterDocument, document: ClusterDocument, isSame: typeof areAlike) {
  const { roles = {} } = document;
  const known = new Set(Object.keys(roles).map(foldName));
  const present = new Set(Object.keys(is.roles ?? {}).map(foldName));
  const newer = Object.entries(is.roles ?? {}).filter(([name]) => !known.has(foldName(name)));
  const byName = yield* flatMapSliced(Object.entries(roles), ([role, { resources = {} }]) =>
    newer.flatMap(([takenBy, theirs]) => {
      const alike = Object.keys(resources).flatMap((resource) => {
        const renamed = nameAfterRename(resource, role, takenBy);
        const now = renamed === resource ? undefined : theirs.resources?.[renamed];
        const then = resources[resource]!;
        const tests = present.has(foldName(role)) ? [haveSameMark, isSame] : [isSame];
        if (now?.type !== then.type || !tests.every((matches) => matches(now, then))) return [];
        return [{ role, resource, takenBy, isByData: haveSameMark(now, then, DATA_MARKS) }];
      });
      return alike.find(({ isByData }) => isByData) ?? alike[0] ?? [];
    }),
  );
  const byMark = rolesWithSameMark(is, document).filter(
    // A document can also move a resource into another role.
    ({ role, takenBy, isNameKept }) => !isNameKept || !(present.has(foldName(role)) || known.has(foldName(takenBy))),
  );
  const named = byName.filter(({ isByData }) => isByData);
  const byData = [...named, ...byMark.filter(({ role }) => !named.some((one) => one.role === role))];
  // An address may have been handed over to another role, so the data take precedence.
  const others = byName.filter(
    ({ role, takenBy }) => !byData.some((one) => one.role === role || one.takenBy === takenBy),
  );
  return [...byData, ...others];
}

/** The guests and databases of a document that are in a role of another name, whatever their own names are. */
function rolesWithSameMark(is: ClusterDocument, document: ClusterDocument) {
  const marksIn = ({ roles = {} }: ClusterDocument) =>
    Object.entries(roles).flatMap(([role, { resources = {} }]) =>
      Object.entries(resources).flatMap(([resource, { properties = {} }]) =>
        ROLE_MARKS.flatMap((name) => (properties[name] ? { role, resource, mark: `${name}=${properties[name]}` } : [])),
      ),
    );
  const holders = Map.groupBy(marksIn(is), ({ mark }) => mark);
  return marksIn(document).flatMap(({ role, resource, mark }) => {
    const all = holders.get(mark) ?? [];
    const [now] = all;
    if (now === undefined || all.some((one) => foldName(one.role) === foldName(role))) return [];
    const isNameKept = foldName(now.resource) === foldName(resource);
    return [{ role, resource, takenBy: now.role, isByData: true, isNameKept }];
  });
}

/**
 * Refuses a document that would give the data or the address of a renamed role to a second one.
 *
 * @param deletes the first would be deleted. That frees its address, but loses the record of its complete copies
 */
export function* refuseRenamedRoles(is: ClusterDocument, document: ClusterDocument, deletes: boolean): Sliced<void> {
  const marks = deletes ? DATA_MARKS : MARKS;
  const [first] = yield* renamedRolesSliced(is, document, (one, other) => haveSameMark(one, other, marks));
  if (first !== undefined) throw renamedError(is, first);
}

/** Refuses a document whose rights, rules and settings for a renamed role would go to the one that has its name now. */
export function refuseReusedNames(is: ClusterDocument, document: ClusterDocument): void {
  const first = renamedRoles(is, document, (one, other) => haveSameMark(one, other, ROLE_MARKS)).find(({ role }) =>
    hasRole(is, role),
  );
  if (first !== undefined) throw renamedError(is, first);
}

function hasRole({ roles = {} }: ClusterDocument, name: string): boolean {
  return Object.keys(roles).some((one) => foldName(one) === foldName(name));
}

/** The commands that give the role `takenBy` the name `role`. */
export function renameBack(is: ClusterDocument, role: string, takenBy: string): string {
  const rename = (from: string, to: string): string => muster`role rename ${from} ${to}`;
  const free = firstFree(role, (name) => hasRole(is, name));
  return [...(free === role ? [] : [rename(role, free)]), rename(takenBy, role)].join(" && ");
}

function renamedError(is: ClusterDocument, { role, takenBy }: { readonly role: string; readonly takenBy: string }) {
  return invalid(
    "roles",
    `'${role}' exists under the name '${takenBy}'. Export the file again, or first run: ` +
      renameBack(is, role, takenBy),
  );
}

/** The resources of a document that exist in their role under the name `now`, which the document lacks. */
export function renamedResources(is: ClusterDocument, document: ClusterDocument) {
  const present = placesOf(is);
  const known = placesOf(document);
  const newer = Object.values(is.roles ?? {})
    .flatMap(({ resources = {} }) => Object.keys(resources))
    .filter((name) => !known.has(foldName(name)));
  return Object.entries(document.roles ?? {}).flatMap(([role, { resources = {} }]) =>
    Object.entries(resources).flatMap(([resource, wanted]) => {
      if (present.has(foldName(resource))) return [];
      const now = newer.find((name) => {
        const { group, resource: one } = present.get(foldName(name))!;
        return foldName(group) === foldName(role) && one.type === wanted.type && isSameInRole(one, wanted);
      });
      return now === undefined ? [] : [{ role, resource, now }];
    }),
  );
}

/** Refuses a document that would give the data of a renamed resource to a second one, or delete the first. */
export function refuseRenamedResources(is: ClusterDocument, document: ClusterDocument): void {
  const [first] = renamedResources(is, document);
  if (first === undefined) return;
  const { resource, now } = first;
  throw invalid(
    "resources",
    `'${resource}' exists under the name '${now}'. Export the file again, or first run: ` +
      muster`resource rename ${now} ${resource}`,
  );
}
