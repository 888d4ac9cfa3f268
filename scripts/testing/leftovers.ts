import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Lab } from "../../src/lab/lab.ts";

/** Finds and removes the processes, namespaces and labs of a suite. */

/** In the environment of everything that a suite starts; children inherit it. */
export const SUITE_VARIABLE = "MUSTER_TEST_SUITE";

const TICKS_PER_SECOND = 100;
const END_LIMIT_MS = 20_000;
const POLL_MS = 100;

export interface SuiteProcess {
  readonly id: number;
  readonly command: string;
  /** Processor time of the process and of its exited children. */
  readonly processorSeconds: number;
}

interface Entry extends SuiteProcess {
  readonly parent: number;
  readonly isMarked: boolean;
}

/** Those that carry the mark, and what they have started without it. */
export function processesOf(mark: string): readonly SuiteProcess[] {
  const entries = readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .map((name) => read(Number(name), mark))
    .filter((entry) => entry !== null);
  const found = new Set(entries.filter(({ isMarked }) => isMarked).map(({ id }) => id));
  for (let before = -1; before !== found.size;) {
    before = found.size;
    for (const { id, parent } of entries) if (found.has(parent)) found.add(id);
  }
  found.delete(process.pid);
  return entries.filter(({ id }) => found.has(id));
}

/** The fields of /proc/PID/stat, starting at the state. @returns null if the process has exited, reaped or not */
function status(id: number): readonly string[] | null {
  try {
    const stat = readFileSync(`/proc/${id}/stat`, "latin1");
    // The name of the program, in brackets, may hold anything.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return fields[0] === "Z" || fields[0] === "X" ? null : fields;
  } catch {
    return null;
  }
}

let countedTicks = 0;

/** @returns the processor time of the child that has just exited, including the descendants that it reaped */
export function endedSeconds(): number {
  const ticks = (status(process.pid) ?? []).slice(13, 15).reduce((sum, value) => sum + Number(value), 0);
  const seconds = (ticks - countedTicks) / TICKS_PER_SECOND;
  countedTicks = ticks;
  return seconds;
}

export function hasEnded(id: number): boolean {
  return status(id) === null;
}

function read(id: number, mark: string): Entry | null {
  const fields = status(id);
  if (fields === null) return null;
  try {
    const ticks = fields.slice(11, 15).reduce((sum, value) => sum + Number(value), 0);
    const isMarked = readFileSync(`/proc/${id}/environ`, "latin1").split("\0").includes(`${SUITE_VARIABLE}=${mark}`);
    const command = readFileSync(`/proc/${id}/cmdline`, "utf8").replaceAll("\0", " ").trim();
    return { id, parent: Number(fields[1]), isMarked, command, processorSeconds: ticks / TICKS_PER_SECOND };
  } catch {
    return null;
  }
}

/** Kills all processes with the mark. @throws Error if one survives */
export async function endProcesses(mark: string): Promise<void> {
  const deadlineMs = performance.now() + END_LIMIT_MS;
  for (;;) {
    const left = processesOf(mark);
    if (left.length === 0) return;
    if (performance.now() > deadlineMs)
      throw new Error(`cannot be killed: ${left.map(({ id, command }) => `${id} ${command}`).join(", ")}`);
    for (const { id } of left) signal(id);
    await sleep(POLL_MS);
  }
}

function signal(id: number): void {
  try {
    process.kill(id, "SIGKILL");
  } catch {
    // The process has already exited.
  }
}

/** Names of network namespaces and labs that tests have made: the number of the test's process is in them. */
const OWNER = /^(?:mt|mustert|test-|nlb-)(\d+)\D/;

export interface Orphans {
  readonly namespaces: readonly string[];
  readonly labs: readonly string[];
}

/** Removes the namespaces and labs of tests that have exited. */
export async function findOrphans(): Promise<Orphans> {
  const isOrphan = (name: string): boolean => {
    const owner = OWNER.exec(`${name} `)?.[1];
    return owner !== undefined && hasEnded(Number(owner));
  };
  const namespaces = existsSync("/run/netns") ? readdirSync("/run/netns") : [];
  return { namespaces: namespaces.filter(isOrphan), labs: (await Lab.list()).map(({ name }) => name).filter(isOrphan) };
}

export async function removeOrphans({ namespaces, labs }: Orphans): Promise<void> {
  for (const name of labs)
    await Lab.open(name).then(
      (lab) => lab.down(),
      () => undefined,
    );
  // Another run may be doing the same.
  for (const name of namespaces) spawnSync("ip", ["netns", "delete", name], { stdio: "ignore" });
}
