import {
  INCIDENT_KINDS,
  INCIDENT_TEXT_MAX,
  RECURRENCE_MS,
  REMINDER_MS,
  SETTLE_MS,
  incidentKey,
  isOpen,
} from "../../model/alerts/incidents.ts";
import type { Incident, IncidentKey } from "../../model/alerts/incidents.ts";
import { EVENT_LEVELS } from "../../model/event-levels.ts";
import type { EventLevel } from "../../model/event-levels.ts";
import { callsPerson, EventCatalogue } from "../../model/events.ts";
import type { ClusterEvent } from "../../model/events.ts";
import type { Report } from "./message.ts";

/** Turns events into reports of incidents (model/alerts/incidents.ts). Pure: the sender supplies time and state. */

export interface Outcome {
  /** The report; null = there is nothing to send. */
  readonly report: Report | null;
  /** To be noted once the report has arrived. */
  readonly changed: readonly Incident[];
}

/** Further events, and incidents that are still open, are named up to this number in one message. */
const LINES_MAX = 5;

/** Whether the event can close an incident. */
export function isClosing(code: number): boolean {
  return kindsWith("closes", code).length > 0;
}

/**
 * What follows from the events of one entry of the log. They have one cause, so they make one message at most.
 *
 * @param level events below it open no incident
 */
export function reportOfEvents(
  known: readonly Incident[],
  events: readonly ClusterEvent[],
  level: EventLevel,
  nowMs: number,
): Outcome {
  const byKey = new Map(known.map((one) => [incidentKey(one), one]));
  const changed = new Map<string, Incident>();
  const latest = (key: IncidentKey): Incident | undefined =>
    changed.get(incidentKey(key)) ?? byKey.get(incidentKey(key));
  const put = (one: Incident): void =>
    void changed.set(incidentKey(one), { ...one, changedMs: Math.max(nowMs, (latest(one)?.changedMs ?? 0) + 1) });
  const news = new Map<string, { readonly key: IncidentKey; readonly event: ClusterEvent }>();
  for (const event of events) {
    for (const kind of kindsWith("closes", event.code)) {
      const open = latest(keyOf(kind, event));
      if (open !== undefined && isOpen(open))
        put({ ...open, end: { id: event.id, code: event.code, text: shorten(event.text) } });
    }
    const key = keyOf(kindsWith("opens", event.code)[0] ?? String(event.code), event);
    const before = latest(key);
    const isRepeated = before !== undefined && !before.isEnded;
    if (isRepeated) put({ ...before, end: null });
    const isNews = !isRepeated || callsPerson(event.code) || nowMs - before.reportedMs >= REMINDER_MS;
    if (isNews && rank(event.level) <= rank(level) && !news.has(incidentKey(key)))
      news.set(incidentKey(key), { key, event });
  }
  const [first, ...others] = [...news.values()].sort((left, right) => urgency(left.event) - urgency(right.event));
  if (first === undefined) return { report: null, changed: [...changed.values()] };
  const { key, event } = first;
  const related = known.find((one) => isOpen(one) && (incidentKey(one) === incidentKey(key) || isOfSameRole(one, key)));
  const id = related?.id ?? event.id;
  for (const one of news.values()) {
    const before = latest(one.key);
    const isFlapping = before !== undefined && (before.isEnded || before.isFlapping);
    const text = shorten(one.event.text);
    put({ ...one.key, id, text, reportedMs: nowMs, changedMs: nowMs, isFlapping, end: null, isEnded: false });
  }
  const hasEnd = [...news.keys()].some((one) => isOpen(changed.get(one)!));
  const status = related !== undefined ? "update" : hasEnd ? "problem" : "event";
  const call = [first, ...others].find((one) => callsPerson(one.event.code))?.event;
  const more = limited(others.map((one) => lineOf(one.event, call)));
  const report = { event, status, incident: status === "event" ? null : id, more, ...(call && { call }) } as const;
  return { report, changed: [...changed.values()] };
}

