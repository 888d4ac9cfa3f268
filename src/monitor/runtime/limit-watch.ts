import type { ProgramLimit } from "../../model/inputs.ts";
import type { Condition } from "../../model/status/conditions.ts";
import { muster } from "../../model/text/quote.ts";
import { writeSize } from "../../model/text/sizes.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { read } from "../../platform/control-group.ts";
import { ROLE_SLICE, ROLE_SLICE_DIRECTORY } from "../../platform/role-slice.ts";
import type { ProgramLimits } from "../processes/program-limits.ts";
import type { Failure } from "../resource-type.ts";

export interface LimitWatchOptions {
  readonly resourceName: () => string;
  /** The limits that its properties set. */
  readonly limits: ProgramLimits;
  /** The control groups of its work. */
  readonly directories: () => readonly string[];
  readonly onCondition: (condition: Condition | null) => void;
  readonly log: (text: string) => void;
  readonly sliceDirectory?: string;
  readonly nowMs?: () => number;
}

/** A limit that was in the way of a resource. */
export interface ReachedLimit {
  /** A clause. */
  readonly text: string;
  /** The command that helps. */
  readonly command: string;
  /** The property that set it; null = it is a default, or a limit of all roles. */
  readonly property: ProgramLimit | null;
}

/** The errors that programs print at a limit for each process, which the kernel does not count. */
const COMPLAINTS = [
  ["LimitNOFILE", "openFiles", /too many open files|EMFILE/i],
  ["MemoryMax", "memoryBytes", /cannot allocate memory|out of memory|MemoryError|ENOMEM/i],
] as const;

/** The death of a background process is a failure only after several checks. */
const CAUSE_MS = 60_000;
/** An exit is noticed at once, but a program does not exit in the same moment as it is refused something. */
const CAUSE_OF_EXIT_MS = 2_000;
/** The condition lasts this long after the limit was last in the way. */
const CONDITION_MS = 300_000;
const MEBIBYTE = 1024 ** 2;
const SHOW_USE = `systemd-cgtop -1 -m --depth=4 system.slice/${ROLE_SLICE}`;

interface Shortage extends ReachedLimit {
  /** The node itself has run out of memory. That slows every program down, so even an exit can come late. */
  readonly isOfNode?: true;
}

/** Notices from the kernel's counters when a limit is in the way of a resource. */
export class LimitWatch {
  readonly #options: LimitWatchOptions;
  readonly #slice: string;
  readonly #nowMs: () => number;
  readonly #counts = new Map<string, number>();
  #last: (Shortage & { readonly atMs: number }) | null = null;

  constructor(options: LimitWatchOptions) {
    this.#options = options;
    this.#slice = options.sliceDirectory ?? ROLE_SLICE_DIRECTORY;
    this.#nowMs = options.nowMs ?? monotonicMs;
    // Earlier shortages are not this start's.
    this.#hasSliceRunOut();
  }

