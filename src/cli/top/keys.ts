import { INITIAL_SCREEN_STATE, ORDERS } from "./picture.ts";
import type { ScreenState } from "./picture.ts";

/** A key press as reported by `node:readline`. */
export interface Key {
  readonly name?: string | undefined;
  readonly ctrl?: boolean | undefined;
  readonly sequence?: string | undefined;
}

const FILTER_MAX = 64;

/** @param page rows of a page @returns how it looks after the key; null = the end */
export function afterKey(
  screenState: ScreenState,
  { name = "", ctrl = false, sequence = "" }: Key,
  page: number,
): ScreenState | null {
  if (ctrl) return name === "c" || name === "d" ? null : screenState;
  if (name === "escape") return { ...INITIAL_SCREEN_STATE, order: screenState.order };
  if (screenState.isTyping) {
    if (name === "return" || name === "enter") return { ...screenState, isTyping: false };
    if (name === "backspace") return { ...screenState, filter: screenState.filter.slice(0, -1), skipped: 0 };
    const isText = sequence.length === 1 && sequence >= " " && screenState.filter.length < FILTER_MAX;
    return isText ? { ...screenState, filter: screenState.filter + sequence, skipped: 0 } : screenState;
  }
  const by = (rows: number): ScreenState => ({ ...screenState, skipped: Math.max(0, screenState.skipped + rows) });
  switch (sequence === "/" ? "/" : name) {
    case "q":
      return null;
    case "/":
      return { ...screenState, isTyping: true };
    case "s":
      return { ...screenState, order: ORDERS[(ORDERS.indexOf(screenState.order) + 1) % ORDERS.length]!, skipped: 0 };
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
      return { ...screenState, skipped: 0 };
    case "end":
      return { ...screenState, skipped: Number.MAX_SAFE_INTEGER };
    default:
      return screenState;
  }
}
