import type { NetworkInterfaceView } from "../../../model/views.ts";

/** Whether one node reports hearing another on a network. */
export type Hearing =
  | "hears"
  | "silent"
  /** Unknown: its node is down, or has not reported yet. */
  | "unknown"
  /** One of the two has no adapter there. */
  | "apart";

/** Whether `node` hears `other` through any of its adapters on the network. */
export function hearingOf(interfaces: readonly NetworkInterfaceView[], node: string, other: string): Hearing {
  const own = interfaces.filter((one) => one.node === node);
  if (own.length === 0 || !interfaces.some((one) => one.node === other)) return "apart";
  const known = own.flatMap(({ hears }) => (hears === null ? [] : [hears]));
  if (known.some((hears) => hears.includes(other))) return "hears";
  return known.length < own.length ? "unknown" : "silent";
}
