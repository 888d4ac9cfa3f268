import { lockDuties, operationDuties, runningDiskOperations, runningOperations } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { checkProgressOf } from "../../drivers/storage/check-progress.ts";
import { namesOf, statusOf } from "../../drivers/storage/disks/drbd/status.ts";
import type { Command } from "../../model/inputs.ts";
import type { DiskOperation, OperationProgress, OperationReport } from "../../model/operations.ts";
import { diskOf } from "../../model/storage/disks.ts";
import { isResyncing } from "../../model/storage/drbd.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";
import { verifyCopies } from "../storage/verification.ts";
import { Verifications } from "./verifications.ts";

/** The functions of this host that operations need. */
export const OPERATION_TOOLS = { verify: verifyCopies, fractionOf };

export interface OperationRunnerOptions {
  readonly nodeName: string;
  readonly tools: typeof OPERATION_TOOLS;
  /** How far this node has copied the database of a replicated role, from 0 to 1. */
  readonly copiedOf: (role: string) => number | null | undefined;
  /** The ids of the resources that this node is starting. */
  readonly starting: () => readonly string[];
}

interface Sample {
  readonly atMs: number;
  readonly fraction: number;
}

/** The time left is calculated from the speed during this many samples. */
const SAMPLES_KEPT = 30;
/** Before this fraction, the speed is mostly that of the preparation. */
const ESTIMATE_FROM = 0.01;
/** Below this share of its average speed, an operation is waiting for something, and its speed predicts nothing. */
const STALLED_BELOW = 0.05;

/** Records that operations begin and finish, as follows from the state (core/operations). */
export const operationRecords: Controller = {
  name: "records of operations",
  runsOn: "orderer",
  everyMs: 1_000,
  reconcile({ state, send }) {
    for (const duty of [...operationDuties(state), ...lockDuties(state)]) void send(duty, { afterRefusalMs: 1_000 });
  },
};

/** This node's part of operations. */
export class OperationRunner implements Controller {
  readonly name = "operations";
  readonly runsOn = "member";
  readonly everyMs = 1_000;
  readonly #options: OperationRunnerOptions;
  /** A text is what the operation waits for. */
  readonly #samples = new Map<number, readonly Sample[] | string>();
  readonly #verifications: Verifications;

  constructor(options: OperationRunnerOptions) {
    this.#options = options;
    this.#verifications = new Verifications({ nodeName: options.nodeName, verify: options.tools.verify });
  }

  reconcile(pass: Pass): PassResult {
    const { nodeName, tools, copiedOf } = this.#options;
    const { state, nowMs } = pass;
    const own = runningDiskOperations(state).filter((operation) => operation.node === nodeName);
    const running = runningOperations(state);
    for (const id of this.#samples.keys()) if (!running.some((one) => one.id === id)) this.#samples.delete(id);
    const compared = this.#verifications.follow(pass, own);
    for (const operation of own) {
      const role = state.tables.resources.get(operation.resource)?.group ?? "";
      const fraction = operation.kind === "replica.copy" ? copiedOf(role) : tools.fractionOf(state, operation);
      this.report(operation.id, fraction ?? compared.get(operation.id) ?? null, nowMs);
    }
    for (const command of this.#newChecks(state, own)) void pass.send(command);
    return { findings: this.#verifications.findings() };
  }

  /** The progress of this node's operations, by id. */
  progress(): Record<number, OperationReport> {
    return Object.fromEntries(
      [...this.#samples].map(([id, known]) => [
        id,
        typeof known === "string" ? { waitsFor: known } : progressOf(known),
      ]),
    );
  }

  /** For an operation of this node. @param progress from 0 to 1, or what it waits for; null = not known */
  report(id: number, progress: number | string | null, atMs: number): void {
    if (progress === null) return void this.#samples.delete(id);
    if (typeof progress === "string") return void this.#samples.set(id, progress);
    const known = this.#samples.get(id);
    // A resynchronization that was interrupted counts from 0 again.
    const earlier = typeof known === "object" ? known.filter((one) => one.fraction <= progress) : [];
    const kept = [...earlier.slice(0, 1), ...earlier.slice(1).slice(-SAMPLES_KEPT)];
    this.#samples.set(id, [...kept, { atMs, fraction: progress }]);
  }

  #newChecks(state: ClusterState, own: readonly DiskOperation[]): Command[] {
    return this.#options.starting().flatMap((resource): Command[] => {
      const check = { kind: "disk.check", resource, node: this.#options.nodeName } as const;
      const isKnown = own.some((one) => one.kind === check.kind && one.resource === resource);
      return isKnown || this.#options.tools.fractionOf(state, check) === null
        ? []
        : [{ verb: "operation.begin", ...check }];
    });
  }
}

function fractionOf(state: ClusterState, { kind, resource }: Pick<DiskOperation, "kind" | "resource">): number | null {
  const record = state.tables.resources.get(resource);
  const disk = record === undefined ? null : diskOf(record);
  if (disk === null) return null;
  if (kind === "disk.check") return checkProgressOf(disk.id);
  const status = statusOf(namesOf(disk));
  return status !== null && isResyncing(status) && kind === "disk.sync" ? status.fraction : null;
}

/** @param samples the first one of the operation, and then the recent ones, oldest first */
export function progressOf(samples: readonly Sample[]): OperationProgress {
  const last = samples.at(-1)!;
  const speedSince = ({ fraction, atMs }: Sample): number => (last.fraction - fraction) / (last.atMs - atMs);
  const perMs = speedSince(samples.slice(-SAMPLES_KEPT - 1)[0]!);
  const isKnown = perMs > STALLED_BELOW * speedSince(samples[0]!) && last.fraction >= ESTIMATE_FROM;
  // Sizes can be estimates, and a sample can arrive after its step has finished.
  const fraction = Math.min(1, last.fraction);
  return { fraction, leftMs: isKnown ? Math.round((1 - fraction) / perMs) : null };
}
