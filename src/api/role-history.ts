import { EventCatalogue } from "../model/events.ts";
import { namingOf } from "../model/roles/names.ts";
import type { NamePeriod } from "../model/roles/names.ts";
import type { EventPage, EventRequest } from "../service/events/event-log.ts";
import type { ServiceFacade } from "../service/facade.ts";
import { selectEvents } from "../service/history/events.ts";

/** Follows a role back through its renames, as far as the nodes still have their events. */

const QUERIES_MAX = 16;
const PAGE_EVENTS = 500;

/** Newest first. A name that no role has now stands for all roles that have had it. */
export async function namePeriodsOf(facade: ServiceFacade, role: string): Promise<NamePeriod[]> {
  if (facade.state().groupIdNamed(role) === undefined) return [{ name: role }];
  const { code } = EventCatalogue.ConfigurationChanged;
  const periods: NamePeriod[] = [];
  let period: NamePeriod = { name: role };
  let before: string | undefined;
  for (let count = 0; count < QUERIES_MAX; count++) {
    const { events } = await facade.history.events.list({ group: period.name, code, before, limit: PAGE_EVENTS });
    const naming = events.findLast((event) => namingOf(event) !== undefined);
    const isAll = events.length < PAGE_EVENTS;
    before = (naming ?? events[0])?.id;
    if (naming === undefined && isAll) break;
    if (naming === undefined) continue;
    // The first role with a name needs no limit, which would hide entries after a clock was set back.
    periods.push({ ...period, sinceMs: isAll && naming === events[0] ? undefined : naming.wallTimeMs });
    const { formerName } = namingOf(naming)!;
    if (formerName === null) return periods;
    // The audit log has the rename itself under the former name.
    period = { name: formerName, untilMs: naming.wallTimeMs + 1 };
  }
  return [...periods, period];
}

/** As `EventLog.list`, with `group` standing for the role that has this name now. */
export async function listEvents(facade: ServiceFacade, request: EventRequest): Promise<EventPage> {
  const { group, after, limit, sinceMs = 0, untilMs = Number.MAX_SAFE_INTEGER } = request;
  if (group === undefined) return facade.history.events.list(request);
  const pages = await Promise.all(
    (await namePeriodsOf(facade, group)).map((period) =>
      facade.history.events.list({
        ...request,
        group: period.name,
        sinceMs: Math.max(sinceMs, period.sinceMs ?? 0),
        untilMs: Math.min(untilMs, period.untilMs ?? untilMs),
      }),
    ),
  );
  const byId = new Map(pages.flatMap(({ events }) => events.map((event) => [event.id, event])));
  const all = selectEvents([...byId.values()], { level: request.level, limit: byId.size });
  return {
    events: after === undefined ? all.slice(-limit) : all.slice(0, limit),
    missing: [...new Set(pages.flatMap(({ missing }) => missing))],
  };
}
