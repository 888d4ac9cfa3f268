import type { NlbEvent } from "../../../nlb/core/views.ts";
import { useFresh } from "../../data/answers.ts";
import { call } from "../../data/api.ts";
import { Card } from "../../parts/Card.tsx";
import { LevelIcon } from "../../parts/Events.tsx";
import { momentText } from "../../parts/moments.ts";

const EVERY_MS = 3_000;
const SHOWN = "8";

/** Recent events of this host, newest first: health, convergences, changes. */
export function Events() {
  const read = () => call<readonly NlbEvent[]>("GET", "/nlb/events", { query: { limit: SHOWN } });
  const events = useFresh(read, "events", { everyMs: EVERY_MS }).value;
  if (events === null || events.length === 0) return null;
  return (
    <Card title="Recent events on this host">
      <ul class="events">
        {events.toReversed().map(({ id, wallTimeMs, level, text }) => (
          <li key={id}>
            <LevelIcon level={level} />
            <span>{text}</span>
            <time dateTime={new Date(wallTimeMs).toISOString()} class="age">
              {momentText(wallTimeMs)}
            </time>
          </li>
        ))}
      </ul>
    </Card>
  );
}
