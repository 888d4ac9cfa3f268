import type { Member } from "../../src/model/identifiers.ts";
import { compareOrdinalIds, generationOfEffect } from "../../src/model/identifiers.ts";
import type { ExceededLimit, InventoryItem, ReportedState, ReportedStatus } from "../../src/model/inputs.ts";
import type { ResourceRecord } from "../../src/model/objects.ts";
import type { LedgerAnswer } from "../../src/model/storage/disk-ledger.ts";
import { VOLUME_ACCESS } from "../../src/model/storage/volumes.ts";
import { isVm } from "../../src/model/vms/spec.ts";
import type { MigrateOrder, MonitorOrder, MonitorReport } from "../../src/monitor/contract.ts";
import { VmDeadlines } from "../../src/monitor/runtime/vm-deadlines.ts";
import { BrokenInvariant } from "./checker.ts";
import type { DriverOptions } from "./disk-start.ts";
import { Guests } from "./guests.ts";
import type { Installations } from "./installations.ts";
import type { IsolationChecks } from "./isolation.ts";
import { SharedDisks } from "./shared-disks.ts";
import type { SharedVolumes } from "./shared-volumes.ts";
import type { Slot, World } from "./world.ts";

/** A resource that takes longer to stop is killed. */
const STOP_TIMEOUT_MS = 28;
const FLUSH_AGAIN_MS = 50;
/** Without a hold none is that long. */
const LONGEST_PERMIT_MS = 100_000;

interface End {
  readonly permitEnded?: true;
  readonly exceeded?: ExceededLimit;
}

/** A copy of a resource that runs, whether or not any node still knows of it. */
interface Copy {
  readonly resource: ResourceRecord;
  readonly generation: number;
  readonly startGeneration: number;
  owner: Member;
  /** It runs on without a quorum, because the cluster is on hold. */
  readonly isOnHold: () => boolean;
  /** False once its monitor has begun to kill everything. */
  readonly isWatched: () => boolean;
  /** Epoch in which the owner was active when it started the copy. */
  readonly slot: Slot;
  ended: () => void;
}

/**
 * All that runs on the one machine of an embedded cluster. A lock per resource shows whether an older copy still runs;
 * the new owner kills it first. The lock makes two copies impossible, so what is checked is that it is only ever
 * *needed* against nodes that are out of the view.
 */
export class SimulatedHost {
  readonly #world: World;
  readonly #copies = new Map<string, Copy>();
  /** The other side of migrations: copies that wait on a target, or that a source has not stopped yet. */
  readonly #spares = new Set<Copy>();

  readonly guests: Guests;
  readonly installations: Installations;
  readonly disks: SharedDisks;
  /** Is set before a node starts, or never. */
  volumes: SharedVolumes | null = null;
  /** Is set before a node starts, or never. */
  isolation: IsolationChecks | null = null;
  /** The groups that a start was ordered for while they had RequireFencing=1. */
  readonly fencedGroups = new Set<string>();

  constructor(world: World, installations: Installations) {
    this.#world = world;
    this.installations = installations;
    this.disks = new SharedDisks(world);
    this.guests = new Guests(world, this.disks);
  }

