import type { SourceReport } from "../../model/replicas/members.ts";
import { reportOn } from "../state/replicas.ts";
import type { ReplicaSet } from "../state/replicas.ts";
import type { ClusterState } from "../state/state.ts";

/** Which member of a following role takes over (docs/proofs/take-over.md, "The last record"). */

export interface Follower extends SourceReport {
  readonly node: string;
  readonly isStreaming: boolean;
  /** Whether it has data, and could be the primary. */
  readonly isCandidate: boolean;
}

/** The members that have reported on the source. The preferred owners come first. */
export function followingMembers(state: ClusterState, set: ReplicaSet): Follower[] {
  const rank = (id: number): number => [...set.role.preferredOwners, id].indexOf(id);
  return set.members
    .toSorted((left, right) => rank(left.id) - rank(right.id))
    .flatMap(({ id, node, isSynchronous }) => {
      const report = reportOn(state, set, id);
      if (report?.source === undefined) return [];
      const isCandidate = isSynchronous && report.copy !== null && report.fitness !== "unfit";
      return { ...report.source, node, isStreaming: report.activity === "following", isCandidate };
    });
}

/** While there is one, no member may be promoted, not even by force. */
export function seeingSourceAlive(followers: readonly Follower[]): Follower | undefined {
  return followers.find(({ state }) => state === "running" || state === "stopping");
}

/** The member that loses no commit. */
export function withLastRecord(followers: readonly Follower[]): Follower | undefined {
  return followers.find(({ isCandidate, state }) => isCandidate && state === "stopped");
}

/** For a preview, while the source runs. */
export function expectedPrimary(followers: readonly Follower[]): Follower | undefined {
  const candidates = followers.filter(({ isCandidate }) => isCandidate);
  return candidates.find(({ state }) => state === "running") ?? candidates[0];
}

/** The member that loses least. @param positionOf in the log of the source; null = it is not known */
export function newestFollower(
  followers: readonly Follower[],
  positionOf: (node: string) => number | null,
): Follower | undefined {
  return followers
    .filter(({ isCandidate }) => isCandidate)
    .toSorted((left, right) => (positionOf(right.node) ?? -1) - (positionOf(left.node) ?? -1))[0];
}
