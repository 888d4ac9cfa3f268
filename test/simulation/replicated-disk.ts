import type { ClusterNode } from "../../src/consensus/node/node.ts";
import { incarnationOf, ledgerOf, nextCopyStep, operationDuties, replicatedDisks } from "../../src/core/index.ts";
import type { ClusterState, CopyStep } from "../../src/core/index.ts";
import { isResting, recordOfCopy } from "../../src/model/storage/disk-ledger.ts";
import type { CopyChange, CopyReport, DiskLedger } from "../../src/model/storage/disk-ledger.ts";
import { awaitedBy, hasData, isDisconnected } from "../../src/model/storage/drbd.ts";
import { copyOn, nodeOfCopy } from "../../src/model/storage/ledger.ts";
import type { DriverOptions, Started } from "./disk-start.ts";
import { Drbd, GARBAGE } from "./drbd.ts";
import type { DrbdSide } from "./drbd.ts";
import type { World } from "./world.ts";

/** The one replicated disk of a simulated cluster: what its driver and the services do around the model of DRBD. */

export const COPIES = ["n1:device", "n2:device"];
const POLL_MS = 100;
const PROMOTE_ATTEMPTS = 12;
const RETRY_MS = 1_000;
const LATE_MS = 4_000;

function reportOf({ status }: DrbdSide, hasFailed: boolean, incarnation: number): Required<CopyReport> {
  const fault = hasFailed ? "failed" : isDisconnected(status) ? "disconnected" : null;
  return { content: null, percent: null, fault, start: { incarnation, awaits: awaitedBy(status) } };
}

/** The volumes below the copies of a disk in a pool. */
interface PoolVolumes {
  isUsable(copy: string): boolean;
  isPrepared(node: number, state: ClusterState): boolean;
}

export class ReplicatedDisk {
  readonly #world: World;
  readonly drbd: Drbd;
  pool: PoolVolumes | null = null;
  /** In the order of DRBD's sides, as of this version of the ledger. */
  #copies: readonly string[] = COPIES;
  #version = -1;
  /** The data of the copies that a pool has replaced. */
  readonly #former = new Map<string, number>();
  /** The start that has the disk on each node. */
  readonly #starts = new Map<number, object>();

  constructor(world: World) {
    this.#world = world;
    this.drbd = new Drbd(world, [1, 2]);
    const run = (): void => {
      this.#followVolumes();
      this.drbd.write();
      if (world.random.chance(0.5)) this.drbd.tryToConnect();
      world.scheduler.after(world.random.integer(1, 2 * POLL_MS), run);
    };
    run();
  }

  sideOf(node: number): DrbdSide | undefined {
    return this.drbd.sides.find((side) => side.node === node);
  }

  get attachedCopies(): string[] {
    return this.#copies.filter((_, index) => this.drbd.sides[index]!.hasDisk);
  }