  running(): readonly { readonly resource: string; readonly node: number; readonly generation: number }[] {
    // The source of a migration keeps its Volume Access when the target has resumed one and was then lost.
    const kept = [...this.#spares].filter(({ resource }) => !isVm(resource) && !this.#copies.has(resource.id));
    return [...this.#copies.values(), ...kept].map((copy) => ({
      resource: copy.resource.name,
      node: copy.owner.node,
      generation: copy.generation,
    }));
  }

  /** @returns false when a newer copy runs: the order is too old */
  start(copy: Copy): boolean {
    this.#mustRunNowhereElse(copy);
    const current = this.#copies.get(copy.resource.id);
    if (current !== undefined && current.generation > copy.generation) return false;
    // A paused copy counts as a copy.
    const spares = [...this.#spares].filter(({ resource }) => resource.id === copy.resource.id);
    if (spares.some(({ generation }) => generation > copy.generation && current === undefined)) return false;
    for (const older of current === undefined ? spares : [current, ...spares]) {
      this.#mustBeOut(older, copy);
      this.isolation?.onSecondCopy(older, copy);
      this.#world.trace.add(
        this.#world.scheduler.nowMs,
        copy.owner.node,
        "fence",
        `${copy.resource.name} of n${older.owner.node}`,
      );
      this.end(older);
      older.ended();
    }
    this.#mustBeAlone(copy);
    this.#copies.set(copy.resource.id, copy);
    this.volumes?.onStart(copy);
    if (isVm(copy.resource)) this.guests.boot(copy);
    return true;
  }

  /** A role with RequireFencing does not rely on the lock, however long its old node is paused. */
  #mustRunNowhereElse({ resource, slot }: Copy): void {
    const isFenced = this.fencedGroups.has(resource.group);
    if (isFenced) this.#world.coverage.count("start of a role that requires fencing");
    for (const other of this.#copies.values()) {
      if (other.resource.group !== resource.group || other.slot === slot || !other.isWatched()) continue;
      if (other.slot.isClockFrozen) this.#world.coverage.count("second copy beside a paused machine");
      if (isFenced)
        throw new BrokenInvariant(
          `${resource.name} requires fencing and starts on n${slot.node}, while n${other.slot.node} runs ` +
            other.resource.name,
        );
    }
  }

  /** On the target of a migration. @returns what the source needs to reach it */
  receive(copy: Copy): ReportedStatus {
    this.#spares.add(copy);
    if (isVm(copy.resource)) return { ticket: this.guests.receive(copy) };
    this.volumes?.onStart(copy);
    return {};
  }

  /** The target of a migration has become the owner. */
  resume(copy: Copy): void {
    const source = this.#copies.get(copy.resource.id);
    if (source !== undefined) this.#spares.add(source);
    this.#spares.delete(copy);
    this.#copies.set(copy.resource.id, copy);
    if (!isVm(copy.resource)) return;
    this.guests.run(copy);
    this.volumes?.onStart(copy);
  }

  /**
   * Two instances of a role would take each other's ports and files. What a former incarnation left is being stopped
   * anyway.
   */
  #mustBeAlone({ resource, owner }: Copy): void {
    const nameOf = ({ name }: ResourceRecord): string => name.replace(/#\d+$/, "");
    for (const other of this.#copies.values())
      if (
        other.resource.id !== resource.id &&
        nameOf(other.resource) === nameOf(resource) &&
        other.owner.node === owner.node &&
        other.owner.incarnation === owner.incarnation
      )
        throw new BrokenInvariant(`${resource.name} starts on n${owner.node}, which runs ${other.resource.name}`);
  }

  end(copy: Copy): void {
    this.disks.release(copy);
    this.volumes?.onEnd(copy);
    this.guests.end(copy);
    this.#spares.delete(copy);
    if (this.#copies.get(copy.resource.id) === copy) this.#copies.delete(copy.resource.id);
  }

  /** Whether its check fails, because its disk or its mount of a volume is gone. */
  isLost(copy: Copy): boolean {
    return this.disks.isLost(copy) || this.volumes?.isLost(copy) === true;
  }

  #mustBeOut(older: Copy, taker: Copy): void {
    const holder = older.slot;
    if (older.isOnHold() && holder !== taker.slot)
      throw new BrokenInvariant(
        `node ${taker.owner.node} was told to start ${taker.resource.name}, ` +
          `which node ${older.owner.node} runs on hold`,
      );
    if (
      holder === taker.slot ||
      holder.member === null ||
      holder.member.incarnation !== older.owner.incarnation ||
      holder.backlog !== null
    )
      return;
    const status = holder.process?.status;
    const takerStatus = taker.slot.process?.status;
    if (status?.phase !== "active" || takerStatus?.phase !== "active" || status.epoch !== takerStatus.epoch) return;
    throw new BrokenInvariant(
      `node ${taker.owner.node} was told to start ${taker.resource.name} while node ${older.owner.node}, ` +
        "active in the same view, still runs it",
    );
  }
}

type Level = { -readonly [Key in keyof InventoryItem]: InventoryItem[Key] } & {
  copy: Copy | null;
  status?: ReportedStatus;
};

/** What a type reports for a resource that is healthy. */
const HEALTHY: ReportedStatus = {
  locked: false,
  embeddedFailure: false,
  osHeartbeat: true,
  applicationReady: true,
  busy: false,
  score: { value: 5, reason: "" },
};

/** A resource monitor with resources that start, stop and fail as the seed wants. */
export class SimulatedMonitor {
  readonly #world: World;
  readonly #host: SimulatedHost;
  readonly #slot: Slot;
  #member: Member;
  #report: (report: MonitorReport) => void;
  readonly #levels = new Map<string, Level>();
  /** Starts that wait for their disk. */
  readonly #acquiring = new Map<string, Copy>();
  readonly #ledgerRequests = new Map<string, (answer: LedgerAnswer | string) => void>();
  #ledgerNumber = 0;
  #permitUntilMs = 0;
  readonly #deadlines = new VmDeadlines();
  #ended = false;

