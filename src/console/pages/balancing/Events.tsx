import type { NlbEvent } from "../../../nlb/core/views.ts";
import { call } from "../../data/api.ts";
import { useOften } from "../../data/often.ts";
import { momentText } from "../../parts/moments.ts";

const EVERY_MS = 3_000;
const SHOWN = "12";
const looks = { critical: "refusal", error: "refusal", warning: "warn", information: "", audit: "" } as const;

/** What happened to this host lately, the newest first: health, convergences, changes. */
export function Events() {
  const answer = useOften(
    () => call<readonly NlbEvent[]>("GET", "/nlb/events", { query: { limit: SHOWN } }),
    EVERY_MS,
  ).value;
  if (answer.value === null || answer.value.length === 0) return null;
  return (
    <section>
      <h2>Recent events on this host</h2>
      <ul class="plain">
        {[...answer.value].reverse().map(({ id, wallTimeMs, level, text }) => (
          <li key={id}>
            <time dateTime={new Date(wallTimeMs).toISOString()} class="quiet">
              {momentText(wallTimeMs)}
            </time>{" "}
            <span class={looks[level]}>{text}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}
