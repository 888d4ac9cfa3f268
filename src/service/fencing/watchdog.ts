import { rm, writeFile } from "node:fs/promises";
import { nodeText } from "../../core/index.ts";
import type { LeaseHost } from "../../lease/thread/host.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { WatchdogView } from "../../model/views.ts";
import type { MonitorHost } from "../../monitor/contract.ts";
import type { ClusterNode } from "../../node/node.ts";

interface Guarded {
  readonly node: ClusterNode;
  readonly monitor: Pick<MonitorHost, "inventory">;
  readonly lease: Pick<LeaseHost, "watch"> | null;
}

/**
 * Has the lease's thread feed the watchdog that the property Watchdog names, while something of a role runs here. A
 * file names it for systemd: when it has ended everything that a crashed service left, the machine need not be reset.
 */
export class WatchdogFollower {
  readonly #self: NodeId;
  readonly #file: string;
  readonly #log: (line: string) => void;
  #named: string | null = null;

  constructor(self: NodeId, file: string, log: (line: string) => void) {
    this.#self = self;
    this.#file = file;
    this.#log = log;
  }

  /** To be called often. */
  tick({ node, monitor, lease }: Guarded): void {
    const device = nodeText(node.machine.state, this.#self, "Watchdog");
    if (device !== this.#named) this.#name(device);
    lease?.watch({ device: device === "" ? null : device, isNeeded: !isEmpty(monitor) });
  }

  #name(device: string): void {
    this.#named = device;
    const written = device === "" ? rm(this.#file, { force: true }) : writeFile(this.#file, `${device}\n`);
    written.catch((error: unknown) => this.#log(`the file ${this.#file} could not be changed: ${String(error)}`));
  }
}

/** Whether no program or address of a role is here, as far as is proven. */
export function isEmpty(monitor: Pick<MonitorHost, "inventory">): boolean {
  return monitor.inventory().every(({ state }) => state === "offline" || state === "failed");
}

/** A whole sentence for people; null = all is healthy. */
export function watchdogProblem(node: string, view: WatchdogView | null): string | null {
  return view === null || view.problem === null
    ? null
    : `The watchdog ${view.device} of ${node} does not protect it as it should: ${view.problem}.`;
}
