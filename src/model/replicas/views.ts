import { duration } from "../text/durations.ts";
import { roundedSize } from "../text/sizes.ts";
import type { ReplicaActivity, ReplicaFigures } from "./members.ts";

/** Replicated roles as people see them. */

export interface MemberView {
  readonly node: string;
  readonly part: "primary" | "synchronous" | "asynchronous";
  /** "stopped" = its server does not run; "unknown" = it has not reported, or the answering node has no majority. */
  readonly activity: ReplicaActivity | "stopped" | "unknown";
  /** Whether it has every acknowledged commit; null = not known. */
  readonly isComplete: boolean | null;
  /** When it was last complete; null = it still is, or never was. */
  readonly completeUntilWallMs: number | null;
  /** As a clause; null = it has none. */
  readonly problem: string | null;
  /** Settings that take effect at the next start of its server. */
  readonly restartFor: readonly string[];
  /** The logical replication slots that would survive a failover to it. On the primary: all that are copied. */
  readonly slots?: readonly string[];
  /** The figures of the member; null = not known. */
  readonly figures: ReplicaFigures | null;
}

export interface ReplicaSetView {
  /** Of the role. */
  readonly name: string;
  /** The name of its server. */
  readonly resource: string;
  /** The node of the primary; null = there is none. */
  readonly primary: string | null;
  /** The member that would be promoted if the primary failed now; null = none could be. */
  readonly next: string | null;
  /** The server outside the cluster that the role follows until its takeover. */
  readonly follows?: string;
  readonly minimumCopies: number;
  readonly members: readonly MemberView[];
  /** Whole sentences: who would be promoted, or what the role waits for. */
  readonly summary: string;
  /** The command that helps; null = none is needed. */
  readonly command: string | null;
  /** Absent = not known for this kind of server, or in an answer about the past. */
  readonly connections?: Connections;
}

export interface Connections {
  /** Connection strings for the addresses of the primary. */
  readonly writers: readonly string[];
  readonly readers: readonly string[];
  /** The command with which root on a member gets a session. */
  readonly shell: string;
}

const UNKNOWN = "unknown";

/** The table of members, for the command line and the console. */
export const MEMBER_COLUMNS: Readonly<Record<string, (member: MemberView, set: ReplicaSetView) => string>> = {
  Node: ({ node }) => node,
  Part: ({ node, part }, { next }) => (node === next ? `${part}, next` : part),
  Activity: ({ activity, figures }) =>
    typeof figures?.fraction === "number" ? `${activity}, ${Math.floor(100 * figures.fraction)} %` : activity,
  Complete: ({ isComplete }) => (isComplete === null ? UNKNOWN : isComplete ? "yes" : "no"),
  Position: ({ figures }) => figures?.positionText ?? UNKNOWN,
  Lag: ({ part, figures }) => (part === "primary" ? "-" : lagText(figures)),
  Problem: ({ problem }) => problem ?? "",
};

function lagText(figures: ReplicaFigures | null): string {
  const { lagBytes = null, lagMs = null } = figures ?? {};
  if (lagBytes === null) return UNKNOWN;
  if (lagBytes === 0) return "none";
  const size = roundedSize(lagBytes);
  return lagMs === null ? size : `${size}, ${duration(lagMs)}`;
}
