import type { ValidationFinding } from "../../../model/validation.ts";
import type { Fact, HostValues, Observed } from "./facts.ts";
import type { RepairName } from "./repairs.ts";

/** How a check is written. */

export interface Problem {
  /** The subject, without measurements, so that the next report recognizes it. */
  readonly subject: string;
  readonly text: string;
  readonly command: string;
  /** Where to run the command; absent = on any node. */
  readonly on?: string;
  readonly repair?: RepairName;
}

export type Remark =
  | (Problem & { readonly kind: ValidationFinding["level"] })
  | { readonly kind: "notChecked" | "notApplicable" | "note"; readonly text: string };

export type Remarks<Result = void> = Generator<Remark, Result>;

export interface Check {
  readonly title: string;
  /** Why its findings matter. */
  readonly why: string;
  /** The check does not apply without this. */
  readonly needs?: "machines" | "severalMachines" | "cluster";
  /** A check that has nothing to report has passed. */
  judge(seen: Observed): Remarks;
}

export const failed = (problem: Problem): Remark => ({ kind: "failed", ...problem });
export const warning = (problem: Problem): Remark => ({ kind: "warning", ...problem });
export const notChecked = (text: string): Remark => ({ kind: "notChecked", text });
export const notApplicable = (text: string): Remark => ({ kind: "notApplicable", text });
export const note = (text: string): Remark => ({ kind: "note", text });

export interface Known<Value> {
  readonly name: string;
  readonly value: Value;
}

const UNREPORTED = { problem: "it runs an older release, which does not report this" };

/** One fact of all machines that have it. The others are reported as not checked. */
export function* known<Key extends keyof HostValues>({ hosts }: Observed, key: Key): Remarks<Known<HostValues[Key]>[]> {
  const found: Known<HostValues[Key]>[] = [];
  for (const { name, facts } of hosts) {
    const fact: Fact<HostValues[Key]> = "value" in facts ? (facts.value[key] ?? UNREPORTED) : facts;
    if ("value" in fact) found.push({ name, value: fact.value });
    else yield notChecked(`${name}: ${fact.problem}.`);
  }
  return found;
}

const NAMED_MAX = 8;

/** "a, b, c and 3 more". */
export function listed(items: readonly string[]): string {
  const more = items.length - NAMED_MAX;
  return `${items.slice(0, NAMED_MAX).join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}

/** Machines with the same value, the largest group first. */
export function groupsOf<Value>(all: readonly Known<Value>[], pick: (value: Value) => string): Known<string[]>[] {
  return [...Map.groupBy(all, ({ value }) => pick(value))]
    .map(([name, same]) => ({ name, value: same.map((one) => one.name) }))
    .sort((left, right) => right.value.length - left.value.length);
}

/** "6.1 on n1, n2; 6.2 on n3", and a machine of the smallest group; null = all are equal. */
export function difference<Value>(
  all: readonly Known<Value>[],
  pick: (value: Value) => string,
): { readonly text: string; readonly odd: string } | null {
  const groups = groupsOf(all, pick);
  if (groups.length < 2) return null;
  return {
    text: groups.map(({ name, value }) => `${name} on ${listed(value)}`).join("; "),
    odd: groups.at(-1)!.value[0]!,
  };
}

/** The groups of machines that share a value which must be unique. "" counts as no value. */
export function twins<Value>(all: readonly Known<Value>[], pick: (value: Value) => string): string[][] {
  return groupsOf(all, pick).flatMap(({ name, value }) => (name !== "" && value.length > 1 ? [value] : []));
}

export const MIB = 1_048_576;