/** Lower comes first: by level, and within a level what needs a person. */
function urgency({ level, code }: ClusterEvent): number {
  return 2 * rank(level) - Number(callsPerson(code));
}

/** @param call its command is the last line of the message, so it is not repeated */
function lineOf({ code, text, next }: ClusterEvent, call: ClusterEvent | undefined): string {
  return callsPerson(code) && next !== call?.next ? `${text} Next: ${next}` : text;
}

/**
 * The next resolution that is due. Incidents that began together, and are over at about the same time, share one
 * message.
 *
 * @param isOver whether it is over now, by its closing event or by the cluster's state
 */
export function reportOfEnd(known: readonly Incident[], isOver: (one: Incident) => boolean, nowMs: number): Outcome {
  const overdueMs = (one: Incident): number => nowMs - one.changedMs - (one.isFlapping ? RECURRENCE_MS : SETTLE_MS);
  for (const [id, all] of Map.groupBy(known.filter(isOpen), (one) => one.id)) {
    const over = all.filter(isOver);
    const due = over.filter((one) => overdueMs(one) >= 0);
    const [first] = due;
    if (first === undefined) continue;
    const isOneSettling = over.some((one) => overdueMs(one) < 0 && overdueMs(one) >= -SETTLE_MS);
    if (isOneSettling && due.every((one) => overdueMs(one) < SETTLE_MS)) continue;
    const [text = "", ...others] = new Set(due.map((one) => one.end?.text ?? `Resolved: ${one.text}`));
    const rest = all.filter((one) => !due.includes(one));
    const event: ClusterEvent = {
      id: first.end?.id ?? `${id}.${first.changedMs}`,
      code: first.end?.code ?? 0,
      level: "information",
      cause: id,
      wallTimeMs: first.end === null ? nowMs : first.changedMs,
      clusterTimeMs: 0,
      node: first.node === "" ? null : first.node,
      group: first.group === "" ? null : first.group,
      resource: null,
      text,
      next: null,
    };
    const standing = (one: Incident): string => (over.includes(one) ? "Resolved, unless it recurs" : "Still open");
    const more = [...limited(others), ...limited(rest.map((one) => `${standing(one)}: ${one.text}`))];
    return {
      report: { event, status: rest.length === 0 ? "resolved" : "update", incident: id, more },
      changed: due.map((one) => ({ ...one, isEnded: true, changedMs: Math.max(nowMs, one.changedMs + 1) })),
    };
  }
  return { report: null, changed: [] };
}

function kindsWith(list: "opens" | "closes", code: number): string[] {
  return Object.keys(INCIDENT_KINDS).filter((kind) =>
    INCIDENT_KINDS[kind]![list].some((name) => EventCatalogue[name].code === code),
  );
}

function keyOf(kind: string, event: ClusterEvent): IncidentKey {
  const field = (name: "node" | "group" | "resource" | "subject"): string =>
    INCIDENT_KINDS[kind]?.per.includes(name) === false ? "" : (event[name] ?? "");
  return { kind, node: field("node"), group: field("group"), resource: field("resource"), subject: field("subject") };
}

/** A failed check, the restart, and the failure for good are stages of one incident. */
function isOfSameRole(one: IncidentKey, other: IncidentKey): boolean {
  return one.group !== "" && one.node === "" && incidentKey(one) === incidentKey({ ...other, kind: one.kind });
}

function rank(level: EventLevel): number {
  return EVENT_LEVELS.indexOf(level);
}

function shorten(text: string): string {
  return text.length <= INCIDENT_TEXT_MAX ? text : `${text.slice(0, INCIDENT_TEXT_MAX - 1)}…`;
}

function limited(lines: readonly string[]): string[] {
  const left = lines.length - LINES_MAX;
  return left > 0 ? [...lines.slice(0, LINES_MAX), `And ${left} more.`] : [...lines];
}
