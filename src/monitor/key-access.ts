import { KeyPasses } from "../platform/key-pass.ts";
import type { MonitorOptions } from "./options.ts";

let passes: KeyPasses | undefined;

/** The variables with which the programs of a resource reach the keys of their role. */
export function keyAccessOf({ api }: MonitorOptions, resource: string): Readonly<Record<string, string>> {
  if (api === undefined) return {};
  const { socket, keyFile } = api;
  if (keyFile === null) return { MUSTER_SOCKET: socket };
  return { MUSTER_SOCKET: socket, MUSTER_KEYS_TOKEN: (passes ??= new KeyPasses(() => keyFile)).of(resource) };
}
