import { describePool, diskSpecNamed, requireOwnership } from "../../../core/index.ts";
import { invalid, MusterError, notNow } from "../../../model/errors.ts";
import {
  MEMBER_SNAPSHOTS_MAX,
  SNAPSHOT_NAME,
  snapshotOfVolume,
  snapshotVolume,
  USE_PERCENT,
} from "../../../model/pools/records.ts";
import type { PoolRecord } from "../../../model/pools/records.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { muster } from "../../../model/text/quote.ts";
import { requirePool, snapshotsOf } from "../../../service/pools/figures.ts";
import { refuseNameOfBackups } from "../snapshot-names.ts";
import type { Work } from "../work.ts";
import { askNode, untilDone } from "./nodes.ts";
import { untilErased } from "./removal.ts";

/** Read-only snapshots of the disks of pools. All of these throw MusterError. */

type Input = InputOf<"disk snapshot create">;

export async function createSnapshot(work: Work, { resource, snapshot: name }: Input): Promise<ProcedureOutcome> {
  if (!SNAPSHOT_NAME.test(name)) throw invalid("snapshot", "use up to 24 small letters, digits and '-'");
  refuseNameOfBackups(name);
  const disk = await work.reader.ask("disk show", resource);
  const pool = requirePool(work.state, disk);
  const see = muster`disk snapshot list ${disk.name}`;
  if ((await snapshotsOf(work.facade, disk)).some((one) => one.name === name))
    throw invalid("snapshot", `'${name}' exists already. See: ${see}`);
  const isOnline = disk.state === "Online";
  if (!isOnline && disk.state !== "Offline") throw new MusterError("MUSTER_RESOURCE_NOT_ONLINE", { name: disk.name });
  const copy = disk.copies.find(({ node, state }) => state === "Complete" && (!isOnline || node === disk.ownerNode));
  if (pool.ceph === undefined && copy === undefined)
    throw notNow(
      `Disk '${disk.name}' has no complete copy where it is needed.`,
      `See: ${muster`disk show ${disk.name}`}`,
    );
  const node = copy?.node ?? (isOnline ? disk.ownerNode! : work.here);
  if (pool.ceph === undefined) requireSpace(work, pool, node);
  const mountPoint = isOnline ? disk.mountPoint : "";
  const frozen = mountPoint && `, with ${mountPoint} frozen for a moment`;
  work.step(`Take the snapshot '${name}' of disk '${disk.name}' on ${node}${frozen}`);
  if (work.dryRun) return work.outcome(disk.name);
  await askNode(work, "resource", node, "pool.snapshot", {
    disk: diskSpecNamed(work.state, disk.name),
    copy: copy?.device ?? null,
    mountPoint,
    name,
  });
  const isListed = (): boolean =>
    pool.ceph !== undefined ||
    work.state.tables.pools
      .get(pool.name)!
      .members.some(({ report }) => report?.volumes.some((one) => one.name === snapshotVolume(disk.id, name)));
  await untilDone(work, pool.name, [node], "The snapshot was taken, but its node has not reported it", isListed);
  const object = (await snapshotsOf(work.facade, disk)).find((one) => one.name === name)!;
  return work.outcome(disk.name, {
    message: `The snapshot is ${object.device}${object.node === null ? "" : ` on ${object.node}`}.`,
    object,
  });
}

function requireSpace(work: Work, pool: PoolRecord, node: string): void {
  const { sizeBytes, usedBytes } = describePool(work.state, pool.name).members.find((one) => one.node === node)!;
  if (100 * usedBytes >= USE_PERCENT.warning * sizeBytes)
    throw notNow(
      `Pool '${pool.name}' is more than ${USE_PERCENT.warning} % full on ${node}.`,
      `See: ${muster`pool show ${pool.name}`}`,
    );
  const { volumes } = pool.members.find((one) => one.node === node)!.report!;
  if (volumes.filter(({ name }) => snapshotOfVolume(name) !== null).length >= MEMBER_SNAPSHOTS_MAX)
    throw new MusterError("MUSTER_LIMIT", { what: `The number of snapshots on ${node}`, limit: MEMBER_SNAPSHOTS_MAX });
}

export async function deleteSnapshot(work: Work, { resource, snapshot }: Input): Promise<ProcedureOutcome> {
  const disk = await work.reader.ask("disk show", resource);
  const pool = requirePool(work.state, disk);
  if (!(await snapshotsOf(work.facade, disk)).some(({ name }) => name === snapshot))
    throw invalid("snapshot", `'${snapshot}' does not exist. See: ${muster`disk snapshot list ${disk.name}`}`);
  requireOwnership(work.state, work.state.groupIdNamed(disk.role), [disk.id]);
  work.step(`Delete the snapshot '${snapshot}' of disk '${disk.name}'`);
  const { id, settings } = diskSpecNamed(work.state, disk.name);
  if (pool.ceph === undefined) {
    await work.command({ verb: "pool.erase", pool: pool.name, volume: snapshotVolume(id, snapshot) });
    await untilErased(work, pool.name, `The snapshot '${snapshot}' is deleted as soon as it is no longer mounted`);
  } else if (!work.dryRun) await askNode(work, "snapshot", work.here, "pool.cephRemove", { id, settings, snapshot });
  return work.outcome(disk.name);
}
