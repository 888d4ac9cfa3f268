import { printableLines } from "../model/text/untrusted.ts";

/** Data goes to stdout, talk to stderr; tables for people, JSON for programs. */

export function data(text: string): void {
  write(process.stdout, text.endsWith("\n") ? text : `${text}\n`);
}

export function printNote(text: string): void {
  write(process.stderr, `${text}\n`);
}

/** Texts of guests, programs and clients must not control a terminal. Files and pipes get the exact values. */
export function write(stream: NodeJS.WriteStream, text: string): void {
  stream.write(stream.isTTY ? printableLines(text) : text);
}

export function json(value: unknown): void {
  data(JSON.stringify(value, null, 2));
}

/** Rows under a heading, columns as wide as their widest cell; the last one is not padded. */
export function table(heading: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = heading.map((title, column) =>
    Math.max(title.length, ...rows.map((row) => (row[column] ?? "").length)),
  );
  const line = (cells: readonly string[]): string =>
    cells
      .map((cell, column) => (column === heading.length - 1 ? cell : cell.padEnd(widths[column]!)))
      .join("  ")
      .trimEnd();
  return [line(heading), ...rows.map(line)].join("\n");
}

export function clock(wallTimeMs: number): string {
  return new Date(wallTimeMs).toISOString().slice(11, 23);
}

/** Formats a local date and time: "2026-05-04 02:13:00.123"; in UTC it ends in Z. */
export function moment(wallTimeMs: number, isUtc = false): string {
  const offsetMs = isUtc ? 0 : new Date(wallTimeMs).getTimezoneOffset() * 60_000;
  const text = new Date(wallTimeMs - offsetMs).toISOString().slice(0, 23).replace("T", " ");
  return isUtc ? `${text}Z` : text;
}

/** @param what only they know: "its own events" */
export function printMissing(nodes: readonly string[], what: string): void {
  for (const node of nodes) printNote(`${node} does not answer: ${what} are missing.`);
}

/** "One sentence" lists: a, b and c. */
export function list(items: readonly string[]): string {
  return items.length === 0 ? "none" : items.join(", ");
}
