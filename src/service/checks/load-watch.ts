import type { ClusterState } from "../../core/index.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { InventoryItem } from "../../model/inputs.ts";
import { LOAD_VMS_MAX } from "../../model/vms/load.ts";
import type { LoadReport } from "../../model/vms/load.ts";
import { isVm } from "../../model/vms/spec.ts";
import * as platform from "../../platform/usage.ts";
import type { Usage } from "../../platform/usage.ts";
import type { Controller, Pass } from "../controllers/contract.ts";

export interface LoadWatchOptions {
  readonly self: NodeId;
  readonly inventory: () => readonly InventoryItem[];
  readonly report: (report: LoadReport) => void;
  /** Default: this machine. */
  readonly system?: Pick<typeof platform, "hostSize" | "hostUsage" | "processUsage">;
}

/** The usage between two measurements. */
interface Sample {
  readonly otherMillicores: number;
  readonly otherMemoryMib: number;
  readonly machines: ReadonlyMap<string, number>;
}

const SAMPLE_MS = 15_000;
/** Five minutes, as Windows' balancer averages. */
const SAMPLES_KEPT = 20;
/** A smaller change, as a part of what the node has, is not worth an entry in the log. */
const CHANGE_MIN = 0.03;

/** Measures this node for the placement and balancing of virtual machines. It is idle in a cluster without any. */
export class LoadWatch implements Controller {
  readonly name = "load of the node";
  readonly runsOn = "member";
  readonly everyMs = 1_000;
  readonly #options: LoadWatchOptions;
  readonly #system: NonNullable<LoadWatchOptions["system"]>;
  #samples: Sample[] = [];
  #last: { readonly atMs: number; readonly all: Usage; readonly byProcess: ReadonlyMap<number, Usage> } | null = null;
  #known: { readonly revision: number; readonly hasVms: boolean } | null = null;

  constructor(options: LoadWatchOptions) {
    this.#options = options;
    this.#system = options.system ?? platform;
  }

  reconcile({ state, nowMs }: Pick<Pass, "state" | "nowMs">): void {
    if (!this.#hasVms(state)) return;
    if (this.#last === null || nowMs - this.#last.atMs >= SAMPLE_MS) this.#sample(state, nowMs);
    const shown = state.tables.loads.get(String(this.#options.self));
    const now = this.#average();
    if (shown === undefined || differs(shown, now)) this.#options.report(now);
  }

  #hasVms({ revision, tables: { resources } }: ClusterState): boolean {
    if (this.#known?.revision !== revision)
      this.#known = { revision, hasVms: resources.keys().some((id) => isVm(resources.get(id)!)) };
    return this.#known.hasVms;
  }

  #sample({ tables: { resources } }: ClusterState, atMs: number): void {
    const all = this.#system.hostUsage();
    const before = this.#last;
    const byProcess = new Map<number, Usage>();
    const vms = new Map<string, number>();
    const millicores = (now: Usage, then: Usage): number =>
      (1_000 * (now.busyMs - then.busyMs)) / (atMs - before!.atMs);
    let otherMillicores = before === null ? 0 : millicores(all, before.all);
    let otherMemoryMib = all.memoryMib;
    for (const { resource, processId } of this.#options.inventory()) {
      const isGuest = processId !== null && resources.has(resource) && isVm(resources.get(resource)!);
      const usage = isGuest && byProcess.size < LOAD_VMS_MAX ? this.#system.processUsage(processId) : null;
      if (usage === null) continue;
      byProcess.set(processId!, usage);
      otherMemoryMib -= usage.memoryMib;
      if (before === null) continue;
      vms.set(resource, millicores(usage, before.byProcess.get(processId!) ?? { busyMs: 0, memoryMib: 0 }));
      otherMillicores -= vms.get(resource)!;
    }
    this.#last = { atMs, all, byProcess };
    if (before !== null)
      this.#samples = [...this.#samples.slice(1 - SAMPLES_KEPT), { otherMillicores, otherMemoryMib, machines: vms }];
  }

  #average(): LoadReport {
    const mean = (valueOf: (sample: Sample) => number | undefined): number => {
      const values = this.#samples.flatMap((sample) => valueOf(sample) ?? []);
      return Math.max(0, Math.round(values.reduce((sum, value) => sum + value, 0) / Math.max(1, values.length)));
    };
    const running = [...(this.#samples.at(-1)?.machines.keys() ?? [])];
    return {
      ...this.#system.hostSize(),
      otherMemoryMib: mean((sample) => sample.otherMemoryMib),
      otherMillicores: mean((sample) => sample.otherMillicores),
      machines: Object.fromEntries(running.map((id) => [id, mean((sample) => sample.machines.get(id))])),
    };
  }
}

function differs(shown: LoadReport, now: LoadReport): boolean {
  const guests = [...new Set([...Object.keys(shown.machines), ...Object.keys(now.machines)])];
  const millicores = guests.reduce(
    (sum, id) => sum + Math.abs((shown.machines[id] ?? 0) - (now.machines[id] ?? 0)),
    Math.abs(shown.otherMillicores - now.otherMillicores),
  );
  return (
    shown.memoryMib !== now.memoryMib ||
    shown.processors !== now.processors ||
    millicores > CHANGE_MIN * 1_000 * now.processors ||
    Math.abs(shown.otherMemoryMib - now.otherMemoryMib) > CHANGE_MIN * now.memoryMib
  );
}
