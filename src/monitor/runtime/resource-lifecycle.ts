import { pollIntervals } from "../../model/fault-times.ts";
import type { ExceededLimit, ResourceWarning } from "../../model/inputs.ts";
import type { ProviderRecord, ResourceRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import type { ProcessCopy } from "../../model/unmanaged-copies.ts";
import type { StopMode } from "../../model/vms/migrations.ts";
import { ownTurn, sleepMs, withinMs } from "../../platform/clock.ts";
import type { MigrateOrder } from "../contract.ts";
import { LimitExceededError, asText, pendingLimit, reasonOf } from "../limits.ts";
import type { CallLimit } from "../limits.ts";
import { takeRoleLock } from "../processes/role-lock.ts";
import type { RoleLock } from "../processes/role-lock.ts";
import { describeProcesses } from "../processes/stopping.ts";
import { formatRoleToken } from "../processes/token.ts";
import { privateValuesOf } from "../resource-type.ts";
import type {
  Failure,
  Health,
  PrivateValues,
  ResourceContext,
  ResourceType,
  RoleProcess,
  SpawnOptions,
} from "../resource-type.ts";
import { EntryCalls } from "./entry-calls.ts";
import type { FreezeWatch } from "./freeze-watch.ts";
import { HealthPolls } from "./health-polls.ts";
import type { IncarnationOptions } from "./lifecycle-options.ts";
import { LimitWatch } from "./limit-watch.ts";
import { NetworkWrites } from "./network-writes.ts";
import { resourceContext } from "./resource-context.ts";
import { ResourceFreezing } from "./resource-freezing.ts";
import { ResourceMigration } from "./resource-migration.ts";
import { RoleOutput } from "./role-output.ts";
import { RolePrograms } from "./role-programs.ts";
import { ScorePolls } from "./score-polls.ts";
import { StartProgress } from "./start-progress.ts";

/** Longest time for killing what an earlier copy left. */
const END_LIMIT_MS = 5_000;
/** Terminate and Close are to be immediate; the tree is killed without them. */
const TERMINATE_LIMIT_MS = 1_000;
/** Between SIGTERM and SIGKILL, for a type without the property StopTimeout. */
const STOP_TIMEOUT_MS = 5_000;
const LOOKS_ALIVE_LIMIT_MIN_MS = 2_000;
const IS_ALIVE_LIMIT_MIN_MS = 5_000;
/** Delay between two attempts to clean up things other than processes. */
const CLEAR_PAUSE_MS = 1_000;
const CLEAR_PAUSE_MAX_MS = 30_000;

/**
 * One lifecycle of a resource, from an order to bring it online to the proof that nothing of it is left. It has its own
 * context, lock and process tree, so that no lifecycle can disturb the next.
 */
export class ResourceLifecycle {
  readonly #options: IncarnationOptions;
  readonly #programs: RolePrograms;
  readonly limits: LimitWatch;
  readonly #calls: EntryCalls;
  readonly #abort = new AbortController();
  readonly #polls: HealthPolls;
  readonly #scores: ScorePolls;
  /** The addresses of this lifecycle. Any that its type does not release are released with it. */
  readonly #owned = new Set<string>();
  #resource: ResourceRecord;
  #groupName: string;
  #providers: readonly ProviderRecord[];
  #values: PrivateValues = {};
  #output: RoleOutput | null = null;
  #lock: RoleLock | null = null;
  #acquiring: Promise<RoleLock> | null = null;
  #context: ResourceContext | null = null;
  #typeState: unknown = undefined;
  #opened = false;
  /** The resource's type has begun to bring it online. */
  #begun = false;
  /** The resource's type is carrying out an orderly stop. */
  #stopping = false;
  /** A check has not returned, perhaps long after its limit. */
  #isChecking = false;
  /** A failure that its type signalled during a hold. It takes effect at the release. */
  #heldFailure: (() => void) | null = null;
  #clearing = false;
  #serving = false;
  #terminated: Promise<unknown> | null = null;
  #ending: Promise<void> | null = null;
  readonly #progress: StartProgress;
  readonly freezing: ResourceFreezing | null;
  /** For resources that run a user's program, on one of several machines. */
  readonly #networkWrites: NetworkWrites | null;
  /** The resource is one side of a migration, and must not run before {@link resume}. */
  #isPaused = false;
  #isResuming = false;
  #migration: ResourceMigration | null = null;
  /** How it is to be stopped; null = as it is configured. */
  stopMode: StopMode | null = null;
  /** Its stop is planned, and may wait for the run of a task. */
  letsRunFinish = false;
  /** The limit that it exceeded; null = none. */
  exceeded: ExceededLimit | null = null;
  /** Why its orderly stop failed, other than by a limit; null = it did not. */
  stopProblem: string | null = null;
  /** The copy of its program that made it fail; null = none did. */
  copy: ProcessCopy | null = null;

  constructor(options: IncarnationOptions) {
    this.#options = options;
    this.#resource = options.resource;
    this.#groupName = options.groupName;
    this.#providers = options.providers;
    this.#programs = new RolePrograms(options);
    const log = (text: string): void => this.#output?.log(text);
    this.limits = new LimitWatch({
      resourceName: () => this.#resource.name,
      limits: this.#programs.limits,
      directories: () => [
        ...this.#programs.workDirectories,
        ...((this.#opened && options.type.controlGroups?.(this.#typeState)) || []),
      ],
      onCondition: (condition) => options.onCondition("limitReached", condition),
      log,
    });
    this.#calls = new EntryCalls(options.notes, () => this.#number("DeadlockTimeout"), options.onDeadlock);
    this.#progress = new StartProgress(this.#calls, () => this.#number("PendingTimeout"), options.onWaiting);
    this.freezing = options.freezeWatch && this.#makeFreezing(options.freezeWatch);
    const mayWrite = options.freezeWatch !== null || (options.monitor.isGated && options.type.runsProgramsOfUsers);
    this.#networkWrites = mayWrite ? new NetworkWrites(options, () => this.#resource, log) : null;
    this.#scores = new ScorePolls({
      resource: () => this.#resource,
      spawn: (command, args) => {
        const place = options.type.placeOfPrograms?.(this.#context!, this.#typeState);
        return this.#spawn(command, args, { ...place, main: false, isControl: true, capture: true });
      },
      onScore: (score) => options.onStatus({ score }, null),
    });
    this.#polls = new HealthPolls({
      looksAlive: () => this.#ask("looksAlive", Math.max(this.#intervals().looksAliveMs, LOOKS_ALIVE_LIMIT_MIN_MS)),
      isAlive: () =>
        this.#ask(
          "isAlive",
          options.type.isAliveLimitMs?.(this.#values) ?? Math.max(this.#intervals().isAliveMs, IS_ALIVE_LIMIT_MIN_MS),
        ),
      intervals: () => this.#intervals(),
      isExcused: () => options.storageVerdict() === "wait",
      onFailed: (failure, count) => this.#checkFailed(failure, count),
      onRecovered: () => this.#recovered(),
    });
  }

  /** The process people look for; null when there is none, or no longer. */
  get processId(): number | null {
    return this.#programs.processId;
  }

  get resource(): ResourceRecord {
    return this.#resource;
  }

  get isEnding(): boolean {
    return this.#ending !== null;
  }

  /**
   * Takes the lock (killing what earlier copies left) and brings the resource online.
   *
   * @throws the reason, in the words people read; the caller must then call {@link end}
   */
  async start(): Promise<void> {
    const { monitor, type, generation, reason } = this.#options;
    this.#values = privateValuesOf(
      type,
      this.#resource.privateProperties,
      { isGated: monitor.isGated },
      this.#options.address,
    );
    this.#refuseStart(false);
    this.#output = new RoleOutput(monitor.directory, this.#resource.id, monitor.nodeName);
    this.#output.onProgress = (how) => this.#progress.goesOn(how);
    this.#context = this.#makeContext(this.#output);

    this.#acquiring = takeRoleLock(
      monitor.directory,
      {
        resource: this.#resource.id,
        clusterId: monitor.clusterId,
        generation,
        node: monitor.nodeId,
        incarnation: monitor.incarnation,
        monitorProcessId: process.pid,
        token: formatRoleToken({ clusterId: monitor.clusterId, resource: this.#resource.id, generation }),
      },
      END_LIMIT_MS,
      type.startsNoPrograms !== true,
    );
    this.#lock = await this.#acquiring;
    if (this.#lock.ended.length > 0)
      this.#output.log(`killed processes that an earlier copy left: ${this.#lock.ended.join(", ")}`);
    // Taking the lock may have taken its time; and this is the last moment at which nothing has been started.
    this.#refuseStart(false);
    this.#output.log(`online, generation ${generation}: ${reason}`);

    if (this.freezing !== null) this.#options.freezeWatch?.add(this.freezing);
    this.#networkWrites?.watch();
    const context = this.#context;
    const limit = this.#pending("it was not online");
    const pending = (async () => {
      if (type.open !== undefined) this.#typeState = await this.#calls.run("open", limit, () => type.open?.(context));
      this.#opened = true;
      await ownTurn();
      // The start of a unit would fail, although the lease is often back within moments.
      await this.#options.freezeWatch?.whileFrozen(this.#abort.signal);
      this.#throwIfEnding();
      this.#begun = true;
      await this.#calls.run("online", limit, () => this.#online(context));
    })();
    await pending.catch((error: unknown) => {
      if (!this.isEnding && error instanceof LimitExceededError) this.exceeded = error.limit;
      throw error;
    });
    // The first score is known before the instance counts as online.
    await this.#scores.poll();
    await this.freezing?.online();
    this.#throwIfEnding();
    // From here the lock is exactly as long-lived as the processes that inherited it.
    if (type.lockHolder === "processes" && this.#programs.isUsed) this.#lock.release();
    this.#serving = true;
    this.#output.onProgress = null;
    this.#polls.start();
  }

  /** A type that does not migrate, such as Volume Access, is simply online on both nodes of a migration. */
  async #online(context: ResourceContext): Promise<void> {
    const { type, incoming, onStatus } = this.#options;
    if (incoming === null || type.migration === undefined) return type.online(context, this.#typeState);
    this.#isPaused = true;
    onStatus({ ticket: await type.migration.receive(context, this.#typeState, incoming) }, null);
  }

  /** Lets a paused copy run. @throws the reason why it does not */
  async resume(): Promise<void> {
    this.#refuseStart(true);
    if (!this.#isPaused) return;
    const resume = (): Promise<void> => this.#options.type.migration!.resume(this.#context!, this.#typeState);
    this.#isResuming = true;
    await this.#calls.run("resume", this.#pending("it did not resume"), resume);
    this.#throwIfEnding();
    this.#isPaused = this.#isResuming = false;
  }

  migrate(order: MigrateOrder): void {
    const { type, onStatus } = this.#options;
    this.#migration ??= new ResourceMigration({
      send: async (sending) => type.migration!.send(this.#context!, this.#typeState, sending),
      pause: () => void (this.#isPaused = true),
      resume: () => this.resume(),
      fail: (reason) => this.#fail({ reason, isFinal: true }),
      report: (sending) => onStatus({ sending }, null),
      log: (text) => this.isEnding || this.#output?.log(text),
    });
    this.#migration.order(order);
  }

  /** New intervals and values for a resource that runs. Values that do not hold together are not taken over. */
  update(resource: ResourceRecord, groupName = this.#groupName): void {
    this.#groupName = groupName;
    try {
      this.#values = privateValuesOf(
        this.#options.type,
        resource.privateProperties,
        {
          isGated: this.#options.monitor.isGated,
        },
        this.#options.address,
      );
    } catch (error) {
      this.#output?.log(`new properties are not used: ${reasonOf(error)}`);
      return;
    }
    this.#resource = resource;
    this.#calls.limitsChanged();
    if (!this.#serving || this.isEnding) return;
    this.#polls.start();
    void this.#scores.poll();
  }

  /** Calls an entry point that needs no supervision. @returns undefined before it has served */
  call<Result>(entry: (type: ResourceType, context: ResourceContext, state: unknown) => Result): Result | undefined {
    return this.#serving ? entry(this.#options.type, this.#context!, this.#typeState) : undefined;
  }

  provide(providers: readonly ProviderRecord[]): void {
    this.#providers = providers;
  }

  checkNow(): void {
    this.#polls.checkNow();
  }

  /** A hold has begun or was released, perhaps that of another resource. */
  holdChanged(): void {
    if (!this.#options.isOnHold()) this.#heldFailure?.();
  }

  /** Sends SIGKILL to the whole tree now; {@link end} must follow. */
  killNow(): void {
    this.#abort.abort();
    this.#programs.killNow();
  }

  /**
   * Stops the resource: gracefully (Offline), or at once (Terminate). Called again without grace it cuts a graceful
   * stop short. Resolves when everything is proven gone, however long that takes: a process that waits for a broken
   * disk cannot be killed, and must not be called offline.
   */
  end(wantsGrace: boolean, reason: string): Promise<void> {
    // A paused copy writes nothing, so it always gets the moment in which it hands its locks to the other copy.
    const isHarmless = this.#isPaused && this.#serving && !this.#isResuming && !this.isEnding;
    const graceful = isHarmless || (wantsGrace && !this.#isPaused && this.#migration?.isSending !== true);
    if (!graceful) this.#terminateNow();
    this.#ending ??= this.#end(graceful && this.#begun, reason);
    return this.#ending;
  }

  async #end(graceful: boolean, reason: string): Promise<void> {
    this.#polls.stop();
    this.#scores.stop();
    this.#output?.log(`${graceful ? "offline" : "terminate"}: ${reason}`);
    const offline = graceful && (await this.#stopInOrder());
    // A start that is still waiting for the lock must not get it behind our back.
    await this.#acquiring?.then((lock) => (this.#lock = lock)).catch(() => undefined);
    const terminated = offline ? this.killNow() : this.#terminateNow();
    const gone = this.#proveGone();
    await terminated;
    await this.#clear(gone);
    await this.#close();
    await Promise.allSettled([...this.#owned].map((address) => this.#disown(address)));
    await gone;
    await this.#networkWrites?.flush((problem) => this.#linger(problem));
    if (this.freezing !== null) this.#options.freezeWatch?.remove(this.freezing);
    this.#programs.processId = null;
    this.#lock?.release();
    this.#output?.log("stopped");
    await this.#output?.close();
  }

  #proveGone(): Promise<void> {
    return this.#programs.proveGone((problem) => this.#linger(problem));
  }

  #linger(problem: string): void {
    this.#output?.log(problem);
    this.#options.onLingering(problem);
  }

  /** Leftovers keep the resource from being offline, and so from starting elsewhere. */
  async #clear(gone: Promise<void>): Promise<void> {
    const { type } = this.#options;
    const context = this.#context;
    if (!this.#begun || context === null || type.clear === undefined) return;
    await gone;
    for (let pauseMs = CLEAR_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, CLEAR_PAUSE_MAX_MS)) {
      this.#programs.reopen();
      this.#clearing = true;
      const problem = await this.#calls
        .run("clear", this.#pending("it was not cleared"), () => type.clear?.(context, this.#typeState) ?? null)
        .catch(reasonOf);
      this.#clearing = false;
      await this.#proveGone();
      if (problem === null) return;
      this.#linger(problem);
      await sleepMs(pauseMs);
    }
  }

  /** By the type's `offline`, and by SIGTERM for what that has left. @returns whether `offline` did it */
  async #stopInOrder(): Promise<boolean> {
    const { type } = this.#options;
    const { signal } = this.#abort;
    const hasOffline = type.offline !== undefined && (this.#serving || type.stopsWhileStarting === true);
    const outcome = hasOffline ? await this.#offline() : "failed";
    if (outcome === "over" || (outcome === "done" && type.stopsAllProcesses === true)) return outcome === "done";
    const limitMs = Number(this.#values["StopTimeout"] ?? STOP_TIMEOUT_MS);
    const left = await this.#programs.stop(limitMs, signal);
    if (left.length > 0)
      this.#context?.warn(
        `${describeProcesses(left)} did not exit within ${asText(limitMs)} after SIGTERM, and is killed`,
      );
    return outcome === "done";
  }

  /** @returns "over" = there is no time left */
  async #offline(): Promise<"done" | "failed" | "over"> {
    const { type } = this.#options;
    const context = this.#context;
    if (context === null) return "over";
    this.#stopping = true;
    const offline = this.#calls
      .run("offline", this.#pending("it did not stop"), () => type.offline?.(context, this.#typeState))
      .then(
        () => "done" as const,
        (error: unknown) => {
          const isLate = error instanceof LimitExceededError;
          if (isLate) this.exceeded ??= error.limit;
          else this.stopProblem = reasonOf(error);
          this.#output?.log(
            `offline failed: ${reasonOf(error)}. What is left ${isLate ? "is killed" : "gets SIGTERM"}`,
          );
          return isLate ? "over" : "failed";
        },
      );
    const aborted = new Promise<"over">((resolve) =>
      this.#abort.signal.addEventListener("abort", () => resolve("over"), { once: true }),
    );
    return Promise.race([offline, aborted]);
  }

  #terminateNow(): Promise<unknown> {
    const { type } = this.#options;
    const context = this.#context;
    this.#abort.abort();
    if (this.#opened && context !== null && type.terminate !== undefined) {
      this.#terminated ??= withinMs(
        this.#calls.run("terminate", TERMINATE_LIMIT_MS, () => type.terminate?.(context, this.#typeState)),
        TERMINATE_LIMIT_MS,
        null,
      ).catch((error: unknown) => this.#output?.log(`terminate failed: ${reasonOf(error)}`));
    }
    this.#programs.killNow();
    return this.#terminated ?? Promise.resolve();
  }

  async #close(): Promise<void> {
    const { type } = this.#options;
    const context = this.#context;
    if (!this.#opened || context === null || type.close === undefined) return;
    await this.#calls
      .run("close", TERMINATE_LIMIT_MS, () => type.close?.(context, this.#typeState))
      .catch((error: unknown) => this.#output?.log(`close failed: ${reasonOf(error)}`));
  }

  #makeFreezing(watch: FreezeWatch): ResourceFreezing {
    const { type, resource, onStatus } = this.#options;
    return new ResourceFreezing({
      resource: resource.id,
      watch,
      programs: this.#programs,
      signal: this.#abort.signal,
      typeProblem: () =>
        this.#networkWrites?.path === undefined
          ? (type.freezing?.whyNotEnough?.(this.#context!, this.#typeState) ?? null)
          : `it writes to ${this.#networkWrites.path}`,
      hasCompleted: () => type.freezing?.hasCompleted?.(this.#context!, this.#typeState) === true,
      needsLastingProcess: type.freezing?.needsLastingProcess === true,
      onPromise: (freezeProblem) => onStatus({ freezeProblem }, null),
      log: (text) => this.#output?.log(text),
    });
  }

  #makeContext(output: RoleOutput): ResourceContext {
    return resourceContext(this.#options, output, this.#abort.signal, {
      resource: () => this.#resource,
      groupName: () => this.#groupName,
      values: () => this.#values,
      providers: () => this.#providers,
      spawn: (command, args, options) => this.#spawn(command, args, options),
      mayStart: () => this.#mayStartOutside(),
      workGroup: () => this.#programs.workGroup(output),
      isScoreCommand: (session) => this.#scores.isOwn(session),
      isRestart: () => this.#lock?.isRestart === true,
      stopMode: () => this.stopMode,
      letsRunFinish: () => this.letsRunFinish,
      reportCopy: (copy) => void (this.copy = copy),
      lastOutputLine: (prefix) => output.lastLine(prefix),
      progress: (how) => this.#progress.goesOn(how),
      stillWaiting: (reason) => this.#progress.waits(reason),
      fail: (failure, exceeded) => this.#signalled(failure, exceeded),
      warn: (text) => this.#warn("type", text),
      own: (address, announce) => this.#own(address, announce),
      disown: (address) => this.#disown(address),
    });
  }

  #spawn(command: string, args: readonly string[], options: SpawnOptions): RoleProcess {
    // A graceful stop may need to run a program, and so may the cleanup after it.
    if (this.#output === null || (this.#abort.signal.aborted && !this.#clearing))
      throw new Error("the resource is stopping and cannot start programs");
    if (!this.#serving && !this.#clearing && !this.#stopping) this.#refuseStart(true);
    return this.#programs.spawn(command, args, options, {
      output: this.#output,
      lockDescriptor: this.#lock?.descriptor ?? -1,
    });
  }

  async #own(address: string, announce?: () => void): Promise<void> {
    this.#throwIfEnding();
    this.#owned.add(address);
    await this.#options.addresses.own(address, announce);
    if (this.isEnding) await this.#disown(address);
    this.#throwIfEnding();
  }

  async #disown(address: string): Promise<void> {
    if (this.#owned.delete(address)) await this.#options.addresses.disown(address);
  }

  #checkFailed(failure: Failure, count: number): void {
    if (failure.isFinal === true) return this.#fail(failure);
    if (failure.isWarning === true) return count === 1 ? this.#warn("check", failure.reason) : undefined;
    const threshold = this.#number("HealthCheckThreshold");
    const isOnHold = this.#options.isOnHold();
    if (count >= threshold && !isOnHold) return this.#fail(failure);
    // A hold may last for days.
    if (count > threshold) return;
    this.#warn(
      "check",
      `${failure.reason} (${count} of ${threshold}${isOnHold ? "; on hold, so it is not stopped" : ""})`,
    );
  }

  #recovered(): void {
    if (this.#heldFailure !== null) return;
    this.#output?.log("the health check passes again");
    this.#options.onStatus({ checkFailed: false }, null);
  }

  #signalled(failure: Failure, exceeded: ExceededLimit | null = null): void {
    if (failure.isFinal === true || !this.#serving || !this.#options.isOnHold()) return this.#fail(failure, exceeded);
    if (this.#heldFailure !== null) return;
    this.#heldFailure = () => this.#fail(failure, exceeded);
    this.#warn("check", `${failure.reason} (on hold, so it is stopped only at the release)`);
  }

  #warn(source: ResourceWarning["source"], text: string): void {
    this.#output?.log(`warning: ${text}`);
    this.#options.onWarning({ source, text });
  }

  #fail(failure: Failure, exceeded: ExceededLimit | null = null): void {
    if (this.isEnding) return;
    this.exceeded = exceeded;
    this.#options.onFailure(failure);
  }

  #ask(entry: "looksAlive" | "isAlive", limitMs: number): Promise<Health> {
    if (!this.isEnding) this.limits.check();
    const ask = (): Promise<Health> => this.#askOnce(entry, limitMs);
    return this.freezing?.check(ask) ?? ask();
  }

  async #askOnce(entry: "looksAlive" | "isAlive", limitMs: number): Promise<Health> {
    const { type } = this.#options;
    const context = this.#context;
    if (context === null || type[entry] === undefined || this.#isPaused || this.isEnding) return true;
    if (this.#isChecking) {
      // DeadlockTimeout would stop all resources of this monitor.
      if (this.#options.isOnHold() || context.storageVerdict === "wait") this.#calls.keepAlive();
      throw new Error(`${entry} did not answer within ${asText(limitMs)}, and has still not returned`);
    }
    this.#isChecking = true;
    return this.#calls.run(entry, limitMs, async () => {
      try {
        return await (type[entry]?.(context, this.#typeState) ?? true);
      } finally {
        this.#isChecking = false;
      }
    });
  }

  /** A process that another program starts for the resource does not begin in a frozen group. */
  #mayStartOutside(): void {
    this.#refuseStart(true);
    if (this.#options.freezeWatch?.isFrozen === true) throw new Error("not started: the node has no valid lease");
  }

  #refuseStart(hasBegun: boolean): void {
    this.#throwIfEnding();
    const refusal = this.#options.refusal(hasBegun);
    if (refusal !== null) throw new Error(refusal);
  }

  #throwIfEnding(): void {
    if (this.isEnding || this.#abort.signal.aborted) throw new Error("it was stopped while it was starting");
  }

  #pending(what: string): CallLimit {
    return pendingLimit(what, () => this.#number("PendingTimeout"), {
      waits: () => (this.#serving || this.isEnding ? null : this.#progress.text),
      lastLine: () => this.#output?.lastLine() ?? null,
    });
  }

  #number(name: (typeof resourceProperties)[number]["name"]): number {
    return numberPropertyOf(resourceProperties, this.#resource.properties, name);
  }

  #intervals() {
    return pollIntervals(this.#options.type, this.#resource);
  }
}
