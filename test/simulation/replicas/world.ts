import type { Fork } from "../../../src/drivers/postgresql/rules/standby.ts";
import type { ReplicaChange, ReplicaLedger, Membership } from "../../../src/model/replicas/ledger.ts";
import { nodeOfCopy } from "../../../src/model/storage/ledger.ts";
import { Random } from "../random.ts";
import { Scheduler } from "../scheduler.ts";
import { Trace } from "../trace.ts";
import type { Rules } from "./rules.ts";

/** Time, the network, the cluster's log, and what must hold. */

/** A record of the write-ahead log. Its position is its index plus one, and no two are the same object. */
export interface WalRecord {
  readonly timeline: number;
}

export interface Order {
  readonly node: string;
  readonly start: number;
}

export interface Assignment {
  readonly number: number;
  readonly ledger: ReplicaLedger;
  readonly members: readonly (Membership[number] & { readonly isUp: boolean })[];
  readonly minimumCopies: number;
  /** Who is to be the primary. */
  readonly order: Order | null;
  readonly isLeaving: boolean;
  /** The Version of the server. */
  readonly major: number;
}

export class Violation extends Error {}

/** How often each kind of delay is long. Each seed draws its own, so that some are harsh in one respect only. */
type Delay = "network" | "log" | "reload" | "checkpointer" | "step" | "replay";

/** What the checks and the log need of a member. */
export interface Observed {
  readonly node: string;
  readonly copy: string;
  readonly wal: WalRecord[];
  readonly erased: ReadonlySet<WalRecord>;
  readonly server: { readonly timeline: number } | null;
  after(delayMs: number, run: () => void): void;
  assign(assignment: Assignment): void;
}

export class World<Member extends Observed = Observed> {
  readonly rules: Rules;
  readonly random: Random;
  readonly scheduler = new Scheduler();
  readonly trace: Trace;
  readonly isTraced: boolean;
  readonly counts = new Map<string, number>();
  readonly members: Member[] = [];
  readonly histories = new Map<number, readonly Fork[]>([[1, []]]);
  /** The copies of upgrades that their members have removed again. */
  readonly discarded = new Set<string>();
  /** The newest state of the cluster. */
  assignment: Assignment;
  /** The faults are over. */
  isCalm = false;
  /** false = only a lost commit is a violation. */
  isStrict = true;
  /** The lowest value that MinimumCopies has had. */
  #copiesPromised: number;
  readonly #slowness: Record<Delay, number>;
  /** By timeline: the newest commit that a client or the subscriber has. A log that has it has the earlier ones. */
  readonly #acknowledged = new Map<number, { readonly position: number; readonly record: WalRecord }>();
  /** A choice has given up the commits of the timelines up to this one. */
  #givenUp = 0;
  #ids = 0;
  readonly #aim: number;

