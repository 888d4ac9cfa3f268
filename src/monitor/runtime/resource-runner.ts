import type { EffectId, Generation, GroupId, ResourceId } from "../../model/identifiers.ts";
import { compareOrdinalIds } from "../../model/identifiers.ts";
import type { ExceededLimit, ReportedState, ReportedStatus, ResourceWarning } from "../../model/inputs.ts";
import type { ProviderRecord, ResourceRecord } from "../../model/objects.ts";
import type { Condition, ConditionKind } from "../../model/status/conditions.ts";
import { CONDITION_TEXT_MAX } from "../../model/status/conditions.ts";
import { diskOf } from "../../model/storage/disks.ts";
import { printable } from "../../model/text/untrusted.ts";
import type { ProcessCopy } from "../../model/unmanaged-copies.ts";
import type { StopMode } from "../../model/vms/migrations.ts";
import { monotonicMs } from "../../platform/clock.ts";
import type { MigrateOrder, MonitorOrder, MonitorReport } from "../contract.ts";
import { reasonOf } from "../limits.ts";
import type { Failure } from "../resource-type.ts";
import type { IncarnationOptions } from "./lifecycle-options.ts";
import { ResourceLifecycle } from "./resource-lifecycle.ts";
import { StartNews } from "./start-news.ts";

export type OnlineOrder = Extract<MonitorOrder, { kind: "online" }>;

/** The options of a lifecycle, other than its runner's callbacks. */
export type LifecycleOfOrder = Omit<
  IncarnationOptions,
  "onFailure" | "onLingering" | "onStatus" | "onCondition" | "onWaiting" | "onWarning"
>;

export interface RunnerOptions {
  readonly resource: ResourceId;
  readonly report: (report: MonitorReport) => void;
  /** Makes what a lifecycle needs from the order. @throws Error when the type is not known */
  readonly lifecycleOptions: (order: OnlineOrder) => LifecycleOfOrder;
  /** The providers that the resource cannot do without, and that have stopped or are stopping. */
  readonly lostProviders?: (order: OnlineOrder) => readonly ResourceRunner[];
  /** The resource has failed, and something keeps it from stopping. May be repeated. */
  readonly onStuck?: () => void;
  /** The resource has failed, and its stop begins. */
  readonly onFailing?: (resource: ResourceRecord) => void;
}

/** A stop that meets an obstacle for this long is reported as stuck. The second attempt often succeeds. */
const STUCK_AFTER_MS = 5_000;

/** How a stopping lifecycle is reported once it is gone. */
interface Outcome {
  state: "offline" | "failed";
  reason: string;
  effect: EffectId | null;
  permitEnded?: true;
  /** The limit that made it fail. */
  limit?: Condition;
}

interface End {
  readonly permitEnded?: boolean;
  readonly exceeded?: ExceededLimit | null;
  readonly copy?: ProcessCopy | null;
  readonly stopProblem?: string | null;
  readonly isSaved?: boolean;
  readonly limit?: Condition | undefined;
}

/** The state of one resource, and the orders that change it. Lifecycles never overlap. */
export class ResourceRunner {
  readonly #options: RunnerOptions;
  #generation: Generation = 0;
  #state: ReportedState = "offline";
  #reason = "not started";
  #effect: EffectId | null = null;
  #newestOrder: EffectId | null = null;
  #permitEnded = false;
  #exceeded: ExceededLimit | null = null;
  #copy: ProcessCopy | null = null;
  #stopProblem: string | null = null;
  #isSaved = false;
  #limit: Condition | null = null;
  #warnings = 0;
  /** When the current stop first met an obstacle. */
  #lingersSinceMs: number | null = null;
  /** The status that the type has reported in the current lifecycle, and why. */
  #status: ReportedStatus = {};
  #statusReason: string | null = null;
  /** The resource was busy when its stop began. If the work finishes, the core must not take it for interrupted. */
  #wasBusy = false;
  /** The resource's values have changed, and its type has not been notified yet. */
  #hasNewValues = false;
  readonly #startNews = new StartNews(() => this.reportLevel());
  #lifecycle: ResourceLifecycle | null = null;
  #outcome: Outcome | null = null;
  /** Resolves when the newest lifecycle has finished. */
  #ended: Promise<void> = Promise.resolve();

