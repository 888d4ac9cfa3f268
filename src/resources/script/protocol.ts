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