  /** Present and former copies, whether or not their volumes still exist. */
  get copiesWithAllWrites(): string[] {
    const present = this.#copies.map((copy, index) => [copy, this.drbd.sides[index]!.data] as const);
    return [...present, ...this.#former].flatMap(([copy, data]) => (this.drbd.hasAllWrites(data) ? copy : []));
  }

  #followVolumes(): void {
    if (this.pool === null || this.#version < 0) return;
    for (const [index, side] of this.drbd.sides.entries()) {
      side.isBroken = !this.pool.isUsable(this.#copies[index]!);
      if (side.isBroken) this.drbd.detach(side);
    }
  }

  /** Replaces a side as soon as one node knows of it. @returns whether these are the present copies */
  #followCopies(copies: readonly string[], version: number): boolean {
    if (this.pool === null) return true;
    if (version > this.#version) {
      for (const [index, old] of this.#copies.entries()) {
        if (old === copies[index]) continue;
        this.#former.set(old, this.drbd.sides[index]!.data);
        this.drbd.replace(index, Number(nodeOfCopy(copies[index]!).slice(1)));
      }
      this.#copies = copies;
      this.#version = version;
    }
    this.#followVolumes();
    return copies.every((copy) => this.#copies.includes(copy));
  }

  /** One incarnation's part. @param inside runs an action in that incarnation, or never */
  keep(self: number, node: ClusterNode, inside: (action: () => void) => void): void {
    const keeper = { own: "", isBusy: false, hasFailed: false, attachAtMs: 0, hadDisk: false, wasDisconnected: false };
    // After a boot, the device can be late.
    if (this.pool === null && this.sideOf(self)?.status === null)
      keeper.attachAtMs = this.#world.scheduler.nowMs + this.#world.random.pick([0, 0, LATE_MS]);
    let isReporting = false;
    const check = (): void => {
      this.#world.scheduler.after(POLL_MS, () => inside(check));
      if (node.replica.status.phase !== "active" || keeper.isBusy) return;
      if (this.pool === null && node.replica.isOrderer && node.commandsWaiting === 0)
        for (const command of operationDuties(node.stateMachine.state)) node.command(command, () => undefined);
      const [disk] = replicatedDisks(node.stateMachine.state);
      if (disk === undefined || !this.#followCopies(disk.copies, disk.ledger.version)) return;
      const side = this.sideOf(self);
      if (side === undefined) return;
      const own = copyOn(this.#copies, `n${self}`)!;
      if (own !== keeper.own) Object.assign(keeper, { own, hasFailed: false, hadDisk: false });
      // As `CopyKeeper` does before any step: what DRBD shows of a former peer must not count for the new one.
      const hasFormerPeer = side.peerNode !== this.drbd.peerOf(side).node;
      if (hasFormerPeer && side.status !== null && side.status.connection !== "StandAlone") this.drbd.disconnect(side);
      const { nowMs } = this.#world.scheduler;
      if (keeper.hadDisk && !side.hasDisk) Object.assign(keeper, { hasFailed: true, attachAtMs: nowMs + RETRY_MS });
      keeper.hadDisk = side.hasDisk;
      const wasDisconnected = (keeper.wasDisconnected ||= isDisconnected(side.status));
      const [peer, { lineage }] = [this.#copies.find((copy) => copy !== own)!, node.replica];
      const seen = { status: side.status, isAsked: side.request !== null, hasFailed: keeper.hasFailed };
      const holdsCopy = side.data !== GARBAGE;
      const logged = { ledger: disk.ledger, lineage, owner: ledgerOf(node.stateMachine.state, disk.disk.id).node };
      const step = nextCopyStep({
        ...logged,
        own,
        peer,
        holdsCopy,
        wasDisconnected,
        arePromotionsLogged: true,
        ...seen,
      });
      const commit = (change: CopyChange, done: (isAccepted: boolean) => void = () => undefined): void => {
        keeper.isBusy = true;
        node.changeDiskLedger(disk.disk.id, change, (answer) => {
          keeper.isBusy = false;
          done(typeof answer !== "string" && answer.refusal === null);
        });
      };
      const report = reportOf(side, keeper.hasFailed, incarnationOf(node.stateMachine.state, `n${self}`)!);
      const { fault = null, start } = recordOfCopy(disk.ledger, own);
      const isNews =
        fault !== report.fault ||
        start?.incarnation !== report.start.incarnation ||
        start.awaits !== report.start.awaits;
      if (isNews && !isReporting) {
        isReporting = true;
        const change = { kind: "report", version: disk.ledger.version, ...report } as const;
        node.changeDiskLedger(disk.disk.id, change, () => (isReporting = false));
      }
      const needsVolume = step?.kind === "attach" || step?.kind === "initialize";
      if (needsVolume && this.pool?.isPrepared(self, node.stateMachine.state) === false) return;
      if (step?.kind !== "attach") this.#carryOut(side, step, commit);
      else if (nowMs >= keeper.attachAtMs) keeper.hasFailed = !this.drbd.attach(side);
    };
    this.#world.scheduler.after(POLL_MS, () => inside(check));
  }

  #carryOut(
    side: DrbdSide,
    step: Exclude<CopyStep, { kind: "attach" }> | null,
    commit: (change: CopyChange, done?: (isAccepted: boolean) => void) => void,
  ): void {
    if (step?.kind === "connect") this.drbd.connect(side);
    if (step?.kind === "disconnect") this.drbd.disconnect(side);
    if (step?.kind === "record") commit(step.change);
    if (step?.kind === "initialize" && !side.isBroken) {
      this.drbd.initialize(side);
      commit({ kind: "initialized", version: step.fresh.version });
    }
    if (step?.kind !== "answer") return;
    const { request } = side;
    const answer = (isGranted: boolean): void => {
      // DRBD ignores a handler that was called before the last connection.
      if (side.request !== request) return;
      side.request = null;
      request!(isGranted, step.change?.kind === "alone" && step.change.isResting === true);
      if (!isGranted && side.status?.isSuspended === true) this.#failHeldWrites(side);
    };
    if (step.change === null) answer(false);
    else commit(step.change, answer);
  }

  #failHeldWrites(side: DrbdSide): void {
    this.drbd.detach(side);
    this.drbd.disconnect(side);
    side.status!.isSuspended = false;
    this.#world.coverage.count("drbd: held writes failed");
  }

  /** The driver's part, after the log has accepted the start. @param done gets why it has failed */
  acquire(start: Started, { copies }: DiskLedger, options: DriverOptions, done: (why: string | null) => void): void {
    const { node } = start.owner;
    const side = this.sideOf(node);
    if (side === undefined) return done("its copy was replaced");
    const own = copyOn(this.#copies, `n${node}`)!;
    const isForced = options.consent.takeOver === true && copies!.chosen === own;
    this.#starts.set(node, start);
    side.isWithheld = true;
    const handOver = (): void => {
      options.ledger({ kind: "take", generation: start.startGeneration, isPromoted: true }, (answer) => {
        if (this.#starts.get(node) !== start) return;
        if (typeof answer === "string" || answer.refusal !== null) return done("the log has refused it");
        side.isWithheld = false;
        done(null);
      });
    };
    const attempt = (left: number): void => {
      if (this.#starts.get(node) !== start) return;
      if (left === 0) return done("its copy cannot be promoted");
      let isOver = false;
      const finish = (isPrimary: boolean): void => {
        if (!isOver && isPrimary) handOver();
        else if (!isOver) this.#world.scheduler.after(300, () => attempt(left - 1));
        isOver = true;
      };
      const { status } = side;
      const isProven = status?.disk === "Consistent" && isResting(copies!, own);
      if (status === null || !side.hasDisk || !(hasData(status) || isForced || isProven)) return finish(false);
      if (status.peerRole === "Primary" && status.disk === "UpToDate") this.drbd.disconnect(side);
      this.drbd.promote(side, isForced && !hasData(status), finish);
      // A connection interrupts the wait of the handler.
      this.#world.scheduler.after(RETRY_MS, () => finish(false));
    };
    attempt(PROMOTE_ATTEMPTS);
  }

  /** @param start default: whichever has it */
  release(node: number, start = this.#starts.get(node)): void {
    const side = this.sideOf(node);
    if (start === undefined || this.#starts.get(node) !== start) return;
    this.#starts.delete(node);
    if (side?.status == null) return;
    if (side.status.isSuspended) this.#failHeldWrites(side);
    if (side.status.peerRole === "Unknown") this.drbd.disconnect(side);
    this.drbd.demote(side);
    if (!side.hasDisk) this.drbd.takeDown(side);
  }

  /** Whether the driver's check would report the disk as lost. */
  isLostOn(node: number): boolean {
    const status = this.sideOf(node)?.status ?? null;
    return status?.role !== "Primary" || !hasData(status);
  }
}
