import type { ClusterState } from "../../core/index.ts";
import type { Command } from "../../model/inputs.ts";
import { ExaminationBatches } from "../peers/examination-batches.ts";
import type { Rpc } from "../peers/rpc.ts";
import { proposedBy, refuseNowhere } from "./examination.ts";
import { refuseWithoutTunnels, tunnelNeedOf } from "./tunnels.ts";

/** Asks the nodes, and throws MusterError if they could not do what a command needs of them. */
export type Inquiry = () => Promise<void>;

export class Examiner {
  readonly #rpc: Rpc;
  readonly #batches: ExaminationBatches;

  constructor(rpc: Rpc) {
    this.#rpc = rpc;
    this.#batches = new ExaminationBatches(rpc);
  }

  /** It reads the state at once. @returns null if there is nothing to ask */
  inquiryFor(state: ClusterState, command: Command): Inquiry | null {
    const tunnels = tunnelNeedOf(state, command);
    const proposed = proposedBy(state, command);
    if (tunnels === null && proposed === null) return null;
    return async () => {
      if (tunnels !== null) await refuseWithoutTunnels(tunnels, this.#rpc);
      if (proposed !== null) await refuseNowhere(proposed, (node, one) => this.#batches.ask(node, one));
    };
  }
}
