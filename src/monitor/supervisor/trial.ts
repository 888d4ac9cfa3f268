import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { ResourceRecord, ResourceTypeRecord } from "../../model/objects.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { RUN_REQUEST } from "../../model/properties/scheduled-task.ts";
import { traitsOf } from "../../model/resource-types.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import type { MonitorReport } from "../contract.ts";
import { parseLines } from "../runtime/output-lines.ts";
import { ProcessMonitorHost } from "./host.ts";

/** A resource that is only tried: started, checked and stopped by a monitor of its own, without a cluster. */
export interface Trial {
  readonly type: string;
  /** For a type that is made from its description: an OCF agent's. */
  readonly record?: ResourceTypeRecord;
  /** The module with the type; null = it comes with Muster, or from its description. */
  readonly module: string | null;
  readonly properties: PropertyBag;
  readonly privateProperties: PropertyBag;
  /** Longest time for one step. */
  readonly limitMs: number;
}

export interface TrialStep {
  /** The expected behavior: "comes online". */
  readonly step: string;
  readonly tookMs: number;
  /** The actual behavior; null = as expected. */
  readonly problem: string | null;
}

type StateReport = Extract<MonitorReport, { kind: "state" }>;

const ID = "trial";
/** The poll interval, short enough for a test of a few seconds to be meaningful. */
const POLLS: PropertyBag = { LooksAlivePollInterval: 250, IsAlivePollInterval: 1_000 };
const WATCHED_MS = 2_500;
const POLL_MS = 20;
const OUTPUT_LINES_MAX = 20;
const INTERRUPTED = "it was interrupted";

/**
 * Takes the resource through all entry points of its type. Stops after the first step that went wrong; nothing of it is
 * left behind.
 *
 * @param onStep gets each step as soon as it is over
 * @param signal aborts it early
 * @returns the end of what it wrote
 */
export async function tryResource(
  trial: Trial,
  onStep: (step: TrialStep) => void,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const directory = mkdtempSync(join(tmpdir(), "muster-trial-"));
  const runner = new Runner(trial, directory, signal);
  try {
    await runner.start();
    for (const [step, run] of runner.steps()) {
      const startedMs = monotonicMs();
      const problem = await run();
      onStep({ step, tookMs: monotonicMs() - startedMs, problem });
      if (problem !== null) break;
    }
    return runner.output();
  } finally {
    await runner.stop();
    rmSync(directory, { recursive: true, force: true });
  }
}

class Runner {
  readonly #trial: Trial;
  readonly #directory: string;
  readonly #signal: AbortSignal;
  readonly #host: ProcessMonitorHost;
  #last: StateReport | null = null;
  #generation = 0;

