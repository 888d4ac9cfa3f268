import type { ProgramLimit } from "../model/inputs.ts";
import { writeSize } from "../model/sizes.ts";
import type { PrivateValues, ProgramLimits, ResourceContext, RoleProcess } from "../monitor/resource-type.ts";
import { monotonicMs } from "../platform/clock.ts";

/** A program's limits (MemoryMax, CPUQuota, TasksMax, LimitNOFILE), and how to detect that it reached one. */

/** The errors that programs print when they hit a limit, the most conclusive first. */
const COMPLAINTS: readonly (readonly [ProgramLimit, RegExp])[] = [
  ["LimitNOFILE", /too many open files|EMFILE/i],
  ["MemoryMax", /cannot allocate memory|out of memory|MemoryError|ENOMEM/i],
];

export function limitsOf(values: PrivateValues): ProgramLimits {
  const limit = (name: string): number | undefined => Number(values[name]) || undefined;
  return withoutAbsent({
    memoryBytes: limit("MemoryMax"),
    processorPercent: limit("CPUQuota"),
    tasks: limit("TasksMax"),
    openFiles: limit("LimitNOFILE"),
  });
}

/** With its value, as people write it. */
export interface ReachedLimit {
  readonly limit: ProgramLimit;
  readonly value: string;
}

/** A program does not end in the same moment as it is refused something. */
const LINGERS_MS = 2_000;

/** Notices when a limit is in the way of a program. */
export class LimitWatch {
  readonly #context: ResourceContext;
  readonly #program: RoleProcess;
  readonly #reported = new Set<ProgramLimit>();
  #last: { readonly limit: ProgramLimit; readonly atMs: number } | null = null;

  constructor(context: ResourceContext, program: RoleProcess) {
    this.#context = context;
    this.#program = program;
  }

  /** The program may survive when one of its processes was killed: the role's log notes that, once for each limit. */
  check(): void {
    const reached = this.#program.reachedLimits();
    const limit = reached.includes("memoryBytes") ? "MemoryMax" : reached.includes("tasks") ? "TasksMax" : null;
    if (limit === null) return;
    this.#last = { limit, atMs: monotonicMs() };
    if (this.#reported.has(limit)) return;
    this.#reported.add(limit);
    const what = limit === "MemoryMax" ? "a process of it was killed" : "it was refused another process";
    this.#context.log(`${limit} (${this.#valueOf(limit)}) is reached: ${what}`);
  }

  /**
   * The limit that most likely killed the program. The kernel counts what it did for the limits of all processes
   * together. Per-process limits show only in the program's last output.
   */
  ended(): ReachedLimit | null {
    this.check();
    const line = this.#context.lastOutputLine() ?? "";
    const { values } = this.#context;
    const recent = this.#last !== null && monotonicMs() - this.#last.atMs < LINGERS_MS ? this.#last.limit : null;
    const limit = recent ?? COMPLAINTS.find(([name, pattern]) => Number(values[name]) > 0 && pattern.test(line))?.[0];
    return limit === undefined ? null : { limit, value: this.#valueOf(limit) };
  }

  #valueOf(limit: ProgramLimit): string {
    const value = Number(this.#context.values[limit]);
    return limit === "MemoryMax" ? writeSize(value) : String(value);
  }
}

function withoutAbsent(limits: { readonly [Limit in keyof ProgramLimits]: number | undefined }): ProgramLimits {
  return Object.fromEntries(Object.entries(limits).filter(([, value]) => value !== undefined));
}
