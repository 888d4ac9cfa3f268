import { setTimeout as sleep } from "node:timers/promises";
import { monotonicMs } from "../../platform/clock.ts";
import { readKernelTable } from "../../platform/kernel-file.ts";
import type { ConnectionCount } from "../core/inputs.ts";
import type { ClusterParameters } from "../core/parameters.ts";
import { virtualAddresses } from "../core/parameters.ts";
import { parseTracked, TRACKING_TABLE } from "../filter/xdp-connections.ts";
import { bucketsByRule, countByRule, ENDED, forwarded, keyOf, parseSockets } from "./connections.ts";
import type { OpenConnection } from "./connections.ts";
import { CountingPace, PAUSE_MIN_MS } from "./counting-pace.ts";
import type { CountingSituation } from "./counting-pace.ts";
import type { ConnectionList } from "./facade.ts";

const SOCKET_TABLES = ["/proc/net/tcp", "/proc/net/tcp6"] as const;
/** A little more than the shortest pause, as a timer may fire early. */
const CHECK_EVERY_MS = PAUSE_MIN_MS + 10;
/** If a count takes longer, the caller gets the one before. */
const ASKED_LIMIT_MS = 500;

/** Looks again and again at what is open here. */
export class ConnectionCounter {
  readonly #cluster: () => ClusterParameters;
  readonly #situation: () => CountingSituation;
  readonly #onCount: (count: ConnectionCount) => void;
  readonly #log: (line: string) => void;
  readonly #pace = new CountingPace();
  #counting: Promise<void> | null = null;
  #timer: NodeJS.Timeout | null = null;
  #isStopped = false;
  #trackingProblem: string | null = null;
  #reported = "";

  constructor(
    cluster: () => ClusterParameters,
    situation: () => CountingSituation,
    onCount: (count: ConnectionCount) => void,
    log: (line: string) => void,
  ) {
    this.#cluster = cluster;
    this.#situation = situation;
    this.#onCount = onCount;
    this.#log = log;
  }

  start(): void {
    this.#later();
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  /** For people: what is counted, and what is not. */
  get counted(): string {
    if (this.#trackingProblem === null) return "sockets of this host, and connections that it forwards";
    return `sockets of this host, but not connections that it forwards to containers: ${this.#trackingProblem}`;
  }

  /** @param rule only those of this rule; null = all @throws the error of the system */
  async list(rule: string | null, limit: number): Promise<ConnectionList> {
    const cluster = this.#cluster();
    const all = await this.#check();
    const wanted = all
      .map((connection) => ({ ...connection, rule: keyOf(connection, cluster) }))
      .filter((connection) => rule === null || connection.rule === rule);
    return {
      open: countByRule(all, cluster),
      counted: this.counted,
      connections: wanted.slice(0, limit),
      leftOut: Math.max(0, wanted.length - limit),
    };
  }

  /** Counts on request, unless that was just done. */
  async refresh(): Promise<void> {
    await Promise.race([this.#countIfDue(true), sleep(ASKED_LIMIT_MS, undefined, { ref: false })]);
  }

  #later(): void {
    if (this.#isStopped) return;
    this.#timer = setTimeout(() => void this.#countIfDue(false).then(() => this.#later()), CHECK_EVERY_MS);
  }

  /** A count starts only after the previous one was reported, so the second report after an event reflects it. */
  async #countIfDue(isAsked: boolean): Promise<void> {
    const situation = this.#situation();
    if (this.#pace.isDue(situation, isAsked, monotonicMs()))
      this.#counting ??= this.#count(situation).finally(() => (this.#counting = null));
    await this.#counting;
  }

  async #count(situation: CountingSituation): Promise<void> {
    const startedMs = monotonicMs();
    try {
      const all = await this.#check();
      if (this.#isStopped) return;
      const cluster = this.#cluster();
      this.#onCount({ open: countByRule(all, cluster), buckets: bucketsByRule(all, cluster) });
      this.#reported = "";
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#reported) this.#log(`open connections cannot be counted: ${message}`);
      this.#reported = message;
    }
    this.#pace.counted(situation, startedMs, monotonicMs());
  }

  async #check(): Promise<OpenConnection[]> {
    const virtual = virtualAddresses(this.#cluster());
    let found = forwarded(parseTracked(await this.#tracked(), virtual, ENDED));
    for (const path of SOCKET_TABLES) found = found.concat(parseSockets(await readKernelTable(path), virtual));
    return found;
  }

  /** Without connection tracking nothing can be passed on to another address. */
  async #tracked(): Promise<string> {
    try {
      const text = await readKernelTable(TRACKING_TABLE);
      this.#trackingProblem = null;
      return text;
    } catch (error) {
      const { code = "", message } = error as NodeJS.ErrnoException;
      this.#trackingProblem = code === "ENOENT" ? `the kernel has no ${TRACKING_TABLE}` : message;
      return "";
    }
  }
}