  constructor(world: World, host: SimulatedHost, slot: Slot, member: Member, report: (report: MonitorReport) => void) {
    this.#world = world;
    this.#host = host;
    this.#slot = slot;
    this.#member = member;
    this.#report = report;
    host.disks.unmountAll(slot.node);
    host.volumes?.clear(slot.node);
    this.#watchPermit();
  }

  /** The next life of its service takes it over. */
  continueFor(member: Member, report: (report: MonitorReport) => void): void {
    this.#member = member;
    this.#report = report;
    for (const { copy } of this.#levels.values()) if (copy !== null) copy.owner = member;
  }

  /** Its permit is that of a hold. */
  get #isOnHold(): boolean {
    return !this.#ended && this.#permitUntilMs - this.#world.clockOf(this.#slot).nowMs > LONGEST_PERMIT_MS;
  }

  inventory(): readonly InventoryItem[] {
    return [...this.#levels.values()]
      .filter((level) => level.state !== "offline" || level.permitEnded === true)
      .map(({ copy: _copy, status, ...item }) =>
        status?.sending !== undefined || status?.ticket !== undefined
          ? { ...item, status }
          : status?.score === undefined
            ? item
            : { ...item, status: { score: status.score } },
      );
  }

  order(order: MonitorOrder): void {
    if (this.#ended) return;
    if (order.kind === "permit")
      this.#permitUntilMs = order.replaces === true ? order.untilMs : Math.max(this.#permitUntilMs, order.untilMs);
    if (order.kind === "resiliency") this.#deadlines.set(order.permitUntilMs, order.periods);
    if (order.kind === "online") this.#online(order);
    if (order.kind === "resume") this.#resume(order);
    if (order.kind === "migrate") this.#migrate(order);
    if (order.kind === "offline" && order.stopMode !== undefined)
      this.#world.coverage.count(`machine: stopped by ${order.stopMode}`);
    if (order.kind === "ledgerChanged") this.#later(1, () => this.#ledgerRequests.get(order.id)?.(order.answer));
    if (order.kind === "offline")
      this.#offline(order.resource, order.generation, order.effect, 1 + this.#world.random.next() * 30);
    if (order.kind === "terminate") this.#offline(order.resource, order.generation, order.effect, 0);
  }

  /** One of the resources that run fails by itself. */
  failOne(): void {
    // A Volume Access fails only when its mount is discarded, which is why `resource fail` refuses it.
    const online = [...this.#levels.values()].filter(
      ({ state, copy }) => state === "online" && copy?.resource.type !== VOLUME_ACCESS,
    );
    if (online.length > 0) this.#set(this.#world.random.pick(online), "failed", "the process ended");
  }

  /** A type reports a new status for one of its resources. */
  changeStatus(): void {
    const { random } = this.#world;
    const online = [...this.#levels.values()].filter((level) => level.state === "online");
    if (online.length === 0) return;
    const level = random.pick(online);
    const flag = random.pick([
      "locked",
      "locked",
      "embeddedFailure",
      "networkFailure",
      "osHeartbeat",
      "applicationReady",
      "busy",
    ] as const);
    level.status = { ...level.status, [flag]: level.status?.[flag] !== true };
    if (flag === "busy" && level.copy?.resource.type === "Generic Application") {
      this.#world.coverage.count("a program writes to a file server");
      level.status = { ...level.status, networkFiles: "/mnt/nas" };
    }
    this.#notify(level, "");
    for (const one of online.filter(({ copy }) => copy?.resource.properties["ScoreCommand"] !== undefined)) {
      one.status = {
        ...one.status,
        score: { value: random.pick([1, 5, 9, "no", "no", "unknown"] as const), reason: "" },
      };
      this.#notify(one, "");
    }
  }

  /** Nothing is locked, nothing is wrong inside. */
  becomeHealthy(): void {
    for (const level of this.#levels.values()) {
      if (level.state !== "online") continue;
      level.status = HEALTHY;
      this.#notify(level, "");
    }
  }

  /** The monitor is killed, and what it runs with it; its successor knows of nothing. */
  die(): void {
    for (const level of this.#levels.values()) if (level.copy !== null) this.#host.end(level.copy);
    for (const resource of this.#acquiring.keys()) this.#giveUp(resource);
    this.#levels.clear();
  }

  /** The service is gone, and so is everything but the machines with a period. @returns false if there is none */
  keepMachines(): boolean {
    this.#deadlines.endPermit(this.#world.clockOf(this.#slot).nowMs);
    if (![...this.#levels.values()].some((level) => this.#outlasts(level))) return false;
    this.#host.disks.writeLate(this.#slot.node);
    this.#host.volumes?.writeLate(this.#slot.node);
    this.#permitUntilMs = 0;
    this.#report = () => undefined;
    for (const level of this.#levels.values()) {
      if (this.#outlasts(level)) continue;
      if (level.copy !== null) this.#host.end(level.copy);
      this.#giveUp(level.resource);
      this.#levels.delete(level.resource);
    }
    return true;
  }

  #outlasts({ resource, state, status }: Level): boolean {
    const isSteady = !this.#ended && state === "online" && (status?.sending?.phase ?? "failed") === "failed";
    return isSteady && this.#deadlines.leftMs(resource, this.#world.clockOf(this.#slot).nowMs) > 0;
  }

  /** The service is gone: everything is killed, at once or a little later. */
  end(lateMs: number): void {
    this.#ended = true;
    this.#host.disks.writeLate(this.#slot.node);
    this.#host.volumes?.writeLate(this.#slot.node);
    const kill = (): void => {
      for (const level of this.#levels.values()) if (level.copy !== null) this.#host.end(level.copy);
    };
    if (lateMs === 0) kill();
    else this.#world.scheduler.after(lateMs, kill);
  }

  #online(order: Extract<MonitorOrder, { kind: "online" }>): void {
    const { resource, generation, effect } = order;
    const known = this.#levels.get(resource.id);
    // Seen before, or overtaken: it is answered with how it stands.
    if (known?.effect != null && compareOrdinalIds(effect, known.effect) <= 0) return this.#notify(known, "");
    if (this.#world.clockOf(this.#slot).nowMs > order.startBeforeMs)
      return this.#notify(
        { resource: resource.id, generation, state: "offline", effect, processId: null, copy: null },
        "the order is too old",
      );
    if (known?.copy != null) this.#host.end(known.copy);
    this.#giveUp(resource.id);
    const level: Level = {
      resource: resource.id,
      generation,
      state: "onlinePending",
      effect,
      processId: null,
      copy: null,
    };
    this.#levels.set(resource.id, level);
    this.#notify(level, "");
    this.#later(2 + this.#world.random.next() * 80, () => {
      if (this.#levels.get(resource.id) !== level || level.effect !== effect || level.state !== "onlinePending") return;
      if (this.#host.installations.lacks(this.#slot.node, resource))
        return this.#set(level, "failed", "it is not installed");
      if (this.#world.random.chance(this.#world.isCalm ? 0 : 0.05))
        return this.#set(level, "failed", "it did not start");
      const copy: Copy = {
        resource,
        generation,
        startGeneration: generationOfEffect(effect),
        owner: this.#member,
        isOnHold: () => this.#isOnHold,
        isWatched: () => !this.#ended,
        slot: this.#slot,
        ended: () => this.#set(level, "failed", "ended by the new owner"),
      };
      if (order.incoming === undefined) return this.#acquire(level, copy, order.diskConsent ?? {});
      const refusal = this.#host.volumes?.whyNotStarted(copy) ?? null;
      if (refusal !== null) return this.#set(level, "failed", refusal);
      level.copy = copy;
      level.status = this.#host.receive(copy);
      this.#set(level, "incoming", "");
    });
  }

  #resume({ resource, generation, effect }: Extract<MonitorOrder, { kind: "resume" }>): void {
    const level = this.#levels.get(resource);
    if (level?.effect != null && compareOrdinalIds(effect, level.effect) <= 0) return this.#notify(level, "");
    if (level?.state !== "incoming" || level.generation !== generation) {
      const failed: Level = {
        resource,
        generation,
        state: "failed",
        effect,
        processId: null,
        copy: level?.copy ?? null,
      };
      this.#levels.set(resource, failed);
      return this.#set(failed, "failed", "its migrated copy has stopped");
    }
    level.effect = effect;
    delete level.status;
    const refusal = this.#host.volumes?.whyNotStarted(level.copy!) ?? null;
    if (refusal !== null) return this.#set(level, "failed", refusal);
    this.#host.resume(level.copy!);
    this.#set(level, "online", "");
  }

  #migrate(order: MigrateOrder): void {
    const level = this.#levels.get(order.resource);
    if (level?.state !== "online" || level.generation !== order.generation) return;
    const { guests, volumes } = this.#host;
    const copy = level.copy!;
    guests.migrate(copy, order, {
      later: (delayMs, action) => this.#later(delayMs, () => level.state === "online" && action()),
      report: (sending) => {
        level.status = { ...level.status, sending };
        this.#notify(level, "");
      },
      pause: () => {
        if (volumes?.isLost(copy) === true || volumes?.flushAll(this.#slot.node) === false) return false;
        volumes?.onEnd(copy);
        return true;
      },
      resume: () => void (volumes?.whyNotStarted(copy) === null && volumes.onStart(copy)),
    });
  }

  #acquire(level: Level, copy: Copy, consent: DriverOptions["consent"]): void {
    const isWanted = (): boolean => !this.#ended && this.#acquiring.get(level.resource) === copy;
    const ledger: DriverOptions["ledger"] = (change, done) => {
      const id = String(++this.#ledgerNumber);
      this.#ledgerRequests.set(id, (answer) => isWanted() && done(answer));
      this.#report({ kind: "ledger", id, disk: String(copy.resource.privateProperties["DiskId"]), change });
    };
    this.#acquiring.set(level.resource, copy);
    this.#host.disks.acquire(copy, { consent, ledger }, (problem) => {
      if (!isWanted()) return;
      const refusal =
        problem ?? this.#host.volumes?.whyNotStarted(copy) ?? (this.#host.start(copy) ? null : "superseded");
      if (refusal !== null) return this.#set(level, "failed", refusal);
      this.#acquiring.delete(level.resource);
      level.copy = copy;
      level.processId = 1_000 + this.#world.random.integer(0, 999);
      if (this.#world.isCalm || this.#world.random.chance(0.5)) level.status = HEALTHY;
      this.#set(level, "online", "");
    });
  }

  #giveUp(resource: string): void {
    const copy = this.#acquiring.get(resource);
    if (copy !== undefined) this.#host.disks.release(copy);
    this.#acquiring.delete(resource);
  }

  #offline(resource: string, generation: number, effect: string, delayMs: number): void {
    const level = this.#levels.get(resource);
    if (level?.effect != null && compareOrdinalIds(effect, level.effect) < 0) return this.#notify(level, "");
    if (level === undefined || level.generation > generation)
      return this.#notify({ resource, generation, state: "offline", effect, processId: null, copy: null }, "");
    level.effect = effect;
    if (level.copy === null) return this.#set(level, "offline", "");
    if (delayMs > 0) this.#set(level, "offlinePending", "");
    this.#later(delayMs, () => {
      if (this.#levels.get(resource) !== level || level.effect !== effect) return;
      this.#set(level, "offline", "", delayMs > STOP_TIMEOUT_MS ? { exceeded: "StopTimeout" } : {});
    });
  }

  #set(level: Level, state: ReportedState, reason: string, end: End = {}): void {
    if (this.#ended || this.#levels.get(level.resource) !== level) return;
    const { copy } = level;
    if ((state === "failed" || state === "offline") && copy !== null && this.#host.volumes?.isFlushing(copy)) {
      level.state = "offlinePending";
      return this.#later(FLUSH_AGAIN_MS, () => level.copy === copy && this.#set(level, state, reason, end));
    }
    level.state = state;
    if (end.permitEnded === true) level.permitEnded = true;
    else delete level.permitEnded;
    if (state === "failed" || state === "offline") {
      this.#giveUp(level.resource);
      if (level.copy !== null) this.#host.end(level.copy);
      level.copy = null;
      level.processId = null;
      delete level.status;
    }
    this.#notify(level, reason, end.exceeded);
  }

  #notify(level: Level, reason: string, exceeded?: ExceededLimit): void {
    const { copy: _copy, ...item } = level;
    this.#report({ kind: "state", ...item, reason, ...(exceeded === undefined ? {} : { exceeded }) });
  }

  #later(delayMs: number, action: () => void): void {
    this.#world.scheduler.after(delayMs, () => {
      if (!this.#ended) action();
    });
  }

  #watchPermit(): void {
    this.#later(100, () => {
      if (this.#world.clockOf(this.#slot).nowMs > this.#permitUntilMs) {
        for (const level of this.#levels.values())
          if (this.#outlasts(level)) this.#world.coverage.count("machine: runs without a permit");
          else if (level.copy !== null || this.#acquiring.has(level.resource))
            this.#set(level, "offline", "the permit ran out", { permitEnded: true });
      }
      for (const level of this.#levels.values())
        if (/^(online|incoming)$/.test(level.state) && this.#host.isLost(level.copy!))
          this.#set(level, "failed", "it is lost");
      this.#watchPermit();
    });
  }
}
