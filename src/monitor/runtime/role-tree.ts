import { existsSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { MusterError, invalid } from "../../model/errors.ts";
import { isOnVolume } from "../../model/storage/volumes.ts";
import { sh } from "../../model/text/quote.ts";
import { withinMs } from "../../platform/clock.ts";
import type { ControlGroup } from "../../platform/control-group.ts";
import { insideGroup, moveTo } from "../../platform/control-group.ts";
import { checkedEnvironment } from "../../platform/environment.ts";
import { findExecutable } from "../../platform/executables.ts";
import { becomeOrdinary } from "../../platform/priority.ts";
import { readFileLocksLimit, readProcess } from "../../platform/process-table.ts";
import type { ProcessEntry } from "../../platform/process-table.ts";
import type { Child } from "../../platform/run.ts";
import { spawnWithoutFork } from "../../platform/spawn.ts";
import type { SystemUser } from "../../platform/users.ts";
import type { Guard } from "../processes/guard.ts";
import type { ProgramLimits } from "../processes/program-limits.ts";
import type { EndResult } from "../processes/role-processes.ts";
import { endRoleProcesses, noteChild } from "../processes/role-processes.ts";
import type { RoleToken } from "../processes/token.ts";
import { MONITOR_VARIABLE, ROLE_TOKEN_VARIABLE, formatRoleToken, roleMark } from "../processes/token.ts";
import type { ProcessExit, RoleProcess } from "../resource-type.ts";
import { CapturedOutput } from "./captured-output.ts";
import type { FreezeWatch } from "./freeze-watch.ts";
import { GroupPart, ResourceGroups } from "./resource-groups.ts";
import type { ResourceGroup } from "./resource-groups.ts";

export interface TreeStart {
  readonly command: string;
  readonly words: readonly string[];
  readonly currentDirectory: string;
  readonly environment: Readonly<Record<string, string>>;
  /** Nothing of the monitor's own environment is added. */
  readonly isBare: boolean;
  /** The output; null = captured. */
  readonly outputDescriptor: number | null;
  /** The user; null = the user of the monitor. */
  readonly user: SystemUser | null;
  /** Limits for this program alone; null = it shares a group of the resource. */
  readonly limits: ProgramLimits | null;
  readonly isControl: boolean;
  /** Called with the limits that this machine cannot enforce. */
  readonly onProblem: (problem: string) => void;
  /** Inherited as descriptor 3, so that the process holds the role's lock; -1 = none. */
  readonly lockDescriptor: number;
  /** The program is a check or an action of an agent, not what the resource consists of. */
  readonly isHelper: boolean;
  readonly neverFreezes: boolean;
}

type TreeProcess = Omit<RoleProcess, "killAll" | "stopAll">;

/** The processes of one start of a resource, and the guarantee that they exit. */
export class RoleTree {
  readonly #token: RoleToken;
  readonly #guard: Guard;
  readonly #processes = new Map<number, Child>();
  readonly #exits: Promise<ProcessExit>[] = [];
  readonly groups: ResourceGroups;
  readonly #limits: ProgramLimits | null;
  readonly #freezes: boolean;
  /** The starts of the processes that still run. */
  readonly #starts = new Map<number, Pick<TreeStart, "isHelper" | "neverFreezes">>();
  #separateGroups = 0;
  #used = false;
  #closed = false;

  /**
   * @param freezeWatch null = its processes are never frozen
   * @param limits null = its processes stay in the control group of the service
   */
  constructor(token: RoleToken, guard: Guard, freezeWatch: FreezeWatch | null, limits: ProgramLimits | null) {
    this.#token = token;
    this.#guard = guard;
    this.groups = new ResourceGroups(token, guard, freezeWatch);
    this.#freezes = freezeWatch !== null;
    this.#limits = limits;
  }

  /** Whether the process belongs to a helper that has not exited. What an agent leaves behind is no helper. */
  isHelper({ session }: ProcessEntry): boolean {
    return this.#starts.get(session)?.isHelper === true;
  }

  /** Moves processes that have left their control group into the frozen one. */
  capture(strays: readonly ProcessEntry[]): void {
    if (!this.#used || this.#closed || !this.#freezes) return;
    const { freezer } = this.groups.prepare(GroupPart.Work, this.#limits ?? {});
    if (freezer === null) return;
    for (const { processId } of strays)
      if (this.#starts.get(processId)?.neverFreezes !== true) moveTo(freezer, processId);
  }

  /** True when something was (about to be) started here, so that {@link RoleTree.end} has something to prove. */
  get isUsed(): boolean {
    return this.#used;
  }

  /**
   * Starts a program in a session of its own.
   *
   * @throws MusterError MUSTER_COMMAND_NOT_FOUND, MUSTER_INVALID_ARGUMENT for a directory that is not there
   */
  spawn(start: TreeStart): TreeProcess {
    if (this.#closed) throw new Error("the resource is stopping and cannot start programs");
    const token = formatRoleToken(this.#token);
    const environment: Record<string, string | undefined> = {
      // GLIBC_TUNABLES is a setting of the machine, such as a processor feature that no program may use.
      ...(start.isBare ? { GLIBC_TUNABLES: process.env["GLIBC_TUNABLES"] } : process.env),
      ...start.environment,
      [ROLE_TOKEN_VARIABLE]: token,
    };
    // With this variable, a role's process would be mistaken for a monitor.
    delete environment[MONITOR_VARIABLE];
    // Accessing a paused volume would block this thread, so the new process does the check.
    const mayBlock = isOnVolume(start.currentDirectory) || isOnVolume(start.command);
    if (!mayBlock) requireProgram(start, environment["PATH"]);

    const mark = this.#use();
    const { group = null, options = [], directories } = this.#groupFor(start) ?? {};
    // Each of these becomes the next one, and the last one the program: the process id stays.
    const [command = "", ...args] = [
      ...(directories === undefined ? [] : insideGroup(directories)),
      ...withLimits(mark === 0n ? options : [`--locks=${mark}:${mark}`, ...options]),
      ...(mayBlock ? ["/bin/sh", "-c", 'cd -- "$0" && exec "$@"', start.currentDirectory] : []),
      ...(start.user === null ? [] : asUser(start.user)),
      start.command,
      ...start.words,
    ];
    const output = start.outputDescriptor ?? "pipe";
    const child = spawnWithoutFork(command, args, {
      cwd: mayBlock ? "/" : start.currentDirectory,
      env: checkedEnvironment(environment),
      detached: true,
      stdio: ["ignore", output, output, ...(start.lockDescriptor < 0 ? [] : [start.lockDescriptor])],
    });
    if (child.pid !== undefined) this.#starts.set(child.pid, start);
    return this.#adopt(child, token, group, start.outputDescriptor === null ? new CapturedOutput(child) : null);
  }

  /** The directory of the control group of its work, which is created now. @throws Error */
  workGroup(onProblem: (problem: string) => void): string {
    if (this.#closed) throw new Error("the resource is stopping and cannot start programs");
    this.#use();
    return this.groups.prepareUnified(this.#limits ?? {}, onProblem);
  }

  /** Has the guard expect its processes. @returns their mark; 0 = they have none */
  #use(): bigint {
    const mark = canMark() ? roleMark(this.#token) : 0n;
    if (!this.#used) this.#guard.expect(formatRoleToken(this.#token), mark);
    this.#used = true;
    return mark;
  }

  #groupFor({ limits, isControl, neverFreezes, onProblem }: TreeStart): ResourceGroup | null {
    if (this.#limits === null && !this.#freezes) return null;
    if (neverFreezes) {
      // This may be the resource's only process. Prepare a group anyway, because the promise to freeze the resource
      // needs to know whether this host can freeze.
      this.groups.prepare(GroupPart.Control, {});
      return null;
    }
    if (limits !== null)
      return this.groups.prepare(String(this.#separateGroups++), { ...this.#limits, ...limits }, onProblem);
    if (isControl) return this.groups.prepare(GroupPart.Control, {});
    return this.groups.prepare(GroupPart.Work, this.#limits ?? {}, onProblem);
  }

  #adopt(child: Child, token: string, group: ControlGroup | null, captured: CapturedOutput | null): TreeProcess {
    const processId = child.pid;
    const exited = new Promise<ProcessExit>((resolve_) => {
      child.once("exit", (code, signal) => {
        if (processId !== undefined) for (const map of [this.#processes, this.#starts]) map.delete(processId);
        resolve_({ code, signal });
      });
      child.on("error", () => resolve_({ code: 127, signal: null }));
    });
    // The program was found; what is missing is memory, or space for another process.
    if (processId === undefined) throw new Error("the system did not allow another process");
    becomeOrdinary(processId);
    noteChild(child, processId, this.#token);
    this.#processes.set(processId, child);
    this.#exits.push(exited);
    // A program that starts many short ones (health checks): those that exited long ago need not be kept.
    if (this.#exits.length > EXITS_KEPT) this.#exits.splice(1, 1);
    this.#guard.add(token, { processGroup: processId, startTicks: readProcess(processId)?.startTicks ?? 0 });
    return {
      processId,
      exited,
      signalGroup: (signal) => this.#signalGroup(processId, signal),
      lastLine: async () => captured?.lastLine() ?? null,
      output: async () => captured?.text() ?? "",
      reachedLimits: () => group?.reached() ?? [],
    };
  }

  #signalGroup(processId: number, signal: NodeJS.Signals): void {
    // While Node has not seen the exit, the number cannot belong to another process.
    if (!this.#processes.has(processId)) return;
    try {
      process.kill(-processId, signal);
    } catch {
      // The group is empty.
    }
  }

  /** Sends SIGKILL to all that was started here, without waiting. The first step of every sudden end. */
  killNow(): void {
    this.#closed = true;
    for (const processId of this.#processes.keys()) this.#signalGroup(processId, "SIGKILL");
    this.groups.killNow();
  }

  /** Kills everything that belongs to the role and proves it. The guard forgets it only then. */
  async end(limitMs: number): Promise<EndResult> {
    this.killNow();
    // Killed processes need a moment to exit. Scanning earlier costs more, and delays other stops.
    await withinMs(Promise.all(this.#exits), EXIT_WAIT_MS, undefined);
    const result = await endRoleProcesses({ ...this.#token, generationMax: this.#token.generation }, limitMs);
    if (result.remaining.length > 0) return result;
    await this.groups.remove();
    this.#guard.remove(formatRoleToken(this.#token));
    return result;
  }
}

/** Longest wait for killed processes to be gone before they are looked for. */
const EXIT_WAIT_MS = 30;
const EXITS_KEPT = 16;

let marksWork: boolean | undefined;

/**
 * False when marks cannot be used: the limit can only be lowered, so inside a role of another cluster, or under a
 * limit, there is no space for them.
 */
function canMark(): boolean {
  marksWork ??= readFileLocksLimit("self") === null && findExecutable("prlimit", "/", process.env["PATH"]) !== null;
  return marksWork;
}

function requireProgram({ command, currentDirectory }: TreeStart, path: string | undefined): void {
  if (!(statSync(currentDirectory, { throwIfNoEntry: false })?.isDirectory() ?? false))
    throw invalid("CurrentDirectory", `there is no directory ${currentDirectory}`);
  if (findExecutable(command, currentDirectory, path) !== null) return;
  const file = resolve(currentDirectory, command);
  if (command.includes("/") && existsSync(file))
    throw invalid("program", `'${file}' is not an executable file. If it is a script, run: ${sh`chmod +x ${file}`}`);
  throw new MusterError("MUSTER_COMMAND_NOT_FOUND", { command });
}

/** The words before a program that limit it. @throws MusterError MUSTER_COMMAND_NOT_FOUND */
function withLimits(options: readonly string[]): string[] {
  return options.length === 0 ? [] : [findTool("prlimit"), ...options, "--"];
}

/** The words before a program that make it run as another user. @throws MusterError MUSTER_COMMAND_NOT_FOUND */
function asUser({ userId, groupId }: SystemUser): string[] {
  return [findTool("setpriv"), `--reuid=${userId}`, `--regid=${groupId}`, "--init-groups", "--"];
}

function findTool(command: string): string {
  const path = findExecutable(command, "/", process.env["PATH"]);
  if (path === null) throw new MusterError("MUSTER_COMMAND_NOT_FOUND", { command });
  return path;
}
