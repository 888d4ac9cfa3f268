/** The report of `muster validate`. */

/** Windows' categories of validation tests, in the order of a report. */
export const VALIDATION_CATEGORIES = ["inventory", "network", "storage", "system", "cluster"] as const;
export type ValidationCategory = (typeof VALIDATION_CATEGORIES)[number];

/** The worst first. A check that could not be completed on every machine has not passed. */
export const CHECK_OUTCOMES = ["failed", "warning", "notChecked", "passed", "notApplicable"] as const;
export type CheckOutcome = (typeof CHECK_OUTCOMES)[number];

export const FINDING_LEVELS = ["failed", "warning"] as const;

export interface ValidationFinding {
  /** The same in every report that has this problem: `check/subject`. */
  readonly key: string;
  readonly level: (typeof FINDING_LEVELS)[number];
  /** The problem, in whole sentences. */
  readonly text: string;
  /** The command that fixes it, or that shows the cause if only an administrator can decide. */
  readonly command: string;
  /** Where to run the command; null = on any node. */
  readonly machine: string | null;
  /** The name of the repair that `--fix` makes; null = there is none. */
  readonly repair: string | null;
  /** The previous report did not have it. False if there is no previous report. */
  readonly isNew: boolean;
}

export interface CheckResult {
  readonly id: string;
  readonly category: ValidationCategory;
  readonly title: string;
  /** Why a finding of this check matters. */
  readonly why: string;
  readonly outcome: CheckOutcome;
  readonly findings: readonly ValidationFinding[];
  /** The checks that could not run, each with its reason. */
  readonly unchecked: readonly string[];
  /** Measurements, or why the check does not apply. */
  readonly notes: readonly string[];
}

/** One line of the inventory. */
export interface HostSummary {
  readonly name: string;
  /** The description of the host; null = it did not answer. */
  readonly description: string | null;
}

export interface ValidationSummary {
  /** When it began, in UTC: `20270104-021300-123`. */
  readonly id: string;
  /** The name of the cluster; null = machines were validated without their cluster. */
  readonly cluster: string | null;
  readonly startedAtWallMs: number;
  readonly durationMs: number;
  readonly machines: readonly HostSummary[];
  /** How many checks had each outcome. */
  readonly counts: Readonly<Record<CheckOutcome, number>>;
}

export interface ValidationReport extends ValidationSummary {
  readonly checks: readonly CheckResult[];
  /** The report that this one was compared with; null = none. */
  readonly previous: string | null;
  /** Findings of the previous report that were checked again and are gone. */
  readonly resolved: readonly ValidationFinding[];
  /** The repairs that `--fix` made before these checks; `problem` is null if it succeeded. */
  readonly repairs: readonly { readonly machine: string; readonly command: string; readonly problem: string | null }[];
  /** Why the report could not be stored; null = it was. */
  readonly notKept: string | null;
}

export interface ValidationRequest {
  /** Make the repairs that need no decision, then validate again. */
  readonly fix?: boolean;
  /** Kill the Cluster Service of this node, and measure the failover. */
  readonly takeDown?: string;
}

export const REPORT_ID_PATTERN = "^[0-9]{8}-[0-9]{6}-[0-9]{3}$";
