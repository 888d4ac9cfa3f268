import { hrefOf, place } from "../app/router.ts";
import { RANGES } from "./range.ts";
import type { Range, RangeName } from "./range.ts";

const labels: Readonly<Record<RangeName, string>> = {
  "15min": "15 min",
  "1h": "1 hour",
  "6h": "6 hours",
  "1d": "1 day",
  "7d": "7 days",
  "30d": "30 days",
};

/** How much time is shown, and the way back and forth in it. */
export function RangeChoice({ range }: { readonly range: Range }) {
  const { path, query } = place.value;
  const to = (changes: Readonly<Record<string, string | undefined>>): string => hrefOf(path, { ...query, ...changes });
  const half = (range.untilMs - range.fromMs) / 2;
  const moved = (byMs: number): string => to({ until: String(Math.round(range.untilMs + byMs)), at: undefined });
  return (
    <nav class="segments" aria-label="Time shown">
      <a href={moved(-half)} aria-label="Earlier">
        ←
      </a>
      {Object.keys(RANGES).map((name) => (
        <a key={name} href={to({ range: name })} aria-current={name === range.name ? "true" : undefined}>
          {labels[name as RangeName]}
        </a>
      ))}
      {!range.isLive && (
        <>
          <a href={moved(half)} aria-label="Later">
            →
          </a>
          <a href={to({ until: undefined, at: undefined })}>Now</a>
        </>
      )}
    </nav>
  );
}
