import type { GroupId, ResourceId } from "../../model/identifiers.ts";
import type { OutageAccount, OutagePhase } from "../../model/status/outages.ts";
import type { IndexMap } from "./index-map.ts";

/** The roles that are failing over, and their index. */

/** The account of a role between the decision to fail over and being online. */
export interface OutageRow extends Pick<OutageAccount, "lostNode" | "detectionMs" | "slowestStarts"> {
  /** As it was at the decision. */
  readonly priority: number;
  readonly phase: OutagePhase;
  /** `spentMs` has the time until then. */
  readonly sinceMs: number;
  readonly spentMs: Readonly<Partial<Record<OutagePhase, number>>>;
  /** When each start that is under way was ordered. */
  readonly starting: Readonly<Record<ResourceId, number>>;
  /** From then on it no longer waits for roles with a higher priority; absent = it has not had to. */
  readonly turnAtMs?: number;
}

/** In the index: the groups that wait for their turn. */
export const AWAITING_TURN = "turn";
/** In the index: the priorities that have a {@link startingKey}. */
export const STARTING = "starting";

/** In the index: the groups with this priority that have their turn. */
export function startingKey(priority: number): string {
  return String(priority);
}

type MaybeOutage = OutageRow | null | undefined;

/** Whether lower priorities wait for it. An election takes only a moment, and its start follows at once. */
export function hasTurn(outage: MaybeOutage): boolean {
  return outage?.phase === "start" || outage?.phase === "election";
}

export function indexOutage(index: IndexMap, was: MaybeOutage, is: MaybeOutage, group: GroupId): void {
  const before = keyOf(was);
  const after = keyOf(is);
  if (before === after) return;
  if (before !== null) index.remove(before, group);
  if (before !== null && index.count(before) === 0) index.remove(STARTING, before);
  if (after !== null) index.add(after, group);
  if (after !== null && after !== AWAITING_TURN) index.add(STARTING, after);
}

function keyOf(outage: MaybeOutage): string | null {
  return hasTurn(outage) ? startingKey(outage!.priority) : outage?.phase === "turn" ? AWAITING_TURN : null;
}
