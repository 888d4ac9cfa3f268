import { operationDuties, runningDiskOperations, runningOperations } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { diskOf } from "../../model/disks.ts";
import { isResyncing } from "../../model/drbd.ts";
import type { NodeFinding } from "../../model/findings.ts";
import type { Command } from "../../model/inputs.ts";
import type { DiskOperation, OperationProgress } from "../../model/operations.ts";
import type { ClusterNode } from "../../node/node.ts";
import { checkProgressOf } from "../../storage/check-progress.ts";
import { namesOf, statusOf } from "../../storage/drivers/drbd/status.ts";
import { verifyCopies } from "../storage/verification.ts";
import { Verifications } from "./verifications.ts";

export interface OperationRunnerOptions {
  readonly nodeName: string;
  readonly node: ClusterNode;
  /** The ids of the resources that this node is starting. */
  readonly starting: () => readonly string[];
}

interface Sample {
  readonly atMs: number;
  readonly fraction: number;
}

const POLL_MS = 1_000;
/** The time left follows the speed of this many looks. */
const SAMPLES_KEPT = 30;
/** Before this fraction, the speed is mostly that of the preparation. */
const ESTIMATE_FROM = 0.01;
/** More wait for the next look. */
const COMMANDS_MAX = 32;

/** This node's part of operations. The orderer also records what follows from the state (core/operations). */
export class OperationRunner {
  readonly #options: OperationRunnerOptions;
  readonly #samples = new Map<number, readonly Sample[]>();
  readonly #verifications: Verifications;
  #checkAtMs = 0;
  #commandsWaiting = 0;

  constructor(options: OperationRunnerOptions) {
    this.#options = options;
    this.#verifications = new Verifications({
      nodeName: options.nodeName,
      verify: verifyCopies,
      finish: (id, verdict) => this.#send({ verb: "operation.finish", id, ...verdict }),
    });
  }

  tick(nowMs: number): void {
    const { node, nodeName } = this.#options;
    if (nowMs < this.#checkAtMs || node.replica.status.phase !== "active") return;
    this.#checkAtMs = nowMs + POLL_MS;
    const { state } = node.stateMachine;
    const own = runningDiskOperations(state).filter((operation) => operation.node === nodeName);
    const running = runningOperations(state);
    for (const id of this.#samples.keys()) if (!running.some((one) => one.id === id)) this.#samples.delete(id);
    const compared = this.#verifications.tick(state, own, nowMs);
    for (const operation of own) {
      const role = state.tables.resources.get(operation.resource)?.group ?? "";
      const fraction =
        operation.kind === "replica.copy" ? node.replicas.figures()[role]?.fraction : fractionOf(state, operation);
      this.sample(operation.id, fraction ?? compared.get(operation.id) ?? null, nowMs);
    }
    if (this.#commandsWaiting > 0) return;
    const duties = [...this.#newChecks(state, own), ...(node.replica.isOrderer ? operationDuties(state) : [])];
    for (const command of duties.slice(0, COMMANDS_MAX)) this.#send(command);
  }

  /** The progress of this node's operations, by id. */
  progress(): Record<number, OperationProgress> {
    return Object.fromEntries([...this.#samples].map(([id, samples]) => [id, progressOf(samples)]));
  }

  findings(): NodeFinding[] {
    return this.#verifications.findings();
  }

  close(): void {
    this.#verifications.close();
  }

  /** Records the progress of an operation of this node. @param fraction from 0 to 1; null = not known */
  sample(id: number, fraction: number | null, atMs: number): void {
    if (fraction === null) return void this.#samples.delete(id);
    // A resynchronization that was interrupted counts from 0 again.
    const earlier = (this.#samples.get(id) ?? []).filter((one) => one.fraction <= fraction);
    this.#samples.set(id, [...earlier.slice(-SAMPLES_KEPT), { atMs, fraction }]);
  }

  #newChecks(state: ClusterState, own: readonly DiskOperation[]): Command[] {
    return this.#options.starting().flatMap((resource): Command[] => {
      const check = { kind: "disk.check", resource, node: this.#options.nodeName } as const;
      const isKnown = own.some((one) => one.kind === check.kind && one.resource === resource);
      return isKnown || fractionOf(state, check) === null ? [] : [{ verb: "operation.begin", ...check }];
    });
  }

  /** @returns false = the queue of commands is full */
  #send(command: Command): boolean {
    this.#commandsWaiting++;
    try {
      this.#options.node.command(command, () => this.#commandsWaiting--);
      return true;
    } catch {
      this.#commandsWaiting--;
      return false;
    }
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

/** @param samples at least one, oldest first */
export function progressOf(samples: readonly Sample[]): OperationProgress {
  const [first, last] = [samples[0]!, samples.at(-1)!];
  const perMs = (last.fraction - first.fraction) / (last.atMs - first.atMs);
  const isKnown = perMs > 0 && last.fraction >= ESTIMATE_FROM;
  // Sizes can be estimates, and a sample can arrive after its step has finished.
  const fraction = Math.min(1, last.fraction);
  return { fraction, leftMs: isKnown ? Math.round((1 - fraction) / perMs) : null };
}
