import { EventCatalogue } from "../../model/events.ts";
import type { ClusterEvent } from "../../model/events.ts";
import { FAILOVERS_MAX } from "../../model/failovers.ts";
import type { Failover } from "../../model/failovers.ts";
import type { HistoryEntry } from "../../model/history.ts";
import type { ViewInput } from "../../model/inputs.ts";
import type { EventFile } from "./event-file.ts";
import { entryOf, selectEvents } from "./events.ts";
import type { EventQuery } from "./events.ts";
import type { HistoryFile } from "./file.ts";
import { waterfall } from "./waterfall.ts";
import type { FailoverQuery } from "./waterfall.ts";

/** For a role that has not been online again, the orders of this time are enough to see why. */
const WATCHED_MS = 600_000;
const EVENTS_MAX = 500;
/** A node that was left out is in a view without it within this time, or nothing was measured. */
const SILENCE_BEFORE_MS = 600_000;
/** The log records the loss first. */
const WRITTEN_WITHIN_MS = 10_000;
const SILENCES_MAX = 10;

const { GroupFailover, GroupMoving, GroupOnline, NodeDown, NodeSilent } = EventCatalogue;
const DECISIONS = [GroupFailover.code, GroupMoving.code];

/** The changes of owner that this node's files record, oldest first. */
export function readFailovers(
  { events, history }: { readonly events: EventFile; readonly history: HistoryFile },
  { limit, id, ...range }: FailoverQuery,
): Failover[] {
  const query = { ...range, ...(id === undefined ? {} : { id }), limit: Math.min(limit, FAILOVERS_MAX) };
  const decisions = DECISIONS.flatMap((code) => events.select({ ...query, code }));
  const spans = selectEvents(decisions, query).map((decision) => spanOf(events, decision));
  // Roles of one node move together: their entries are read once for all.
  const orders = history.orders(spans);
  const views = new Map<string, ViewOfDecision>();
  const causes = new Map<string | null, Cause>([[null, { cause: null, silence: null }]]);
  return spans.map((span) => {
    const entry = entryOf(span.decision.id);
    const view = views.get(entry) ?? viewOf(history.find(entry));
    views.set(entry, view);
    const { decision, group, sinceMs, untilMs } = span;
    const own = (orders.get(group) ?? []).filter(({ wallTimeMs: ms }) => ms >= sinceMs && ms <= untilMs);
    const because = causes.get(decision.cause) ?? causeOf(events, decision.cause!);
    causes.set(decision.cause, because);
    return waterfall({
      decision,
      ...because,
      before: lastOnline(events, decision),
      events: span.events,
      entries: view.isKept ? own : null,
      hasTakeoverWaits: view.hasTakeoverWaits,
    });
  });
}

/** Selects the events of the decision's role, under any of its names. */
function roleOf({ group, groupId }: ClusterEvent): Pick<EventQuery, "group" | "groupId"> {
  return groupId === undefined ? { group: group ?? "" } : { groupId };
}

function lastOnline(events: EventFile, decision: ClusterEvent): ClusterEvent | null {
  const query = { code: GroupOnline.code, before: decision, limit: 1 };
  const [found] = events.select({ ...query, ...roleOf(decision) });
  // It may have been online since before events had ids.
  return found ?? events.select({ ...query, group: decision.group ?? "", groupId: null })[0] ?? null;
}

interface Span {
  readonly decision: ClusterEvent;
  readonly group: string;
  readonly sinceMs: number;
  readonly untilMs: number;
  /** The role's events, until it was online or something else was decided. */
  readonly events: readonly ClusterEvent[];
}

function spanOf(events: EventFile, decision: ClusterEvent): Span {
  const group = decision.group ?? "";
  const ends = [...DECISIONS, GroupOnline.code].flatMap((code) =>
    events.select({ ...roleOf(decision), code, after: decision, limit: 1 }),
  );
  const end = selectEvents(ends, { after: decision, limit: 1 })[0];
  const untilMs = end?.wallTimeMs ?? decision.wallTimeMs + WATCHED_MS;
  const known = events.select({ ...roleOf(decision), after: decision, untilMs: untilMs + 1, limit: EVENTS_MAX });
  const at = known.findIndex(({ id }) => id === end?.id);
  return {
    decision,
    group,
    sinceMs: decision.wallTimeMs,
    untilMs,
    events: at === -1 ? known : known.slice(0, at + (end?.code === GroupOnline.code ? 1 : 0)),
  };
}

interface ViewOfDecision {
  /** The entries are still there. */
  readonly isKept: boolean;
  /** Whether the engine has takeover waits; null = not known. */
  readonly hasTakeoverWaits: boolean | null;
}

function viewOf(entry: HistoryEntry | null): ViewOfDecision {
  if (entry === null || entry.input === "") return { isKept: entry !== null, hasTakeoverWaits: null };
  const { kind, holds = [], holdAbsentMs = 0 } = JSON.parse(entry.input) as ViewInput;
  const mayServe = holds.some(({ leaseMs, permitMs }) => leaseMs > 0 || permitMs > 0);
  return { isKept: true, hasTakeoverWaits: kind === "view" && (holdAbsentMs > 0 || mayServe) };
}

interface Cause {
  readonly cause: ClusterEvent | null;
  /** How long a lost node had been silent. */
  readonly silence: ClusterEvent | null;
}

function causeOf(events: EventFile, id: string): Cause {
  const cause = events.select({ id, limit: 1 })[0] ?? null;
  return { cause, silence: cause?.code === NodeDown.code ? silenceBefore(events, cause) : null };
}

/** The orderer of the view without the node writes down for how long nothing had come from it. */
function silenceBefore(events: EventFile, { node, wallTimeMs }: ClusterEvent): ClusterEvent | null {
  if (node === null) return null;
  const range = { sinceMs: wallTimeMs - SILENCE_BEFORE_MS, untilMs: wallTimeMs + WRITTEN_WITHIN_MS };
  const found = events.select({ code: NodeSilent.code, node, ...range, limit: SILENCES_MAX });
  return found.findLast(({ lasted }) => lasted !== undefined && lasted.untilMs <= wallTimeMs) ?? null;
}
