import type { OutputLine } from "../../model/history.ts";

/**
 * The format of lines in the output file of a role: the first of those that come together has the time and the node
 * before it, `2026-05-04T02:13:00.123Z n1 text`, and the others have the same. Old files have times only in lines of
 * ours.
 */

export type LineOfFile = Omit<OutputLine, "resource">;

const NEWLINE = 10;
const DASH = 45;
const LETTER_T = 84;
const BRACKET = 91;
const SPACE = 32;
const STAMPED = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z) (\S{1,255}) ?(.*)$/s;
const OURS_BEFORE = /^\[muster (\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z) (\S{1,255})\] (.*)$/s;
/** Longer lines are truncated when they are read. */
const TEXT_MAX = 8_192;

/**
 * Puts the stamp before the first line that begins in the data, and before each that looks as if it had one.
 *
 * @param startsLine whether the data begins with a new line
 */
export function stamped(data: Buffer, startsLine: boolean, node: string, atMs: number): Buffer {
  const stamp = Buffer.from(`${new Date(atMs).toISOString()} ${node} `);
  const parts: Buffer[] = [];
  let copied = 0;
  for (let start = startsLine ? 0 : nextLine(data, 0); start < data.length; start = nextLine(data, start)) {
    if (parts.length > 0 && !mayResembleStamp(data, start)) continue;
    parts.push(data.subarray(copied, start), stamp);
    copied = start;
  }
  return Buffer.concat([...parts, data.subarray(copied)]);
}

function nextLine(data: Buffer, from: number): number {
  const end = data.indexOf(NEWLINE, from);
  return end < 0 ? data.length : end + 1;
}

/** The rest of the line may follow later. */
function mayResembleStamp(data: Buffer, start: number): boolean {
  if (start + 10 >= data.length) return data.indexOf(NEWLINE, start) < 0;
  if (data[start] === BRACKET && data[start + "[muster".length] === SPACE) return true;
  return data[start + 4] === DASH && data[start + 10] === LETTER_T;
}

/** @param before what a line without a stamp has when none stands before it */
export function parseLines(text: string, before: Omit<LineOfFile, "text">): LineOfFile[] {
  if (text === "") return [];
  let { atMs, node } = before;
  return text
    .replace(/\n$/, "")
    .split("\n")
    .map((line) => {
      const [, time, from, rest] = STAMPED.exec(line) ?? OURS_BEFORE.exec(line) ?? [];
      // A file may begin in the middle of a line, with a program's text.
      if (from === undefined || Number.isNaN(Date.parse(time!))) return { atMs, node, text: line.slice(0, TEXT_MAX) };
      atMs = Date.parse(time!);
      node = from;
      const isOurs = line.startsWith("[");
      return { atMs, node, text: `${isOurs ? "[muster] " : ""}${(rest ?? "").slice(0, TEXT_MAX)}` };
    });
}
