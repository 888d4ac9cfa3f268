import { SCORE_REASON_MAX } from "../../model/inputs.ts";
import type { Score } from "../../model/inputs.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { parseCommandLine } from "../../model/parsing/command-line.ts";
import { numberPropertyOf, propertyOf, resourceProperties } from "../../model/properties.ts";
import { clampTimerMs, withinMs } from "../../platform/clock.ts";
import { describeExit } from "../exit-codes.ts";
import { reasonOf } from "../limits.ts";
import type { RoleProcess } from "../resource-type.ts";

export interface ScorePollsOptions {
  readonly resource: () => ResourceRecord;
  /** Starts a program beside the resource, with its output captured. @throws Error when it cannot */
  readonly spawn: (command: string, args: readonly string[]) => RoleProcess;
  /** Called when the score has changed. */
  readonly onScore: (score: Score) => void;
}

/** A run may take this long, or ScoreInterval if that is longer. */
const LIMIT_MIN_MS = 5_000;
/** After this many failed runs in a row the instance declines. One slow run must not take the address away. */
const FAILURES_MAX = 3;
const EXIT_DECLINES = 1;

/** Runs the ScoreCommand of one resource, one run at a time. Without such a command it does nothing. */
export class ScorePolls {
  readonly #options: ScorePollsOptions;
  #timer: NodeJS.Timeout | null = null;
  #child: RoleProcess | null = null;
  #isPolling = false;
  #isStopped = false;
  #failures = 0;
  #reported = "";

  constructor(options: ScorePollsOptions) {
    this.#options = options;
  }

  /** Runs the command now, and then every ScoreInterval. Resolves when that run is over; never rejects. */
  async poll(): Promise<void> {
    if (this.#isPolling || this.#isStopped) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    const { properties } = this.#options.resource();
    const line = String(propertyOf(resourceProperties, properties, "ScoreCommand"));
    // The last score must not count when a command is set again later.
    if (line === "") return this.#reported === "" ? undefined : this.#report({ value: "unknown", reason: "" });
    const intervalMs = numberPropertyOf(resourceProperties, properties, "ScoreInterval");
    this.#isPolling = true;
    const score = await this.#run(line, Math.max(intervalMs, LIMIT_MIN_MS)).catch((error: unknown): Score => ({
      value: "unknown",
      reason: `ScoreCommand failed: ${reasonOf(error)}`,
    }));
    this.#isPolling = false;
    if (this.#isStopped) return;
    this.#failures = score.value === "unknown" ? this.#failures + 1 : 0;
    this.#report(this.#failures >= FAILURES_MAX ? { ...score, value: "no" } : score);
    this.#timer = setTimeout(() => void this.poll(), clampTimerMs(intervalMs));
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
    void this.#child?.killAll();
  }

  /** Whether the session is that of a run, and so no part of the resource's service. */
  isOwn(session: number): boolean {
    return this.#child?.processId === session;
  }

  /** @throws Error with why it gave no answer */
  async #run(line: string, limitMs: number): Promise<Score> {
    const [command = "", ...args] = parseCommandLine(line, "ScoreCommand");
    const child = (this.#child = this.#options.spawn(command, args));
    const exit = await withinMs(child.exited, limitMs, null);
    await child.killAll();
    await child.exited;
    this.#child = null;
    const last = (await child.lastLine())?.trim() ?? "";
    if (exit === null) throw new Error(`it did not exit within ${limitMs} ms`);
    if (exit.code === EXIT_DECLINES) return { value: "no", reason: last };
    if (exit.code !== 0)
      throw new Error(`it ${describeExit(exit.code, exit.signal)}${last === "" ? "" : ` (${last})`}`);
    if (!/^\d*$/.test(last) || !Number.isSafeInteger(Number(last)))
      throw new Error(`its last line is not a whole number from 0 to 2^53 - 1: ${last}`);
    return { value: Number(last), reason: "" };
  }

  #report({ value, reason }: Score): void {
    const short = reason.slice(0, SCORE_REASON_MAX);
    // "41 s behind" and "42 s behind" are the same answer, and every report is an entry in the cluster's log.
    const key = `${value} ${short.replaceAll(/\d+/g, "0")}`;
    if (key === this.#reported) return;
    this.#reported = key;
    this.#options.onScore({ value, reason: short });
  }
}
