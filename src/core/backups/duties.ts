import { DAY_MS, OVERDUE_AFTER_MS, SNAPSHOT_PREFIX, snapshotNameOf, taskKey } from "../../model/backups/records.ts";
import type { BackupJob, BackupTask, BackupWork } from "../../model/backups/records.ts";
import type { GroupId } from "../../model/identifiers.ts";
import type { Command } from "../../model/inputs.ts";
import { isErasedBy, snapshotOfVolume } from "../../model/pools/records.ts";
import { traitsOf } from "../../model/resource-types.ts";
import { volumeNameOf } from "../../model/storage/volumes.ts";
import { operationOn, operationText } from "../state/activities.ts";
import { inventoryOf } from "../state/backup-records.ts";
import { areExclusive, backupJobs, backupTargets, backupTasks, targetOfWork, taskOf } from "../state/backups.ts";
import { isNodeUp } from "../state/disk-copies.ts";
import { unfinishedExchangeOf } from "../state/former-data.ts";
import { incarnationOf } from "../state/incarnations.ts";
import { idOfInstance } from "../state/instances.ts";
import { allPools } from "../state/pools.ts";
import { replicaSetOf, runningPrimary } from "../state/replicas.ts";
import type { ClusterState } from "../state/state.ts";
import { runningSpecOf, vmOf } from "../state/vms.ts";
import { mountOn } from "../state/volumes.ts";
import { wantsAnything } from "../state/wanted.ts";
import { dueTests, isTest, nextTest, viewOfTest } from "./restore-tests.ts";
import { hasFiles, holdsData, isColdDatabase, isVolumeMount, resourcesOf, snapshotMethodOf } from "./sources.ts";

/** When and where the tasks of backups run. No decision about a role depends on any of this. */

/** `view` changes whenever a running attempt must stop, because its data may have changed hands. */
export type Site = { readonly node: string; readonly view: string } | { readonly waitsFor: string };

/** Where the data of a role can be read now, or why they cannot, as a clause. */
export function siteOfRole(state: ClusterState, id: GroupId): Site {
  const { groups, groupRuntime, nodes, resourceRuntime } = state.tables;
  const role = groups.get(id)!;
  const replicas = replicaSetOf(state, role);
  const row = groupRuntime.get(replicas === null ? id : idOfInstance(id, 0));
  const off = { waitsFor: wantsAnything(state, id) ? "the role is not online" : "the role is stopped" };
  if (row?.movingTo != null || row?.queuedMove != null) return { waitsFor: "the role is moving" };
  const changing = operationOn(state, role.name);
  if (changing !== undefined) return { waitsFor: `${operationText(state, changing)} is not finished` };
  if (unfinishedExchangeOf(state, id) !== undefined) return { waitsFor: "a restore of the role is not finished" };
  const resources = resourcesOf(state, id);
  const states = resources.filter(holdsData).map((resource) => {
    const now = resourceRuntime.get(resource.id)?.state ?? "Offline";
    const hasImages = traitsOf(resource.type).hasImages === true;
    const isReadable =
      now === "Online" || ((hasImages || isColdDatabase(resource)) && (now === "Offline" || now === "Failed"));
    return isReadable && (!hasImages || runningSpecOf(state, resource) !== null) ? now : null;
  });
  if (replicas === null ? states.includes(null) : runningPrimary(state, replicas)?.state !== "Online") return off;
  const owner = row?.owner ?? (states.includes("Online") ? undefined : nodeForStoppedGuest(state, id));
  const node = nodes.get(String(owner))?.name;
  if (node === undefined || !isNodeUp(state, node)) return off;
  const missing = resources.find(
    (one) => isVolumeMount(one) && mountOn(state, volumeNameOf(one), owner!)?.isMounted !== true,
  );
  if (missing !== undefined) return { waitsFor: `volume '${volumeNameOf(missing)}' is not mounted on ${node}` };
  return { node, view: `${row?.generation} ${replicas === null ? states.join() : ""}` };
}

/** After a cold start, a role that is off has no owner. */
function nodeForStoppedGuest(state: ClusterState, role: GroupId) {
  const owners = vmOf(state, role)?.possibleOwners ?? state.nodeIds();
  return owners.find((id) => state.tables.nodeRuntime.get(String(id))?.state === "Up");
}

/** The role whose data the work reads or changes. A test reads only its target. */
function roleOfWork(work: BackupWork): GroupId | null {
  return "role" in work && work.kind !== "test" ? work.role : null;
}

