import type { Command as Program } from "commander";
import { detectionText } from "../../model/heartbeat.ts";
import { duration } from "../../model/text/durations.ts";
import type { LeaseView } from "../../model/views.ts";
import { asking } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { data, json, list } from "../output.ts";

/** Why this node may serve now, and for how long. */
export function leaseCommands(program: Program): void {
  const lease = program.command("lease", { hidden: true }).description("what keeps an address from being served twice");
  asking(lease.command("show").description("show the timing of this node's lease, the time left, and the gate")).action(
    async (options: CommonOptions) => {
      const view = await (await connect(options)).get<LeaseView>("/v1/lease");
      if (options.json) json(view);
      else data(leaseText(view));
    },
  );
}

function leaseText(view: LeaseView): string {
  const { gate, realTime } = view;
  return [
    `${view.node}: ${gateText(gate)}${view.epoch === null ? "; it is in no view" : `, under view ${view.epoch}`}.`,
    `Token ${view.tokenMs} ms. ${detectionText(view.tokenMs)}`,
    `Lease (L) ${view.leaseMs} ms, renewed every ${view.tickMs} ms (P) to 2 P.`,
    `Other nodes wait ${view.holdMs} ms (H) after their last answer; ${view.granularityMs} ms of it are for timers.`,
    `Processes without an address: permit ${view.permitMs} ms, other nodes wait ${view.permitHoldMs} ms.`,
    ...changes(view),
    ...(gate === null
      ? []
      : [
          `Owns: ${list(gate.owned)}. Addresses behind gates: ${list(gate.clustered)}.`,
          `Packets that did not pass: ${gate.droppedPackets}.`,
        ]),
    ...view.holds.map(
      (hold) => `Waits for ${hold.node}: ${hold.leaseMs} ms for its addresses, ${hold.permitMs} ms for its processes.`,
    ),
    `Real-time priority: ${realTime.priority ?? "none"}${realTime.problems.map((problem) => `; ${problem}`).join("")}.`,
  ].join("\n");
}

function gateText(gate: LeaseView["gate"]): string {
  if (gate === null) return "it has no gate";
  return gate.open ? `its gate is open for another ${gate.leftMs} ms` : "its gate is closed";
}

/** Notes about unusual conditions. */
function changes(view: LeaseView): string[] {
  const { margin } = view;
  const lines: string[] = [];
  if (view.waitingTokenMs !== view.tokenMs)
    lines.push(
      "corosync's token timeout is changing. " +
        `Until all nodes use the new value, the wait for a lost node is based on ${view.waitingTokenMs} ms.`,
    );
  if (margin !== null)
    lines.push(
      `Left at renewal: at least ${Math.round(margin.minimumMs)} ms, typically ${Math.round(margin.medianMs)} ms ` +
        `(last ${margin.renewals} renewals).`,
    );
  if (view.evidenceAgeMs !== null)
    lines.push(
      `The last request to renew the lease that a quorum answered was sent ${duration(view.evidenceAgeMs)} ago.`,
    );
  if (view.reopened > 0) lines.push(`The lease has run out ${view.reopened} times since the service started.`);
  if (view.repairs > 0)
    lines.push(`Another program has changed the gate's tables ${view.repairs} times. Each time they were restored.`);
  return lines;
}
