import { EventCatalogue } from "../model/events.ts";
import { same } from "../model/identifiers.ts";
import { namingOf } from "../model/roles/names.ts";
import type { NamedKind, NamePeriod } from "../model/roles/names.ts";
import type { EventPage, EventRequest } from "../service/events/event-log.ts";
import type { ServiceFacade } from "../service/facade.ts";
import { selectEvents } from "../service/history/events.ts";

/** Follows a role, resource or user back through its renames, as far as the nodes still have their events. */

const QUERIES_MAX = 16;
const PAGE_EVENTS = 500;

/** Whether something of this kind has the name now. The history can also be read while there is no state. */
export function isNameInUse(facade: ServiceFacade, kind: NamedKind, name: string): boolean {
  try {
    const state = facade.state();
    const { users } = state.tables;
    if (kind === "User") return users.keys().some((id) => same(users.get(id)!.name, name));
    return (kind === "Role" ? state.groupIdNamed(name) : state.resourceIdNamed(name)) !== undefined;
  } catch {
    return false;
  }
}

/** The names that it has had, newest first. A name that is not in use stands for all that have had it. */
export async function namePeriodsOf(facade: ServiceFacade, kind: NamedKind, present: string): Promise<NamePeriod[]> {
  if (!isNameInUse(facade, kind, present)) return [{ name: present }];
  const { code } = EventCatalogue.ConfigurationChanged;
  const periods: NamePeriod[] = [];
  let period: NamePeriod = { name: present };
  let before: string | undefined;
  for (let count = 0; count < QUERIES_MAX; count++) {
    const { name } = period;
    const filter = { Role: { group: name }, Resource: { resource: name }, User: {} }[kind];
    const { events } = await facade.history.events.list({ ...filter, code, before, limit: PAGE_EVENTS });
    const naming = events.findLast((event) => same(namingOf(event, kind)?.name ?? "", name));
    const isAll = events.length < PAGE_EVENTS;
    before = (naming ?? events[0])?.id;
    if (naming === undefined && isAll) break;
    if (naming === undefined) continue;
    // The first one with a name needs no limit, which would hide entries after a clock was set back.
    periods.push({ ...period, sinceMs: isAll && naming === events[0] ? undefined : naming.wallTimeMs });
    const { formerName } = namingOf(naming, kind)!;
    if (formerName === null) return periods;
    // The audit log has the rename itself under the former name.
    period = { name: formerName, untilMs: naming.wallTimeMs + 1 };
  }
  return [...periods, period];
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
  const periodsOf = async (kind: NamedKind, name?: string): Promise<Partial<NamePeriod>[]> =>
    name === undefined ? [{}] : namePeriodsOf(facade, kind, name);
  const [roles, resources] = await Promise.all([periodsOf("Role", group), periodsOf("Resource", resource)]);
  const filters = roles
    .flatMap((role) =>
      resources.map((part) => ({ group: role.name, resource: part.name, ...overlap(overlap(role, part), request) })),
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