  constructor(seed: number, rules: Rules, isTraced: boolean) {
    const random = new Random(seed);
    [this.rules, this.random, this.isTraced, this.trace] = [rules, random, isTraced, new Trace(isTraced)];
    const draw = (): number => random.pick([0, 0.03, 0.15, 0.5]);
    this.#slowness = {
      network: draw() / 3,
      log: draw(),
      reload: draw(),
      checkpointer: draw(),
      step: draw() / 3,
      replay: 2 * draw(),
    };
    this.#aim = draw() / 2;
    const count = random.pick([2, 3, 3, 4, 5]);
    const members = Array.from({ length: count }, (_, index) => {
      return { node: `n${index + 1}`, isSynchronous: index < 2 || random.chance(0.85), isUp: true };
    });
    const minimumCopies = Math.min(random.pick([1, 1, 1, 2, 2, 3]), members.filter((one) => one.isSynchronous).length);
    const ledger = rules.ledger.withChoice(rules.ledger.UNKNOWN_REPLICAS, { node: "n1", source: "" }, members, 0);
    this.assignment = { number: 0, ledger, members, minimumCopies, order: null, isLeaving: false, major: 15 };
    this.#copiesPromised = minimumCopies;
  }

  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  note(member: Member | null, what: string, detail: unknown = ""): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + 1);
    if (!this.isTraced) return;
    const text = typeof detail === "string" ? detail : JSON.stringify(detail);
    this.trace.add(this.nowMs, member && this.members.indexOf(member) + 1, what, text);
  }

  /** A few milliseconds, or now and then up to `longMs`. */
  delay(kind: Delay, longMs: number): number {
    const isLong = !this.isCalm && this.random.chance(this.#slowness[kind]);
    return this.random.next() * (isLong ? longMs : 4);
  }

  newId(): number {
    return ++this.#ids;
  }

  member(node: string | null | undefined): Member | undefined {
    return this.members.find((one) => one.node === node);
  }

  // ---- the cluster's log -------------------------------------------------------

  publish(change: Partial<Assignment>): void {
    const assignment = { ...this.assignment, ...change, number: this.assignment.number + 1 };
    this.assignment = assignment;
    this.#copiesPromised = Math.min(this.#copiesPromised, assignment.minimumCopies);
    for (const member of this.members) member.after(this.delay("log", 600), () => member.assign(assignment));
  }

  /** @returns why it is refused; null = it is not */
  apply(member: Member, change: ReplicaChange): string | null {
    const { ledger: before, members } = this.assignment;
    const from = { node: member.node, lineage: 0 };
    const ledger = this.rules.ledger.changeReplicaLedger(before, from, change, { members, wallMs: 0 });
    const isRefused = typeof ledger === "string";
    this.note(member, `${change.kind} ${isRefused ? "refused" : "recorded"}`, [
      change,
      isRefused ? ledger : ledger.complete,
    ]);
    if (isRefused) return ledger;
    this.publish({ ledger, ...(change.kind === "commitUpgrade" && { major: ledger.upgrade!.version }) });
    return null;
  }

  requestUpgrade(): void {
    const ledger = this.rules.ledger.withUpgradeRequest(this.assignment.ledger, this.assignment.major + 1, "");
    if (typeof ledger !== "string") this.publish({ ledger });
  }

  choose(node: string, source?: ""): void {
    const { ledger, members } = this.assignment;
    this.note(null, "choice", node);
    this.#givenUp = ledger.generation;
    this.#acknowledged.clear();
    const choice = { node, ...(source !== undefined && { source }) };
    this.publish({ ledger: this.rules.ledger.withChoice(ledger, choice, members, 0), order: null, isLeaving: false });
  }

  requestRebuild(node: string): void {
    const { ledger, members } = this.assignment;
    if (ledger.node === null || ledger.node === node || !members.some((one) => one.node === node)) return;
    this.publish({ ledger: { ...ledger, rebuilds: [...ledger.rebuilds, node] } });
  }

  /** Chance alone rarely rebuilds a copy in the moment before it is added. @returns whether that happens now */
  aimAt(copies: readonly string[]): boolean {
    if (this.isCalm || !this.random.chance(this.#aim)) return false;
    this.note(null, "fault: rebuild during an addition", copies);
    this.requestRebuild(nodeOfCopy(this.random.pick(copies)));
    return true;
  }

  // ---- what must hold ----------------------------------------------------------

  /** A client has learned that the record at this position of the primary's log is committed. */
  acknowledge(primary: Member, position: number): void {
    const record = primary.wal[position - 1]!;
    if (record.timeline <= this.#givenUp) return;
    this.note(primary, "acknowledged", position);
    if (record.timeline < this.assignment.ledger.generation) this.note(primary, "acknowledged by a deposed primary");
    this.#mustKeep(record, position);
    // A copy may have been destroyed since it confirmed the record.
    const copies = this.members.filter((one) => one.wal[position - 1] === record || one.erased.has(record)).length;
    this.require(copies >= this.#copiesPromised, `commit ${position} is acknowledged with only ${copies} copies`);
  }

  /** A logical subscriber has received the log up to this position. No failover may take that back. */
  deliver(primary: Member, position: number): void {
    const record = primary.wal[position - 1]!;
    if (record.timeline <= this.#givenUp) return;
    this.note(primary, "sent to the subscriber", position);
    this.#mustKeep(record, position);
  }

  #mustKeep(record: WalRecord, position: number): void {
    if (position > (this.#acknowledged.get(record.timeline)?.position ?? 0))
      this.#acknowledged.set(record.timeline, { position, record });
  }

  require(holds: boolean, problem: string): void {
    if (!holds && this.isStrict) throw new Violation(problem);
  }

  /** After every step. */
  check(): void {
    const { complete } = this.assignment.ledger;
    if (complete.some((copy) => this.discarded.has(copy))) throw new Violation("the only copy has been discarded");
    for (const member of this.members) {
      const isListed = complete.includes(member.copy);
      const promotedTo = member.server?.timeline ?? 0;
      if (!isListed && promotedTo === 0) continue;
      for (const { position, record } of this.#acknowledged.values()) {
        if (member.wal[position - 1] === record || (!isListed && promotedTo < record.timeline)) continue;
        const who = isListed
          ? `the complete copy ${member.copy}`
          : `${member.node}, the primary of timeline ${promotedTo}`;
        throw new Violation(`the acknowledged commit ${position} of timeline ${record.timeline} is not on ${who}`);
      }
    }
  }
}
