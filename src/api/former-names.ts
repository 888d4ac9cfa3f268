import { levelOf } from "../core/index.ts";
import { EventCatalogue } from "../model/events.ts";
import type { ClusterEvent, NamedKind } from "../model/events.ts";
import { IDS_LEVEL, same } from "../model/identifiers.ts";
import { changeOf } from "../model/roles/names.ts";
import type { NamePeriod } from "../model/roles/names.ts";
import type { EventPage, EventRequest } from "../service/events/event-log.ts";
import type { ServiceFacade } from "../service/facade.ts";
import { selectEvents } from "../service/history/events.ts";

/**
 * Finds the entries of a role, resource or user from before its renames. Most events have its id. Other entries have
 * only the name that it had then, which the events of its renames show as far as the nodes still have them.
 */

const QUERIES_MAX = 16;
const PAGE_EVENTS = 500;

/** The id of what has the name now. The history can also be read while there is no state. */
export function idNamed(facade: ServiceFacade, kind: NamedKind, name: string): string | undefined {
  try {
    const state = facade.state();
    const { users } = state.tables;
    if (kind === "user") return users.keys().find((id) => same(users.get(id)!.name, name));
    return kind === "role" ? state.groupIdNamed(name) : state.resourceIdNamed(name);
  } catch {
    return undefined;
  }
}

/** The names that it has had, newest first. A name that is not in use stands for all that have had it. */
export async function namePeriodsOf(facade: ServiceFacade, kind: NamedKind, present: string): Promise<NamePeriod[]> {
  if (idNamed(facade, kind, present) === undefined) return [{ name: present }];
  const { code } = EventCatalogue.ConfigurationChanged;
  const periods: NamePeriod[] = [];
  let period: NamePeriod = { name: present };
  let before: string | undefined;
  for (let count = 0; count < QUERIES_MAX; count++) {
    const { name } = period;
    const filter = { role: { group: name }, resource: { resource: name }, user: {} }[kind];
    const { events } = await facade.history.events.list({ ...filter, code, before, limit: PAGE_EVENTS });
    const naming = events.findLast((event) => gaveName(event, kind, name));
    const isAll = events.length < PAGE_EVENTS;
    before = (naming ?? events[0])?.id;
    if (naming === undefined && isAll) break;
    if (naming === undefined) continue;
    // The first one with a name needs no limit, which would hide entries after a clock was set back.
    periods.push({ ...period, sinceMs: isAll && naming === events[0] ? undefined : naming.wallTimeMs });
    const { formerName } = changeOf(naming, kind)!;
    if (formerName === undefined) return periods;
    // The audit log has the rename itself under the former name.
    period = { name: formerName, untilMs: naming.wallTimeMs + 1 };
  }
  return [...periods, period];
}

function gaveName(event: ClusterEvent, kind: NamedKind, name: string): boolean {
  const change = changeOf(event, kind);
  return change !== undefined && change.what !== "deleted" && same(change.name, name);
}

/** One way to find events of an object. `id` null = among those that have no id. */
type Selector = Partial<NamePeriod> & { readonly id?: string | null };

/** Together they select all events of what has this name now. @param name absent = all events */
export async function selectorsOf(facade: ServiceFacade, kind: NamedKind, name?: string): Promise<Selector[]> {
  if (name === undefined) return [{}];
  const id = idNamed(facade, kind, name);
  if (id === undefined) return [{ name }];
  const byId = levelOf(facade.state()) >= IDS_LEVEL ? [{ id }] : [];
  return [...byId, ...(await namePeriodsOf(facade, kind, name)).map((period) => ({ ...period, id: null }))];
}

interface Times {
  readonly sinceMs?: number | null | undefined;
  readonly untilMs?: number | null | undefined;
}

/** The part of a period that a query asks for. */
export function overlap(period: Times, query: Times): { sinceMs: number; untilMs: number } {
  return {
    sinceMs: Math.max(period.sinceMs ?? 0, query.sinceMs ?? 0),
    untilMs: Math.min(period.untilMs ?? Infinity, query.untilMs ?? Number.MAX_SAFE_INTEGER),
  };
}

/** The entries of several periods, each once: neighbouring periods share the moment of the rename. */
export function distinct<Entry extends { readonly id: string }>(entries: readonly Entry[]): Entry[] {
  return [...new Map(entries.map((entry) => [entry.id, entry])).values()];
}

/** As `EventLog.list`, with `group` and `resource` standing for those that have these names now. */
export async function listEvents(facade: ServiceFacade, request: EventRequest): Promise<EventPage> {
  const { group, resource, after, limit } = request;
  if ((group ?? resource) === undefined) return facade.history.events.list(request);
  const [roles, resources] = await Promise.all([
    selectorsOf(facade, "role", group),
    selectorsOf(facade, "resource", resource),
  ]);
  const filters = roles
    .flatMap((role) =>
      resources.map((part) => ({
        group: role.name,
        groupId: role.id,
        resource: part.name,
        resourceId: part.id,
        ...overlap(overlap(role, part), request),
      })),
    )
    .filter(({ sinceMs, untilMs }) => sinceMs < untilMs);
  const pages = await Promise.all(filters.map((filter) => facade.history.events.list({ ...request, ...filter })));
  const found = distinct(pages.flatMap(({ events }) => events));
  const all = selectEvents(found, { level: request.level, limit: found.length });
  return {
    events: after === undefined ? all.slice(-limit) : all.slice(0, limit),
    missing: [...new Set(pages.flatMap(({ missing }) => missing))],
  };
}
