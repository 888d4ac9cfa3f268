import type { Activity } from "./activities.ts";

/** Operations: work that takes long, and that can be listed, awaited and cancelled (docs/how-to/operations.md). */

const diskOperationKinds = {
  /** A copy of a replicated disk catches up. */
  "disk.sync": { isCancellable: false },
  /** The copies of a replicated disk are compared. */
  "disk.verify": { isCancellable: true },
  /** A file system is checked before it is mounted. */
  "disk.check": { isCancellable: false },
  /** A member of a replicated role gets a fresh copy. */
  "replica.copy": { isCancellable: false },
} as const;

export const operationKinds = {
  ...diskOperationKinds,
  /** A live migration. It mirrors a row of the run-time state (core/roles/migration.ts). */
  "vm.migrate": { isCancellable: true },
  /** Cluster-Aware Updating, and its preview. They have records of their own (updates.ts). */
  "update.run": { isCancellable: true },
  "update.scan": { isCancellable: true },
  /** One attempt of a backup. It mirrors the claim of its task (core/commands/backup-tasks.ts). */
  "backup.run": { isCancellable: false },
  /** Any procedure that takes long or has several steps (api/procedures/operation.ts). It decides for itself. */
  procedure: { isCancellable: false },
} as const;

export type DiskOperationKind = keyof typeof diskOperationKinds;
export const DISK_OPERATION_KINDS = Object.keys(diskOperationKinds) as DiskOperationKind[];
export type OperationKind = keyof typeof operationKinds;

export const OPERATION_OUTCOMES = ["succeeded", "failed", "cancelled"] as const;
export type OperationOutcome = (typeof OPERATION_OUTCOMES)[number];
export const OPERATION_STATUSES = ["running", ...OPERATION_OUTCOMES] as const;

export const OPERATIONS_RUNNING_MAX = 512;
/** Bounds one step of an operation, such as the copy of a whole disk. */
export const OPERATION_STEP_LIMIT_MS = 86_400_000;
export const RECOVERY_LENGTH_MAX = 8_192;
/** As many backups are kept besides, so that these displace nothing else. */
export const OPERATIONS_KEPT = 200;
export const OPERATION_RESULT_MAX = 1_000;

export interface OperationRecord {
  /** Counts from 1. @asType integer */
  readonly id: number;
  readonly kind: OperationKind;
  /** The id of the resource that it works on; null = it is about the whole cluster. */
  readonly resource: string | null;
  /** The node that does the work, and knows how far it is; null = all nodes do. */
  readonly node: string | null;
  /** For a migration: which one of its machine it is. */
  readonly attempt?: number;
  readonly procedure?: ProcedureRun;
  /** Absent = the core of level 7 has recorded it, with `title` instead. */
  readonly activity?: Activity;
  readonly title?: string;
  readonly status: (typeof OPERATION_STATUSES)[number];
  readonly beganAtWallMs: number;
  /** The time of its end; null = it is running. */
  readonly finishedAtWallMs: number | null;
  /** Whole sentences; empty while it is running. */
  readonly result: string;
}

/** The plan that a procedure declares before its first change. */
export interface ProcedurePlan extends Activity<string>, Omit<ProcedureRun, keyof RunState | keyof StoredTexts> {}

/** What the core of level 7 records instead of an activity. The names follow renames. */
interface StoredTexts {
  readonly recovery?: string;
  readonly subject?: string;
  readonly creates?: string;
}

/** The additional fields that an operation records if it belongs to a procedure. */
export interface ProcedureRun extends RunState, StoredTexts {
  /** If the last step only changes `creates`: a text that one of its private properties contains then. */
  readonly withValue?: string | undefined;
  /** The id of a role that it has created. While that exists, the recovery also deletes it. */
  readonly role?: string | undefined;
  /** The files and images that the recovery removes. It is withheld while another role has one of them. */
  readonly removes?: readonly string[] | undefined;
  /** The procedure can be cancelled, because its steps can be undone. */
  readonly isCancellable?: boolean | undefined;
}

interface RunState {
  /** Random. The node finds its operation by it, also after the command has timed out. */
  readonly token: string;
  /** The operation is interrupted when this incarnation of its node leaves the view. */
  readonly incarnation: number;
  /** Whether it keeps running until its node has undone the steps so far. */
  readonly isCancelRequested?: true;
  /** Whether it failed without undoing its steps. The health of the cluster shows that until it is resolved. */
  readonly isInterrupted?: true;
}

export function isCancellable({ kind, procedure }: OperationRecord): boolean {
  return procedure === undefined ? operationKinds[kind].isCancellable : procedure.isCancellable === true;
}

/** It has only read. It was recorded because an interruption would have left its lock and its mounts. */
export function isFinishedListing({ activity, status }: OperationRecord): boolean {
  return activity?.name === "vm snapshot list" && status === "succeeded";
}

export interface DiskOperation extends OperationRecord {
  readonly kind: DiskOperationKind;
  readonly resource: string;
  readonly node: string;
}

export function isDiskOperation(operation: OperationRecord): operation is DiskOperation {
  return operation.kind in diskOperationKinds;
}

/** Only the node that does the work has it; it is not in the log. */
export interface OperationProgress {
  /** From 0 to 1. */
  readonly fraction: number;
  /** At the recent speed; null = not known yet. */
  readonly leftMs: number | null;
}

/** A node's report about its operation: the progress or, for work that cannot be measured, the reason why it waits. */
export type OperationReport = OperationProgress | { readonly waitsFor: string };

export interface OperationView extends Omit<OperationRecord, "resource" | "attempt" | "procedure" | "activity"> {
  /** A description of the operation, without a full stop. */
  readonly title: string;
  /** What it does, such as "backup restore". Absent for one that began below functional level 8. */
  readonly activity?: string;
  /** The name of the role, resource, volume or image that it is about. */
  readonly subject?: string;
  /** The resource's name; null = there is none, or it was deleted. */
  readonly resource: string | null;
  readonly isCancellable: boolean;
  /** The reason for waiting, as a clause; null = none is known. */
  readonly waitsFor: string | null;
  /** Only if it may have left its work half done: the command that finishes or removes that. */
  readonly recovery?: string;
  /** The progress of the operation; null = not known, or it has finished. */
  readonly progress: OperationProgress | null;
}

/** The link from long work on a node to its operation, for cancellation and progress. */
export interface JobControl {
  /** The operation was cancelled, or its node is gone. The work stops as soon as it safely can, and cleans up. */
  readonly signal: AbortSignal;
  /** @param fraction from 0 to 1 */
  readonly progress: (fraction: number) => void;
  /** For work that cannot be measured. @param reason a clause */
  readonly waitsFor?: (reason: string) => void;
}

/** Starts or follows a job: work on a node that can take longer than any RPC. */
export interface JobRequest<Order> {
  /** Random, chosen by the caller. */
  readonly id: string;
  /** Repeated until the node has answered once. */
  readonly start?: Order;
  /** The time since `start` was first sent, if this request repeats it. */
  readonly repeatedAfterMs?: number;
  readonly cancel?: boolean;
}

export type JobAnswer<Result> =
  | { readonly kind: "running"; readonly fraction: number | null; readonly waitsFor?: string }
  | { readonly kind: "done"; readonly result: Result }
  /** The node's service has been restarted since the job began. */
  | { readonly kind: "unknown" };
