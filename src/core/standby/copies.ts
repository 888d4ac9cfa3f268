import type { GroupRecord } from "../../model/objects.ts";
import type { ReplicaFigures } from "../../model/replicas/members.ts";
import { isCoreRole } from "../../model/roles/core-roles.ts";
import { LACK_LENGTH_MAX } from "../../model/standby/pairing.ts";
import type { RoleCopy } from "../../model/standby/pairing.ts";
import { hasData, resourcesOf } from "../backups/sources.ts";
import { releaseOf } from "../roles/on-hold.ts";
import { lastingIdOf } from "../state/backups.ts";
import { roleOnHold } from "../state/on-hold.ts";
import { standbyReportOf } from "../state/pairing.ts";
import { resourcesOfRole } from "../state/prepared.ts";
import { whyStartFails } from "../state/readiness.ts";
import { instanceOn, replicaSetOf, reportOn } from "../state/replicas.ts";
import type { ReplicaSet } from "../state/replicas.ts";
import { isClusterStopped } from "../state/shutdown.ts";
import type { ClusterState } from "../state/state.ts";
import { groupWantedOnline } from "../state/wanted.ts";

/** The standby's account of its roles. It is in the log, so it changes only when there is news. */

/** A stream that is further behind is not current. */
const CURRENT_MS = 10_000;
/** The age of a stream that stays behind is recorded in such steps. */
const STEP_MS = 60_000;

export type FiguresOf = (role: string, node: string) => ReplicaFigures | null;

export function siteRoles({ tables: { groups } }: ClusterState): GroupRecord[] {
  const all = groups.keys().map((id) => groups.get(id)!);
  return all.filter(({ instance, name }) => instance === undefined && !isCoreRole(name));
}

/** @param streamedAtWallMs when the caller last saw the role's stream current; undefined = it has not */
export function copiesOf(
  state: ClusterState,
  nowWallMs: number,
  figuresOf: FiguresOf,
  streamedAtWallMs: (role: string) => number | undefined,
): RoleCopy[] {
  const { restored, undone, copies: before } = standbyReportOf(state);
  const earlier = new Map(before.map((one) => [one.role, one]));
  const present = siteRoles(state).map((role): RoleCopy => {
    const { name } = role;
    const set = replicaSetOf(state, role);
    const lacks = [...(Object.hasOwn(undone, name) ? undone[name]! : []), ...lacksOf(state, role, set)];
    const copy = { role: name, dataAtWallMs: null, isCurrent: false, lacks };
    if (!hasData(state, role)) return { ...copy, method: "settings" };
    const data =
      set === null
        ? { method: "backup" as const, dataAtWallMs: restored[lastingIdOf(state, role)]?.atWallMs ?? null }
        : streamOf(state, set, nowWallMs, figuresOf, streamedAtWallMs(name) ?? earlier.get(name)?.dataAtWallMs ?? null);
    return { ...copy, ...data };
  });
  const absent = Object.entries(undone)
    .filter(([name]) => state.groupIdNamed(name) === undefined)
    .map(([role, lacks]): RoleCopy => ({ role, method: "backup", dataAtWallMs: null, isCurrent: false, lacks }));
  return [...present, ...absent].map((one) => ({
    ...one,
    lacks: one.lacks.map((text) => text.slice(0, LACK_LENGTH_MAX)),
  }));
}

function streamOf(state: ClusterState, set: ReplicaSet, nowWallMs: number, figuresOf: FiguresOf, known: number | null) {
  const copies = set.members.flatMap(({ id, node, isSynchronous }) => {
    const report = reportOn(state, set, id);
    return isSynchronous && report?.copy ? { report, figures: figuresOf(set.role.name, node) } : [];
  });
  const isCurrent = copies.some(
    ({ report, figures }) =>
      report.source?.state === "stopped" ||
      (report.activity === "following" &&
        (figures?.lagBytes === 0 || nowWallMs - (figures?.lastCommitWallMs ?? 0) < CURRENT_MS)),
  );
  const lastCommit = Math.max(0, ...copies.map(({ figures }) => figures?.lastCommitWallMs ?? 0));
  if (copies.length === 0 && set.members.every(({ id }) => reportOn(state, set, id)))
    return { method: "stream" as const, isCurrent, dataAtWallMs: null };
  const isNews = lastCommit > (known ?? 0) + STEP_MS;
  return { method: "stream" as const, isCurrent, dataAtWallMs: isCurrent ? null : isNews ? lastCommit : known };
}

function lacksOf(state: ClusterState, role: GroupRecord, set: ReplicaSet | null): string[] {
  const { nodeRuntime, nodes, resourceRuntime } = state.tables;
  const failed = resourcesOf(state, role.id).flatMap(({ id, name }) => {
    const row = resourceRuntime.get(id);
    return row?.state === "Failed" ? `'${name}' has failed: ${row.reason.text}` : [];
  });
  const conditions = (set?.members ?? []).flatMap(({ id, node }) => {
    const found = instanceOn(state, set!, id)?.server?.conditions ?? [];
    return found.flatMap(({ kind, text }) => (kind === "degraded" ? `On ${node}, ${text}.` : []));
  });
  const up = state.nodeIds().filter((id) => nodeRuntime.get(String(id))?.state === "Up");
  const unready = (groupWantedOnline(role) ? resourcesOfRole(state, role.id) : []).flatMap((resource) => {
    const owners = up.filter((id) => resource.possibleOwners?.includes(id) !== false);
    const problems = owners.map((id) => whyStartFails(state, resource, id));
    if (owners.length === 0 || problems.includes(null)) return [];
    return `No node could start '${resource.name}'. On ${nodes.get(String(owners[0]))!.name}: ${problems[0]}.`;
  });
  const held = roleOnHold(state, role) ? [`It is on hold. To release it: ${releaseOf(state, role)}`] : [];
  const stopped = isClusterStopped(state) ? ["The cluster is stopped. To start it: muster cluster start"] : [];
  return [...held, ...stopped, ...failed, ...conditions, ...unready];
}
