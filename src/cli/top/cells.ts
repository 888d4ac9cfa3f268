/** Text in the cells of a terminal: as wide as it may be, and never a command to the terminal. */

/** A semantic style: a terminal without colours shows the mark in front. */
export type Tone = "plain" | "strong" | "dim" | "bad" | "warning" | "moving" | "good";

export interface Span {
  readonly text: string;
  readonly tone: Tone;
}

/** One line of the screen. */
export type Line = readonly Span[];

const CODES: Readonly<Record<Tone, string>> = {
  plain: "",
  strong: "1",
  dim: "2",
  bad: "1;31",
  warning: "33",
  moving: "36",
  good: "32",
};

/** Names and texts come from programs as well: an escape sequence in them must stay text. */
// oxlint-disable-next-line no-control-regex -- these are what it is for
const CONTROL = /[\u0000-\u001f\u007f-\u009f]/g;

export function span(text: string, tone: Tone = "plain"): Span {
  return { text: text.replace(CONTROL, " "), tone };
}

/** At most so many characters; what is cut off is seen to be. */
export function fit(text: string, width: number): string {
  if (text.length <= width) return text;
  return width < 2 ? text.slice(0, width) : `${text.slice(0, width - 1)}…`;
}

/** Exactly so many characters. */
export function cell(text: string, width: number): string {
  return fit(text, width).padEnd(width);
}

/** @param isColoured otherwise the text alone */
export function lineText(line: Line, width: number, isColoured: boolean): string {
  let left = width;
  let text = "";
  for (const { text: whole, tone } of line) {
    const part = fit(whole, left);
    left -= part.length;
    text += isColoured && CODES[tone] !== "" && part !== "" ? `\u001B[${CODES[tone]}m${part}\u001B[0m` : part;
    if (left === 0) break;
  }
  return isColoured ? text : text.trimEnd();
}
