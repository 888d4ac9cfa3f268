import { isIPv6 } from "node:net";
import { MusterError } from "../../model/errors.ts";

const WINDOW_MS = 300_000;
/** Failures within the window. One address cannot reach the limit of a name, so it cannot lock a user out. */
const LIMITS = { pair: 5, address: 20, name: 30 };
const KEYS_MAX = 30_000;
const KNOWN_MAX = 2_000;

interface Count {
  readonly sinceMs: number;
  failures: number;
}

/** An attempt counts as failed from its start, so that parallel ones cannot exceed the limits. */
export interface Attempt {
  /** If it fails, the next one is refused. */
  readonly isLast: boolean;
  succeed(): void;
  /** Withdraws an attempt that could not be checked, and does not count. */
  withdraw(): void;
}

/**
 * Limits the failed logins at one node, separately for each realm. Names count whether they exist or not. At an address
 * from which a user has logged in, only the failures of that user and that address together count.
 */
export class LoginAttempts {
  readonly #counts = new Map<string, Count>();
  readonly #known = new Set<string>();

  /**
   * @param name null = the attempt has none, and only its address counts
   * @throws MusterError MUSTER_LOGIN_LIMIT
   */
  begin(realm: string, name: string | null, address: string, nowMs: number): Attempt {
    const who = nameKey(name ?? "");
    const from = networkOf(address);
    const keys = { pair: `${realm} ${who} ${from}`, address: `${realm} @${from}`, name: `${realm} ${who}` };
    const kinds =
      name === null
        ? (["address"] as const)
        : this.#known.has(keys.pair)
          ? (["pair"] as const)
          : (["pair", "address", "name"] as const);
    const current = (key: string): Count => {
      const count = this.#counts.get(key);
      return count !== undefined && nowMs < count.sinceMs + WINDOW_MS ? count : { sinceMs: nowMs, failures: 0 };
    };
    const counts = kinds.map((kind) => ({ key: keys[kind], limit: LIMITS[kind], count: current(keys[kind]) }));
    if (counts.some(({ count, limit }) => count.failures >= limit)) throw new MusterError("MUSTER_LOGIN_LIMIT");
    for (const { key, count } of counts) {
      count.failures++;
      this.#counts.delete(key);
      this.#counts.set(key, count);
    }
    for (const [key, { sinceMs }] of this.#counts) {
      if (this.#counts.size <= KEYS_MAX && nowMs < sinceMs + WINDOW_MS) break;
      this.#counts.delete(key);
    }
    const withdraw = (): void => counts.forEach(({ count }) => count.failures--);
    return {
      isLast: counts.some(({ count, limit }) => count.failures === limit),
      withdraw,
      succeed: () => {
        withdraw();
        this.#known.delete(keys.pair);
        this.#known.add(keys.pair);
        if (this.#known.size > KNOWN_MAX) this.#known.delete(this.#known.values().next().value!);
      },
    };
  }
}

/** Directories ignore case, accents or spaces, and accept a name with its domain. All these spellings count as one. */
function nameKey(name: string): string {
  return name
    .normalize("NFKD")
    .toLowerCase()
    .replace(/^.*\\|@.*$/gs, "")
    .replaceAll(/[^\p{L}\p{N}]/gu, "")
    .slice(0, 64);
}

/** A host can use every address of its IPv6 subnet. */
function networkOf(address: string): string {
  if (!isIPv6(address) || address.includes(".")) return address;
  const [head = [], tail = []] = address.split("::").map((part) => part.split(":").filter((one) => one !== ""));
  return [...head, ...Array<string>(8 - head.length - tail.length).fill("0"), ...tail].slice(0, 4).join(":");
}
