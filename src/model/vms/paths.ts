import type { ConsoleKind } from "./requests.ts";

/** The path of a virtual machine, below /v1. */
export const vmPath = (name: string): string => `/machines/${encodeURIComponent(name)}`;

/** The path of the WebSocket with a VM's console. */
export const consolePath = (name: string, kind: ConsoleKind): string => `/v1${vmPath(name)}/console/${kind}`;
