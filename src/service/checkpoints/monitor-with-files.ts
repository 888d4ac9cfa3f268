import type { CallFigures } from "../../model/calls.ts";
import type { ResourceId } from "../../model/identifiers.ts";
import type { InventoryItem } from "../../model/inputs.ts";
import type {
  AddressOwner,
  MonitorHost,
  MonitorListener,
  MonitorOrder,
  MonitorReport,
  MonitorStop,
} from "../../monitor/contract.ts";
import type { Examined, Proposal } from "../../monitor/examine.ts";
import { withinMs } from "../../platform/clock.ts";
import { FileFollower } from "./file-follower.ts";
import type { ResourceFiles } from "./resource-files.ts";

type OnlineOrder = Extract<MonitorOrder, { readonly kind: "online" }>;
type StateReport = Extract<MonitorReport, { readonly kind: "state" }>;

/** The checkpoint operations of one incarnation of the service. */
export interface IncarnationFiles {
  readonly files: Pick<ResourceFiles, "take" | "save" | "noteWorked">;
  readonly nodeName: string;
  /**
   * Until when an order may still be begun that was held up here; null = the cluster wants something else by now, or
   * will order it again.
   */
  readonly mayStartUntilMs: (order: OnlineOrder) => number | null;
}

/** A disk or a node that does not answer is a failure of the start: another node may do better. */
const TAKE_LIMIT_MS = 60_000;
const REPORT_AFTER_MS = 1_000;
/** Time limit for saving what a resource wrote while it stopped. */
const LAST_SAVE_LIMIT_MS = 5_000;

/**
 * The monitor of a node, with the files that follow its resources: they are put here before the resource starts, saved
 * when they change, and saved once more when it has stopped. The monitor itself knows nothing of them.
 */
export class MonitorWithFiles implements MonitorHost {
  readonly #monitor: MonitorHost;
  #incarnation: IncarnationFiles;
  #listener: MonitorListener | null = null;
  /** Orders whose files are on their way; of several for one resource the newest counts. */
  readonly #starting = new Map<ResourceId, OnlineOrder>();
  /** Work in progress for each resource: the next start waits for it. */
  readonly #taking = new Map<ResourceId, Promise<void>>();
  readonly #followed = new Map<ResourceId, FileFollower>();
  /** The current order of each started resource. */
  readonly #orders = new Map<ResourceId, OnlineOrder>();

  constructor(monitor: MonitorHost, incarnation: IncarnationFiles) {
    this.#monitor = monitor;
    this.#incarnation = incarnation;
  }

  /** Another incarnation of the service takes over the running resources. */
  continueWith(incarnation: IncarnationFiles): this {
    this.#incarnation = incarnation;
    for (const [id, follower] of this.#followed) this.#follow(id, follower.generation);
    return this;
  }

  start(listener: MonitorListener): Promise<void> {
    return this.#monitor.start(this.#listen(listener));
  }

  continueFor(listener: MonitorListener, addresses: AddressOwner | null): void {
    this.#monitor.continueFor(this.#listen(listener), addresses);
  }

  inventory(): readonly InventoryItem[] {
    return this.#monitor.inventory();
  }

  processIds(): readonly number[] {
    return this.#monitor.processIds();
  }

  callFigures(): readonly CallFigures[] {
    return this.#monitor.callFigures();
  }

  examine(proposal: Proposal): Promise<Examined> {
    return this.#monitor.examine(proposal);
  }

  stop(options: MonitorStop): Promise<void> {
    this.#starting.clear();
    this.#endAll();
    return this.#monitor.stop(options);
  }

  send(order: MonitorOrder): void {
    switch (order.kind) {
      case "online":
        return this.#start(order);
      case "offline":
      case "terminate":
        // Starts that have not begun are dropped; the monitor answers that nothing runs.
        this.#starting.delete(order.resource);
        break;
      case "update": {
        const before = this.#orders.get(order.resource.id);
        if (before !== undefined) this.#orders.set(order.resource.id, { ...before, resource: order.resource });
        this.#amend(order.resource.id, { resource: order.resource });
        const running = this.#monitor.inventory().find(({ resource }) => resource === order.resource.id);
        if (running?.state === "online") this.#follow(order.resource.id, running.generation);
        break;
      }
      case "providers":
        this.#amend(order.resource, { providers: order.providers });
        break;
      default:
    }
    this.#monitor.send(order);
  }

  /** The monitor does not know yet what is about to start: it learns the news with the order. */
  #amend(id: ResourceId, news: Partial<Pick<OnlineOrder, "resource" | "providers">>): void {
    const order = this.#starting.get(id);
    if (order !== undefined) this.#starting.set(id, { ...order, ...news });
  }