/** Changes when the attempt of this node must stop; null = it must stop in any case. */
export function viewOfAttempt(state: ClusterState, work: BackupWork, node: string): string | null {
  if (work.kind === "test") return viewOfTest(state, node);
  const role = roleOfWork(work);
  if (role === null) return "";
  const site = siteOfRole(state, role);
  if (!("node" in site) || site.node !== node) return null;
  const methods = resourcesOf(state, role).map((one) => hasFiles(one) && snapshotMethodOf(state, one, node).kind);
  return `${site.view} ${methods.join()}`;
}

const PRIORITY: readonly BackupWork["kind"][] = ["sweep", "backup", "cleanup", "verification"];

interface Claimant {
  readonly name: string;
  readonly isOrderer: boolean;
  /** Whether the node still pauses after its own failure of the task, although by its clock the retry is due. */
  readonly isPausing?: (task: BackupTask) => boolean;
}

/**
 * The task that this node is to claim. A node does one at a time, besides a verification and a test, which can take
 * days. The orderer does those that have no role.
 */
export function nextBackupTask(state: ClusterState, self: Claimant, nowWallMs: number): BackupTask | null {
  const next = nextBesideTests(state, self, nowWallMs) ?? nextTest(state, self.name, nowWallMs);
  return next !== null && self.isPausing?.(next) === true ? null : next;
}

function nextBesideTests(...[state, self, nowWallMs]: Parameters<typeof nextBackupTask>): BackupTask | null {
  const all = backupTasks(state).filter((task) => !isTest(task));
  const tests = backupTasks(state).filter((task) => isTest(task) && task.claim !== undefined);
  const waitsForTest = ({ work }: BackupTask): boolean => tests.some((one) => areExclusive(state, one.work, work));
  const claimed = all.filter(({ claim }) => claim !== undefined);
  if (!self.isOrderer && claimed.some(({ work, claim }) => claim!.node === self.name && "role" in work)) return null;
  const ready = all
    .filter((one) => one.dueSinceWallMs !== undefined && !one.claim && (one.retry?.atWallMs ?? 0) <= nowWallMs)
    .filter((task) => !waitsForTest(task) && self.isPausing?.(task) !== true)
    .flatMap((task) => {
      const role = roleOfWork(task.work);
      const site = role === null ? { node: self.isOrderer ? self.name : "" } : siteOfRole(state, role);
      return "node" in site ? [{ task, node: site.node }] : [];
    });
  const busy = [...claimed, ...ready.map(({ task }) => task)];
  const isVerification = ({ work }: BackupTask): boolean => work.kind === "verification";
  // The backups of a target come before its upkeep, unless they have followed each other for a day. Before a repair
  // they would share its damage.
  const isRepair = ({ work }: BackupTask): boolean =>
    work.kind === "cleanup" && inventoryOf(state, work.target).isRepairDue === true;
  const isUrgent = (task: BackupTask): boolean =>
    isRepair(task) || (!("role" in task.work) && nowWallMs >= task.dueSinceWallMs! + DAY_MS);
  // Upkeep that keeps failing has one turn before each backup. Both times are the orderer's, so no clock can add more.
  const hasTurn = (upkeep: BackupTask, backup: BackupTask): boolean =>
    isRepair(upkeep) || (isUrgent(upkeep) && (upkeep.failure?.atWallMs ?? -Infinity) < backup.dueSinceWallMs!);
  const goesFirst = (one: BackupTask, other: BackupTask): boolean =>
    targetOfWork(state, one.work) === targetOfWork(state, other.work) &&
    (other.work.kind === "backup"
      ? one.work.kind === "cleanup" && hasTurn(one, other) && !claimed.some(isVerification)
      : one.work.kind === "backup" && !hasTurn(other, one));
  const blocks = (one: BackupTask, task: BackupTask): boolean =>
    areExclusive(state, one.work, task.work) ||
    (one.claim!.node === self.name && isVerification(one) === isVerification(task));
  const mayBegin = (task: BackupTask): boolean =>
    !claimed.some((one) => blocks(one, task)) && !busy.some((one) => goesFirst(one, task));
  const own = ready.flatMap(({ task, node }) => (node === self.name ? task : []));
  // The backups of its target wait for an urgent cleanup, so it must not wait for those of other targets.
  const rank = (task: BackupTask): number =>
    task.work.kind === "cleanup" && isUrgent(task) ? -1 : PRIORITY.indexOf(task.work.kind);
  own.sort((one, other) => rank(one) - rank(other) || one.dueSinceWallMs! - other.dueSinceWallMs!);
  return own.find(mayBegin) ?? null;
}

