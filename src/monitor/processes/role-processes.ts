import { PollLimit, sharedRuns, sleepMs } from "../../platform/clock.ts";
import type { ProcessEntry } from "../../platform/process-table.ts";
import { hasEnded, ownLineage, readFileLocksLimit, readProcess, readProcesses } from "../../platform/process-table.ts";
import { byRelation, readVariable, withRelatives } from "../../platform/process-table.ts";
import type { Child } from "../../platform/run.ts";
import { endRoleUnits } from "./role-units.ts";
import { ROLE_TOKEN_VARIABLE, parseRoleToken, resourceMark } from "./token.ts";
import type { RoleToken } from "./token.ts";

/**
 * Finds and kills the processes of a role, wherever they went: by token, by mark (see token.ts), and by descent,
 * session and process group from those. A process that has both another environment and another mark, and was set free
 * by its parent, cannot be distinguished from an unrelated one; that needs privileges.
 */
export interface RoleSelector {
  readonly clusterId: string;
  readonly resource: string;
  /** Only generations up to this one; processes that show no generation are taken as well. */
  readonly generationMax: number;
}

export interface FoundProcess extends ProcessEntry {
  /** The generation in its token or mark; null when it was found by descent only. */
  readonly generation: number | null;
}

/** All processes of a resource, of every generation. Never this process or one it descends from. */
export type ProcessSearch = (clusterId: string, resource: string) => FoundProcess[];

/** The generations of this process's children, by resource and process id. */
const children = new Map<string, Map<number, number>>();
const childIds = new Set<number>();

/**
 * Notes a program that this process has just started in a session of its own, so that only searches for its resource
 * read it. Nothing else is remembered between scans: the id of any other process can be reused unnoticed, but that of
 * a child stays taken until Node has seen its exit.
 */
export function noteChild(child: Child, processId: number, { clusterId, resource, generation }: RoleToken): void {
  const key = keyOf(clusterId, resource);
  const own = children.getOrInsert(key, new Map()).set(processId, generation);
  childIds.add(processId);
  child.once("exit", () => {
    childIds.delete(processId);
    own.delete(processId);
    if (own.size === 0) children.delete(key);
  });
}

/** Reads the processes of the machine once. A search then costs only as much as it finds. */
function scan(): ProcessSearch {
  const lineage = ownLineage();
  const processes = readProcesses(childIds).filter((entry) => !hasEnded(entry) && !lineage.has(entry.processId));
  const related = byRelation(processes);
  const byToken = new Map<string, Map<ProcessEntry, number>>();
  const byMark = Map.groupBy(processes, ({ processId }) => (readFileLocksLimit(processId) ?? 0n) >> 32n);
  for (const entry of processes) {
    const token = parseRoleToken(readVariable(entry.processId, ROLE_TOKEN_VARIABLE) ?? "");
    if (token !== null)
      byToken.getOrInsert(keyOf(token.clusterId, token.resource), new Map()).set(entry, token.generation);
  }
  return (clusterId, resource) => {
    const key = keyOf(clusterId, resource);
    const generations = new Map(byToken.get(key));
    for (const [processId, generation] of children.get(key) ?? []) {
      const entry = readProcess(processId);
      if (entry !== null && !hasEnded(entry)) generations.set(entry, generation);
    }
    const marked = byMark.get(resourceMark(clusterId, resource)) ?? [];
    return withRelatives(related, [...generations.keys(), ...marked], lineage).map((entry) => ({
      ...entry,
      generation: generations.get(entry) ?? null,
    }));
  };
}

function keyOf(clusterId: string, resource: string): string {
  return JSON.stringify([clusterId, resource]);
}

/**
 * A scan that begins after this call, shared by all callers until then. When hundreds of roles start or stop at once,
 * one for each would keep this process from answering for seconds, and it would be taken for one that hangs.
 */
export const nextProcessSearch = sharedRuns(scan);

export async function findRoleProcesses(clusterId: string, resource: string): Promise<FoundProcess[]> {
  return (await nextProcessSearch())(clusterId, resource);
}

/** Whether the process has the token of any role, of any cluster. */
export function hasRoleToken(processId: number): boolean {
  return readVariable(processId, ROLE_TOKEN_VARIABLE) !== null;
}

/** Sends SIGKILL, which also kills stopped processes. @returns false when there is no such process */
export function killProcess(processId: number): boolean {
  try {
    process.kill(processId, "SIGKILL");
    return true;
  } catch {
    return false;
  }
}

/** The process id reported as remaining while systemd has work for the role. */
const SYSTEMD = 1;

export interface EndResult {
  /** Everything that was sent SIGKILL. */
  readonly ended: readonly number[];
  /** The processes remaining at the timeout; empty = proven gone. */
  readonly remaining: readonly number[];
  /** A process of a higher generation than the selector's was seen (and left alone); null = none. */
  readonly newerGeneration: number | null;
}

/**
 * Kills all processes of a role and proves that none is left: two scans in a row must find nothing, because a process
 * may appear behind a scan's back while its parent is being killed. What systemd could still start for the role is
 * stopped in between.
 *
 * @param limitMs longest time; it always scans at least twice
 */
export async function endRoleProcesses(selector: RoleSelector, limitMs: number): Promise<EndResult> {
  const ended = new Set<number>();
  const limit = new PollLimit(limitMs);
  const { clusterId, resource, generationMax } = selector;
  let newerGeneration: number | null = null;
  let unitsRemain = true;
  for (let emptyScans = 0, scans = 0; ; scans++) {
    const remaining: number[] = [];
    for (const { processId, generation } of await findRoleProcesses(clusterId, resource)) {
      if (generation !== null && generation > generationMax) {
        newerGeneration = Math.max(newerGeneration ?? 0, generation);
        continue;
      }
      killProcess(processId);
      ended.add(processId);
      remaining.push(processId);
    }
    emptyScans = remaining.length === 0 ? emptyScans + 1 : 0;
    if (emptyScans >= 2 && unitsRemain) {
      const state = await endRoleUnits(
        (token) => token.clusterId === clusterId && token.resource === resource && token.generation <= generationMax,
      );
      unitsRemain = state === "busy";
      if (state !== "none") emptyScans = 0;
      if (state === "busy") remaining.push(SYSTEMD);
    }
    if (emptyScans >= 2) return { ended: [...ended], remaining: [], newerGeneration };
    if (remaining.length === 0) continue;
    if (limit.isOver && scans >= 1) return { ended: [...ended], remaining, newerGeneration };
    await sleepMs(Math.min(2 + scans, 20));
  }
}

/** The processes that an orderly stop is about. None, if a newer copy has taken over and so has killed this one. */
export async function processesToStop({ clusterId, resource, generationMax }: RoleSelector): Promise<ProcessEntry[]> {
  const found = await findRoleProcesses(clusterId, resource);
  return found.some(({ generation }) => (generation ?? 0) > generationMax) ? [] : found;
}
