import { existsSync } from "node:fs";
import { totalmem } from "node:os";
import { readKernelFileOrNull } from "./kernel-file.ts";
import { parseGroupMemory } from "./usage-files.ts";

/** The control groups that keep roles apart from the service under systemd (docs/reference/role-limits.md). */

const SYSTEM_DIRECTORY = "/sys/fs/cgroup/system.slice";
/** The slice of all roles. packaging/muster.service names it too, and {@link PROGRAMS_SCOPE}. */
export const ROLE_SLICE = "system-muster_roles.slice";
export const ROLE_SLICE_DIRECTORY = `${SYSTEM_DIRECTORY}/${ROLE_SLICE}`;
/** The scope of the programs that are killed with muster.service. */
export const PROGRAMS_SCOPE = "muster-role-programs.scope";
/** The start of the names of the scopes in which virtual machines and their monitor outlive muster.service. */
export const VMS_SCOPE = "muster-machines-";
/** The groups of a scope that belong to no resource. */
export const ScopeGroup = { Sentinel: "sentinel", Backups: "backups", Copies: "copies" } as const;

const MEBIBYTE = 1024 ** 2;
/** Processor weights. That of a role, and of an ordinary unit, is 100. */
export const Weight = { High: 1_000, Background: 10 } as const;
/** The settings of a scope that works for the service. */
export const PREFERRED_SCOPE = { CPUWeight: Weight.High, MemoryLow: 64 * MEBIBYTE } as const;

/** Guests are placed in all memory but the reserve, and QEMU itself needs some more. */
const RESERVE_SHARE = 0.75;
/** The default of systemd for a unit. */
const TASKS_SHARE = 0.15;
/** A monitor reads all processes at each start and stop, and must not seem to hang meanwhile. */
const DEFAULT_TASKS_MAX = 8_192;
const OWN_UNIT = new RegExp(`^0::/system\\.slice/(?:muster\\.service(?:/service)?|(${VMS_SCOPE}\\d+)\\.scope)$`, "m");

/** The memory that all roles of a node may use together, in whole mebibytes. @param reserveMib its MemoryReserve */
export function roleMemoryBytes(reserveMib: number, totalBytes = totalmem()): number {
  const reserveBytes = Math.min(RESERVE_SHARE * reserveMib * MEBIBYTE, totalBytes / 2);
  return Math.floor((totalBytes - reserveBytes) / MEBIBYTE) * MEBIBYTE;
}

/** The memory that roles can still take before they reach their common limit; Infinity = there is none. */
export function freeRoleMemoryBytes(slice = ROLE_SLICE_DIRECTORY): number {
  const limitBytes = Number(readKernelFileOrNull(`${slice}/memory.max`)) || Number.POSITIVE_INFINITY;
  return limitBytes - (parseGroupMemory(readKernelFileOrNull(`${slice}/memory.stat`) ?? "") ?? 0);
}

/** The limit of processes and threads for a resource without TasksMax. */
export function defaultTasks(): number {
  const limits = ["pid_max", "threads-max"].map((name) => Number(readKernelFileOrNull(`/proc/sys/kernel/${name}`)));
  return Math.min(DEFAULT_TASKS_MAX, ...limits.filter(Boolean).map((limit) => Math.floor(TASKS_SHARE * limit)));
}

/**
 * The directory of the scope for the roles of this process. It need not exist.
 *
 * @returns null outside Muster's units, with cgroup v1, and before Linux 5.14
 */
export function roleScopeDirectory(): string | null {
  const own = OWN_UNIT.exec(readKernelFileOrNull("/proc/self/cgroup") ?? "");
  if (own === null || process.getuid!() !== 0 || !existsSync(`${SYSTEM_DIRECTORY}/cgroup.kill`)) return null;
  return `${ROLE_SLICE_DIRECTORY}/${own[1] === undefined ? PROGRAMS_SCOPE : `${own[1]}-guests.scope`}`;
}

/** The same directory, but only while its sentinel runs (role-scope.ts). Otherwise nothing new may enter it. */
export function guardedRoleScope(): string | null {
  const directory = roleScopeDirectory();
  return directory !== null && readKernelFileOrNull(`${directory}/${ScopeGroup.Sentinel}/cgroup.procs`)
    ? directory
    : null;
}
