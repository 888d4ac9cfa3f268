import { decideOutages, stalledResources } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { NodeId, ResourceId } from "../../model/identifiers.ts";
import type { StorageVerdicts } from "../../model/storage/outage.ts";

export interface OutageWatchOptions {
  readonly self: NodeId;
  /** The state; null = this node is in no active view. */
  readonly state: () => ClusterState | null;
  /** The storage of these resources does not answer on their owners. */
  readonly onStalled: (resources: readonly ResourceId[]) => void;
  /** Called when they change. */
  readonly onVerdicts: (verdicts: StorageVerdicts) => void;
}

/** Carries out the decisions about storage that does not answer (core/answers/storage-verdicts.ts). */
export class OutageWatch {
  readonly #options: OutageWatchOptions;
  #aloneSinceMs: ReadonlyMap<ResourceId, number> = new Map();
  /** A monitor may have the verdicts of an earlier incarnation, so the first are always sent. */
  #sent = "";
  #hasNews = true;

  constructor(options: OutageWatchOptions) {
    this.#options = options;
  }

  /** Call it after each entry of the log. */
  wake(): void {
    this.#hasNews = true;
  }

  /** To be called often. */
  tick(nowMs: number): void {
    const { self, onStalled, onVerdicts } = this.#options;
    const state = this.#options.state();
    if (state === null || (!this.#hasNews && this.#aloneSinceMs.size === 0)) return;
    this.#hasNews = false;
    onStalled(stalledResources(state));
    const { verdicts, aloneSinceMs } = decideOutages(state, self, this.#aloneSinceMs, nowMs);
    this.#aloneSinceMs = aloneSinceMs;
    const text = JSON.stringify(verdicts);
    if (text !== this.#sent) onVerdicts(verdicts);
    this.#sent = text;
  }
}