  constructor(trial: Trial, directory: string, signal: AbortSignal) {
    this.#trial = trial;
    this.#signal = signal;
    this.#directory = directory;
    const types = join(directory, "types");
    mkdirSync(types);
    if (trial.module !== null)
      writeFileSync(
        join(types, "type.mjs"),
        `export { default } from ${JSON.stringify(pathToFileURL(trial.module).href)};\n`,
      );
    this.#host = new ProcessMonitorHost({
      directory,
      clusterId: `trial-${process.pid}`,
      clusterName: "TRIAL",
      node: { id: 1, name: "trial" },
      incarnation: 1,
      workingDirectory: process.cwd(),
      resourceTypeDirectory: types,
      diesWithParent: true,
    });
  }

  async start(): Promise<void> {
    await this.#host.start({
      onReport: (report) => {
        if (report.kind === "state") this.#last = report;
      },
      onDied: () => undefined,
    });
  }

  async stop(): Promise<void> {
    await this.#host.stop({ graceful: false, reason: "the trial is over" });
  }

  steps(): readonly (readonly [string, () => Promise<string | null>])[] {
    return [
      ["can run on this machine", () => this.#examine()],
      ["comes online", () => this.#online()],
      [`is alive for ${WATCHED_MS / 1_000} s`, () => this.#staysOnline()],
      ...(traitsOf(this.#trial.type).runsOnSchedule
        ? [["runs its program, which succeeds", () => this.#runsNow()] as const]
        : []),
      ["goes offline gracefully, and nothing is left", () => this.#end("offline")],
      ["comes online again", () => this.#online()],
      ["is terminated at once, and nothing is left", () => this.#end("terminate")],
    ];
  }

  output(): readonly string[] {
    try {
      const text = readFileSync(join(this.#directory, "output", `${ID}.log`), "utf8");
      return parseLines(text, { atMs: 0, node: "" })
        .map((line) => line.text)
        .slice(-OUTPUT_LINES_MAX);
    } catch {
      return [];
    }
  }

  async #examine(): Promise<string | null> {
    const { type, record, privateProperties, limitMs } = this.#trial;
    const proposal = { type, privateProperties, limitMs, ...(record === undefined ? {} : { record }) };
    const problem = await Promise.race([this.#host.examine(proposal), this.#interruption()]);
    return problem === undefined ? `its check has not finished after ${limitMs / 1_000} s` : problem;
  }

  async #interruption(): Promise<string> {
    if (!this.#signal.aborted) await once(this.#signal, "abort");
    return INTERRUPTED;
  }

  #online(): Promise<string | null> {
    const { record, limitMs } = this.#trial;
    const effect = `1.${++this.#generation}.0`;
    this.#host.send({
      kind: "online",
      effect,
      generation: this.#generation,
      resource: this.#record(),
      ...(record === undefined ? {} : { type: record }),
      groupName: ID,
      reason: "a trial",
      startBeforeMs: monotonicMs() + limitMs,
    });
    return this.#until("online", effect);
  }

  async #staysOnline(): Promise<string | null> {
    const endMs = monotonicMs() + WATCHED_MS;
    while (monotonicMs() < endMs) {
      if (this.#signal.aborted) return INTERRUPTED;
      if (this.#last?.state !== "online") return this.#last?.reason ?? "it is gone";
      if (this.#last.status?.embeddedFailure === true) return this.#last.reason;
      await sleepMs(POLL_MS);
    }
    return null;
  }

  /** Requests a run now and waits for its result, because the next scheduled run may be hours away. */
  async #runsNow(): Promise<string | null> {
    const isOver = (): boolean => this.#last?.status?.busy === false;
    // A scheduled run is an equally good test.
    if (!isOver()) this.#host.send({ kind: "update", resource: this.#record({ [RUN_REQUEST]: 1 }) });
    const endMs = monotonicMs() + this.#trial.limitMs;
    while (!isOver()) {
      if (this.#signal.aborted) return INTERRUPTED;
      if (this.#last?.state !== "online") return this.#last?.reason ?? "it is gone";
      if (monotonicMs() > endMs) return `its program has not exited after ${this.#trial.limitMs / 1_000} s`;
      await sleepMs(POLL_MS);
    }
    return this.#last?.status?.embeddedFailure === true ? this.#last.reason : null;
  }

  #record(more: PropertyBag = {}): ResourceRecord {
    const { type, properties, privateProperties } = this.#trial;
    return {
      id: ID,
      name: ID,
      group: ID,
      type,
      dependencies: [],
      possibleOwners: null,
      properties: { ...POLLS, ...properties },
      privateProperties: { ...privateProperties, ...more },
    };
  }

  #end(kind: "offline" | "terminate"): Promise<string | null> {
    const effect = `1.${this.#generation}.1`;
    this.#host.send({ kind, effect, generation: this.#generation, resource: ID, reason: "the trial continues" });
    return this.#until("offline", effect);
  }

  async #until(state: "online" | "offline", effect: string): Promise<string | null> {
    const endMs = monotonicMs() + this.#trial.limitMs;
    for (;;) {
      const last = this.#last;
      if (last?.effect === effect && last.state === state) return null;
      if (last?.effect === effect && last.state === "failed") return last.reason;
      if (this.#signal.aborted) return INTERRUPTED;
      if (monotonicMs() > endMs) {
        const seconds = this.#trial.limitMs / 1_000;
        return `it is not ${state} after ${seconds} s: ${last?.waits ?? last?.reason ?? "no answer"}`;
      }
      await sleepMs(POLL_MS);
    }
  }
}
