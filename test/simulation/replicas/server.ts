import { BLOCKED } from "../../../src/drivers/postgresql/rules/primary.ts";
import type { Sender, Setting } from "../../../src/drivers/postgresql/rules/primary.ts";
import type { Fork } from "../../../src/drivers/postgresql/rules/standby.ts";
import { LogicalSender } from "./subscriber.ts";
import type { Observed, World } from "./world.ts";

/** A PostgreSQL server from its start to its exit, with the behavior that can lose commits or stop them. */

export interface Host extends Observed {
  server: Server | null;
  readonly diskMs: number;
  reaches(other: Host): boolean;
  isCutFrom(other: Host): boolean;
}

/** `primary_conninfo`. The copy and the generation are the name under which the standby connects. */
export interface Upstream {
  readonly member: Host;
  readonly copy: string;
  readonly generation: number;
}

/** A WAL sender and its receiver. Either may outlive the other. */
interface Link {
  readonly primary: Server;
  readonly standby: Server;
  readonly upstream: Upstream;
  /** Its log has records that the primary lacks. It gets nothing, but reports its position like any other. */
  readonly isAhead: boolean;
  /** What the sender has read last: its position in the setting, and how many standbys a commit needs. */
  priority: number;
  needed: number;
  flushed: number;
  isBusy: boolean;
}

const RETRY_MS = 150;
const LINK_TIMEOUT_MS = 2_500;
const STATUS_MS = 10_000;

export class Server {
  readonly #world: World;
  readonly member: Host;
  /** 0 = it is a standby. */
  timeline = 0;
  isStopping = false;
  upstream: Upstream | null = null;
  receiver: Link | null = null;
  /** What its receiver has logged. */
  complaint: "gap" | "diverged" | null = null;
  /** Commits that wait for standbys. */
  waiting: number[] = [];
  /** The oldest position that it can still send. */
  oldest = 0;
  /** What the file has. */
  #setting: Setting = BLOCKED;
  /** Only the checkpointer changes it. */
  #makesCommitsWait = true;
  #isCheckpointerDue = false;
  #senders: Link[] = [];
  readonly #logical: LogicalSender;
  #isConnecting = false;
  readonly #answersAtMs: number;
  readonly #replayedAtMs: number;
  readonly #replayedAtFirst: number;

  constructor(world: World, member: Host) {
    [this.#world, this.member] = [world, member];
    this.#logical = new LogicalSender(world, member);
    this.#answersAtMs = world.nowMs + world.delay("step", 800);
    this.#replayedAtMs = this.#answersAtMs + world.delay("replay", 1_500);
    this.#replayedAtFirst = world.random.integer(1, member.wal.length);
  }

  get isRunning(): boolean {
    return this.member.server === this;
  }

  get answers(): boolean {
    return this.#world.nowMs >= this.#answersAtMs;
  }

  get isReplayDone(): boolean {
    return this.#world.nowMs >= this.#replayedAtMs;
  }

  /** Too low while it replays its own log after a start. */
  get replayed(): Fork {
    const position = this.isReplayDone ? this.member.wal.length : this.#replayedAtFirst;
    return { timeline: this.member.wal[position - 1]!.timeline, position };
  }

  /** `received_tli`; null = it is not streaming. */
  get receivedTimeline(): number | null {
    return this.receiver === null || this.receiver.isAhead ? null : this.member.wal.at(-1)!.timeline;
  }

  #after(delayMs: number, run: () => void): void {
    this.member.after(delayMs, () => this.isRunning && run());
  }

  // ---- as a standby ------------------------------------------------------------

  follow(upstream: Upstream): void {
    [this.upstream, this.complaint] = [upstream, null];
    if (this.receiver !== null) this.#hangUp(this.receiver);
    this.#connectSoon(this.#world.delay("network", 200));
  }

