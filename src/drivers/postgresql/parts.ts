import type { ReplicaAssignment } from "../../model/replicas/members.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";
import { monotonicMs } from "../../platform/clock.ts";
import type { Directory } from "./directory.ts";
import type { Server } from "./server.ts";

/** The objects that the parts of one member share. */
export interface Parts {
  readonly context: ResourceContext;
  readonly directory: Directory;
  readonly server: Server;
  /** The newest assignment. */
  readonly assignment: ReplicaAssignment;
}

/** For a query that the server answers from memory. */
export const QUERY_LIMIT_MS = 2_000;
/** The pause between two steps while clients or commits may be waiting for them. */
export const BUSY_MS = 15;

export const STOP_LIMIT_MS = 300_000;
/** A standby is reported when it has not followed its upstream for this long. A login may take as long. */
export const PATIENCE_MS = 10_000;
const RETRY_MS = { least: 2_000, most: 60_000 };

/** A copy has failed. */
export interface Retry {
  readonly text: string;
  readonly pauseMs: number;
  readonly retryAtMs: number;
}

export function nextRetry(before: Retry | null, text: string): Retry {
  const pauseMs = before === null ? RETRY_MS.least : Math.min(2 * before.pauseMs, RETRY_MS.most);
  return { text, pauseMs, retryAtMs: monotonicMs() + pauseMs };
}

const BUSY_MAX_MS = 100;
/** So many members of a node may take a step every {@link BUSY_MS}. */
const BUSY_MEMBERS = 2;

/**
 * The pace of the members of one monitor. When many roles fail over, their queries about whether a server is ready
 * would take the processors from the servers. So they share one rate.
 */
export class Pace {
  readonly #busy = new Set<object>();

  /** The pause that a member gets for the one that it asks for. */
  pauseMs(member: object, wantedMs: number): number {
    if (wantedMs > BUSY_MS) this.leave(member);
    if (wantedMs !== BUSY_MS) return wantedMs;
    this.#busy.add(member);
    return Math.min(BUSY_MAX_MS, BUSY_MS * Math.ceil(this.#busy.size / BUSY_MEMBERS));
  }

  leave(member: object): void {
    this.#busy.delete(member);
  }
}

/** A pause that is cut short when there is news, also news from before it began. */
export class Pause {
  #hasNews = false;
  #wake: (() => void) | null = null;

  async for(delayMs: number): Promise<void> {
    if (!this.#hasNews && delayMs > 0)
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, delayMs);
        this.#wake = () => (clearTimeout(timer), resolve());
      });
    this.#hasNews = false;
    this.#wake = null;
  }

  end(): void {
    this.#hasNews = true;
    this.#wake?.();
  }
}

/** The name of the role, quoted for a command line. */
export function roleNameOf({ context }: Parts): string {
  return context.groupName.replace(/#.*$/, "");
}
