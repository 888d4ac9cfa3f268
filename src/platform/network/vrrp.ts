import { VRRP_INTERVAL_MS, VRRP_MARGIN_MS, VRRP_TAKEOVER_MS } from "../../model/take-over.ts";

/** The advertisements of VRRP on IPv4 (RFC 3768, RFC 9568), and what they show about silent backups: pure. */

export const PROTOCOL_VRRP = 112;
export const VRRP_GROUP = "224.0.0.18";
const HEADER_BYTES = 8;
const CENTISECOND_MS = 10;
/** A backup tolerates this many missing advertisements. */
const MISSED = 3;

export interface Advertisement {
  readonly router: number;
  /** 0 = the master resigns. */
  readonly priority: number;
  readonly intervalMs: number;
  /** The longest time by which a backup lets those of a higher priority go first. */
  readonly skewMs: number;
  readonly addresses: readonly string[];
}

export interface Heard extends Advertisement {
  readonly atMs: number;
}

/** @param packet with its IP header. @returns null if it is not an advertisement */
export function decodeAdvertisement(packet: Buffer): Advertisement | null {
  const message = packet.subarray(4 * ((packet[0] ?? 0) & 0x0f));
  const [kind = 0, router = 0, priority = 0, count = 0] = message;
  if ((kind !== 0x21 && kind !== 0x31) || message.length < HEADER_BYTES + 4 * count) return null;
  const isVersion2 = kind === 0x21;
  const intervalMs = isVersion2 ? 1_000 * message[5]! : CENTISECOND_MS * (message.readUInt16BE(4) & 0x0fff);
  const addresses = Array.from({ length: count }, (_, at) =>
    message.subarray(HEADER_BYTES + 4 * at, HEADER_BYTES + 4 * at + 4).join("."),
  );
  return { router, priority, intervalMs, skewMs: isVersion2 ? 1_000 : intervalMs, addresses };
}

export interface Silence {
  readonly addresses: readonly string[];
  /** When one of them was last seen in use, or else when the watch began. */
  readonly sinceMs: number;
  /** false = they were free from the beginning, so their master may have crashed just before. */
  readonly wasHeld: boolean;
  /** The last advertisement of each virtual router. */
  readonly heard: Iterable<Heard>;
}

/** The time by which any backup would have taken the addresses (docs/proofs/take-over.md, "Silent backups"). */
export function freeAtMs({ addresses, sinceMs, wasHeld, heard }: Silence): number {
  // keepalived does not advertise all its addresses, so a router is unrelated only if it outlives them.
  const isUnrelated = (one: Heard): boolean =>
    one.priority > 0 &&
    one.atMs > sinceMs + VRRP_MARGIN_MS &&
    !one.addresses.some((address) => addresses.includes(address));
  const takeovers = [...heard]
    .filter((one) => !isUnrelated(one))
    .map(({ atMs, priority, intervalMs, skewMs }) => atMs + (priority === 0 ? 0 : MISSED * intervalMs) + skewMs);
  const usual = sinceMs + (wasHeld ? VRRP_INTERVAL_MS + VRRP_MARGIN_MS : VRRP_TAKEOVER_MS);
  return Math.max(usual, ...takeovers.map((atMs) => atMs + VRRP_MARGIN_MS));
}