  /** @returns for how long its receiver stays, and confirms commits */
  unfollow(): number {
    const [link, lingerMs] = [this.receiver, this.#world.delay("replay", 900)];
    this.upstream = null;
    if (link === null) return 0;
    this.#after(lingerMs, () => this.#hangUp(link));
    return lingerMs;
  }

  /** It replays all that it has received first. */
  promote(timeline: number): void {
    const world = this.#world;
    this.#after(Math.max(0, this.#replayedAtMs - world.nowMs) + world.delay("step", 500), () => {
      if (this.isStopping) return;
      if (this.receiver !== null) this.#hangUp(this.receiver);
      const fork = this.replayed;
      world.require(!world.histories.has(timeline), `two primaries have timeline ${timeline}`);
      world.histories.set(timeline, [...world.histories.get(fork.timeline)!, fork]);
      world.note(this.member, "promoted", { timeline, fork });
      this.timeline = timeline;
      this.write();
    });
  }

  exit(): void {
    if (this.receiver !== null) this.#hangUp(this.receiver);
    for (const link of this.#senders)
      link.standby.#after(this.#world.delay("network", 1_000), () => link.standby.#hangUp(link));
    this.member.server = null;
  }

  #hangUp(link: Link): void {
    if (this.receiver !== link) return;
    this.receiver = null;
    const lingerMs = this.member.reaches(link.primary.member) ? this.#world.delay("network", 1_000) : LINK_TIMEOUT_MS;
    link.primary.#after(lingerMs, () => link.primary.#close(link));
    this.#connectSoon(RETRY_MS);
  }

  #connectSoon(delayMs: number): void {
    if (this.#isConnecting) return;
    this.#isConnecting = true;
    this.#after(delayMs, () => {
      this.#isConnecting = false;
      if (this.upstream !== null && this.receiver === null && !this.#connect(this.upstream))
        this.#connectSoon(RETRY_MS);
    });
  }

  #connect(upstream: Upstream): boolean {
    const { member } = this;
    const primary = upstream.member.server;
    if (primary === null || !this.isReplayDone || !member.reaches(upstream.member)) return false;
    // Its slot admits one sender.
    if (primary.timeline < this.replayed.timeline || primary.#senders.some((one) => one.standby.member === member))
      return false;
    const isAhead = upstream.member.wal[member.wal.length - 1] !== member.wal.at(-1);
    if (!isAhead && member.wal.length < primary.oldest) {
      this.complaint = "gap";
      return false;
    }
    const link = { primary, standby: this, upstream, isAhead, priority: 0, needed: 0, flushed: 0, isBusy: false };
    this.#world.note(member, isAhead ? "connected while ahead" : "connected", upstream.member.node);
    this.receiver = link;
    primary.#senders.push(link);
    primary.#reload(link);
    primary.#report(link);
    return true;
  }

  // ---- as a primary ------------------------------------------------------------

  /** `pg_stat_replication`. */
  get senders(): Sender[] {
    return this.#senders.map((link) => ({
      copy: this.#nameOf(link),
      priority: link.priority,
      flushed: link.flushed,
      isStreaming: true,
    }));
  }

  lists(copy: string): boolean {
    return this.#setting.includes(copy);
  }

  /** Each process reads the file at a moment of its own. */
  configure(setting: Setting): void {
    const world = this.#world;
    this.#setting = setting;
    for (const link of this.#senders) this.#after(world.delay("reload", 400), () => this.#reload(link));
    this.#after(world.delay("reload", 400), () => this.#logical.reload(this.#setting));
    if (this.#isCheckpointerDue) return;
    this.#isCheckpointerDue = true;
    this.#after(world.delay("checkpointer", 1_500), () => {
      this.#isCheckpointerDue = false;
      this.#makesCommitsWait = this.#setting.length > 0;
      if (!this.#makesCommitsWait) this.#release(Infinity);
    });
  }

  /** @returns the position of the new record */
  write(): number {
    const position = this.member.wal.push({ timeline: this.timeline });
    for (const link of this.#senders) this.#send(link);
    this.#logical.send();
    return position;
  }

  commit(): number {
    const position = this.write();
    if (this.#makesCommitsWait) this.waiting.push(position);
    else this.#world.acknowledge(this.member, position);
    return position;
  }

  /** Terminates the sender that has the slot of this member. */
  freeSlot(member: Host): void {
    for (const link of this.#senders) if (link.standby.member === member) this.#close(link);
  }

  #nameOf({ upstream }: Link): string | null {
    return upstream.generation === this.timeline ? upstream.copy : null;
  }

  #reload(link: Link): void {
    const name = this.#nameOf(link);
    link.priority = name === null ? 0 : this.#setting.indexOf(name) + 1;
    link.needed = this.#setting.length;
    // All senders get the same signal, and the logical one handles it before its next record.
    this.#logical.reload(this.#setting);
  }

  #close(link: Link): void {
    this.#senders = this.#senders.filter((one) => one !== link);
    link.standby.#after(this.#world.delay("network", 1_000), () => link.standby.#hangUp(link));
  }

  /** A standby also answers without new records, but rarely. */
  #report(link: Link): void {
    if (!this.#senders.includes(link)) return;
    this.#send(link);
    this.#after(STATUS_MS, () => this.#report(link));
  }

  /** One round trip: the new records, and the answer. */
  #send(link: Link): void {
    if (link.isBusy) return;
    link.isBusy = true;
    const { standby } = link;
    const [source, end] = [this.member.wal, this.member.wal.length];
    this.#transmit(link, standby, this.#world.nowMs, () => {
      if (standby.receiver !== link) return;
      const { wal } = standby.member;
      if (link.isAhead)
        standby.#after(
          this.#world.delay("replay", 900),
          () => standby.receiver === link && (standby.complaint = "diverged"),
        );
      else while (wal.length < end) wal.push(source[wal.length]!);
      if (standby.upstream === null) this.#world.note(standby.member, "confirmed after unfollow");
      const flushed = wal.length;
      this.#transmit(link, this, this.#world.nowMs, () => {
        if (!this.#senders.includes(link)) return;
        [link.flushed, link.isBusy] = [flushed, false];
        this.#logical.confirm(standby.member, flushed);
        this.#answered(link);
        if (end < source.length) this.#send(link);
      });
    });
  }

  #transmit(link: Link, to: Server, sinceMs: number, arrive: () => void, pauseMs = 0): void {
    const world = this.#world;
    to.#after(pauseMs + world.delay("network", 300) + link.standby.member.diskMs, () => {
      if (!this.member.isCutFrom(link.standby.member)) return arrive();
      if (world.nowMs - sinceMs < LINK_TIMEOUT_MS) return this.#transmit(link, to, sinceMs, arrive, RETRY_MS);
      this.#close(link);
    });
  }

  /**
   * SyncRepReleaseWaiters: the sender takes the number of standbys from its own copy of the setting, but their
   * priorities from shared memory, where each sender has put what it has read. Nothing else releases a commit.
   */
  #answered(link: Link): void {
    if (link.priority === 0 || this.waiting.length === 0) return;
    const candidates = this.#senders.filter(({ priority, flushed }) => priority > 0 && flushed > 0);
    const chosen = candidates.sort((left, right) => left.priority - right.priority).slice(0, link.needed);
    if (chosen.length < link.needed || !chosen.includes(link)) return;
    if (link.needed !== this.#setting.length) this.#world.note(this.member, "released by an earlier setting");
    this.#release(Math.min(...chosen.map(({ flushed }) => flushed)));
  }

  #release(position: number): void {
    const newest = this.waiting.findLast((one) => one <= position);
    if (newest === undefined) return;
    this.waiting = this.waiting.filter((one) => one > position);
    this.#world.acknowledge(this.member, newest);
  }
}
