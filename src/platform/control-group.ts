import { existsSync, mkdirSync, readFileSync, readdirSync, rmdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { sleepMs } from "./clock.ts";
import { Weight, guardedRoleScope, roleScopeDirectory } from "./role-slice.ts";

/** Limits for all processes of a control group together; absent = unlimited. */
export interface GroupLimits {
  readonly memoryBytes?: number;
  /** 100 = one processor. */
  readonly processorPercent?: number;
  readonly tasks?: number;
}

interface Control {
  readonly controller: "memory" | "cpu" | "pids";
  /** The file that holds the limit, by version of control groups, and what is written into it. */
  readonly files: readonly [version1: string, version2: string];
  readonly write: (value: number, version: 1 | 2) => string;
  /** Where the kernel counts how often the limit was in the way, and the word before the count. */
  readonly events?: readonly [version1: string, version2: string, word: string];
}

/** How often a limit was in the way: a file of the kernel's, the word before the number, and the number last seen. */
interface Counter {
  readonly path: string;
  readonly word: string;
  count: number;
}

const PERIOD_US = 100_000;
const controls: { readonly [Limit in keyof GroupLimits]-?: Control } = {
  memoryBytes: {
    controller: "memory",
    files: ["memory.limit_in_bytes", "memory.max"],
    write: String,
    events: ["memory.oom_control", "memory.events", "oom_kill"],
  },
  processorPercent: {
    controller: "cpu",
    files: ["cpu.cfs_quota_us", "cpu.max"],
    write: (percent, version) => `${(percent * PERIOD_US) / 100}${version === 2 ? ` ${PERIOD_US}` : ""}`,
  },
  tasks: {
    controller: "pids",
    files: ["pids.max", "pids.max"],
    write: String,
    events: ["pids.events", "pids.events", "max"],
  },
};

/** The unit whose group systemd leaves to us (`Delegate=`), and where its own processes then are. */
const OWN_UNIT = "muster.service";
const OWN_PROCESSES = "service";
/** No hierarchy of version 1 has it, so it stands for version 2. */
const NO_CONTROLLER = "unified";
const OOM_SCORE = "/proc/self/oom_score_adj";
const MOVES_MAX = 20;
const REMOVE_TRIES = 50;
const REMOVE_PAUSE_MS = 20;

/** Processes whose memory, processor time and number the kernel limits together. */
export class ControlGroup {
  /** Version 1 has one for each kind of limit, version 2 one for all. */
  readonly directories: readonly string[];
  /** Limits that this machine cannot keep, with the reason. */
  readonly refused: ReadonlyMap<keyof GroupLimits, string>;
  readonly #counters: ReadonlyMap<keyof GroupLimits, Counter>;

  /** Makes the group in the scope of the roles, or else below the group of this process. */
  constructor(name: string, limits: GroupLimits) {
    const directories = new Set<string>();
    const refused = new Map<keyof GroupLimits, string>();
    const counters = new Map<keyof GroupLimits, Counter>();
    const scope = guardedRoleScope();
    if (scope !== null) {
      // Also without a controller, because the group is what puts its processes into the scope.
      mkdirSync(join(scope, name), { recursive: true });
      directories.add(join(scope, name));
    }
    for (const limit of Object.keys(controls) as (keyof GroupLimits)[]) {
      const value = limits[limit];
      if (value === undefined) continue;
      const { controller, files, write, events } = controls[limit];
      try {
        const { parent, version } = scope === null ? parentFor(controller) : { parent: scope, version: 2 as const };
        if (version === 2) handOn(parent, controller);
        const directory = join(parent, name);
        mkdirSync(directory, { recursive: true });
        directories.add(directory);
        writeFileSync(join(directory, files[version - 1]!), write(value, version));
        if (events !== undefined)
          counters.set(limit, { path: join(directory, events[version - 1]!), word: events[2], count: 0 });
      } catch (error) {
        refused.set(limit, error instanceof Error ? error.message : String(error));
      }
    }
    this.directories = [...directories];
    this.refused = refused;
    this.#counters = counters;
  }

  /** Limits that killed a process of the group, or refused it another one, since this was last asked. */
  reached(): readonly (keyof GroupLimits)[] {
    return [...this.#counters].flatMap(([limit, counter]) => {
      const count = Number(new RegExp(`^${counter.word} (\\d+)$`, "m").exec(read(counter.path))?.[1] ?? 0);
      const hasRisen = count > counter.count;
      counter.count = count;
      return hasRisen ? [limit] : [];
    });
  }

  /** To be called when its processes have exited. Any that remain are killed here. */
  async remove(): Promise<void> {
    await Promise.all(this.directories.map(removeDirectory));
  }
}

/** Removes groups that an earlier process made and did not remove. */
export async function removeGroups(isOne: (name: string) => boolean): Promise<void> {
  const controllers = [...Object.values(controls).map(({ controller }) => controller), NO_CONTROLLER];
  const parents = new Set([...controllers.flatMap(knownParent), roleScopeDirectory() ?? []].flat());
  const directories = [...parents].flatMap((parent) =>
    groupsIn(parent)
      .filter(isOne)
      .map((name) => join(parent, name)),
  );
  await Promise.all(directories.map(removeDirectory));
}

/** Where version 2 is mounted, and the group below which this process makes its own; null = it is not mounted. */
export function unifiedHierarchy(): { readonly root: string; readonly parent: string } | null {
  const root = mountOf(null)?.at;
  const isListed = /^0::/m.test(read("/proc/self/cgroup"));
  return root === undefined || !isListed ? null : { root, parent: parentFor(NO_CONTROLLER).parent };
}

