import { FIRST_LOOK, ORDERS } from "./picture.ts";
import type { Look } from "./picture.ts";

/** A key press as reported by `node:readline`. */
export interface Key {
  readonly name?: string | undefined;
  readonly ctrl?: boolean | undefined;
  readonly sequence?: string | undefined;
}

const FILTER_MAX = 64;

/** @param page rows of a page @returns how it looks after the key; null = the end */
export function afterKey(look: Look, { name = "", ctrl = false, sequence = "" }: Key, page: number): Look | null {
  if (ctrl) return name === "c" || name === "d" ? null : look;
  if (name === "escape") return { ...FIRST_LOOK, order: look.order };
  if (look.isTyping) {
    if (name === "return" || name === "enter") return { ...look, isTyping: false };
    if (name === "backspace") return { ...look, filter: look.filter.slice(0, -1), skipped: 0 };
    const isText = sequence.length === 1 && sequence >= " " && look.filter.length < FILTER_MAX;
    return isText ? { ...look, filter: look.filter + sequence, skipped: 0 } : look;
  }
  const by = (rows: number): Look => ({ ...look, skipped: Math.max(0, look.skipped + rows) });
  switch (sequence === "/" ? "/" : name) {
    case "q":
      return null;
    case "/":
      return { ...look, isTyping: true };
    case "s":
      return { ...look, order: ORDERS[(ORDERS.indexOf(look.order) + 1) % ORDERS.length]!, skipped: 0 };
    case "up":
    case "k":
      return by(-1);
    case "down":
    case "j":
      return by(1);
    case "pageup":
      return by(-page);
    case "pagedown":
    case "space":
      return by(page);
    case "home":
      return { ...look, skipped: 0 };
    case "end":
      return { ...look, skipped: Number.MAX_SAFE_INTEGER };
    default:
      return look;
  }
}
