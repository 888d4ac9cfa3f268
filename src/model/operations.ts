/** Operations: work that takes long, and that can be listed, awaited and cancelled (docs/how-to/operations.md). */

const diskOperationKinds = {
  /** A copy of a replicated disk catches up. */
  "disk.sync": { isCancellable: false },
  /** The copies of a replicated disk are compared. */
  "disk.verify": { isCancellable: true },
  /** A file system is checked before it is mounted. */
  "disk.check": { isCancellable: false },
} as const;

export const operationKinds = {
  ...diskOperationKinds,
  /** A live migration. It mirrors a row of the run-time state (core/roles/migration.ts). */
  "vm.migrate": { isCancellable: true },
  /** Cluster-Aware Updating, and its preview. They have records of their own (updates.ts). */
  "update.run": { isCancellable: true },
  "update.scan": { isCancellable: true },
} as const;

export type DiskOperationKind = keyof typeof diskOperationKinds;
export const DISK_OPERATION_KINDS = Object.keys(diskOperationKinds) as DiskOperationKind[];
export type OperationKind = keyof typeof operationKinds;
export const OPERATION_KINDS = Object.keys(operationKinds) as OperationKind[];

export const OPERATION_OUTCOMES = ["succeeded", "failed", "cancelled"] as const;
export type OperationOutcome = (typeof OPERATION_OUTCOMES)[number];
export const OPERATION_STATUSES = ["running", ...OPERATION_OUTCOMES] as const;

export const OPERATIONS_RUNNING_MAX = 512;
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
  /** A description of the operation, without a full stop. */
  readonly title: string;
  readonly status: (typeof OPERATION_STATUSES)[number];
  readonly beganAtWallMs: number;
  /** null = it is running. */
  readonly finishedAtWallMs: number | null;
  /** Whole sentences; empty while it is running. */
  readonly result: string;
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

export interface OperationView extends Omit<OperationRecord, "resource" | "attempt"> {
  /** Its name; null = there is none, or it was deleted. */
  readonly resource: string | null;
  readonly isCancellable: boolean;
  /** The reason for waiting, as a clause; null = none is known. */
  readonly waitsFor: string | null;
  /** null = not known, or it has finished. */
  readonly progress: OperationProgress | null;
}
