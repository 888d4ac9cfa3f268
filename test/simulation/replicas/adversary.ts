import { TIMEOUT_MS } from "./member.ts";
import type { Member } from "./member.ts";
import type { Assignment, World } from "./world.ts";

/** Stands in for the core, the clients and the administrator. It promotes any member at any time, until it is calm. */
export class Adversary {
  readonly #world: World<Member>;
  #starts = 0;

  constructor(world: World<Member>) {
    this.#world = world;
  }

  /** Each seed has its own selection of faults. */
  begin(): void {
    const { random } = this.#world;
    const faults = Object.entries(this.#faults).filter(() => random.chance(0.6));
    const [faultMs, commitMs] = [random.pick([400, 1_000, 2_500]), random.pick([40, 120, 300])];
    this.#repeat(150, () => this.#supervise());
    this.#repeat(commitMs, () => this.#world.isCalm || this.#commit());
    this.#repeat(faultMs, () => {
      if (this.#world.isCalm || faults.length === 0) return;
      const [name, fault] = random.pick(faults);
      const primary = this.#world.member(this.#world.assignment.order?.node);
      const member = primary !== undefined && random.chance(0.3) ? primary : random.pick(this.#world.members);
      this.#world.note(member, `fault: ${name}`);
      fault(member, random.next() * random.pick([1, 3, 8]) * TIMEOUT_MS);
    });
  }

  calm(): void {
    this.#world.isCalm = true;
    this.#world.note(null, "calm");
    for (const member of this.#world.members) {
      member.pausedUntilMs = member.leftOutUntilMs = member.diskMs = 0;
      member.cutUntilMs.clear();
      member.powerOn();
    }
  }

  #repeat(meanMs: number, run: () => void): void {
    this.#world.scheduler.after(2 * meanMs * this.#world.random.next(), () => (run(), this.#repeat(meanMs, run)));
  }