  // ---- before the start ----------------------------------------------------

  #start(order: OnlineOrder): void {
    const { id, checkpoints } = order.resource;
    this.#orders.set(id, order);
    if (checkpoints === undefined) {
      this.#starting.delete(id);
      return this.#monitor.send(order);
    }
    this.#starting.set(id, order);
    const before = this.#taking.get(id) ?? Promise.resolve();
    const now = before.then(() => this.#take(order));
    this.#taking.set(id, now);
    void now.finally(() => {
      if (this.#taking.get(id) === now) this.#taking.delete(id);
    });
  }

  async #take(order: OnlineOrder): Promise<void> {
    const { resource, generation } = order;
    const isNewest = (): boolean => this.#starting.get(resource.id)?.effect === order.effect;
    if (!isNewest()) return;
    const where = `its files are being put on ${this.#incarnation.nodeName}`;
    const timer = setTimeout(() => {
      if (isNewest()) this.#report(order, "onlinePending", "", where);
    }, REPORT_AFTER_MS);
    try {
      const isOurs = await withinMs(this.#incarnation.files.take(resource, generation), TAKE_LIMIT_MS, null);
      if (isOurs === null) throw new Error(`that took longer than ${TAKE_LIMIT_MS / 1_000} s`);
      if (!isNewest()) return;
      const untilMs = isOurs ? this.#incarnation.mayStartUntilMs(order) : null;
      const newest = this.#starting.get(resource.id)!;
      this.#starting.delete(resource.id);
      if (untilMs !== null) this.#monitor.send({ ...newest, startBeforeMs: Math.max(untilMs, order.startBeforeMs) });
    } catch (error) {
      if (!isNewest()) return;
      this.#starting.delete(resource.id);
      const problem = (error as Error).message;
      this.#report(order, "failed", `its files could not be put on ${this.#incarnation.nodeName}: ${problem}`);
    } finally {
      clearTimeout(timer);
    }
  }

  #report(
    { resource, generation, effect }: OnlineOrder,
    state: StateReport["state"],
    reason: string,
    waits?: string,
  ): void {
    this.#listener?.onReport({
      kind: "state",
      resource: resource.id,
      generation,
      effect,
      state,
      reason,
      processId: null,
      ...(waits === undefined ? {} : { waits }),
    });
  }

  // ---- while it runs, and after --------------------------------------------

  #listen(listener: MonitorListener): MonitorListener {
    this.#listener = listener;
    return {
      onReport: (report) => {
        if (report.kind !== "state") return listener.onReport(report);
        const { resource, generation, state } = report;
        if (state === "online" && this.#followed.get(resource)?.generation !== generation)
          this.#follow(resource, generation, true);
        const follower = state === "offline" || state === "failed" ? this.#followed.get(resource) : undefined;
        if (follower === undefined) return listener.onReport(report);
        this.#followed.delete(resource);
        const last = follower.finish(LAST_SAVE_LIMIT_MS);
        // A planned stop waits until the newest files are saved. After a failure, nothing waits.
        if (state === "offline" && report.effect !== null && report.permitEnded !== true)
          void last.then(() => listener.onReport(report));
        else listener.onReport(report);
      },
      onLingering: (lost) => listener.onLingering?.(lost),
      onDied: (reason, loss) => {
        for (const { resource } of loss.lost) this.#end(resource);
        listener.onDied(reason, loss);
      },
    };
  }

  #follow(id: ResourceId, generation: number, hasJustStarted = false): void {
    const resource = this.#orders.get(id)?.resource;
    const before = this.#followed.get(id);
    if (resource?.checkpoints === undefined) return this.#end(id);
    if (before?.generation === generation && before.files === this.#incarnation.files) return before.update(resource);
    before?.close();
    this.#followed.set(id, new FileFollower(resource, generation, this.#incarnation.files, hasJustStarted));
  }

  #end(id: ResourceId): void {
    this.#followed.get(id)?.close();
    this.#followed.delete(id);
  }

  #endAll(): void {
    for (const id of this.#followed.keys()) this.#end(id);
  }
}
