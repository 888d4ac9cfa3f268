import { scaleOutDuty } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { grantLock, readPlan, removePlan, resetConnections, writePlan } from "../../drivers/file-servers/ctdb-files.ts";
import type { ScaleOutDuty } from "../../model/file-servers/scale-out.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { Lane } from "../storage/lane.ts";

export interface ScaleOutKeeperOptions {
  readonly self: NodeId;
  /** The state; null = the node is in no active view. */
  readonly state: () => ClusterState | null;
  /** Filters the port, and throws if that fails. */
  readonly protect: () => void;
  readonly log: (line: string) => void;
}

/** Carries out {@link scaleOutDuty} for the CTDB of this node. */
export class ScaleOutKeeper {
  readonly #options: ScaleOutKeeperOptions;
  readonly #lane: Lane;
  #read: { readonly revision: number; readonly duty: ScaleOutDuty | null } | null = null;
  /** The last applied plan, as text. null = nothing yet, so an earlier run of the service may have left files. */
  #done: string | null = null;
  #reset = "";

  constructor(options: ScaleOutKeeperOptions) {
    this.#options = options;
    this.#lane = new Lane(options.log, () => undefined);
  }

  /**
   * Outside a view the lock stays as it is. The next view decides within moments, or the lease expires and CTDB is
   * killed.
   */
  tick(nowMs: number): void {
    const state = this.#options.state();
    if (state === null) return;
    if (this.#read?.revision !== state.revision)
      this.#read = { revision: state.revision, duty: scaleOutDuty(state, this.#options.self) };
    const { duty } = this.#read;
    const text = JSON.stringify(duty);
    if (text === this.#done) return;
    this.#lane.run(nowMs, async () => {
      await this.#carryOut(duty);
      this.#done = text;
    });
  }

  close(): void {
    this.#lane.close();
  }

  async #carryOut(duty: ScaleOutDuty | null): Promise<void> {
    if (duty === null) return removePlan();
    const { plan, lock, lost } = duty;
    // CTDB starts when there is a plan. Later ones must not wait for the filter, because they can revoke the lock.
    if (readPlan() === null) this.#options.protect();
    writePlan(plan);
    if (lock !== "keep") grantLock(lock === "grant");
    if (lost === null || String(lost) === this.#reset) return;
    await resetConnections(lost);
    this.#reset = String(lost);
  }
}
