import { hasSystemd } from "../../monitor/processes/role-units.ts";
import type { UnitManager } from "../../resources/systemd/manager.ts";
import { stopCopy } from "../../resources/systemd/pid-file.ts";
import type { Beside } from "../../resources/systemd/unit-view.ts";

/** A service on this node, as far as the cluster does not control it. */
export interface UnitSighting {
  /** Names of all its units. */
  readonly units: readonly string[];
  /** The units that run outside the cluster. */
  readonly running: readonly string[];
  readonly beside: Beside | null;
}

/** This machine's systemd, for the Cluster Service. Its modules are loaded on first use: most nodes have no units. */
export class UnitInspector {
  readonly #onJob: (unit: string) => void;
  #manager: UnitManager | null = null;
  #unwatch: () => void = () => undefined;
  #isClosed = false;

  /** @param onJob gets the name of each unit that systemd starts or stops, from the first inspection on */
  constructor(onJob: (unit: string) => void) {
    this.#onJob = onJob;
  }

  /** @param stops also begin to stop what runs without the cluster @throws Error if systemd does not answer */
  async inspect(unit: string, stops: boolean): Promise<UnitSighting> {
    if (!hasSystemd() || process.getuid?.() !== 0) return { units: [], running: [], beside: null };
    const [{ connectSystemd }, { inspectUnit }] = await Promise.all([
      import("../../resources/systemd/manager.ts"),
      import("../../resources/systemd/why-not-here.ts"),
    ]);
    const manager = await connectSystemd();
    if (manager !== this.#manager) {
      this.#manager = manager;
      this.#unwatch = await manager.watchJobs(this.#onJob);
      if (this.#isClosed) this.#unwatch();
    }
    const { family, running, processes, beside } = await inspectUnit(manager, unit, false);
    const views = [family.main, ...family.parts];
    for (const { name, active } of stops ? views : [])
      if (active === "active" && running.includes(name)) manager.stop(name).catch(() => undefined);
    for (const copy of stops ? processes : []) stopCopy(copy, AbortSignal.abort()).catch(() => undefined);
    return { units: views.map(({ name }) => name), running, beside };
  }

  close(): void {
    this.#isClosed = true;
    this.#unwatch();
  }
}
