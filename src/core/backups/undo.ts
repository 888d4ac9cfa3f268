import { savedDisksOf } from "../../model/backups/contents.ts";
import { placeOf } from "../../model/backups/former-data.ts";
import type { Exchange, FormerData } from "../../model/backups/former-data.ts";
import type { Measure, Replacement } from "../../model/backups/replacements.ts";
import { invalid } from "../../model/errors.ts";
import { traitsOf } from "../../model/resource-types.ts";
import { vmSpecOf } from "../../model/vms/spec.ts";
import { locateFormerData } from "../state/former-data.ts";
import type { ClusterState } from "../state/state.ts";
import { whyFormerInUse } from "./former-data.ts";
import { hardwareChangeOf } from "./guest-hardware.ts";
import { databaseOf, databaseServerOf, filesOfRole, resourcesOf } from "./sources.ts";

/** Plans the return of a role's former data. The functions throw MusterError if the role has changed too much. */

function cannot(why: string): Error {
  return invalid("role", `its former data cannot return, because ${why}. For their paths: muster backup status`);
}

/** The replacements of an earlier exchange, for the role as it is now. */
export function replacementsNow(state: ClusterState, former: FormerData): Replacement[] {
  const use = whyFormerInUse(state, former);
  if (use !== null) throw cannot(use);
  const databases = resourcesOf(state, former.role).flatMap((one) => (databaseServerOf(one) ? databaseOf(one) : []));
  return locateFormerData(state, former).map(({ replacement: one, disk }) => {
    if (disk !== null && disk?.group !== former.role) throw cannot(`it no longer has the disk of ${placeOf(one)}`);
    if (one.kind === "database") {
      const now = databases.find(({ directory }) => directory === one.directory);
      if (now === undefined) throw cannot(`its database is no longer in ${one.directory}`);
      // After a major upgrade, its server could not read them.
      if (one.server === "postgresql" && now.programs !== one.programs)
        throw cannot(`they need the programs in ${one.programs}, and it now has those in ${now.programs}`);
    }
    if (one.kind !== "files") return one;
    const files = filesOfRole(state, former.role).find(({ directory }) => directory === one.directory);
    if (files === undefined) throw cannot(`it no longer has ${one.directory}`);
    return { ...one, kept: [...new Set([...one.kept, ...files.excluded])] };
  });
}

/**
 * A guest gets its former hardware. A disk that was moved since returns where it was, and its present file is set
 * aside like any other.
 *
 * @param measures of the former data
 */
export function exchangeOfUndo(
  state: ClusterState,
  former: FormerData,
  measures: readonly (Measure | null)[],
): Exchange {
  // A restore that has created its role has changed no hardware.
  const unchanged = resourcesOf(state, former.role).filter(
    (one) => traitsOf(one.type).hasImages && former.hardware.length === 0,
  );
  const changes = [...former.hardware, ...unchanged.map((one) => hardwareChangeOf(one, one.privateProperties))];
  const hardware = changes.map(({ resource, before }) => {
    const guest = state.tables.resources.get(resource);
    if (guest?.group !== former.role) throw cannot("it no longer has that virtual machine");
    return hardwareChangeOf(guest, before);
  });
  const attached = hardware.flatMap(({ before }) => savedDisksOf(vmSpecOf(before)));
  const earlier = replacementsNow(state, former);
  const replacements = earlier.flatMap((one, at): Replacement[] => {
    if (one.kind === "files") return [one];
    const part = measures[at] === null ? null : 0;
    // A disk that the restore had added is not the role's once it is detached.
    const isGone = one.kind === "disk" && part === null && !attached.some(({ source }) => source === one.disk.source);
    return isGone ? [] : [{ ...one, part }];
  });
  const wanted = hardware.flatMap(({ after }) => vmSpecOf(after).disks.map(({ source }) => source));
  const isStray = (one: Replacement): boolean =>
    one.kind === "disk" && one.part !== null && !wanted.includes(placeOf(one));
  const stray = unchanged.length > 0 ? replacements.find(isStray) : undefined;
  if (stray !== undefined) throw cannot(`${placeOf(stray)} is no longer one of its disks`);
  // A disk that was lost before the restore has nothing to return to, and the guest needs it.
  const isNeeded = (one: Replacement): boolean => one.part === null && wanted.includes(placeOf(one));
  const exchanged = replacements.filter((one) => !isNeeded(one));
  const isChanged = hardware.some(({ before, after }) => String(before["Disks"]) !== String(after["Disks"]));
  if (!isChanged && exchanged.every(({ part }) => part === null)) throw cannot("it had none before the restore");
  const moved = attached.filter(
    ({ name, source }) =>
      !earlier.some((one) => placeOf(one) === source) &&
      !wanted.includes(source) &&
      earlier.some((one) => one.kind === "disk" && one.disk.name === name),
  );
  const setAside = moved.map((disk) => ({ kind: "disk", part: null, disk }) as const);
  return { replacements: [...exchanged, ...setAside], hardware, undoes: former.id };
}
