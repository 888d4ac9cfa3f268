import { finding } from "../../model/findings.ts";
import type { NodeFinding } from "../../model/findings.ts";
import { rawStack, readableStack } from "../../platform/stacks.ts";

export interface TaskHealthOptions {
  readonly nodeName: string;
  /** Monotonic. */
  readonly nowMs: () => number;
  readonly log: (line: string) => void;
}

/** One background task in the metrics. */
export interface TaskFigures {
  readonly name: string;
  /** Since the service was started. */
  readonly failures: number;
  readonly isFailing: boolean;
}

/** Runs an action whose exception or rejection must not stop the service. */
export type Guard = (action: () => unknown) => void;

/** A failure is shown for this long if no later success can prove that it is over. */
export const FAILURE_SHOWN_MS = 60_000;
const LOG_AGAIN_MS = 600_000;
/** Reading source maps blocks the main thread, and many tasks may fail at once. */
const MAP_AGAIN_MS = 5_000;
const PROBLEM_LENGTH_MAX = 200;

interface Task {
  failures: number;
  logAtMs: number;
  /** By the part of the task that has failed. */
  readonly problems: Map<string, { readonly text: string; readonly untilMs: number }>;
}

/** The failures of a service's background tasks, for its log, `status` and the metrics. It outlasts incarnations. */
export class TaskHealth {
  /** By the name of the controller. A pass that hangs can outlast its incarnation. */
  readonly runningPasses = new Map<string, { advancedAtMs: number }>();
  readonly #options: TaskHealthOptions;
  readonly #tasks = new Map<string, Task>();
  #mapAtMs = Number.NEGATIVE_INFINITY;

  constructor(options: TaskHealthOptions) {
    this.#options = options;
  }

  /** Returns the guard for the callbacks of a task. */
  guardOf(name: string): Guard {
    this.#taskOf(name);
    const failed = (error: unknown): void => this.failed(name, "callback", error, FAILURE_SHOWN_MS);
    return (action) => {
      try {
        const result = action();
        if (result instanceof Promise) result.catch(failed);
      } catch (error) {
        failed(error);
      }
    };
  }

  /** Records a failure. It is shown until that part has `recovered`, and at most for `shownMs`. */
  failed(name: string, part: string, error: unknown, shownMs = Number.POSITIVE_INFINITY): void {
    const nowMs = this.#options.nowMs();
    const task = this.#taskOf(name);
    const [firstLine = ""] = rawStack(error).split("\n", 1);
    const text = firstLine.replaceAll(/^(?:Muster)?Error: |\.$/g, "").slice(0, PROBLEM_LENGTH_MAX);
    task.failures++;
    task.problems.set(part, { text, untilMs: nowMs + shownMs });
    if (nowMs < task.logAtMs) return;
    task.logAtMs = nowMs + LOG_AGAIN_MS;
    const mayMap = nowMs >= this.#mapAtMs;
    if (mayMap) this.#mapAtMs = nowMs + MAP_AGAIN_MS;
    this.#options.log(`background task '${name}' failed: ${mayMap ? readableStack(error) : rawStack(error)}`);
  }

  recovered(name: string, part: string): void {
    this.#taskOf(name).problems.delete(part);
  }

  /** One finding for all tasks, because a node has at most one with each code. */
  findings(): NodeFinding[] {
    const failing = [...this.#tasks].filter(([, task]) => this.#problemOf(task) !== null);
    if (failing.length === 0) return [];
    const [name, task] = failing[0]!;
    const others = failing.slice(1).map(([other]) => `'${other}'`);
    const text =
      `The background task '${name}' does not work on ${this.#options.nodeName}: ${this.#problemOf(task)}. ` +
      (others.length === 0 ? "" : `Also failing: ${others.join(", ")}. `) +
      "Roles keep running. The log of that node has the details.";
    return finding("background", text, "muster support-bundle");
  }

  figures(): TaskFigures[] {
    return [...this.#tasks].map(([name, task]) => ({
      name,
      failures: task.failures,
      isFailing: this.#problemOf(task) !== null,
    }));
  }

  #problemOf({ problems }: Task): string | null {
    for (const [part, { untilMs }] of problems) if (this.#options.nowMs() >= untilMs) problems.delete(part);
    return problems.values().next().value?.text ?? null;
  }

  #taskOf(name: string): Task {
    if (!this.#tasks.has(name))
      this.#tasks.set(name, { failures: 0, logAtMs: Number.NEGATIVE_INFINITY, problems: new Map() });
    return this.#tasks.get(name)!;
  }
}
