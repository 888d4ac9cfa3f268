import type { PropertyBag } from "../properties/definition.ts";
import { LOCAL_DATA, SERVICE_DIRECTORIES, SERVICE_NAME } from "../properties/generic-service.ts";
import { DATA_DIRECTORY } from "../properties/references.ts";
import { isAtOrBelow } from "../storage/places.ts";
import type { NewRole, RolePart } from "./new-role.ts";

/** Where a systemd service keeps its data, and whether those follow its role. */

/** By the unit, as Debian and other distributions name it. An instance has the directories of its template. */
const DIRECTORIES: readonly (readonly [unit: RegExp, directories: readonly string[]])[] = [
  [/^redis(-server)?$/, ["/var/lib/redis"]],
  [/^valkey(-server)?$/, ["/var/lib/valkey"]],
  // CUPS stores its queues with its settings, so /etc/cups is data too.
  [/^cups$/, ["/etc/cups", "/var/spool/cups", "/var/cache/cups"]],
  [/^kea-dhcp[46](-server)?$/, ["/var/lib/kea"]],
  [/^postgresql$/, ["/var/lib/postgresql"]],
  [/^(mariadb|mysqld?)$/, ["/var/lib/mysql"]],
];

/** @param values of a Generic Service @returns none = Muster knows of no data */
export function serviceDirectoriesOf(
  values: PropertyBag,
  unit = String(values[SERVICE_NAME] ?? ""),
): readonly string[] {
  const named = (values[SERVICE_DIRECTORIES] ?? []) as readonly string[];
  const name = unit.replace(/(@.*)?(\.service)?$/, "");
  return named.length > 0 ? named : (DIRECTORIES.find(([pattern]) => pattern.test(name))?.[1] ?? []);
}

/**
 * The directories of a service that would stay on each node, although no administrator has chosen that.
 *
 * @param mountPoints of the role's disks
 */
export function localDataOf(values: PropertyBag, mountPoints: readonly string[]): readonly string[] {
  if (values[LOCAL_DATA] === 1 || (values[DATA_DIRECTORY] ?? "") !== "") return [];
  // A disk inside the directory has the data too, as one at /var/lib/postgresql/17/main does.
  return serviceDirectoriesOf(values).filter(
    (path) => !mountPoints.some((one) => isAtOrBelow(path, one) || isAtOrBelow(one, path)),
  );
}

export function serviceDirectoryOn(mountPoint: string): string {
  return `${mountPoint}/service`;
}

/** Gives a service with data a DataDirectory on the first disk of its new role. */
export function withServiceDisk(part: RolePart, { disks = [] }: Pick<NewRole, "disks">): RolePart {
  const mountPoints = disks.map(({ mountPoint }) => mountPoint);
  if (disks.length === 0 || localDataOf(part.privateProperties, mountPoints).length === 0) return part;
  return { ...part, settings: { ...part.settings, [DATA_DIRECTORY]: serviceDirectoryOn(mountPoints[0]!) } };
}
