import { busyNodes, replicatedDisks, whyComparisonYields } from "../../core/index.ts";
import type { ClusterState, ReplicatedDisk } from "../../core/index.ts";
import { namesOf } from "../../drivers/storage/disks/drbd/status.ts";
import { finding } from "../../model/findings.ts";
import type { NodeFinding } from "../../model/findings.ts";
import type { DiskOperation } from "../../model/operations.ts";
import { copyOn } from "../../model/storage/ledger.ts";
import { muster } from "../../model/text/quote.ts";
import type { Pass } from "../controllers/contract.ts";
import type { Verdict, verifyCopies } from "../storage/verification.ts";

export interface VerificationsOptions {
  readonly nodeName: string;
  readonly verify: typeof verifyCopies;
}

interface Run {
  readonly abort: AbortController;
  readonly disk: ReplicatedDisk;
  /** The progress; null = it has compared nothing since the last pass. */
  fraction: number | null;
  /** In all. */
  waitedMs: number;
  lastWhy: string;
  /** The outcome, which is sent until the operation has finished. */
  verdict: Verdict | null;
}

/** Roles start one after the other, with pauses in between, and are busy for a while after that. */
const CALM_MS = 30_000;
const STARVED_HOURS = 6;
const HOUR_MS = 3_600_000;

/** The comparisons of copies that this node runs. They yield to more urgent work (core/operations/busy-nodes.ts). */
export class Verifications {
  readonly #options: VerificationsOptions;
  readonly #runs = new Map<number, Run>();
  /** By the id of the disk's resource. */
  readonly #pauses = new Map<string, { readonly why: string; readonly untilMs: number }>();
  #lastMs = 0;

  constructor(options: VerificationsOptions) {
    this.#options = options;
  }

  /**
   * @param own the running operations of this node
   * @returns the progress of each comparison since the last pass, by id; null = it waits
   */
  follow(
    pass: Pick<Pass, "state" | "nowMs" | "send" | "start">,
    own: readonly DiskOperation[],
  ): Map<number, number | null> {
    const { state, nowMs } = pass;
    const disks = replicatedDisks(state).filter(({ copies }) => copyOn(copies, this.#options.nodeName) !== undefined);
    if (disks.length > 0) this.#followPauses(state, disks, nowMs);
    const fractions = new Map([...this.#runs].map(([id, { fraction }]) => [id, fraction]));
    for (const [id, run] of this.#runs) {
      if (!own.some((one) => one.id === id) && this.#runs.delete(id)) run.abort.abort();
      else if (run.verdict !== null) void pass.send({ verb: "operation.finish", id, ...run.verdict });
      if (run.fraction === null) run.waitedMs += nowMs - this.#lastMs;
      run.lastWhy = this.#pauses.get(run.disk.resource.id)?.why ?? run.lastWhy;
      run.fraction = null;
    }
    this.#lastMs = nowMs;
    for (const { id, kind, resource } of own) {
      const disk = disks.find((one) => one.resource.id === resource);
      if (kind === "disk.verify" && disk !== undefined && !this.#runs.has(id))
        pass.start(`verify ${id}`, (signal) => this.#compare(id, disk, signal));
    }
    return fractions;
  }

  /** Reports a comparison that hardly gets its turn. */
  findings(): NodeFinding[] {
    const [id, run] = [...this.#runs].find(([, { waitedMs }]) => waitedMs >= STARVED_HOURS * HOUR_MS) ?? [];
    if (run === undefined) return [];
    const text =
      `The comparison of the copies of disk '${run.disk.resource.name}' on ${this.#options.nodeName} has waited for ` +
      `more than ${STARVED_HOURS} hours. The last reason: ${run.lastWhy}.`;
    return finding("verification", text, muster`operation show ${id}`);
  }

  #followPauses(state: ClusterState, disks: readonly ReplicatedDisk[], nowMs: number): void {
    for (const [id, { untilMs }] of this.#pauses) if (nowMs >= untilMs) this.#pauses.delete(id);
    const busy = busyNodes(state);
    for (const disk of disks) {
      const why = this.#lastMs === 0 ? "its node has just joined" : whyComparisonYields(disk, busy);
      if (why !== null) this.#pauses.set(disk.resource.id, { why, untilMs: nowMs + CALM_MS });
    }
  }

  async #compare(id: number, disk: ReplicatedDisk, stop: AbortSignal): Promise<void> {
    const abort = new AbortController();
    const lastWhy = "the copies are not connected";
    const run: Run = { abort, disk, fraction: null, waitedMs: 0, lastWhy, verdict: null };
    this.#runs.set(id, run);
    try {
      run.verdict = await this.#options.verify(namesOf(disk.disk), AbortSignal.any([stop, abort.signal]), {
        mustWait: () => this.#pauses.has(disk.resource.id),
        progress: (fraction) => (run.fraction = fraction),
      });
    } catch (error) {
      run.verdict = { status: "failed", result: `It could not be started: ${(error as Error).message}` };
    }
    // A later pass, or the next incarnation, begins it again.
    if (stop.aborted) this.#runs.delete(id);
  }
}