/**
 * Removes a group with those below it. A process that is exiting is in its group for a moment longer than it can be
 * seen elsewhere.
 */
export async function removeDirectory(directory: string): Promise<void> {
  for (const name of groupsIn(directory)) await removeDirectory(join(directory, name));
  for (let tries = 0; tries < REMOVE_TRIES; tries++) {
    try {
      rmdirSync(directory);
      return;
    } catch {
      if (!existsSync(directory)) return;
    }
    for (const processId of processesIn(directory)) kill(processId);
    await sleepMs(REMOVE_PAUSE_MS);
  }
}

/**
 * The words before a program that put it into a group first. The process id stays. The program also loses the service's
 * protection from the kernel's out-of-memory killer.
 */
export function insideGroup(directories: readonly string[]): string[] {
  const unprotect = Number(read(OOM_SCORE)) < 0 ? `echo 0 >${OOM_SCORE}; ` : "";
  if (directories.length === 0 && unprotect === "") return [];
  const join_ = 'while [ "$1" != -- ]; do echo $$ >"$1/cgroup.procs" || exit 1; shift; done; shift; exec "$@"';
  return ["/bin/sh", "-c", unprotect + join_, "muster-limits", ...directories, "--"];
}

/** Sends SIGKILL to all processes of a group at once. Does nothing in version 1, and before Linux 5.14. */
export function killAllIn(directory: string): void {
  try {
    writeFileSync(join(directory, "cgroup.kill"), "1", { flag: "r+" });
  } catch {
    // The caller also searches for the processes.
  }
}

/** The names of the groups below a group; none if it does not exist. */
export function groupsIn(directory: string): string[] {
  try {
    return readdirSync(directory, { withFileTypes: true }).flatMap((one) => (one.isDirectory() ? [one.name] : []));
  } catch {
    return [];
  }
}

/** @throws Error that explains why there can be no such group */
function parentFor(controller: string): { readonly parent: string; readonly version: 1 | 2 } {
  const own = read("/proc/self/cgroup").split("\n");
  const first = own.find((line) => line.split(":")[1]?.split(",").includes(controller));
  const line = first ?? own.find((one) => one.startsWith("0::"));
  const version = first === undefined ? 2 : 1;
  const mounted = line === undefined ? null : mountOf(version === 1 ? controller : null);
  if (line === undefined || mounted === null) throw new Error("this system has no control groups");
  const path = line.split(":").slice(2).join(":");
  const inside = mounted.root !== "/" && path.startsWith(mounted.root) ? path.slice(mounted.root.length) : path;
  const directory = join(mounted.at, inside);
  const isBelow = version === 2 && basename(directory) === OWN_PROCESSES && basename(dirname(directory)) === OWN_UNIT;
  return { parent: isBelow ? dirname(directory) : directory, version };
}

function knownParent(controller: string): string[] {
  try {
    const { parent } = parentFor(controller);
    // In a container, the group may be outside the visible hierarchy.
    return existsSync(parent) ? [parent] : [];
  } catch {
    return [];
  }
}

/** @param controller null = version 2 */
function mountOf(controller: string | null): { readonly at: string; readonly root: string } | null {
  // A later mount may hide an earlier one, at the same place or above it.
  for (const line of read("/proc/self/mountinfo").split("\n").toReversed()) {
    const [before = "", after = ""] = line.split(" - ");
    const [, , , root = "", at = ""] = before.split(" ");
    const [type, , options = ""] = after.split(" ");
    if (controller === null ? type === "cgroup2" : type === "cgroup" && options.split(",").includes(controller))
      return existsSync(join(at, controller === null ? "cgroup.controllers" : "tasks")) ? { at, root } : null;
  }
  return null;
}

/**
 * A group of version 2 either has processes or limits those below it. So the service's own go one step down first,
 * where the group is its own; in others there are processes that are none of our business.
 */
function handOn(parent: string, controller: string): void {
  const file = join(parent, "cgroup.subtree_control");
  if (read(file).trim().split(" ").includes(controller)) return;
  if (!read(join(parent, "cgroup.controllers")).trim().split(" ").includes(controller))
    throw new Error(`the group ${parent} cannot limit '${controller}'`);
  if (basename(parent) === OWN_UNIT) {
    const below = join(parent, OWN_PROCESSES);
    mkdirSync(below, { recursive: true });
    for (let round = 0, left = processesIn(parent); left.length > 0 && round < MOVES_MAX; round++) {
      for (const processId of left) moveTo(below, processId);
      left = processesIn(parent);
    }
  }
  writeFileSync(file, `+${controller}`);
  if (controller === "cpu" && basename(parent) === OWN_UNIT)
    writeFileSync(join(parent, OWN_PROCESSES, "cpu.weight"), String(Weight.High));
}

/** Without those of other PID namespaces, which are listed as 0. */
export function processesIn(directory: string): number[] {
  return read(join(directory, "cgroup.procs"))
    .split("\n")
    .map(Number)
    .filter((processId) => processId > 0);
}

export function moveTo(directory: string, processId: number): void {
  try {
    writeFileSync(join(directory, "cgroup.procs"), String(processId));
  } catch {
    // The process has exited.
  }
}

export function kill(processId: number): void {
  try {
    process.kill(processId, "SIGKILL");
  } catch {
    // The process has exited.
  }
}

/** @returns "" when there is no such file */
export function read(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return "";
  }
}
