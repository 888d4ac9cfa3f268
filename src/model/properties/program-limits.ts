import { builtInTable } from "./definition.ts";
import type { PropertyBag, PropertyTable } from "./definition.ts";

const MEBIBYTE = 1024 ** 2;

/**
 * What the programs of a resource may take together. Windows has no such properties. The names are those of systemd,
 * and so is what they mean.
 */
export const programLimitProperties = builtInTable([
  {
    name: "MemoryMax",
    type: "number",
    default: 0,
    // Below that no program starts: megabytes were meant.
    minimum: MEBIBYTE,
    maximum: 2 ** 50,
    unset: 0,
    unit: "bytes",
    onChange: "restart",
    description: "Muster's own: memory limit for all its processes together; above it, it is killed. 0 = none.",
  },
  {
    name: "CPUQuota",
    type: "number",
    default: 0,
    minimum: 1,
    maximum: 1_000_000,
    unset: 0,
    unit: "%",
    onChange: "restart",
    description: "Muster's own: processor time for all of its processes together; 100 = one processor, 0 = any.",
  },
  {
    name: "TasksMax",
    type: "number",
    default: 0,
    minimum: 1,
    maximum: 4_000_000,
    unset: 0,
    onChange: "restart",
    description: "Muster's own: how many processes and threads it may have at a time. 0 = the node's default.",
  },
  {
    name: "LimitNOFILE",
    type: "number",
    default: 0,
    minimum: 16,
    maximum: 1_000_000_000,
    unset: 0,
    onChange: "restart",
    description: "Muster's own: files and connections that each of its processes may have open. 0 = as the service.",
  },
]);

/** A text that differs between two sets of private properties if their limits do. */
export function limitsKey(values: PropertyBag): string {
  return programLimitProperties.map(({ name }) => values[name] ?? 0).join();
}

/** The private properties of a type, with the limits. A property of its own with such a name keeps its meaning. */
export function withProgramLimits(own: PropertyTable): PropertyTable {
  return [...own, ...programLimitProperties.filter(({ name }) => !own.some((one) => one.name === name))];
}
