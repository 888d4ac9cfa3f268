import { addressBytes, normalizeAddress } from "../../model/networks/addresses.ts";
import { durationMs } from "../../platform/network/gate-state.ts";
import type { AffinityEntry } from "./contract.ts";

/** Parses nftables listings. Pure. */

/** The life kept by `incarnationText`; null = none. */
export function parseIncarnation(text: string): number | null {
  const address = /elements = \{ (\S+) \}/.exec(text)?.[1];
  if (address === undefined) return null;
  return addressBytes(address)
    .subarray(8)
    .reduce((sum, byte) => sum * 0x100 + byte, 0);
}

/** Packets by name of counter. */
export function parseCounters(text: string): Map<string, number> {
  return new Map(
    [...text.matchAll(/counter (\S+) \{\s*packets (\d+)/g)].map(([, name, packets]) => [name!, Number(packets)]),
  );
}

export function parseAffinity(text: string): AffinityEntry[] {
  return [...text.matchAll(/([0-9a-f.:]+) timeout \S+ expires (\S+?)[,\s}]/g)].map(([, client, left]) => ({
    client: normalizeAddress(client!),
    leftMs: durationMs(left!),
  }));
}
