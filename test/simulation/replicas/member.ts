import type { PrimaryAction, PrimaryMemory, PrimaryOutcome } from "../../../src/drivers/postgresql/rules/primary.ts";
import type { StandbyAction, StandbyMemory, StandbySituation } from "../../../src/drivers/postgresql/rules/standby.ts";
import type { ReplicaChange } from "../../../src/model/replicas/ledger.ts";
import { nodeOfCopy } from "../../../src/model/storage/ledger.ts";
import { Server } from "./server.ts";
import type { Assignment, WalRecord, World } from "./world.ts";

/** One node: its directory, and what src/drivers/postgresql/{member,primary,standby,upstream}.ts do with the rules. */

/** Yields the milliseconds that it waits. Anything may happen meanwhile. */
type Task<Result = void> = Generator<number, Result, void>;

interface Promotion {
  readonly start: number;
  readonly own: string;
  memory: PrimaryMemory;
  isAsked: boolean;
}

interface Target {
  readonly member: Member;
  readonly generation: number;
  readonly text: string;
}

export const TIMEOUT_MS = 500;
const ANSWER_LIMIT_MS = 800;
const RECEIVER_LIMIT_MS = 300;
const FIRST_RECORD: WalRecord = { timeline: 1 };

export class Member {
  readonly #world: World<Member>;
  readonly node: string;
  data: "none" | "whole" | "broken" = "none";
  /** Its name in the ledger. */
  copy: string;
  wal: WalRecord[] = [];
  /** The Version that it was started with. */
  major: number;
  /** The name of the data that it has made for an upgrade. They share their files with the old ones. */
  prepared: string | null = null;
  /** Records that it has had. */
  readonly erased = new Set<WalRecord>();
  server: Server | null = null;
  promotion: Promotion | null = null;
  /** The start generation of the last order that it has carried out or lost. */
  finishedStart = 0;
  isOn = false;
  pausedUntilMs = 0;
  /** It neither hears nor reaches the cluster's log, and has no lease that would stop it. */
  leftOutUntilMs = 0;
  readonly cutUntilMs = new Map<Member, number>();
  /** What its disk adds to each message of the replication. */
  diskMs = 0;
  assignment: Assignment;
  /** Added to the way of the primary's next request. */
  #lateMs = 0;
  #task: Task | null = null;
  #memory: StandbyMemory;
  #following: { readonly text: string; readonly server: Server } | null = null;

  constructor(world: World<Member>, node: string) {
    [this.#world, this.node, this.assignment] = [world, node, world.assignment];
    this.copy = `${node}:${world.newId()}`;
    this.#memory = world.rules.standby.NEW_STANDBY;
    this.major = world.assignment.major;
  }

  get isPresent(): boolean {
    return this.isOn && this.#world.nowMs >= Math.max(this.pausedUntilMs, this.leftOutUntilMs);
  }

  after(delayMs: number, run: () => void): void {
    const { scheduler } = this.#world;
    scheduler.after(delayMs, () => (scheduler.nowMs < this.pausedUntilMs ? this.after(50, run) : run()));
  }

  isCutFrom(other: Member): boolean {
    return this.#world.nowMs < Math.max(this.cutUntilMs.get(other) ?? 0, other.cutUntilMs.get(this) ?? 0);
  }

  reaches(other: Member): boolean {
    return other.isOn && this.#world.nowMs >= other.pausedUntilMs && !this.isCutFrom(other);
  }

  powerOn(): void {
    if (this.isOn) return;
    [this.isOn, this.assignment] = [true, this.#world.assignment];
    this.#run(this.#start());
  }

  /** As the cluster does after a failure, or for a new version. */
  #restart(): void {
    const { pausedUntilMs } = this;
    this.powerOff();
    [this.isOn, this.pausedUntilMs] = [true, pausedUntilMs];
    this.#run(this.#start());
  }

  /** What member-upgrade.ts and directory.ts do before the first step. */
  *#start(): Task {
    const world = this.#world;
    const fate = () => world.rules.upgrade.fateOfUpgrade(this.assignment.ledger, this.node, this.prepared);
    while (this.prepared !== null && fate() === "open")
      yield* this.#record({ kind: "abortUpgrade", id: this.assignment.ledger.upgrade!.id, problem: "" });
    const { major } = this.assignment;
    const isCommitted = this.prepared !== null && fate() === "committed";
    if (this.prepared !== null) world.note(this, isCommitted ? "upgrade finished" : "upgrade taken back");
    if (isCommitted) [this.copy, this.major] = [this.prepared!, this.assignment.ledger.upgrade!.version];
    else if (this.prepared !== null) world.discarded.add(this.prepared);
    this.prepared = null;
    if (this.major < major) this.#overwrite("none", []);
    this.major = major;
    yield* this.#steps();
  }

