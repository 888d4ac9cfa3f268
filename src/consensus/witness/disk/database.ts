import { BLOCK_BYTES, readDirect } from "../../../drivers/storage/direct-io.ts";
import type { ClusterBackup } from "../../../model/cluster-backup.ts";
import { readHead, readHeadOn } from "./head.ts";
import { DATABASE, decodeSlot, encodeSlot, isNewer, newestOf, usedBytes } from "./layout.ts";
import { withLock } from "./lock.ts";

/** The copy of the database on the disk of a witness. It is a backup, as `muster cluster backup` makes it. */

/**
 * Writes over the older of the two copies. Does nothing if the disk has a newer one: this node may have been frozen.
 *
 * @param version the place in the log at which the backup was made: lineage, epoch and index
 * @throws Error with a clause
 */
export async function writeDatabaseCopy(id: string, backup: ClusterBackup, version: readonly number[]): Promise<void> {
  const { clusterId } = backup;
  const bytes = await encodeSlot({ clusterId, version, value: backup }, DATABASE);
  const foreign = new Error("the disk is not this cluster's witness");
  const { path, clusterId: owner } = await readHead(id);
  if (owner !== clusterId) throw foreign;
  await withLock(path, clusterId, async (held) => {
    if ((await readHeadOn(path)).clusterId !== clusterId) throw foreign;
    const { newest, offsets } = await readCopies(path, clusterId);
    if (newest === null || isNewer(version, newest.version)) await held.write(offsets[0]!, bytes);
  });
}

/** The newest copy that is whole. Needs no cluster, and changes nothing. @throws Error with a clause */
export async function readDatabaseCopy(id: string): Promise<ClusterBackup> {
  const { path, clusterId } = await readHead(id);
  if (clusterId === null) throw new Error(`${id} is not the disk of a witness`);
  const { newest } = await readCopies(path, clusterId);
  if (newest === null) throw new Error(`${id} is the disk of a witness, but has no whole copy of the database`);
  return newest.value;
}

async function readCopies(path: string, clusterId: string) {
  const read = async (offset: number) => {
    const first = await readDirect(`/dev/${path}`, offset, BLOCK_BYTES);
    const length = usedBytes(first, DATABASE);
    const bytes = length === BLOCK_BYTES ? first : await readDirect(`/dev/${path}`, offset, length);
    return decodeSlot<ClusterBackup>(bytes, clusterId);
  };
  return newestOf(await Promise.all(DATABASE.offsets.map(read)), DATABASE);
}
