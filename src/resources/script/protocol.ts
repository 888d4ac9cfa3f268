import { parseFields } from "../../model/text/untrusted.ts";

/** The protocol between the monitor and the process of a Generic Script: one JSON text per line. */

/** Entry points of a script (Windows: scripting entry points); the first two are required. */
export const scriptEntries = ["LooksAlive", "IsAlive", "Open", "Online", "Offline", "Terminate", "Close"] as const;

export type ScriptEntry = (typeof scriptEntries)[number];

export interface ScriptCall {
  readonly id: number;
  readonly entry: ScriptEntry;
}

export type ScriptMessage =
  /** The first message. It proves that the peer is the process that was started. */
  | { readonly kind: "hello"; readonly key: string; readonly entries: readonly ScriptEntry[] }
  /** The module cannot be loaded. */
  | { readonly kind: "broken"; readonly key: string; readonly problem: string }
  | { readonly kind: "log"; readonly text: string }
  /** `value` is what the function returned: true, false, a number, or null for anything else. */
  | { readonly kind: "returned"; readonly id: number; readonly value: boolean | number | null }
  | { readonly kind: "threw"; readonly id: number; readonly problem: string };

/** The process finds them in its environment. */
export const SCRIPT_SOCKET = "MUSTER_SCRIPT_SOCKET";
export const SCRIPT_KEY = "MUSTER_SCRIPT_KEY";

export const MESSAGE_LENGTH_MAX = 64 * 1_024;

/** The script may run as another user, and any user can connect. @returns null if the line is not a message */
export function parseScriptMessage(line: string): ScriptMessage | null {
  const fields = parseFields(line);
  return fields !== null && isMessage(fields) ? (fields as ScriptMessage) : null;
}

function isMessage({ kind, key, entries, problem, text, id, value }: Readonly<Record<string, unknown>>): boolean {
  switch (kind) {
    case "hello":
      return typeof key === "string" && Array.isArray(entries) && entries.every((one) => scriptEntries.includes(one));
    case "broken":
      return typeof key === "string" && typeof problem === "string";
    case "log":
      return typeof text === "string";
    case "returned":
      return typeof id === "number" && (value === null || typeof value === "boolean" || typeof value === "number");
    case "threw":
      return typeof id === "number" && typeof problem === "string";
    default:
      return false;
  }
}
