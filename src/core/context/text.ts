/** For commands that are refused for one instance: web#2 becomes web. */
export function wholeRole(name: string): string {
  return name.replace(/#.*$/, "");
}

/** Names in quotes, for a sentence: 'a', 'b'. */
export function quoted(names: readonly string[]): string {
  return names.map((name) => `'${name}'`).join(", ");
}

/** The verb that follows a list: "'a', 'b' are offline". */
export function areOrIs(things: readonly unknown[]): "are" | "is" {
  return things.length === 1 ? "is" : "are";
}

export const HOUR_MS = 3_600_000;

export function times(count: number): string {
  return count === 1 ? "once" : count === 2 ? "twice" : `${count} times`;
}

/** A remaining time, rounded to what people care about. */
export function roughly(ms: number): string {
  if (ms >= 2 * HOUR_MS) return `about ${Math.round(ms / HOUR_MS)} hours`;
  if (ms >= 120_000) return `about ${Math.round(ms / 60_000)} minutes`;
  if (ms >= 2_000) return `about ${Math.round(ms / 1_000)} seconds`;
  return `${ms} ms`;
}

/** A length of time in words, whole numbers only. */
export function duration(ms: number): string {
  for (const [unit, length] of [
    ["hour", HOUR_MS],
    ["minute", 60_000],
    ["second", 1_000],
  ] as const) {
    if (ms >= length && ms % length === 0) return `${ms / length} ${unit}${ms === length ? "" : "s"}`;
  }
  return `${ms} ms`;
}
