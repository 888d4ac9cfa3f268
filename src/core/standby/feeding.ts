import type { BackupTask } from "../../model/backups/records.ts";
import { DAY_MS } from "../../model/backups/records.ts";
import type { GroupId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { STANDBY_JOB } from "../../model/standby/pairing.ts";
import type { BackupProgress, SiteNode } from "../../model/standby/pairing.ts";
import { mayBeRunning } from "../../model/states.ts";
import { isAtOrBelow } from "../../model/storage/places.ts";
import { isStopped, siteOfRole } from "../backups/duties.ts";
import { databaseOf, databaseServerOf, hasFiles, rolesOfJob, shownPlaceOf } from "../backups/sources.ts";
import { resourcesOf, unreadDisks } from "../backups/sources.ts";
import { addressesOfNode } from "../networks/node-addresses.ts";
import { backupTasks, lastingIdOf, targetOfWork, taskOf, titleOfWork } from "../state/backups.ts";
import { clusterHold, roleOnHold } from "../state/on-hold.ts";
import { pairingOf, siteRests } from "../state/pairing.ts";
import { replicaSets, runningPrimary } from "../state/replicas.ts";
import type { ClusterState } from "../state/state.ts";
import { siteRoles } from "./copies.ts";

/** The part of the active site: the backups that feed the standby, and the conditions of a switchover. */

export function nodesOfSite(state: ClusterState): SiteNode[] {
  return state.nodeIds().map((id) => {
    const { name, addresses = [] } = state.tables.nodes.get(String(id))!;
    return { name, addresses, sources: addressesOfNode(state, id) };
  });
}

/** The roles that the standby restores, and null for the configuration. Replicated databases stream instead. */
export function rolesRestoredAhead(state: ClusterState): (GroupId | null)[] {
  return rolesOfJob(state, { roles: null }).filter((role) => !state.tables.replicaSets.has(role ?? ""));
}

/** Whether a job's time applies to a role. A database that streams needs backups only as its earlier states. */
export function isScheduled(state: ClusterState, job: string, role: GroupId | null, nowWallMs: number): boolean {
  const pairing = pairingOf(state);
  if (siteRests(state)) return false;
  if (pairing === undefined || job !== STANDBY_JOB || !state.tables.replicaSets.has(role ?? "")) return true;
  const isRecent = ({ work, succeededAtWallMs = 0, claim }: BackupTask): boolean =>
    work.kind === "backup" &&
    work.role === role &&
    targetOfWork(state, work) === pairing.target &&
    (claim !== undefined || nowWallMs < succeededAtWallMs + DAY_MS);
  return !backupTasks(state).some(isRecent);
}

export function backupProgressOf(state: ClusterState): BackupProgress {
  const ids: Record<string, string> = {};
  let pending: string | null = null;
  let problem: string | null = null;
  for (const role of rolesRestoredAhead(state)) {
    const work = { kind: "backup", job: STANDBY_JOB, role } as const;
    const { last, dueSinceWallMs, retry, failure } = taskOf(state, work);
    ids[role === null ? "" : lastingIdOf(state, state.tables.groups.get(role)!)] = last?.id ?? "none";
    if (dueSinceWallMs === undefined || (!siteRests(state) && isStopped(state, work))) continue;
    const site = role === null ? null : siteOfRole(state, role);
    const title = `the ${titleOfWork(state, work)}`;
    pending ??= site !== null && "waitsFor" in site ? `${title} waits, because ${site.waitsFor}` : `${title} runs`;
    // A request removes `retry`, so this failure is newer.
    if (retry !== undefined && failure !== undefined) problem ??= `${title} has failed: ${failure.problem}`;
  }
  return { ids, pending, problem, isAdvancing: backupTasks(state).some(({ claim }) => claim !== undefined) };
}

function whyNodeIsMissing(state: ClusterState): string | null {
  const down = state.nodeIds().find((id) => state.tables.nodeRuntime.get(String(id))?.state !== "Up");
  return down === undefined ? null : `its node ${state.tables.nodes.get(String(down))!.name} is not up`;
}

/** A role on hold is neither stopped nor started. */
export function heldRole(state: ClusterState): GroupRecord | undefined {
  return siteRoles(state).find((role) => clusterHold(state) !== null || roleOnHold(state, role));
}

/** Why a resting site may still write, as a clause; null = it has stopped. A node that is down may only be cut off. */
export function whyStillServing(state: ClusterState): string | null {
  const { resources, resourceRuntime } = state.tables;
  const running = resources.keys().find((id) => {
    const row = resourceRuntime.get(id);
    return resources.get(id)!.atRest === "offline" && row !== undefined && mayBeRunning(row.state);
  });
  return running === undefined ? whyNodeIsMissing(state) : `'${resources.get(running)!.name}' has not stopped`;
}

/** Why the active site could not pass on all its data, as a clause; null = it can. */
export function whyNoSwitchover(state: ClusterState): string | null {
  const { resources } = state.tables;
  const held = heldRole(state);
  if (held !== undefined) return `its role '${held.name}' is on hold`;
  const unread = siteRoles(state).flatMap((role) => unreadDisks(resourcesOf(state, role.id)))[0];
  if (unread !== undefined) return `its disk '${unread.name}' has no MountPoint, so no backup has its data`;
  const idle = replicaSets(state).find((set) => runningPrimary(state, set)?.state !== "Online");
  if (idle !== undefined) return `its role '${idle.role.name}' has no primary, so its last commits cannot be sent`;
  const all = resources.keys().map((id) => resources.get(id)!);
  const places = all.filter(hasFiles).map((one) => shownPlaceOf(state, one));
  const isLocal = (directory: string): boolean => !places.some((place) => isAtOrBelow(directory, place));
  const local = all.find((one) => databaseServerOf(one) && isUnreplicated(one, isLocal));
  return local === undefined ? whyNodeIsMissing(state) : `the data of '${local.name}' are on no disk of the cluster`;
}

function isUnreplicated(server: Parameters<typeof databaseOf>[0], isLocal: (directory: string) => boolean): boolean {
  const { isReplicated, directory } = databaseOf(server);
  return !isReplicated && isLocal(directory);
}
