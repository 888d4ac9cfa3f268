import { chmod, lstat, mkdir, mkdtemp, readdir, rm } from "node:fs/promises";
import {
  findBackupJob,
  findBackupTarget,
  fork,
  lastingIdOf,
  levelOf,
  mapHooks,
  ONLY,
  savedRoleOf,
} from "../../core/index.ts";
import {
  allPools,
  backupTargets,
  chainPlanOf,
  parentOfFiles,
  rolesWithData,
  sourcesOf,
  targetOfWork,
  wantedSnapshotsOf,
  whySnapshotMustWait,
} from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { makeBackup } from "../../drivers/backups/attempt.ts";
import type { Attempt } from "../../drivers/backups/attempt.ts";
import { releaseSnapshots, removeSnapshotsOfFiles } from "../../drivers/backups/disk-snapshots.ts";
import { diskBytesAt } from "../../drivers/backups/files.ts";
import { removeSnapshotsOfGuest } from "../../drivers/backups/guest-snapshots.ts";
import { ChainBroken } from "../../drivers/backups/increments.ts";
import { asBackgroundWork } from "../../drivers/backups/programs.ts";
import { RepositoryLocked } from "../../drivers/backups/repository.ts";
import { CannotTestHere } from "../../drivers/backups/sandbox.ts";
import { TEST_PROCESS_FILE } from "../../drivers/qemu/spare-memory.ts";
import type { BackupSource } from "../../model/backups/contents.ts";
import type { BackupClaim, BackupTarget, BackupTask, BackupWork } from "../../model/backups/records.ts";
import type { TestWork } from "../../model/backups/restore-tests.ts";
import type { FileSet } from "../../model/checkpoints.ts";
import { withOpenSecrets } from "../../model/cluster-backup.ts";
import type { CommandOf } from "../../model/commands/index.ts";
import { snapshotVolume } from "../../model/pools/records.ts";
import { pollUntil, sleepMs } from "../../platform/clock.ts";
import { removeTree } from "../../platform/safe-files.ts";
import type { Pools } from "../pools/controllers.ts";
import { requirePools, snapshotOn } from "../pools/jobs.ts";
import { readBelongings } from "./belongings.ts";
import { backupForTask, backupOf } from "./cluster-backup.ts";
import { removeOwnLocks } from "./own-locks.ts";
import { openRepository } from "./repository-access.ts";
import type { RepositoryAccess } from "./repository-access.ts";
import { runTest } from "./restore-test.ts";
import { SPOOL_PARENT, spoolPrefix } from "./spool.ts";
import { runUpkeep } from "./upkeep.ts";

/** Carries out the tasks that this node has claimed. */

export interface TaskOptions extends RepositoryAccess {
  readonly clusterId: string;
  /** The pools; null = all nodes share one machine. */
  readonly pools: Pools | null;
  readonly state: () => ClusterState;
  /** The checkpointed files of a resource; null = no reachable node has them. */
  readonly savedFiles: (resource: string) => Promise<FileSet | null>;
}

export type TaskResult = Pick<
  CommandOf<"backup.finish">,
  "outcome" | "problem" | "backup" | "findings" | "restore" | "mayHaveSnapshots" | "endsChain"
>;

const REPORT = { everyMs: 100, limitMs: 60_000 } as const;
/** The programs of a backup can notice the failure of their role before the cluster does. */
const NEWS_MS = 3_000;
/** From this level on, the cluster records that a backup is torn. */
const TORN_LEVEL = 8;

/** Removes what a service that was killed has left on this node. */
export async function removeLeftovers(options: TaskOptions): Promise<void> {
  removeOwnLocks(options, backupTargets(options.state()));
  if (options.pools !== null) await rm(TEST_PROCESS_FILE, { force: true });
  if (options.pools !== null) await releaseSnapshots();
  for (const name of (await readdir(SPOOL_PARENT).catch(() => [])).filter((one) =>
    one.startsWith(spoolPrefix(options)),
  ))
    if ((await lstat(`${SPOOL_PARENT}/${name}`)).uid === process.getuid!())
      await removeSpool(`${SPOOL_PARENT}/${name}`);
}

function removeSpool(path: string): Promise<void> {
  // The users of databases own directories in it. One of their programs may still be exiting.
  return removeTree(path).catch(() => sleepMs(1_500).then(() => removeTree(path)));
}

/** Never throws. */
export async function runTask(
  options: TaskOptions,
  { work, claim }: BackupTask,
  stop: AbortSignal,
  onProgress: (readBytes: number) => void,
): Promise<TaskResult> {
  // Whatever is still running when the attempt has failed is stopped with it.
  const over = new AbortController();
  const signal = AbortSignal.any([stop, over.signal]);
  let mayHaveSnapshots = false;
  let target: BackupTarget | null = null;
  try {
    signal.throwIfAborted();
    const state = fork(options.state());
    if (work.kind === "test") return await testBackup(options, state, work, { signal, onProgress });
    const obstacle = "role" in work && work.role !== null ? whySnapshotMustWait(state, work.role) : null;
    if (obstacle !== null) return { outcome: "postponed", problem: obstacle };
    if (work.kind === "sweep")
      return await sweep(sourcesOf(state, work.role, options.nodeName), wantedSnapshotsOf(state, work.role));
    target = findBackupTarget(state, targetOfWork(state, work));
    const repository = openRepository(options, target, signal);
    if (work.kind !== "backup") return await asBackgroundWork(() => runUpkeep(options.state, repository, work, claim!));
    const onLeftover = (): void => void (mayHaveSnapshots = true);
    const { isTorn, ...backup } = await asBackgroundWork(() =>
      backUp(options, state, work, claim!, { repository, signal, onProgress, onLeftover }),
    );
    const torn = isTorn && levelOf(state) >= TORN_LEVEL && { isTorn };
    return { outcome: "succeeded", backup: { ...backup, ...torn }, mayHaveSnapshots };
  } catch (error) {
    over.abort();
    const { message: problem } = error as Error;
    if (error instanceof RepositoryLocked || error instanceof CannotTestHere)
      return { outcome: "postponed", problem, mayHaveSnapshots };
    if (error instanceof ChainBroken) return { outcome: "interrupted", problem, mayHaveSnapshots, endsChain: true };
    await sleepMs(NEWS_MS, stop);
    removeOwnLocks(options, target === null ? [] : [target]);
    if (stop.aborted) return { outcome: "interrupted", problem: (stop.reason as Error).message, mayHaveSnapshots };
    return { outcome: "failed", problem, mayHaveSnapshots };
  }
}