  /** Reports or withdraws the condition. A resource may survive when one of its processes is killed or refused. */
  check(): void {
    this.#read();
    if (this.#last === null) return;
    const { text, command, atMs } = this.#last;
    if (this.#nowMs() - atMs >= CONDITION_MS) this.#last = null;
    this.#options.onCondition(this.#last && { kind: "limitReached", text, command });
  }

  /** The limit that most likely caused a failure just now; null = none did. */
  causeOf({ reason, isFinal = false, isOutOfMemory = false }: Failure): ReachedLimit | null {
    this.#read();
    const isPrompt = isFinal && !isOutOfMemory && this.#last?.isOfNode !== true;
    const causeMs = isPrompt ? CAUSE_OF_EXIT_MS : CAUSE_MS;
    if (this.#last !== null && this.#nowMs() - this.#last.atMs < causeMs) return this.#last;
    // systemd removes the group of a unit that has failed, with its counters.
    if (isOutOfMemory) return { text: "it ran out of memory", property: null, command: SHOW_USE };
    for (const [property, key, pattern] of COMPLAINTS) {
      const value = this.#options.limits[key];
      if (value !== undefined && pattern.test(reason)) return this.#reached(property, value, true, "");
    }
    return null;
  }

  #read(): void {
    const directories = this.#options.directories();
    const hasRunOut = directories.some((one) => one.startsWith(this.#slice)) && this.#hasSliceRunOut();
    const found = [
      ...directories.map((directory) => this.#memory(directory, hasRunOut)),
      ...directories.map((directory) => this.#tasks(directory)),
    ].find((one) => one !== null);
    if (found === undefined) return;
    if (found.text !== this.#last?.text) this.#options.log(found.text);
    this.#last = { ...found, atMs: this.#nowMs() };
  }

  #memory(directory: string, hasRunOut: boolean): Shortage | null {
    const { memoryBytes } = this.#options.limits;
    const ofVersion2 = read(`${directory}/memory.events`);
    const events = ofVersion2 || (memoryBytes === undefined ? "" : read(`${directory}/memory.oom_control`));
    const wasKilled = this.#hasRisen(directory, events, "oom_kill");
    if (!wasKilled && !hasRunOut) return null;
    const killed = wasKilled ? ", and a process of it was killed" : "";
    const ownBytes = memoryBytes ?? Number(read(`${directory}/memory.max`));
    if (wasKilled && ownBytes > 0 && (ofVersion2 === "" || this.#hasRisen(directory, events, "oom")))
      return this.#reached("MemoryMax", ownBytes, memoryBytes !== undefined, killed);
    // The kernel kills the largest process, which need not belong to the largest role.
    const stat = read(`${directory}/memory.stat`);
    const peakBytes = wasKilled ? Number(read(`${directory}/memory.peak`)) : 0;
    const usedBytes = Math.max(peakBytes, countIn(stat, "anon") + countIn(stat, "shmem"));
    const allBytes = Number(read(`${this.#slice}/memory.max`));
    if (allBytes > 0 && usedBytes > allBytes / 2) {
      const text = `it took most of the ${roundSize(allBytes)} that the node has for roles, until memory ran out`;
      const command = this.#set("MemoryMax", roundSize(allBytes / 2));
      return { text: text + killed, property: null, command, isOfNode: true };
    }
    if (!wasKilled) return null;
    return { text: `the node ran out of memory${killed}`, property: null, command: SHOW_USE, isOfNode: true };
  }

  #tasks(directory: string): ReachedLimit | null {
    if (!this.#hasRisen(directory, read(`${directory}/pids.events`), "max")) return null;
    const limit = Number(read(`${directory}/pids.max`));
    // Some kernels also count the refusals of a group further up.
    if (Number(read(`${directory}/pids.peak`) || limit) >= limit)
      return this.#reached("TasksMax", limit, this.#options.limits.tasks !== undefined, ", and was refused a process");
    const text = "it was refused a process, because the roles of the node have too many together";
    return { text, property: null, command: SHOW_USE };
  }

  #reached(property: ProgramLimit, value: number, isSet: boolean, effect: string): ReachedLimit {
    const write = property === "MemoryMax" ? writeSize : String;
    return {
      text: `it reached ${isSet ? "" : "the default of "}${property} (${write(value)})${effect}`,
      property: isSet ? property : null,
      command: this.#set(property, write(2 * value)),
    };
  }

  /** The instances of a role have the properties of the first. */
  #set(property: ProgramLimit, value: string): string {
    return muster`resource set ${this.#options.resourceName().replace(/#.*$/, "")} ${property}=${value}`;
  }

  #hasSliceRunOut(): boolean {
    return this.#hasRisen(this.#slice, read(`${this.#slice}/memory.events.local`), "oom");
  }

  #hasRisen(directory: string, events: string, name: string): boolean {
    const key = `${directory} ${name}`;
    const before = this.#counts.get(key) ?? 0;
    const count = countIn(events, name);
    this.#counts.set(key, count);
    return count > before;
  }
}

function countIn(text: string, name: string): number {
  return Number(new RegExp(`^${name} (\\d+)$`, "m").exec(text)?.[1] ?? 0);
}

function roundSize(bytes: number): string {
  return writeSize(Math.floor(bytes / MEBIBYTE) * MEBIBYTE);
}