  powerOff(): void {
    this.server?.exit();
    this.finishedStart = Math.max(this.finishedStart, this.promotion?.start ?? 0);
    [this.isOn, this.#task, this.promotion, this.pausedUntilMs] = [false, null, null, 0];
  }

  /** Replaces its data. The name changes with them. */
  replaceData(data: Member["data"], wal: WalRecord[] = [], keepsId = false): void {
    for (const record of this.wal) this.erased.add(record);
    [this.data, this.wal] = [data, wal];
    if (!keepsId) this.copy = `${this.node}:${this.#world.newId()}`;
  }

  assign(assignment: Assignment): void {
    if (!this.isPresent || assignment.number <= this.assignment.number) return;
    this.assignment = assignment;
    const { promotion } = this;
    if (assignment.major > this.major)
      this.after(this.#world.delay("log", 2_000), () => this.isOn && this.major < assignment.major && this.#restart());
    if (promotion === null || assignment.order?.start === promotion.start) return;
    this.after(this.#world.delay("log", 2_000), () => this.promotion === promotion && this.#run(this.#demote()));
  }

  #run(task: Task): void {
    const resume = (): void => {
      if (this.#task !== task) return;
      const { done, value } = task.next();
      if (!done) this.after(value, resume);
    };
    this.#task = task;
    this.after(0, resume);
  }

  *#steps(): Task {
    const { rules, random } = this.#world;
    [this.#memory, this.#following] = [rules.standby.NEW_STANDBY, null];
    for (;;) {
      const { order, members } = this.assignment;
      if (order?.node === this.node && order.start > this.finishedStart && this.data === "whole")
        this.promotion ??= { start: order.start, own: this.copy, memory: rules.primary.NEW_PRIMARY, isAsked: false };
      if (this.promotion !== null) yield* this.#stepPrimary(this.promotion);
      else if (members.some(({ node }) => node === this.node)) yield* this.#stepStandby();
      else {
        yield* this.#stop();
        yield random.integer(200, 400);
      }
    }
  }

  *#demote(): Task {
    if (this.prepared !== null) return this.#restart();
    const { start, memory } = this.promotion!;
    [this.finishedStart, this.promotion] = [start, null];
    if (memory.phase !== "taking" && memory.phase !== "taken") yield* this.#stop();
    yield* this.#steps();
  }

  *#stop(): Task {
    const { server } = this;
    if (server === null) return;
    server.isStopping = true;
    yield this.#world.delay("step", 300);
    server.exit();
  }

  /** The request may be lost or late, and so may the answer. An answer comes after the state that it is about. */
  *#record(change: ReplicaChange): Task<string | null> {
    const world = this.#world;
    let answer: { readonly refusal: string | null; readonly assignment: Assignment } | undefined;
    const thereMs = Math.max(this.#lateMs, world.delay("log", 1.5 * ANSWER_LIMIT_MS));
    const backMs = world.delay("log", ANSWER_LIMIT_MS);
    this.#lateMs = 0;
    if (this.isPresent && (world.isCalm || world.random.chance(0.97)))
      world.scheduler.after(
        thereMs,
        () => (answer = { refusal: world.apply(this, change), assignment: world.assignment }),
      );
    yield Math.min(thereMs + backMs, ANSWER_LIMIT_MS);
    if (answer === undefined || !this.isPresent || thereMs + backMs > ANSWER_LIMIT_MS) {
      world.note(this, "no answer", change);
      yield 200;
      return "no answer";
    }
    this.assign(answer.assignment);
    return answer.refusal;
  }

  // ---- the primary -------------------------------------------------------------

  *#stepPrimary(promotion: Promotion): Task {
    const world = this.#world;
    const { phase, generation } = promotion.memory;
    if (world.rules.ledger.isUpgradeDue(this.assignment.ledger, phase === "open" ? generation : null))
      return yield* this.#upgrade(this.assignment.ledger.upgrade!.id);
    const isPromoted = promotion.isAsked && this.server!.timeline > 0;
    const reading = isPromoted ? { flushed: this.wal.length, senders: this.server!.senders } : null;
    const { addition } = promotion.memory;
    const isAimedAt = addition?.phase === "barrier" && world.aimAt(addition.copies);
    const stalls = isAimedAt && world.random.chance(0.5);
    yield stalls ? TIMEOUT_MS : world.delay("step", 300);
    this.#lateMs = isAimedAt && !stalls ? world.random.next() * 2 * TIMEOUT_MS : 0;
    const { ledger, members, isLeaving, minimumCopies } = this.assignment;
    const known = (copy: string | null) => (members.some(({ node }) => copy?.startsWith(node)) ? copy : null);
    const [memory, action] = world.rules.primary.stepPrimary(promotion.memory, {
      nowMs: world.nowMs,
      own: promotion.own,
      start: promotion.start,
      nextTimeline: this.wal.at(-1)!.timeline + 1,
      ledger,
      members,
      isLeaving,
      minimumCopies,
      timeoutMs: TIMEOUT_MS,
      server: reading && { ...reading, senders: reading.senders.map((one) => ({ ...one, copy: known(one.copy) })) },
    });
    promotion.memory = memory;
    if (action.kind === "wait") return yield action.isBusy ? 30 : 150;
    if (action.kind !== "record") world.note(this, `primary: ${action.kind}`, action);
    const outcome = yield* this.#performAsPrimary(promotion, action, reading?.senders ?? []);
    if (outcome !== null) promotion.memory = world.rules.primary.notePrimaryOutcome(promotion.memory, outcome);
    if (["promote", "probe", "write", "resign"].includes(action.kind)) yield 30;
  }

