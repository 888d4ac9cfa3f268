import type { SourceReport } from "../../../model/replicas/members.ts";

/** The steps of a member whose role follows servers outside the cluster (docs/proofs/take-over.md). */

export interface SourcePrimary {
  readonly kind: "primary";
  readonly timeline: number;
  readonly flushed: number;
  /** Its first superuser. */
  readonly owner: string;
}

/** The answer of one server. "stopped": its host refuses the connection. "changing": it is starting or stopping. */
export type Sighting = { readonly name: string } & (
  | SourcePrimary
  | { readonly kind: "standby" | "changing" | "stopped" }
  | { readonly kind: "refusing" | "unreachable"; readonly problem: string }
);

export interface FollowerSituation {
  /** "outdated": they cannot continue with the source's log. "own": they did not come from the source. */
  readonly data: "none" | "whole" | "outdated" | "own";
  readonly hasPrimary: boolean;
  /** Nothing is repaired on hold. */
  readonly mayRepair: boolean;
  readonly isRunning: boolean;
  readonly needsRestart: boolean;
  /** Whether its server has the present connection to the source. */
  readonly isConfigured: boolean;
}

export function stepFollower(seen: FollowerSituation): "start" | "stop" | "follow" | "copy" | "wait" {
  const { data, isRunning, mayRepair } = seen;
  if (data === "own") return "wait";
  if (data !== "whole" && seen.hasPrimary && mayRepair) return isRunning ? "stop" : "copy";
  if (!isRunning) return data === "whole" ? "start" : "wait";
  if (seen.needsRestart && mayRepair) return "stop";
  return seen.isConfigured ? "wait" : "follow";
}

/**
 * Whether no server can have accepted a write since this member last received from the source.
 *
 * @param isStreaming read before the servers were asked
 */
export function hasMissedNothing(before: boolean, isStreaming: boolean, servers: readonly Sighting[]): boolean {
  return isStreaming || (before && servers.every(({ kind }) => ["standby", "changing", "stopped"].includes(kind)));
}

/** @param isShutDown the last record that it has received is the checkpoint of a shutdown */
export function judgeSource(servers: readonly Sighting[], hasAll: boolean, isShutDown: boolean): SourceReport {
  for (const kind of ["primary", "refusing", "standby", "changing", "unreachable"] as const) {
    const server = servers.find((one) => one.kind === kind);
    if (server === undefined) continue;
    const [state, text] = MEANINGS[kind];
    return { state, text: `the server at ${server.name} ${text}${"problem" in server ? ` (${server.problem})` : ""}` };
  }
  if (!hasAll) return { state: "unknown", text: "the source has stopped, but this copy was not connected to it then" };
  return isShutDown
    ? { state: "stopped", text: "the source has stopped, and this copy has its last record" }
    : { state: "unknown", text: "the source has stopped without an orderly shutdown" };
}

const MEANINGS = {
  primary: ["running", "is the primary"],
  refusing: ["running", "runs, and refuses the login"],
  standby: ["stopping", "is a standby, which could be promoted"],
  changing: ["stopping", "is stopping or starting"],
  unreachable: ["unknown", "does not answer, and may still accept writes"],
} as const;

export const PAGE_BYTES = 8_192;
const PAGE_HEADER_BYTES = { short: 24, long: 40 };
const ALIGNMENT = 8;

/** The position after a record that is shorter than a page. The header of the next page may be within it. */
export function endOfRecord(position: number, bytes: number, segmentBytes: number): number {
  const end = position + Math.ceil(bytes / ALIGNMENT) * ALIGNMENT;
  const nextPage = (Math.floor(position / PAGE_BYTES) + 1) * PAGE_BYTES;
  return end <= nextPage ? end : end + PAGE_HEADER_BYTES[nextPage % segmentBytes === 0 ? "long" : "short"];
}
