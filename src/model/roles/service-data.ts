import { invalid } from "../errors.ts";
import { same } from "../identifiers.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { LOCAL_DATA, SERVICE_DIRECTORIES, SERVICE_NAME } from "../properties/generic-service.ts";
import { DATA_DIRECTORY } from "../properties/references.ts";
import { isAtOrBelow } from "../storage/places.ts";
import { isOnVolume } from "../storage/volumes.ts";
import { agentDirectoryOf } from "./agent-data.ts";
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
 * The directories of a service or an agent's server that would stay on each node, although no administrator has chosen
 * that.
 *
 * @param mountPoints of the role's disks
 */
export function localDataOf(type: string, values: PropertyBag, mountPoints: readonly string[]): readonly string[] {
  if (values[LOCAL_DATA] === 1 || (values[DATA_DIRECTORY] ?? "") !== "") return [];
  const ofAgent = agentDirectoryOf(type, values);
  if (ofAgent !== undefined)
    return isOnVolume(ofAgent) || mountPoints.some((one) => isAtOrBelow(ofAgent, one)) ? [] : [ofAgent];
  // A disk inside the directory has the data too, as one at /var/lib/postgresql/17/main does.
  return serviceDirectoriesOf(values).filter(
    (path) => !mountPoints.some((one) => isAtOrBelow(path, one) || isAtOrBelow(one, path)),
  );
}

/** Why a service with these local directories is refused. @param remedy a sentence, without its period */
export function needsDisk(local: readonly string[], remedy: string): string {
  return (
    `the service has its data in ${local.join(", ")}, so the role needs a disk. ${remedy}. ` +
    `If they are shared in another way, or each node is to have its own, add ${LOCAL_DATA}=yes`
  );
}

export function serviceDirectoryOn(mountPoint: string): string {
  return `${mountPoint}/service`;
}

/**
 * The node whose data a new role takes. A package leaves a fresh database on every node, and one that was used may be
 * only a few bytes larger. So `favoured` decides only between equal sizes.
 *
 * @returns null = no node has data
 */
export function nodeWithData(
  sizes: readonly { readonly node: string; readonly bytes: number }[],
  favoured: readonly string[],
): string | null {
  const [largest] = sizes.toSorted((one, other) => other.bytes - one.bytes);
  if (largest === undefined || largest.bytes === 0) return null;
  const alike = sizes.filter(({ bytes }) => bytes === largest.bytes);
  return favoured.flatMap((name) => alike.filter(({ node }) => same(node, name)))[0]?.node ?? largest.node;
}

/** What a unit file declares of its data. */
export interface UnitState {
  /** StateDirectory=, below /var/lib. */
  readonly names: readonly string[];
  readonly hasDynamicUser: boolean;
}

/**
 * Gives a service with data a DataDirectory on the first disk of its new role. systemd mounts the state of a dynamic
 * user by itself, so only a disk at that very path can move it.
 */
export function withServiceDisk(part: RolePart, { disks = [] }: Pick<NewRole, "disks">, unit?: UnitState): RolePart {
  if (agentDirectoryOf(part.type, part.privateProperties) !== undefined) return part;
  const mountPoints = disks.map(({ mountPoint }) => mountPoint);
  const parent = unit?.hasDynamicUser === true ? "/var/lib/private" : "/var/lib";
  const declared = serviceDirectoriesOf(part.privateProperties).length > 0 ? [] : (unit?.names ?? []);
  const named = declared.length > 0 && { [SERVICE_DIRECTORIES]: declared.map((name) => `${parent}/${name}`) };
  const local = localDataOf(part.type, { ...named, ...part.privateProperties }, mountPoints);
  if (local.length > 0 && named && unit!.hasDynamicUser)
    throw invalid(
      "--unit",
      `the service has its data in ${local[0]}, so the role needs a disk there. Add --disk NAME:${local[0]}. ` +
        `If each node is to have its own data, add ${LOCAL_DATA}=yes`,
    );
  const onDisk = local.length > 0 && disks.length > 0 && { [DATA_DIRECTORY]: serviceDirectoryOn(mountPoints[0]!) };
  return named || onDisk ? { ...part, settings: { ...part.settings, ...named, ...onDisk } } : part;
}
