import { CHECK_OUTCOMES, VALIDATION_CATEGORIES } from "../../../model/validation.ts";
import type {
  CheckOutcome,
  CheckResult,
  HostSummary,
  ValidationCategory,
  ValidationFinding,
  ValidationReport,
} from "../../../model/validation.ts";
import { MIB, notApplicable, notChecked } from "./check.ts";
import type { Check, Remark } from "./check.ts";
import { clusterChecks } from "./cluster.ts";
import { valueOf } from "./facts.ts";
import type { ExaminedHost, Observed } from "./facts.ts";
import { inventoryChecks } from "./inventory.ts";
import { networkChecks } from "./network.ts";
import { storageChecks } from "./storage.ts";
import { systemChecks } from "./system.ts";

/** All checks, by category and id. */
export const CHECKS: Readonly<Record<ValidationCategory, Readonly<Record<string, Check>>>> = {
  inventory: inventoryChecks,
  network: networkChecks,
  storage: storageChecks,
  system: systemChecks,
  cluster: clusterChecks,
};

/** For each check and kind of remark. */
const REMARKS_MAX = 100;
const TEXT_MAX = 2_000;

/** Runs every check on what was observed. */
export function judge(seen: Observed): CheckResult[] {
  return VALIDATION_CATEGORIES.flatMap((category) =>
    Object.entries(CHECKS[category]).map(([id, check]) => ({
      id,
      category,
      title: check.title,
      why: check.why,
      ...resultOf(id, remarksOf(check, seen)),
    })),
  );
}

function remarksOf(check: Check, seen: Observed): Remark[] {
  const { needs } = check;
  if (needs === "cluster" && seen.cluster === null) return [notApplicable("No cluster is being validated.")];
  if (needs !== undefined && needs !== "cluster" && seen.cluster?.isEmbedded === true)
    return [notApplicable("All nodes are on one machine.")];
  if (needs === "severalMachines" && seen.hosts.length < 2)
    return [notChecked("It needs a second machine. Name the others: muster validate --with HOSTS")];
  try {
    return [...check.judge(seen)];
  } catch (error) {
    // Facts come from other machines, which may run another release.
    return [notChecked(`The facts could not be evaluated: ${String(error)}.`)];
  }
}

function resultOf(
  id: string,
  remarks: readonly Remark[],
): Pick<CheckResult, "outcome" | "findings" | "unchecked" | "notes"> {
  const texts = (...kinds: readonly Remark["kind"][]): string[] =>
    [...new Set(remarks.filter(({ kind }) => kinds.includes(kind)).map(({ text }) => printable(text)))].slice(
      0,
      REMARKS_MAX,
    );
  const findings = remarks
    .filter((remark) => "subject" in remark)
    .sort((left, right) => CHECK_OUTCOMES.indexOf(left.kind) - CHECK_OUTCOMES.indexOf(right.kind))
    .map(({ kind, subject, text, command, on, repair }) => ({
      key: printable(`${id}/${subject}`),
      level: kind,
      text: printable(text),
      command: printable(command),
      machine: on ?? null,
      repair: repair ?? null,
      isNew: false,
    }));
  const omitted = findings.length - REMARKS_MAX;
  return {
    outcome: CHECK_OUTCOMES.find((outcome) => remarks.some(({ kind }) => kind === outcome)) ?? "passed",
    findings: findings.slice(0, REMARKS_MAX),
    unchecked: [...texts("notChecked"), ...(omitted > 0 ? [`${omitted} more findings are not listed.`] : [])],
    notes: texts("note", "notApplicable"),
  };
}

/** Text from other machines must not control the terminal. */
export function printable(text: string): string {
  return text.replaceAll(/\p{Cc}+/gu, " ").slice(0, TEXT_MAX);
}

/** How many checks had each outcome. */
export function countOutcomes(checks: readonly CheckResult[]): Record<CheckOutcome, number> {
  const counts = CHECK_OUTCOMES.map((outcome) => [outcome, checks.filter((one) => one.outcome === outcome).length]);
  return Object.fromEntries(counts) as Record<CheckOutcome, number>;
}

/** The machine's line in the inventory. */
export function summarize(host: ExaminedHost): HostSummary {
  const system = valueOf(host, "system");
  if (system === null) return { name: host.name, description: null };
  const { release, kernel, architecture, processors, memoryBytes, build } = system;
  const hardware = `${architecture}, ${processors} CPU, ${Math.round(memoryBytes / MIB)} MiB`;
  return { name: host.name, description: printable(`${release}, Linux ${kernel}, ${hardware}, Muster ${build}`) };
}

/** Marks new findings and lists resolved ones. A finding is resolved only if its check was complete this time. */
export function compare(
  checks: readonly CheckResult[],
  previous: Pick<ValidationReport, "id" | "checks"> | null,
): Pick<ValidationReport, "checks" | "previous" | "resolved"> {
  if (previous === null) return { checks, previous: null, resolved: [] };
  const keysOf = (all: readonly CheckResult[]) => new Set(all.flatMap((one) => one.findings.map(({ key }) => key)));
  const before = keysOf(previous.checks);
  const now = keysOf(checks);
  const isComplete = (id: string): boolean =>
    checks.some((one) => one.id === id && one.unchecked.length === 0 && one.outcome !== "notApplicable");
  const mark = (finding: ValidationFinding): ValidationFinding => ({ ...finding, isNew: !before.has(finding.key) });
  return {
    checks: checks.map((check) => ({ ...check, findings: check.findings.map(mark) })),
    previous: previous.id,
    resolved: previous.checks
      .filter(({ id }) => isComplete(id))
      .flatMap(({ findings }) => findings.filter(({ key }) => !now.has(key))),
  };
}
