import type { GroupLimits } from "../../platform/control-group.ts";
import { ControlGroup } from "../../platform/control-group.ts";
import { freezerGroupName } from "./freezer.ts";
import type { RoleToken } from "./token.ts";
import { rolePrefix } from "./token.ts";

/** Limits for a program and its descendants; absent = unlimited. */
export interface ProgramLimits extends GroupLimits {
  /** Files and connections that each of its processes may have open. */
  readonly openFiles?: number;
}

/** How the limits of one program are kept on this machine. */
export interface KeptLimits {
  /** null = this machine has none for it, or needs none. */
  readonly group: ControlGroup | null;
  /** Options of prlimit(1). */
  readonly options: readonly string[];
  /** The limits that could not be applied, as a sentence; null = all apply. */
  readonly problem: string | null;
}

const WITHOUT_GROUP: { readonly [Limit in keyof GroupLimits]-?: string } = {
  memoryBytes: "memory is limited for each process, not for all of them together",
  processorPercent: "processor time is not limited",
  tasks: "the number of processes is not limited",
};

/**
 * @param number of the program, among those that the resource has started in this lifecycle
 * @param freezes a process is in only one group of version 2, so that group must be frozen as well
 */
export function keepLimits(limits: ProgramLimits, token: RoleToken, number: number, freezes = false): KeptLimits {
  const { openFiles, ...together } = limits;
  const isGrouped = Object.values(together).some((value) => value !== undefined);
  const name = freezes ? freezerGroupName(token, String(number)) : `${groupPrefix(token)}${token.generation}.${number}`;
  const group = isGrouped ? new ControlGroup(name, together) : null;
  const refused = [...(group?.refused ?? [])];
  const unkept = refused.map(([limit]) => WITHOUT_GROUP[limit]).join(", ");
  return {
    group,
    options: [
      ...(openFiles === undefined ? [] : [`--nofile=${openFiles}:${openFiles}`]),
      // What a process has reserved to write into: the nearest thing to its memory that can be limited without a group.
      ...(group?.refused.has("memoryBytes") === true ? [`--data=${limits.memoryBytes}:${limits.memoryBytes}`] : []),
    ],
    problem: refused.length === 0 ? null : `${unkept}, because this node cannot do it: ${refused[0]![1]}`,
  };
}

/** A control group of the same resource, of this generation or an earlier one. */
export function isGroupOf(token: RoleToken, name: string): boolean {
  const prefix = groupPrefix(token);
  return name.startsWith(prefix) && Number.parseInt(name.slice(prefix.length), 10) <= token.generation;
}

function groupPrefix({ clusterId, resource }: RoleToken): string {
  return `muster-${rolePrefix(clusterId, resource)}`;
}
