import { choosePool, describeVolumes, withDatabaseAt, withGuestAt } from "../../../core/index.ts";
import type { Destination, GuestPlace } from "../../../core/index.ts";
import type { BackupPart } from "../../../model/backups/contents.ts";
import type { RoleDocument } from "../../../model/cluster-document.ts";
import { invalid } from "../../../model/errors.ts";
import { guestVolumeOf } from "../../../model/pools/records.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { POSTGRESQL_SERVER } from "../../../model/replicas/postgresql.ts";
import { PHYSICAL_DISK } from "../../../model/storage/disks.ts";
import { normalPlace } from "../../../model/storage/places.ts";
import { checkVolumeName, VOLUME_ACCESS, volumePath } from "../../../model/storage/volumes.ts";
import { isVm, vmSpecOf } from "../../../model/vms/spec.ts";
import { checkSharedPaths } from "../vms/checks.ts";
import { poolOfPath, prepareForGuest } from "../vms/pool.ts";
import type { Work } from "../work.ts";

/** The options of a restore that choose where a new role is put. These throw MusterError. */

export const PLACE_OPTIONS = {
  pool: "--pool",
  volume: "--volume",
  directory: "--to",
  rbdPool: "--rbd",
  cephUser: "--ceph-user",
  cephConf: "--ceph-conf",
} as const;

type PlaceField = keyof typeof PLACE_OPTIONS;
export type Places = Pick<InputOf<"backup restore">, PlaceField>;

export function givenPlaces(places: Places): PlaceField[] {
  return (Object.keys(PLACE_OPTIONS) as PlaceField[]).filter((field) => places[field] !== undefined);
}

/** The checks that need no backup. */
export function checkPlaces(work: Work, { pool, volume, directory, rbdPool, cephUser, cephConf }: Places): void {
  if (pool !== undefined) choosePool(work.state, pool);
  if (volume !== undefined && directory !== undefined) throw invalid("--volume", "give either --volume or --to");
  if (volume !== undefined && !describeVolumes(work.state).some(({ name }) => name === volume))
    throw invalid("--volume", `there is no volume '${volume}'. See: muster volume list`);
  if ((cephUser ?? cephConf) !== undefined && rbdPool === undefined)
    throw invalid(cephUser === undefined ? "--ceph-conf" : "--ceph-user", "it needs --rbd");
}

function hasType({ resources = {} }: RoleDocument, type: string): boolean {
  return Object.values(resources).some((one) => one.type === type);
}

function guestOf({ resources = {} }: RoleDocument) {
  return Object.values(resources).find(isVm);
}

/**
 * Reduces the storage options of a restore to those that have an effect on this role.
 *
 * @param hasOwnVolumes its volumes are restored with it, so they are what goes into the pool
 */
export function placesFor(work: Work, role: RoleDocument, places: Places, hasOwnVolumes = false): Places {
  const { pool, volume, directory, rbdPool } = places;
  const forDisks = hasType(role, PHYSICAL_DISK) ? pool : undefined;
  if (guestOf(role) === undefined)
    return { pool: forDisks, directory: hasType(role, POSTGRESQL_SERVER) ? directory : undefined };
  const isCeph = pool !== undefined && choosePool(work.state, pool).ceph !== undefined;
  const isPlaced = rbdPool !== undefined || (!isCeph && (volume ?? directory) !== undefined);
  return { ...places, pool: isPlaced || (hasOwnVolumes && hasType(role, VOLUME_ACCESS)) ? forDisks : pool };
}

/** @param used what {@link placesFor} has returned for each role */
export function refuseUnusedPlaces(given: Places, used: readonly Places[]): void {
  const unused = givenPlaces(given).find((field) => used.every((one) => one[field] === undefined));
  if (unused !== undefined)
    throw invalid(
      PLACE_OPTIONS[unused],
      "nothing in this restore would be put there. See: muster backup restore --help",
    );
}

function guestPlaceOf(work: Work, role: RoleDocument, places: Places): GuestPlace {
  const { volume, directory, rbdPool, cephUser: user, cephConf: conf } = places;
  const parent =
    volume === undefined ? directory && normalPlace(directory) : volumePath(checkVolumeName(volume, "volume"));
  if (rbdPool !== undefined)
    return { parent, ceph: { pool: rbdPool, settings: { ...(user && { user }), ...(conf && { conf }) } } };
  if (places.pool === undefined || hasType(role, PHYSICAL_DISK)) return { parent };
  const { name, ceph } = choosePool(work.state, places.pool);
  return ceph === undefined ? { parent: volumePath(guestVolumeOf(name)) } : { parent, ceph };
}

/** @param places as {@link placesFor} has returned them */
export function placed(
  work: Work,
  role: string,
  destination: Destination,
  parts: readonly BackupPart[],
  places: Places,
) {
  if (guestOf(destination.document) === undefined)
    return places.directory
      ? withDatabaseAt(work.state, destination, role, normalPlace(places.directory))
      : destination;
  const place = guestPlaceOf(work, destination.document, places);
  if ((place.parent ?? place.ceph) === undefined) return destination;
  const moved = withGuestAt(work.state, destination, parts, { role, place });
  const [before, after] = [destination, moved].map(({ document }) => vmSpecOf(guestOf(document)!.properties!).disks);
  for (const { name, source } of before!.filter(({ kind }, at) => kind !== "empty" && after![at]!.kind === "empty"))
    work.warn(`The drive '${name}' is empty: ${source} is not in the backup.`);
  if (hasType(destination.document, PHYSICAL_DISK) && !hasType(moved.document, PHYSICAL_DISK))
    refuseUnusedPlaces({ pool: places.pool }, []);
  return moved;
}

/** Checks the directory of a guest that gets a new place, or makes space for it in its pool. */
export async function prepareGuestPlace(work: Work, role: RoleDocument, parts: readonly BackupPart[], places: Places) {
  const guest = guestOf(role);
  if (guest === undefined || givenPlaces(places).length === 0) return;
  const spec = vmSpecOf(guest.properties!);
  if (places.directory !== undefined) await checkSharedPaths(work, { ...spec, disks: [] });
  const given = hasType(role, PHYSICAL_DISK) ? undefined : places.pool;
  const pool = given === undefined ? poolOfPath(work, spec.stateDirectory) : choosePool(work.state, given);
  const sizeBytes = parts.reduce((sum, one) => sum + (one.kind === "disk" ? one.sizeBytes : 0), 0);
  const images = spec.disks.slice(0, 1).map((disk) => ({ disk, content: { kind: "empty", sizeBytes } }) as const);
  if (pool !== undefined) await prepareForGuest(work, pool, { spec, images: places.rbdPool ? [] : images });
}