  constructor(options: RunnerOptions) {
    this.#options = options;
  }

  get state(): ReportedState {
    return this.#state;
  }

  /** True when nothing of the resource is left and nothing needs to be remembered. */
  get isIdle(): boolean {
    return this.#lifecycle === null && this.#state === "offline";
  }

  /** True from the moment its stop begins. The core learns of a failure only when the stop is complete. */
  get isStopped(): boolean {
    return this.#lifecycle === null || this.#outcome !== null;
  }

  /** True while it is online, and is not being stopped or migrated. */
  get isSteady(): boolean {
    return this.#state === "online" && !this.isStopped && (this.#status.sending?.phase ?? "failed") === "failed";
  }

  /** True when a later order for this resource has been carried out; remembers the order otherwise. */
  isOvertaken(effect: EffectId): boolean {
    if (this.#newestOrder !== null && compareOrdinalIds(effect, this.#newestOrder) < 0) return true;
    this.#newestOrder = effect;
    return false;
  }

  /** Reports the resource's current state again. */
  reportLevel(): void {
    this.#options.report({
      kind: "state",
      resource: this.#options.resource,
      generation: this.#generation,
      effect: this.#effect,
      state: this.#state,
      reason: this.#statusReason ?? this.#reason,
      processId: this.#lifecycle?.processId ?? null,
      ...(Object.keys(this.#status).length === 0 ? {} : { status: this.#status }),
      ...(this.#limit === null ? {} : { status: { conditions: [this.#limit] } }),
      ...(this.#permitEnded ? { permitEnded: true } : {}),
      ...(this.#startNews.reported === null ? {} : { waits: this.#startNews.reported }),
      ...(this.#exceeded === null ? {} : { exceeded: this.#exceeded }),
      ...(this.#isSaved ? { isSaved: true } : {}),
      ...(this.#copy === null ? {} : { copy: this.#copy }),
      ...(this.#stopProblem === null ? {} : { stopProblem: this.#stopProblem }),
    });
  }

  online(order: OnlineOrder): void {
    if (this.#lifecycle !== null && order.generation < this.#generation) {
      this.#reportRefused(order, `superseded: generation ${this.#generation} runs here`);
      return;
    }
    if (this.#lifecycle !== null && this.#outcome === null && order.generation === this.#generation) {
      // The resource is already online or starting, as the order requests.
      this.#effect = order.effect;
      this.reportLevel();
      return;
    }
    if (this.#lifecycle !== null) this.#end(false, { state: "offline", reason: "started again", effect: null });
    void this.#begin(order, this.#ended);
  }

  /** With grace, or at once. A failed resource becomes offline. */
  offline(graceful: boolean, generation: Generation, reason: string, effect: EffectId | null): void {
    if (this.#lifecycle === null) {
      this.#generation = Math.max(this.#generation, generation);
      this.#set("offline", reason, effect);
      return;
    }
    this.#end(graceful, { state: "offline", reason, effect });
  }

  /** As `offline` with grace, but a resource that cannot be saved keeps running, and reports that. */
  async offlineIfSaved({ generation, reason, effect }: Extract<MonitorOrder, { kind: "offline" }>): Promise<void> {
    const lifecycle = this.#lifecycle;
    if (this.#status.refusedStop?.effect === effect) return this.reportLevel();
    if (lifecycle === null || this.#outcome !== null || this.#state !== "online")
      return this.offline(true, generation, reason, effect);
    this.#set("offlinePending", reason, effect);
    const saving = lifecycle.call((type, context, state) => type.migration?.save(context, state));
    // After an error, it is not known whether it still runs.
    const problem = (await saving?.catch(() => null)) ?? null;
    if (this.#lifecycle !== lifecycle || this.#outcome !== null) return;
    if (problem === null) return this.offline(true, generation, reason, effect);
    lifecycle.stopMode = null;
    this.#status = { ...this.#status, refusedStop: { effect, reason: printable(problem) } };
    this.#set("online", reason, effect);
  }

  /** How the running copy is to be stopped by the next `offline`. One that is stopping can only be hurried. */
  stopAs(mode: StopMode | null, letsRunFinish: boolean): void {
    const lifecycle = this.#lifecycle;
    if (lifecycle === null) return;
    if (mode !== null && this.#outcome === null) lifecycle.stopMode = mode;
    if (!letsRunFinish || this.#outcome === null) lifecycle.letsRunFinish = letsRunFinish;
  }

  /** The owner has changed: the incoming copy may run. If there is none, the order fails. */
  async resume({ generation, effect, reason }: Extract<MonitorOrder, { kind: "resume" }>): Promise<void> {
    const lifecycle = this.#lifecycle;
    if (lifecycle === null || this.#outcome !== null || generation !== this.#generation || this.#state !== "incoming") {
      const outcome = { state: "failed", reason: "its migrated copy has stopped", effect } as const;
      this.#generation = generation;
      return lifecycle === null ? this.#set(outcome.state, outcome.reason, effect) : this.#end(false, outcome);
    }
    const { ticket: _, ...status } = this.#status;
    this.#status = status;
    // The guest is paused until it is resumed, so that comes before the report.
    const resumed = lifecycle.resume();
    this.#set("onlinePending", reason, effect);
    try {
      await resumed;
      if (this.#lifecycle === lifecycle && !lifecycle.isEnding) this.#set("online", reason, this.#effect);
    } catch (error) {
      this.#failed(lifecycle, { reason: reasonOf(error), isFinal: true });
    }
  }

  migrate(order: MigrateOrder): void {
    if (this.#state === "online" && this.#outcome === null && order.generation === this.#generation)
      this.#lifecycle?.migrate(order);
  }

  /** Terminates the resource because the node's permit has expired, and reports that cause. */
  endWithPermit(reason: string): void {
    if (this.#lifecycle !== null) this.#end(false, { state: "offline", reason, effect: null, permitEnded: true });
  }

  update(resource: ResourceRecord, groupName?: string): void {
    this.#lifecycle?.update(resource, groupName);
    this.#hasNewValues = true;
    this.#notifyOfValues();
  }

  /** A change during a start waits until the resource is online: its type may have read the former values. */
  #notifyOfValues(): void {
    if (!this.#hasNewValues || !this.isSteady) return;
    this.#hasNewValues = false;
    try {
      this.#lifecycle!.call((type, context, state) => type.changed?.(context, state));
    } catch (error) {
      this.#warn(this.#lifecycle!, { source: "type", text: `its new values are not in force: ${reasonOf(error)}` });
    }
  }

  /** The resource's providers have changed. */
  provide(providers: readonly ProviderRecord[]): void {
    this.#lifecycle?.provide(providers);
  }

  get providers(): readonly ResourceId[] {
    return this.#lifecycle?.resource.dependencies.flat() ?? [];
  }

  /** Whether it runs, and cannot do without these providers. */
  needs(providers: ReadonlySet<ResourceId>): boolean {
    const clauses = this.isStopped ? [] : this.#lifecycle!.resource.dependencies;
    return clauses.some((clause) => clause.every((id) => providers.has(id)));
  }

  /** Has the resource checked now, if it is a cluster disk of this role. */
  checkDiskOf(group: GroupId): void {
    const resource = this.isSteady ? this.#lifecycle!.resource : null;
    if (resource?.group === group && diskOf(resource) !== null) this.#lifecycle!.checkNow();
  }

  holdChanged(): void {
    this.#lifecycle?.holdChanged();
  }

  killNow(): void {
    this.#lifecycle?.killNow();
  }

  /** Resolves when nothing of the resource is left. */
  settled(): Promise<void> {
    return this.#ended;
  }

  async #begin(order: OnlineOrder, previous: Promise<void>): Promise<void> {
    this.#generation = order.generation;
    this.#outcome = null;
    this.#hasNewValues = false;
    let lifecycle: ResourceLifecycle;
    try {
      lifecycle = new ResourceLifecycle({
        ...this.#options.lifecycleOptions(order),
        onFailure: (failure) => this.#failed(lifecycle, failure),
        onWarning: (warning) => this.#warn(lifecycle, warning),
        onLingering: (problem) => this.#lingers(lifecycle, problem),
        onStatus: (change, reason) => this.#report(lifecycle, change, reason),
        onCondition: (kind, condition) => this.#noteCondition(lifecycle, kind, condition),
        onWaiting: (reason) => {
          if (this.#lifecycle === lifecycle && this.#state === "onlinePending") this.#startNews.note(reason);
        },
      });
    } catch (error) {
      this.#lifecycle = null;
      await previous;
      if (this.#newestOrder === order.effect) this.#set("failed", reasonOf(error), order.effect);
      return;
    }
    this.#lifecycle = lifecycle;
    this.#set("onlinePending", order.reason, order.effect);
    try {
      await previous;
      // The start will be refused. The core must first learn why, or it would count a failure of this resource.
      const lost = this.#options.lostProviders?.(order) ?? [];
      if (lost.length > 0) await Promise.all(lost.map((provider) => provider.settled()));
      if (lifecycle.isEnding) return;
      if (lost.some((provider) => provider.#permitEnded))
        return this.endWithPermit("not started: a resource that it depends on was stopped when the permit expired");
      await lifecycle.start();
      if (this.#lifecycle !== lifecycle || lifecycle.isEnding) return;
      this.#status = { ...this.#status, ...lifecycle.freezing?.firstPromise };
      this.#set(order.incoming === undefined ? "online" : "incoming", order.reason, this.#effect);
    } catch (error) {
      this.#failed(lifecycle, { reason: reasonOf(error) });
    }
  }

  /** Stops a lifecycle that failed; it is reported failed only when nothing of it is left. */
  #failed(lifecycle: ResourceLifecycle, failure: Failure): void {
    if (this.#lifecycle !== lifecycle || this.#outcome !== null) return;
    const { reason, isFinal, isOrderly } = failure;
    lifecycle.stopMode = "turnOff";
    const cause = lifecycle.limits.causeOf(failure);
    lifecycle.exceeded ??= cause?.property ?? null;
    const explained = cause === null ? reason : `${cause.text}: ${reason}`;
    const limit = cause && ({ kind: "limitReached", text: cause.text, command: cause.command } as const);
    const isGraceful = isFinal !== true || isOrderly === true;
    this.#end(isGraceful, { state: "failed", reason: explained, effect: null, ...(limit && { limit }) });
    this.#options.onFailing?.(lifecycle.resource);
  }

  #end(graceful: boolean, outcome: Outcome): void {
    const lifecycle = this.#lifecycle;
    if (lifecycle === null) return;
    // An order that arrives while a failed lifecycle is stopping makes it offline. A failure while it is being taken
    // offline changes nothing.
    const first = this.#outcome === null;
    // The outcome of the newest order is its answer. If the answer is lost, the order is repeated and gets the same
    // one.
    outcome.effect ??= this.#outcome?.effect ?? this.#effect;
    this.#outcome = outcome;
    const { conditions, busy } = this.#status;
    if (first) this.#wasBusy = busy === true;
    this.#status = first || conditions === undefined ? {} : { conditions };
    this.#statusReason = null;
    const gone = lifecycle.end(graceful, outcome.reason);
    // The core would take a failure that follows "offlinePending" for the end of a stop that it had ordered.
    if (first && graceful && outcome.state === "offline") this.#set("offlinePending", outcome.reason, outcome.effect);
    if (!first) return;
    this.#lingersSinceMs = null;
    // A lifecycle that was stopped while it waited for its predecessor finishes before the predecessor does.
    this.#ended = Promise.all([gone, this.#ended]).then(() => {
      if (this.#lifecycle !== lifecycle) return;
      this.#lifecycle = null;
      const { state, reason, effect, limit, permitEnded = false } = this.#outcome ?? outcome;
      this.#outcome = null;
      this.#status = {};
      const { exceeded, copy, stopProblem } = lifecycle;
      const isSaved = lifecycle.call((type, context, own) => type.migration?.isSaved(context, own)) === true;
      this.#set(state, reason, effect, { permitEnded, exceeded, copy, stopProblem, isSaved, limit });
    });
  }

  #lingers(lifecycle: ResourceLifecycle, problem: string): void {
    if (this.#lifecycle !== lifecycle || this.#outcome === null) return;
    const { state, reason, effect } = this.#outcome;
    this.#set("offlinePending", `${reason}; ${problem}`, effect);
    this.#lingersSinceMs ??= monotonicMs();
    const text = printable(`its stop makes no progress: ${problem}`, CONDITION_TEXT_MAX);
    if (monotonicMs() - this.#lingersSinceMs >= STUCK_AFTER_MS)
      this.#noteCondition(lifecycle, "stopStuck", { kind: "stopStuck", text });
    if (state === "failed") this.#options.onStuck?.();
  }

  #warn(lifecycle: ResourceLifecycle, { source, text }: Omit<ResourceWarning, "number">): void {
    const warning = { number: ++this.#warnings, source, text };
    if (this.#outcome === null)
      return this.#report(lifecycle, source === "check" ? { warning, checkFailed: true } : { warning }, null);
    // A stopping resource has no flags, but a warning such as "the guest is turned off" must become an event.
    if (this.#lifecycle !== lifecycle || this.#state !== "offlinePending" || source !== "type") return;
    this.#status = { ...this.#status, warning };
    this.reportLevel();
  }

  /** Also during a stop, which may be what makes no progress. */
  #noteCondition(lifecycle: ResourceLifecycle, kind: ConditionKind, condition: Condition | null): void {
    const before = this.#status.conditions ?? [];
    const old = before.find((one) => one.kind === kind) ?? null;
    if (this.#lifecycle !== lifecycle || JSON.stringify(old) === JSON.stringify(condition)) return;
    const conditions = [...before.filter((one) => one !== old), ...(condition === null ? [] : [condition])];
    this.#status = { ...this.#status, conditions };
    // Otherwise a failed resource is being stopped, and the report would show it as online.
    if (this.#outcome === null || this.#state === "offlinePending") this.reportLevel();
  }

  /** Level-triggered like the state: sent when it changes, and with every later report of this lifecycle. */
  #report(lifecycle: ResourceLifecycle, change: ReportedStatus, reason: string | null): void {
    if (this.#lifecycle !== lifecycle) return;
    const recordsWork = (this.#wasBusy && change.busy === false) || change.memo !== undefined;
    if (this.#outcome !== null && !(recordsWork && this.#state === "offlinePending")) return;
    const status = { ...this.#status, ...change };
    const statusReason = change.embeddedFailure === undefined ? this.#statusReason : reason;
    if (JSON.stringify(status) === JSON.stringify(this.#status) && statusReason === this.#statusReason) return;
    this.#status = status;
    this.#statusReason = statusReason;
    this.reportLevel();
  }

  #reportRefused(order: OnlineOrder, reason: string): void {
    this.#options.report({
      kind: "state",
      resource: order.resource.id,
      generation: order.generation,
      effect: order.effect,
      state: "failed",
      reason,
      processId: null,
    });
  }

  #set(state: ReportedState, reason: string, effect: EffectId | null, end: End = {}): void {
    this.#state = state;
    this.#permitEnded = end.permitEnded ?? false;
    this.#exceeded = end.exceeded ?? null;
    this.#copy = end.copy ?? null;
    this.#stopProblem = end.stopProblem ?? null;
    this.#limit = end.limit ?? null;
    this.#isSaved = end.isSaved ?? false;
    this.#startNews.reset();
    this.#reason = reason;
    this.#effect = effect;
    this.reportLevel();
    this.#notifyOfValues();
  }
}
