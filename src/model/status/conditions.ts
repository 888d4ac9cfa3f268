/** Lasting conditions: a resource has not failed, but does not do its work as it should. */

/** Each kind, with the label that lists show instead of "Online". "degraded" is for custom types. */
export const CONDITION_LABELS = {
  guestPaused: "Paused",
  guestAsleep: "Asleep",
  storageStalled: "Stalled",
  diskFull: "Disk full",
  diskAlmostFull: "Disk almost full",
  fileSystemDamaged: "Damaged",
  stopStuck: "Stuck",
  limitReached: "At limit",
  unkeptData: "Data at risk",
  vacuumHeldBack: "Vacuum held back",
  archiveBehind: "Archive behind",
  collationsDiffer: "Collations differ",
  logLinked: "Log linked",
  programOutdated: "Program outdated",
  certificateExpires: "Certificate expires",
  degraded: "Degraded",
} as const;

export type ConditionKind = keyof typeof CONDITION_LABELS;

/**
 * The conditions that stop the work until a person frees space. Damaged file systems and stuck stops have events of
 * their own.
 */
export const CALLING_CONDITIONS: readonly ConditionKind[] = ["guestPaused", "diskFull"];

/** The resource does its work, but a danger grows. `status` lists these as risks, and lists show "Online". */
export const RISK_CONDITIONS: readonly ConditionKind[] = [
  "unkeptData",
  "vacuumHeldBack",
  "archiveBehind",
  "collationsDiffer",
  "logLinked",
  "programOutdated",
  "certificateExpires",
];

/** The limit of a condition's text, and of its command. */
export const CONDITION_TEXT_MAX = 400;

/** As a resource type reports it. A resource has at most one of each kind. */
export interface Condition {
  readonly kind: ConditionKind;
  /** A clause: "the guest is asleep". Each change goes to all nodes, so leave out figures that keep changing. */
  readonly text: string;
  /** The command that helps; absent = the role's log. */
  readonly command?: string;
}

/** A lasting condition of a resource. */
export interface ConditionView {
  readonly kind: ConditionKind;
  readonly resource: string;
  /** Whole sentences. */
  readonly text: string;
  /** The command that helps. */
  readonly command: string;
  /** Cluster time. */
  readonly sinceMs: number;
}

/** The part of a view that lists the conditions of a resource, or of the resources of a role. */
export interface WithConditions {
  /** Lasting conditions, such as a paused guest; absent = none. */
  readonly conditions?: readonly ConditionView[];
}

/** The state to show to people: the kind of the first condition replaces "Online". */
export function shownState({ state, conditions }: WithConditions & { readonly state: string }): string {
  const kind = state === "Online" ? conditions?.[0]?.kind : undefined;
  // A node of a later release may know more kinds.
  return kind === undefined ? state : isConditionKind(kind) ? kind : "degraded";
}

export function isConditionKind(word: string): word is ConditionKind {
  return Object.hasOwn(CONDITION_LABELS, word);
}
