import { tunnelNeedOf } from "../../core/index.ts";
import type { ClusterState, TunnelNeed } from "../../core/index.ts";
import { MusterError } from "../../model/errors.ts";
import type { Command } from "../../model/inputs.ts";
import { muster } from "../../model/text/quote.ts";
import { ExaminationBatches } from "../peers/examination-batches.ts";
import type { Rpc } from "../peers/rpc.ts";
import { proposedBy, refuseNowhere } from "./examination.ts";
import { refuseAddressOfNode, reportedAddressOf } from "./node-addresses.ts";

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
    const reported = reportedAddressOf(state, command);
    if (tunnels === null && proposed === null && reported === null) return null;
    return async () => {
      if (reported !== null) await refuseAddressOfNode(reported, this.#rpc);
      if (tunnels !== null) await refuseWithoutTunnels(tunnels, this.#rpc);
      if (proposed !== null) await refuseNowhere(proposed, (node, one) => this.#batches.ask(node, one));
    };
  }
}

/** @throws MusterError MUSTER_NO_TUNNEL */
async function refuseWithoutTunnels({ nodes, network }: TunnelNeed, rpc: Rpc): Promise<void> {
  const answers = await Promise.all(nodes.map(async (node) => ({ node, ...(await rpc.ask(node, "whyNoTunnel")) })));
  const command = muster`network set ${network} Private=yes`;
  for (const { node, problem } of answers)
    if (problem) throw new MusterError("MUSTER_NO_TUNNEL", { node, problem, command });
}