  /** Clients reach every promoted server, open or not: safety must not depend on the address. */
  #commit(): void {
    const { members, nowMs, random } = this.#world;
    for (const { server, pausedUntilMs } of members) {
      if (server === null || server.timeline === 0 || server.isStopping || nowMs < pausedUntilMs) continue;
      for (let left = random.pick([1, 1, 1, 6]); left > 0; left--) server.commit();
    }
  }

  readonly #faults: Readonly<Record<string, (member: Member, forMs: number) => void>> = {
    crash: (member, forMs) => this.#crash(member, forMs),
    "power cut of all": (_member, forMs) => {
      for (const member of this.#world.members) this.#crash(member, forMs * this.#world.random.next());
    },
    "emptied directory": (member, forMs) => {
      this.#crash(member, forMs);
      member.replaceData("none");
      member.prepared = null;
    },
    upgrade: () => this.#world.requestUpgrade(),
    pause: (member, forMs) => void (member.pausedUntilMs = this.#world.nowMs + forMs),
    "left out": (member, forMs) => void (member.leftOutUntilMs = this.#world.nowMs + 4 * forMs),
    cut: (member, forMs) =>
      void member.cutUntilMs.set(this.#world.random.pick(this.#world.members), this.#world.nowMs + forMs),
    "slow disk": (member, forMs) => {
      member.diskMs = this.#world.random.integer(20, TIMEOUT_MS);
      this.#world.scheduler.after(forMs, () => (member.diskMs = 0));
    },
    "lost WAL": () => {
      for (const { server, wal } of this.#world.members) if (server !== null) server.oldest = wal.length;
    },
    "any member is promoted": (member) => this.#promote(member),
    switchover: (member, forMs) => {
      const { order } = this.#world.assignment;
      this.#world.publish({ isLeaving: true });
      this.#world.scheduler.after(forMs / 4, () => {
        if (this.#world.assignment.order !== order) return;
        this.#world.publish({ order: null, isLeaving: false });
        if (this.#mayTake(member)) this.#promote(member);
      });
    },
    "requested rebuild": ({ node }) => this.#world.requestRebuild(node),
    // It keeps running while a member that it does not wait for becomes complete, and then the primary.
    "forgotten primary": (member) => {
      const { assignment, scheduler, nowMs } = this.#world;
      const primary = this.#world.member(assignment.order?.node);
      if (primary === undefined || primary === member) return;
      this.#crash(member, 2 * TIMEOUT_MS);
      scheduler.after(2 * TIMEOUT_MS, () => this.#world.isCalm || (primary.leftOutUntilMs = nowMs + 16 * TIMEOUT_MS));
      scheduler.after(7 * TIMEOUT_MS, () => this.#mayTake(member) && !this.#world.isCalm && this.#promote(member));
    },
    "change of members": ({ node }) => {
      const { assignment, random } = this.#world;
      const others = assignment.members.filter((one) => one.node !== node);
      const changed = random.chance(0.3) ? [] : [{ node, isSynchronous: random.chance(0.7), isUp: false }];
      this.#configure([...others, ...changed], assignment.minimumCopies);
    },
    "change of MinimumCopies": () => this.#configure(this.#world.assignment.members, this.#world.random.integer(1, 3)),
    "needless choice": (member) => {
      if (this.#world.random.chance(0.3) && this.#mayBeChosen(member)) this.#world.choose(member.node);
    },
  };

  #crash(member: Member, forMs: number): void {
    member.powerOff();
    this.#world.scheduler.after(forMs, () => member.powerOn());
  }

  /** With the refusals of the core. */
  #configure(members: Assignment["members"], minimumCopies: number): void {
    const { assignment, rules } = this.#world;
    const { ledger } = assignment;
    const synchronous = members.filter(({ isSynchronous }) => isSynchronous).map(({ node }) => node);
    if (!synchronous.includes(ledger.node ?? ledger.chosen!.node) || synchronous.length < minimumCopies) return;
    const after = members === assignment.members ? ledger : rules.ledger.withMembers(ledger, members, 0);
    this.#world.note(null, "configured", { members, minimumCopies });
    this.#world.publish({ members, minimumCopies, ledger: after });
  }

  #promote({ node }: Member): void {
    this.#world.note(null, "order", node);
    this.#world.publish({ order: { node, start: ++this.#starts }, isLeaving: false });
  }

  #mayTake({ node, copy, data, prepared }: Member): boolean {
    const { complete, chosen } = this.#world.assignment.ledger;
    if (prepared !== null && complete.includes(prepared)) return true;
    if (chosen?.node === node) return data === "whole" || (data === "none" && chosen.source !== undefined);
    return data === "whole" && complete.includes(copy);
  }

  #mayBeChosen({ node, data, major }: Member): boolean {
    if (major !== this.#world.assignment.major) return false;
    return data === "whole" && this.#world.assignment.members.some((one) => one.node === node && one.isSynchronous);
  }

  #supervise(): void {
    const world = this.#world;
    for (const member of world.members) if (world.isCalm || world.random.chance(0.5)) member.assign(world.assignment);
    const { members, order } = world.assignment;
    if (members.some(({ node, isUp }) => world.member(node)!.isPresent !== isUp))
      world.publish({ members: members.map((one) => ({ ...one, isUp: world.member(one.node)!.isPresent })) });
    const ordered = world.member(order?.node);
    if (ordered?.isPresent === true && ordered.finishedStart < order!.start && this.#mayTake(ordered)) return;
    if (!world.isCalm && world.random.chance(0.3)) return;
    const able = world.members.filter((member) => this.#mayTake(member));
    const present = able.filter(({ isPresent }) => isPresent);
    if (present.length > 0) this.#promote(world.random.pick(present));
    else if (able.length === 0) this.#chooseAfterLoss();
  }

  /** Every complete copy was destroyed. */
  #chooseAfterLoss(): void {
    const world = this.#world;
    const whole = world.members.find((member) => this.#mayBeChosen(member));
    if (whole !== undefined) return world.choose(whole.node);
    const first = world.member(world.assignment.members.find(({ isSynchronous }) => isSynchronous)!.node)!;
    this.#crash(first, 0);
    first.replaceData("none");
    first.prepared = null;
    world.choose(first.node, "");
  }
}
