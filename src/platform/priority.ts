import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { getPriority, setPriority } from "node:os";
import { insideGroup, moveTo } from "./control-group.ts";
import { ScopeGroup, guardedRoleScope } from "./role-slice.ts";

/**
 * Processor time for the parts of Muster that others wait for. A busy machine is not a broken one: what its programs
 * take must not make a node or a monitor seem dead.
 */

/** A nice value that gives about 30 times the share of an ordinary program. -20 is left to the kernel's threads. */
export const PREFERRED = -15;
const ORDINARY = 0;
const BACKGROUND = 10;
const TERMINAL_FIELD = 4;

/**
 * This process, with all threads that it has and will have, is served before ordinary programs. What it starts inherits
 * that: {@link becomeOrdinary} is for what is not Muster's own.
 */
export function preferThisProcess(): void {
  try {
    for (const thread of readdirSync("/proc/self/task")) setPriority(Number(thread), PREFERRED);
  } catch {
    // Without CAP_SYS_NICE the process still works, but misses its deadlines at a lower load. The lease's thread
    // reports that the right is missing.
    return;
  }
  // Linux shares the processor between sessions first (autogroups): the priority alone counts within one of them.
  if (!hasTerminal()) writeGroupPriority(PREFERRED);
}

/** A program that this process has just started gets the share of any other one, and so does what it starts. */
export function becomeOrdinary(processId: number): void {
  try {
    if (getPriority(processId) < ORDINARY) setPriority(processId, ORDINARY);
  } catch {
    // The process has exited.
  }
}

/** Gives a program that this process has just started, and that moves much data, the share of one role. */
export function becomeBulk(processId: number): void {
  becomeOrdinary(processId);
  for (const directory of groupInScope(ScopeGroup.Copies)) moveTo(directory, processId);
}

/** The command, at a lower priority than that of roles. It stays in the control group of its caller. */
export function inBackground(command: readonly string[]): string[] {
  return [...insideGroup([]), ...atPriority(BACKGROUND), ...command];
}

/** The command, within the limits of all roles. It has the share of one role, or in the background a tenth of that. */
export function amongRoles(command: readonly string[], isBackground: boolean): string[] {
  const group = groupInScope(isBackground ? ScopeGroup.Backups : ScopeGroup.Copies);
  return [...insideGroup(group), ...atPriority(isBackground ? BACKGROUND : ORDINARY), ...command];
}

/** `nice` counts from the priority of this process. */
function atPriority(priority: number): string[] {
  return ["nice", "-n", String(Math.max(0, priority - getPriority()))];
}

function groupInScope(name: string): string[] {
  const scope = guardedRoleScope();
  return scope === null ? [] : [`${scope}/${name}`];
}

/** The session of a terminal has other programs, which this process does not speak for. */
function hasTerminal(): boolean {
  const stat = readFileSync("/proc/self/stat", "latin1");
  return stat.slice(stat.lastIndexOf(")") + 2).split(" ")[TERMINAL_FIELD] !== "0";
}

function writeGroupPriority(priority: number): void {
  try {
    writeFileSync("/proc/self/autogroup", String(priority));
  } catch {
    // A kernel without autogroups, or without the right to change them, has nothing to be set.
  }
}