async function createSpool(options: TaskOptions): Promise<string> {
  if ((await mkdir(SPOOL_PARENT, { recursive: true })) !== undefined) await chmod(SPOOL_PARENT, 0o755);
  return mkdtemp(`${SPOOL_PARENT}/${spoolPrefix(options)}`);
}

async function testBackup(
  options: TaskOptions,
  state: ClusterState,
  work: TestWork,
  rest: Pick<Attempt, "signal" | "onProgress">,
): Promise<TaskResult> {
  const target = findBackupTarget(state, work.target);
  const open = (signal: AbortSignal) => openRepository(options, target, signal);
  const spool = await createSpool(options);
  try {
    await chmod(spool, 0o711);
    return {
      outcome: "succeeded",
      restore: await asBackgroundWork(() => runTest(state, work, { ...rest, open, spool })),
    };
  } catch (error) {
    removeOwnLocks(options, [target]);
    throw error;
  } finally {
    await removeSpool(spool);
  }
}

/** @param wanted the names of the snapshots that stay */
async function sweep(sources: readonly BackupSource[], wanted: readonly string[]): Promise<TaskResult> {
  for (const source of sources) {
    if (source.kind === "guest") await removeSnapshotsOfGuest(source, (name) => !wanted.includes(name));
    if (source.kind === "files") await removeSnapshotsOfFiles(source);
  }
  return { outcome: "succeeded" };
}

async function backUp(
  options: TaskOptions,
  state: ClusterState,
  work: Extract<BackupWork, { kind: "backup" }>,
  { id, sinceWallMs, run = id }: BackupClaim,
  rest: Pick<Attempt, "repository" | "signal" | "onProgress" | "onLeftover">,
) {
  const { clusterId, nodeName, secrets } = options;
  const role = work.role === null ? null : state.tables.groups.get(work.role)!.name;
  const clusterName = state.tables.cluster.get(ONLY)!.name;
  const owner = work.role !== null && { roleId: lastingIdOf(state, state.tables.groups.get(work.role)!) };
  const sources = work.role === null ? [] : sourcesOf(state, work.role, nodeName);
  // The backup of a role has only its own settings, whatever the size of the rest.
  const cluster = withOpenSecrets(role === null ? backupForTask(state) : backupOf(state), (sealed) =>
    secrets.read(sealed),
  );
  const disks = sources.flatMap((one) => (one.kind === "files" && one.snapshot.kind !== "cephfs" ? one : []));
  const diskBytes = Object.fromEntries(disks.map(({ resource, directory }) => [resource, diskBytesAt(directory)]));
  const { belongings, ...held } = await readBelongings(options, state, work.role);
  const spool = await createSpool(options);
  try {
    await chmod(spool, 0o711);
    return await makeBackup({
      ...rest,
      backup: { id, clusterId, job: work.job, role, atWallMs: sinceWallMs, ...owner, clusterName, run },
      clusterName,
      parentOfFiles: owner ? parentOfFiles(state, rest.repository.target.name, owner.roleId) : null,
      hooks: mapHooks(findBackupJob(state, work.job), (text) => secrets.read(text)),
      sources,
      chains: chainPlanOf(state, work),
      belongings,
      settings: {
        ...held,
        ...(role === null
          ? { cluster, rolesWithData: rolesWithData(state).map(({ name }) => name) }
          : { role: { ...savedRoleOf(cluster, role), diskBytes } }),
      },
      spool,
      snapshotDisk: (...args) => snapshotDisk(options, ...args),
    });
  } finally {
    await removeSpool(spool).catch(() => undefined);
  }
}

async function snapshotDisk(
  { pools, state }: TaskOptions,
  ...[source, name, freeze]: Parameters<Attempt["snapshotDisk"]>
) {
  const { snapshot, directory } = source;
  const { disk, copy } = snapshot as Extract<typeof snapshot, { kind: "disk" }>;
  try {
    await snapshotOn(requirePools(pools), { disk, copy, mountPoint: directory, name }, freeze);
  } catch (cause) {
    throw new Error(`the snapshot of ${directory} failed: ${(cause as Error).message}`, { cause });
  }
  if (copy === null) return null;
  const device = (): string | undefined =>
    allPools(state())
      .flatMap(({ members }) => members.flatMap(({ report }) => report?.volumes ?? []))
      .find((volume) => volume.name === snapshotVolume(disk.id, name))?.path;
  if (!(await pollUntil(() => device() !== undefined, REPORT)))
    throw new Error("its pool has not reported the snapshot");
  return device()!;
}
