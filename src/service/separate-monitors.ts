import type { ClusterNode } from "../consensus/node/node.ts";
import type { ClusterState } from "../core/index.ts";
import type { OwnEventName } from "../model/events.ts";
import type { Member, ResourceId } from "../model/identifiers.ts";
import type { Command } from "../model/inputs.ts";
import { numberPropertyOf, resourceProperties } from "../model/properties.ts";
import { SeparateMonitor } from "../model/states.ts";
import { muster } from "../model/text/quote.ts";
import type { MonitorLoss } from "../monitor/contract.ts";
import type { Controller, Pass } from "./controllers/contract.ts";

/** Writes down what happened to this node. */
export type ReportOwnEvent = (name: OwnEventName, text: string, next: string | null) => void;

/** A resource that worked for that long in a monitor of its own may share one again. */
const STEADY_MS = 86_400_000;
const NAMES_MAX = 5;

/**
 * A resource whose call crashed or blocked a shared monitor gets one of its own, on every node (Windows: restart and
 * failover policy). That is stored in its properties, where administrators see it and can undo it.
 */
export class SeparateMonitors implements Controller {
  readonly name = "separate monitors";
  readonly runsOn = "member";
  readonly everyMs = 600_000;
  readonly #incarnation: { readonly member: Member; readonly node: ClusterNode };
  readonly #nodeName: string;
  readonly #report: ReportOwnEvent;

  constructor(
    incarnation: { readonly member: Member; readonly node: ClusterNode },
    nodeName: string,
    report: ReportOwnEvent,
  ) {
    this.#incarnation = incarnation;
    this.#nodeName = nodeName;
    this.#report = report;
  }

  /** Reports the death of a monitor. @throws MusterError MUSTER_BUSY if the queue of commands is full */
  died(reason: string, { lost, blamed }: MonitorLoss): void {
    const ran = lost.slice(0, NAMES_MAX).map(({ resource }) => `'${this.#nameOf(resource)}'`);
    const more = lost.length > NAMES_MAX ? ` and ${lost.length - NAMES_MAX} more` : "";
    const what = lost.length === 0 ? "It ran nothing." : `Its resources have stopped, too: ${ran.join(", ")}${more}.`;
    this.#report(
      "MonitorDied",
      `A resource monitor of ${this.#nodeName} stopped (${reason}) and is being restarted. ${what}`,
      null,
    );
    for (const { resource, what: call } of blamed) {
      const name = this.#nameOf(resource);
      this.#incarnation.node.command(setting(resource, SeparateMonitor.AfterCrash), () => undefined);
      this.#report(
        "MonitorSeparated",
        `Resource '${name}' gets a resource monitor of its own, because ${call} crashed or blocked a shared one.`,
        muster`resource set ${name} SeparateMonitor=no`,
      );
    }
  }

  /** A resource that has been stable here shares a monitor again from its next start. */
  reconcile({ state, send }: Pass): void {
    const { member, node } = this.#incarnation;
    for (const resource of steadyOnes(state, member, node.clusterNowMs()))
      void send(setting(resource, SeparateMonitor.Shared));
  }

  #nameOf(resource: ResourceId): string {
    return this.#incarnation.node.stateMachine.state.tables.resources.get(resource)?.name ?? resource;
  }
}

function setting(resource: ResourceId, value: number): Command {
  return { verb: "resource.set", resource, properties: { SeparateMonitor: value } };
}

/** Resources on this node that were separated after a crash and have been online for long. */
export function steadyOnes({ tables }: ClusterState, self: Member, nowMs: number): readonly ResourceId[] {
  const steady: ResourceId[] = [];
  for (const id of tables.resources.keys()) {
    const { group, properties } = tables.resources.get(id)!;
    if (numberPropertyOf(resourceProperties, properties, "SeparateMonitor") !== SeparateMonitor.AfterCrash) continue;
    const row = tables.resourceRuntime.get(id);
    const isHere = tables.groupRuntime.get(group)?.owner === self.node;
    if (isHere && row?.state === "Online" && nowMs - row.reason.sinceMs >= STEADY_MS) steady.push(id);
  }
  return steady;
}
