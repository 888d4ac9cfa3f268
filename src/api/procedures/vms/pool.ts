import { settle } from "../../../client/settle.ts";
import { allPools, choosePool, describeVms, describeVolumes } from "../../../core/index.ts";
import { invalid } from "../../../model/errors.ts";
import { guestVolumeOf } from "../../../model/pools/records.ts";
import type { PoolRecord } from "../../../model/pools/records.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import type { VmPlan } from "../../../model/roles/vm-plans.ts";
import { volumePath } from "../../../model/storage/volumes.ts";
import type { NewImage } from "../../../model/vms/requests.ts";
import type { VmSpec } from "../../../model/vms/spec.ts";
import { listImages } from "../../image-list.ts";
import { findPooled, growPooled, planDisk, requireSpaceInCeph } from "../pools/disks.ts";
import { startOfVolume } from "../volumes.ts";
import type { Work } from "../work.ts";
import { orderOn } from "./nodes.ts";

/** Guests in a pool. They share one volume, which is always large enough for their full disks, memory and images. */

const MIB = 1024 ** 2;
/** The fraction of its disk that a file system can fill before it grows automatically. */
const USABLE_SHARE = 0.8;
const VOLUME_BYTES_MIN = 512 * MIB;

/** The input with its place filled in. `pool` is null unless the guest goes into one. */
export function withPool(
  work: Work,
  input: InputOf<"vm create">,
): { input: InputOf<"vm create">; pool: PoolRecord | null } {
  const { volume, clusterDisk, path, rbdPool, sizeBytes, image } = input;
  const isPlaced = (volume ?? clusterDisk ?? path ?? rbdPool) !== undefined;
  const needsDisk = (sizeBytes ?? image) !== undefined;
  if (input.pool === undefined && (isPlaced || !needsDisk || allPools(work.state).length === 0))
    return { input, pool: null };
  const pool = choosePool(work.state, input.pool);
  if (pool.ceph === undefined ? isPlaced : rbdPool !== undefined)
    throw invalid("--pool", "it cannot be combined with another place for the disks");
  if (pool.ceph === undefined) return { input: { ...input, volume: guestVolumeOf(pool.name) }, pool };
  const { user: cephUser, conf: cephConf } = pool.ceph.settings;
  return { input: { cephUser, cephConf, ...input, rbdPool: pool.ceph.pool }, pool };
}

/** The pool whose volume of guests has this path; undefined = it is elsewhere. */
export function poolOfPath(work: Work, path: string | null): PoolRecord | undefined {
  return allPools(work.state).find(
    ({ name, ceph }) => ceph === undefined && path?.startsWith(`${volumePath(guestVolumeOf(name))}/`),
  );
}

async function bytesOfImages(work: Work, images: readonly NewImage[]): Promise<number> {
  const own = images.flatMap(({ content }) => (content.kind === "seed" ? [] : [content]));
  const sizes = await Promise.all(
    own.map(
      (one) =>
        one.sizeBytes ?? orderOn(work, work.here, "vm.sizes", { disks: [], image: (one as { path: string }).path }),
    ),
  );
  return sizes.reduce((sum, one) => sum + one, 0);
}

/**
 * Makes space for a new guest, and creates the volume for the first one.
 *
 * @returns false = this is a dry run, and the volume does not exist yet
 */
export async function prepareForGuest(work: Work, pool: PoolRecord, { spec, images }: VmPlan): Promise<boolean> {
  const imageBytes = await bytesOfImages(work, images);
  if (pool.ceph !== undefined) return requireSpaceInCeph(work, pool, () => imageBytes).then(() => true);
  const name = guestVolumeOf(pool.name);
  work.warn(
    `The guests of pool '${pool.name}' share the volume '${name}'. ` +
      `If its coordinator is lost, all of them pause until another node has taken it over.`,
  );
  return prepareVolume(work, pool, imageBytes + spec.memoryMib * MIB);
}

/** Creates or grows the volume of a pool's guests. @returns as {@link prepareForGuest} */
export async function prepareVolume(work: Work, pool: PoolRecord, extraBytes: number): Promise<boolean> {
  const name = guestVolumeOf(pool.name);
  const spec = { stateDirectory: `${volumePath(name)}/` };
  if (describeVolumes(work.state).some((one) => one.name === name))
    return reserveForGuests(work, spec, extraBytes).then(() => true);
  const sizeBytes = Math.max(VOLUME_BYTES_MIN, Math.ceil(extraBytes / USABLE_SHARE));
  // An interrupted attempt may have left the disk.
  const disk = findPooled(work, name) === null ? await planDisk(work, { name, sizeBytes, pool: pool.name }) : null;
  const add = { verb: "volume.add", disk: name, name } as const;
  await work.rehearse([...(disk === null ? [] : [disk.command]), add], { examine: false });
  work.step(`Add the volume '${name}'`);
  if (work.dryRun) return false;
  await disk?.create();
  const { at } = await work.command(add);
  work.keep();
  work.remains(`The volume '${name}' stays for the next guest.`);
  await settle(work.reader, { ...startOfVolume(name), at }, work.limits);
  if (disk === null) await reserveForGuests(work, spec, extraBytes);
  return true;
}

/** Grows the volume, if the guest is on that of a pool. @param extraBytes what is added to its disks and memory */
export async function reserveForGuests(
  work: Work,
  { stateDirectory }: Pick<VmSpec, "stateDirectory">,
  extraBytes: number,
): Promise<void> {
  const pool = poolOfPath(work, stateDirectory);
  const disk = pool === undefined ? null : findPooled(work, guestVolumeOf(pool.name));
  if (disk === null || extraBytes <= 0) return;
  const guests = describeVms(work.state).flatMap(({ hardware }) => hardware ?? []);
  const isHere = (path: string | null): boolean => poolOfPath(work, path)?.name === pool!.name;
  const disks = guests.flatMap((one) => one.disks).filter(({ source }) => isHere(source));
  const memoryBytes = guests.reduce((sum, one) => sum + (isHere(one.stateDirectory) ? one.memoryMib * MIB : 0), 0);
  const libraryBytes = (await listImages(work.facade)).reduce(
    (sum, one) => sum + (isHere(one.path) ? one.sizeBytes : 0),
    0,
  );
  const sizeBytes = Math.ceil(
    ((await orderOn(work, work.here, "vm.sizes", { disks })) + memoryBytes + libraryBytes + extraBytes) / USABLE_SHARE,
  );
  if (sizeBytes > disk.entry.sizeBytes) await growPooled(work, disk, sizeBytes);
}

/** For `vm set`. */
export async function reserveForChange(work: Work, before: VmSpec, { spec, images }: VmPlan): Promise<void> {
  if (poolOfPath(work, spec.stateDirectory) === undefined) return;
  await reserveForGuests(work, spec, (await bytesOfImages(work, images)) + (spec.memoryMib - before.memoryMib) * MIB);
}