  *#upgrade(id: number): Task {
    const world = this.#world;
    const copy = (this.prepared = `${this.node}:${world.newId()}`);
    yield* this.#stop();
    yield world.delay("replay", 2_000);
    this.#lateMs = world.isCalm ? 0 : world.random.next() * world.random.pick([0, 4]) * TIMEOUT_MS;
    if (world.isCalm || world.random.chance(0.9)) yield* this.#record({ kind: "commitUpgrade", id, copy });
    this.#restart();
  }

  *#performAsPrimary(
    promotion: Promotion,
    action: Exclude<PrimaryAction, { kind: "wait" }>,
    senders: Server["senders"],
  ): Task<PrimaryOutcome | null> {
    const world = this.#world;
    switch (action.kind) {
      case "record":
        return { kind: "recorded", refusal: yield* this.#record(action.change) };
      case "promote":
        if (promotion.isAsked) return null;
        yield Math.min(this.server?.unfollow() ?? 0, RECEIVER_LIMIT_MS);
        this.server ??= new Server(world, this);
        this.server.configure(action.setting);
        this.server.promote(action.timeline);
        promotion.isAsked = true;
        return null;
      case "configure":
        this.server!.configure(action.setting);
        return null;
      case "verify": {
        yield world.delay("network", 200);
        const isOnTimeline = (copy: string): boolean => {
          const other = world.member(nodeOfCopy(copy))!;
          const [name, { generation }] = [other.server?.receiver?.upstream, promotion.memory];
          if (!this.reaches(other) || name?.copy !== copy || name.generation !== generation) return false;
          const hasClaimed = senders.every((one) => one.copy !== copy || one.flushed <= other.wal.length);
          return other.server!.receivedTimeline === generation && hasClaimed;
        };
        return { kind: "verified", copies: action.copies.filter(isOnTimeline) };
      }
      case "probe": {
        const position = this.server!.commit();
        yield world.delay("step", 100);
        return { kind: "probed", waits: this.server!.waiting.includes(position) };
      }
      case "write":
        return { kind: "written", position: this.server!.write() };
      case "open":
        // Clients can now read all that it had at its promotion.
        world.acknowledge(this, promotion.memory.openingBarrier!);
        return null;
      case "resign":
        this.#run(this.#demote());
        return null;
    }
  }

  // ---- a standby ---------------------------------------------------------------

  get #target(): Target | null {
    const world = this.#world;
    const { ledger, order } = this.assignment;
    let [member, { generation }] = [order?.node === ledger.node ? world.member(ledger.node) : undefined, ledger];
    for (const other of world.rules.followsOldest ? world.members : []) {
      const timeline = other.server?.timeline ?? 0;
      if (timeline > 0 && timeline < generation && this.reaches(other) && other.server!.lists(this.copy))
        [member, generation] = [other, timeline];
    }
    // A server of another version is another database, and refuses it.
    return member === undefined || member === this || member.major !== this.major
      ? null
      : { member, generation, text: `${generation} ${member.node}` };
  }

  #compare(target: Target | null): StandbySituation["primary"] {
    const { rules, histories, random } = this.#world;
    const timeline = target !== null && this.reaches(target.member) ? (target.member.server?.timeline ?? 0) : 0;
    if (timeline === 0) return null;
    const { server } = this;
    if (server?.receivedTimeline === this.assignment.ledger.generation)
      return { timeline, kinship: "fits", ownTimeline: timeline, canRewind: true };
    const own = server?.answers === true ? server.replayed : null;
    const compared = own && rules.standby.kinshipOf(own, timeline, histories.get(timeline)!);
    const complaint = this.#following?.text === target!.text ? (server?.complaint ?? null) : null;
    const mute = server !== null && random.chance(0.3) ? "unknown" : null;
    const kinship = compared === "diverged" ? compared : (complaint ?? compared ?? mute);
    const ownTimeline = own !== null && server!.isReplayDone ? own.timeline : null;
    return { timeline, kinship, ownTimeline, canRewind: random.chance(0.8) };
  }

  *#stepStandby(): Task {
    const world = this.#world;
    const asked = this.#target;
    const primary = this.#compare(asked);
    yield world.delay("step", 300);
    const { server } = this;
    const target = this.#target;
    const isFollowing = this.#following?.server === server && server?.upstream !== null;
    const [memory, action] = world.rules.standby.stepStandby(this.#memory, {
      node: this.node,
      ledger: this.assignment.ledger,
      lineage: 0,
      mayRepair: true,
      data: this.data,
      isRunning: server !== null,
      needsRestart: !world.isCalm && world.random.chance(0.003),
      target: target?.text ?? null,
      following: isFollowing ? this.#following!.text : null,
      primary: asked?.text === target?.text ? primary : null,
    });
    this.#memory = memory;
    if (action.kind === "wait") return yield isFollowing ? 250 : 80;
    if (action.kind !== "record") world.note(this, `standby: ${action.kind}`, primary);
    yield* this.#performAsStandby(action, target!);
  }

  *#performAsStandby(action: Exclude<StandbyAction, { kind: "wait" }>, target: Target): Task {
    const world = this.#world;
    switch (action.kind) {
      case "start":
        this.server = new Server(world, this);
        return;
      case "stop":
        return yield* this.#stop();
      case "follow":
        if (this.reaches(target.member)) target.member.server?.freeSlot(this);
        this.server!.follow({ member: target.member, copy: this.copy, generation: target.generation });
        this.#following = { text: target.text, server: this.server! };
        return;
      case "unfollow":
        return yield Math.min(this.server!.unfollow(), RECEIVER_LIMIT_MS);
      case "record": {
        const refusal = yield* this.#record(action.change);
        this.#memory = world.rules.standby.noteStandbyRecorded(this.#memory, action.change, refusal);
        return yield 30;
      }
      case "create":
        return this.replaceData("whole", [FIRST_RECORD]);
      case "setAside":
        return this.#overwrite("none", []);
      case "rewind":
      case "copy":
        return yield* this.#rebuild(action.kind, target);
    }
  }

  #overwrite(data: Member["data"], wal: WalRecord[]): void {
    const world = this.#world;
    world.require(this.server === null, `the data of ${this.node} change under its server`);
    world.require(
      !world.assignment.ledger.complete.includes(this.copy),
      `the complete copy ${this.copy} is overwritten`,
    );
    this.replaceData(data, wal, world.rules.keepsId === true);
  }

  /** A copy leaves the old data until it has succeeded, if there is space. A rewind cannot be repeated. */
  *#rebuild(method: "rewind" | "copy", { member: source, text }: Target): Task {
    const world = this.#world;
    const { server } = source;
    const wal = method === "copy" ? [...source.wal] : this.wal.filter((record, index) => source.wal[index] === record);
    if (method === "rewind" || this.data !== "whole" || world.random.chance(0.5)) this.#overwrite("broken", []);
    yield 20 + world.delay("replay", 600);
    const isServed = server?.isRunning === true && this.reaches(source) && this.#target?.text === text;
    if (isServed && wal.length > 0 && (world.isCalm || world.random.chance(0.9))) return this.#overwrite("whole", wal);
    world.note(this, `${method} interrupted`);
  }
}