/**
 * What the orderer is to send.
 *
 * @param nextTimeOf the first time of a job after now
 */
export function backupDuties(
  state: ClusterState,
  nowWallMs: number,
  nextTimeOf: (job: BackupJob) => number,
): Command[] {
  const tasks = backupTasks(state);
  return [
    ...tasks.flatMap((task) => dutyOfTask(state, task, nowWallMs) ?? []),
    ...backupJobs(state).flatMap((job): Command[] => {
      const { name, at, nextAtWallMs: dueAtWallMs } = job;
      if (at.length === 0) return [];
      // A time more than two days ahead comes from a clock that was wrong.
      const isWaiting = dueAtWallMs !== null && dueAtWallMs > nowWallMs && dueAtWallMs < nowWallMs + 2 * DAY_MS;
      return isWaiting ? [] : [{ verb: "backupjob.schedule", job: name, dueAtWallMs, nextAtWallMs: nextTimeOf(job) }];
    }),
    ...backupTargets(state).flatMap(({ name: target, verifyDays }): Command[] => {
      const { dueSinceWallMs, succeededAtWallMs } = taskOf(state, { kind: "verification", target });
      const hasBackups = tasks.some(({ work, last }) => last !== undefined && targetOfWork(state, work) === target);
      const isTime = succeededAtWallMs === undefined || nowWallMs >= succeededAtWallMs + verifyDays * DAY_MS;
      const isDue = verifyDays > 0 && hasBackups && isTime && dueSinceWallMs === undefined;
      return isDue ? [{ verb: "backup.verify", target }] : [];
    }),
    ...dueTests(state, nowWallMs),
    ...dueImports(state),
    ...unusedSnapshots(state, tasks),
  ];
}

/** The backups of release 0.5 are recorded at once, before their roles change. */
function dueImports(state: ClusterState): Command[] {
  return backupTargets(state).flatMap(({ name: target }) => {
    const isDue = taskOf(state, { kind: "cleanup", target }).dueSinceWallMs !== undefined;
    return isDue || inventoryOf(state, target).isImported ? [] : { verb: "backup.compare", target };
  });
}

function dutyOfTask(state: ClusterState, { work, claim, ...task }: BackupTask, nowWallMs: number): Command | null {
  if (claim !== undefined && incarnationOf(state, claim.node) !== claim.incarnation)
    return {
      verb: "backup.finish",
      task: taskKey(work),
      id: claim.id,
      outcome: "interrupted",
      problem: `${claim.node} went down or was restarted`,
      mayHaveSnapshots: true,
    };
  if (work.kind !== "backup" || task.isOverdue === true || task.dueSinceWallMs === undefined) return null;
  const isLate = nowWallMs >= task.dueSinceWallMs + OVERDUE_AFTER_MS;
  return isLate && !isStopped(state, work) ? { verb: "backup.overdue", task: taskKey(work) } : null;
}

/**
 * Whether the work cannot read its data because an administrator has stopped the role. The data do not change
 * meanwhile.
 */
export function isStopped(state: ClusterState, work: BackupWork): boolean {
  const role = roleOfWork(work);
  return role !== null && !wantsAnything(state, role) && "waitsFor" in siteOfRole(state, role);
}

/** Pools report their volumes, so their snapshots are found whatever has happened to the node that took them. */
function unusedSnapshots(state: ClusterState, tasks: readonly BackupTask[]): Command[] {
  const used = tasks.flatMap(({ claim }) => (claim === undefined ? [] : snapshotNameOf(claim.id)));
  return allPools(state).flatMap(({ name: pool, members }) =>
    members.flatMap(({ report, erasures = [] }) =>
      (report?.volumes ?? []).flatMap(({ name: volume }): Command[] => {
        const snapshot = snapshotOfVolume(volume) ?? "";
        const isUnused = snapshot.startsWith(SNAPSHOT_PREFIX) && !used.includes(snapshot);
        return isUnused && !erasures.some((one) => isErasedBy(one, volume))
          ? [{ verb: "pool.erase", pool, volume }]
          : [];
      }),
    ),
  );
}
