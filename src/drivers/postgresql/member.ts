import { isUpgradeDue } from "../../model/replicas/ledger.ts";
import type { Fitness, ReplicaAssignment, SlotReport } from "../../model/replicas/members.ts";
import { resumeReplayCommand } from "../../model/replicas/postgresql.ts";
import { RunningTime } from "../../model/running-time.ts";
import { muster } from "../../model/text/quote.ts";
import { reasonOf } from "../../monitor/resource-type.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";
import { monotonicMs, pollUntil, withinMs } from "../../platform/clock.ts";
import type { SystemUser } from "../../platform/users.ts";
import { keysOf } from "./certificates.ts";
import { DangerWatch } from "./dangers.ts";
import { Directory } from "./directory.ts";
import { DiskWatch } from "./disk-watch.ts";
import { MemberUpgrade, settleUpgrade } from "./member-upgrade.ts";
import { isLoginRefused, OWNER_QUERY, OwnRole } from "./own-role.ts";
import { BUSY_MS, Pace, Pause, roleNameOf, STOP_LIMIT_MS } from "./parts.ts";
import type { Parts } from "./parts.ts";
import { Primary } from "./primary.ts";
import { whyDamaged } from "./recovery.ts";
import { formatPosition } from "./rules/log.ts";
import { Server } from "./server.ts";
import { isServerError } from "./session.ts";
import type { Session } from "./session.ts";
import { SettingsKeeper } from "./settings-keeper.ts";
import {
  hurrySlots,
  keepSlotsOfPrimary,
  keepSlotsOfStandby,
  makeSlotFollow,
  reportedSlots,
  strandedSlot,
  whySlotGrows,
} from "./slots.ts";
import type { Slot } from "./slots.ts";
import { Standby } from "./standby.ts";
import { SubscriptionKeeper } from "./subscriptions.ts";
import { TablespaceGuard } from "./tablespaces.ts";

const TICK_MS = 500;
const UPKEEP_MS = 2_000;
/** While nothing is written. A hang is found no later, because HangTimeout counts from the last answer. */
const QUIET_UPKEEP_MS = 5_000;
/** While nothing changes, a new connection only reads {@link GLANCE}, and the other checks wait this long. */
const UNCHANGED_MS = 30_000;
/** A query for the state of the server that can change without a record in the WAL. */
const GLANCE = `${OWNER_QUERY}, pg_conf_load_time()::text as loaded,
  array(select slot::text from pg_get_replication_slots() as slot) as slots`;
/** Figures that have not changed are repeated this often, because the service forgets old ones. */
const PUBLISH_MS = 2_000;
const EXAMINATION_LIMIT_MS = 10_000;
/** A start that takes longer continues after the member is online, and shows as its activity. */
const START_WAIT_MS = 5_000;
/** A primary that clients cannot reach at its new address restarts, unless a replica takes over within this time. */
const UNSERVED_MS = 5_000;
/** Damaged data are tried again while no primary could replace them. */
const DAMAGE_RETRY_MS = 60_000;

const pace = new Pace();

/** The resource that promotes this member. */
export interface Promoter {
  /** The start generation of its order. */
  readonly start: number;
  onOpen(): void;
  onFailure(reason: string): void;
}

/** One member of a replicated role: it runs the steps of a standby or of the primary, and reports how it is. */
export class Member implements Parts {
  readonly context: ResourceContext;
  readonly directory: Directory;
  readonly server: Server;
  assignment: ReplicaAssignment;
  readonly #standby: Standby;
  readonly #disk = new DiskWatch(this);
  readonly #settings = new SettingsKeeper(this);
  readonly #dangers = new DangerWatch(this);
  readonly #tablespaces = new TablespaceGuard(this);
  readonly #subscriptions = new SubscriptionKeeper((database) => this.server.session({ database }));
  readonly #role: OwnRole;
  readonly #pauses = { steps: new Pause(), upkeep: new Pause() };
  #promoter: Promoter | null = null;
  #primary: Primary | null = null;
  #steps: Promise<void> = Promise.resolve();
  #timer: NodeJS.Timeout | undefined;
  /** Since its running server last answered a new connection. */
  #silence = new RunningTime(monotonicMs());
  /** The server refuses its session, as a clause. */
  #refusal: string | null = null;
  #slots: readonly Slot[] = [];
  #slotReport: SlotReport = {};
  #awaitsSlots = false;
  #upgrading: MemberUpgrade | null = null;
  #published = { text: "", atMs: 0 };
  /** The input with which the last complete upkeep started; null = the next upkeep must be complete. */
  #kept: { readonly text: string; readonly atMs: number } | null = null;
  #damagedAtMs = 0;
  #servedAtMs = monotonicMs();
  #isReadable = false;
  #failure: string | null = null;
  #isOver = false;

  constructor(context: ResourceContext, user: SystemUser, assignment: ReplicaAssignment) {
    this.context = context;
    this.assignment = assignment;
    this.directory = new Directory(context, user);
    this.server = new Server(context, user, this.directory, (reason) => void this.#exited(reason));
    this.#role = new OwnRole(this, user.name);
    this.#standby = new Standby(this, this.#role, () => this.#report());
  }

  /** @throws Error if it cannot be a member */
  async start(): Promise<void> {
    const { context, directory, server } = this;
    server.files.create(keysOf(context.values));
    await directory.open();
    if (await settleUpgrade(context, directory)) await directory.open();
    await this.#role.recall();
    context.replication.watch(() => this.#reassigned());
    this.#reassigned();
    this.#steps = this.#runSteps();
    void this.#runUpkeep();
    this.#timer = setInterval(() => this.#tick(), TICK_MS);
    const isCreating = (): boolean => this.assignment.ledger.chosen?.node === context.nodeName;
    const isStarting = (): boolean =>
      this.#standby.activity === "starting" || (directory.kind === "none" && isCreating());
    await pollUntil(() => this.#isOver || !isStarting(), { everyMs: BUSY_MS, limitMs: START_WAIT_MS });
    if (this.#failure !== null) throw new Error(this.#failure);
    this.#report();
  }

  /** Called when the member's values have changed. Wakes its loops. */
  reconfigure(): void {
    this.#pauses.upkeep.end();
    this.#pauses.steps.end();
  }

  async stop(): Promise<void> {
    const primary = this.#primary;
    this.end();
    await primary?.demote(this.assignment.leaving ?? "stop");
    await this.server.stop(STOP_LIMIT_MS);
    await withinMs(this.#steps, START_WAIT_MS, undefined);
  }

  /** Stops the member, which then takes no further step. */
  end(): void {
    this.#isOver = this.server.isClosed = true;
    clearInterval(this.#timer);
    this.#upgrading?.abort();
    this.#standby.interrupt("it is stopping");
    this.#standby.upstream.close();
    this.reconfigure();
  }

  // ---- the primary -------------------------------------------------------------

  promote(promoter: Promoter): void {
    this.#promoter = promoter;
    this.#standby.upstream.close();
    this.#pauses.steps.end();
  }

  /** Why the promotion has not finished, as a clause. */
  get awaited(): string {
    return (
      this.#primary?.awaited ??
      (this.directory.kind === "none" ? "its database is being created" : "its server is starting")
    );
  }

  /** Clients still reach the server, so they learn of its shutdown at once. */
  async handOver(): Promise<void> {
    const primary = this.#primary;
    if (this.assignment.leaving === "switchover") await primary?.prepareSwitchover();
    // The move may have been cancelled meanwhile.
    const { leaving } = this.assignment;
    if (leaving === "switchover" || leaving === "stop") await primary?.demote(leaving);
  }

  /** Demotes the primary, which becomes a standby again. */
  async demote(promoter: Promoter, isOrderly: boolean): Promise<void> {
    if (promoter !== this.#promoter) return;
    if (this.#upgrading?.isCommitted === false) this.#fail("its upgrade was interrupted");
    const primary = this.#primary;
    this.#promoter = null;
    await primary?.demote(isOrderly && this.#disk.failure === null ? (this.assignment.leaving ?? "stop") : "failover");
    if (primary !== this.#primary) return;
    this.#primary = null;
    this.#slots = [];
    this.#slotReport = {};
    this.#subscriptions.reset();
    this.#tablespaces.reset();
    this.#standby.reset();
    this.#pauses.steps.end();
  }

  #beginPromotion(promoter: Promoter): Primary {
    return new Primary(this, promoter.start, {
      onPromoted: () => this.#pauses.upkeep.end(),
      onOpen: () => promoter.onOpen(),
      onResign: (why) => {
        promoter.onFailure(why);
        void this.demote(promoter, false);
      },
    });
  }

  // ---- the loops ---------------------------------------------------------------

  #reassigned(): void {
    // A member that was removed keeps its last assignment until it is stopped.
    this.assignment = this.context.replication.assignment ?? { ...this.assignment, primary: null };
    this.#standby.reassigned();
    this.#pauses.steps.end();
    if (this.#primary !== null) this.#pauses.upkeep.end();
  }

  async #runSteps(): Promise<void> {
    while (!this.#isOver) {
      if (this.#promoter !== null && this.#primary === null) await this.#standby.follower.leave();
      const promoter = this.#promoter;
      if (promoter !== null && this.directory.copy !== null) this.#primary ??= this.#beginPromotion(promoter);
      const primary = this.#primary;
      if (primary !== null && isUpgradeDue(this.assignment.ledger, primary.openGeneration)) this.#upgrade(primary);
      // The old server never starts again in this run. The member fails, or the cluster restarts it.
      if (this.#upgrading !== null && primary?.isDemoted !== false) break;
      if (primary?.isDemoted === true && this.assignment.leaving === null)
        promoter?.onFailure("its server was shut down for a switchover that was then cancelled");
      const pauseMs = await (primary ?? this.#standby).step().catch((error: unknown) => {
        // A primary that cannot take a step is found by its silence.
        if (primary === null) this.#fail(reasonOf(error));
        else if (isLoginRefused(error)) this.#pauses.upkeep.end();
        return TICK_MS / 5;
      });
      this.#report();
      await this.#pauses.steps.for(pace.pauseMs(this, pauseMs));
    }
    pace.leave(this);
    this.server.control.close();
  }

  /** After any error the member fails. Its next start finishes the upgrade or takes it back (member-upgrade.ts). */
  #upgrade(primary: Primary): void {
    if (this.#upgrading !== null) return;
    this.#upgrading = new MemberUpgrade(this, this.#role.owner);
    this.#upgrading.run(primary).catch((error: unknown) => this.#fail(`its upgrade has failed: ${reasonOf(error)}`));
  }

  async #runUpkeep(): Promise<void> {
    while (!this.#isOver) {
      const isBusy = this.server.isRunning && (await this.#keepUp());
      this.#report();
      const isNew = monotonicMs() - this.server.startedAtMs < UPKEEP_MS || !this.server.isRunning;
      await this.#pauses.upkeep.for(isBusy ? 5 * BUSY_MS : isNew || this.#awaitsSlots ? TICK_MS : this.#upkeepMs);
    }
  }

  get #upkeepMs(): number {
    const quietMs = Math.min(QUIET_UPKEEP_MS, Number(this.context.values["HangTimeout"]) / 3);
    return (this.#primary ?? this.#standby).isQuiet ? Math.max(UPKEEP_MS, quietMs) : UPKEEP_MS;
  }

  /** Uses a new connection each time, as clients do: a postmaster can hang while its sessions work. */
  async #keepUp(): Promise<boolean> {
    const session = this.server.session();
    try {
      const glance = await session.row<{ owner: string }>(GLANCE, Number(this.context.values["HangTimeout"]));
      this.#silence = new RunningTime(monotonicMs());
      this.#role.note(glance.owner);
      this.#refusal = null;
      const position = this.#primary?.position ?? null;
      const { assignment, context } = this;
      if (this.directory.isFromSource && assignment.ledger.generation > 0)
        await this.#role.endStandIn(session, position !== null);
      const { slots } = this.#standby.upstream;
      const text = JSON.stringify([glance, position, slots, assignment, context.values, this.#disk.isShortOfSpace]);
      const isUnchanged = text === this.#kept?.text && monotonicMs() - this.#kept.atMs < UNCHANGED_MS;
      if (isUnchanged && (this.#primary ?? this.#standby).isQuiet && !this.#awaitsSlots) return false;
      this.#kept = null;
      const isPrimary = position !== null;
      await this.#keepSlots(session, isPrimary);
      if (await this.#settings.keep(session, isPrimary)) return true;
      await this.#dangers.check(session, this.#primary === null ? this.#standby.upstream.address : null);
      if (isPrimary) await this.#tablespaces.keep(session);
      if (isPrimary && (await this.#subscriptions.keep(session))) return true;
      if (isPrimary && (await this.#makeSlotFollow(session))) return true;
      this.#kept = { text, atMs: monotonicMs() };
      return false;
    } catch (error) {
      if (!isServerError(error)) return false;
      // The server would refuse new clients for up to a minute, and confirm commits that it stores in deleted files.
      if ((await this.directory.hasVanished()) && this.server.isRunning) this.#fail("its data have been removed");
      if (isLoginRefused(error) && (await this.directory.isLockedOut())) this.#fail("its server may not read its data");
      this.#silence = new RunningTime(monotonicMs());
      if (this.#primary !== null && !this.#isOver && (await this.#role.repairAfter(error))) return true;
      // Class 57: it is starting or stopping. Class 55: a slot is in use.
      this.#refusal = /^(57|55)/.test(String((error as { code?: string }).code)) ? null : reasonOf(error);
      return false;
    } finally {
      session.close();
    }
  }

  async #keepSlots(session: Session, isPrimary: boolean): Promise<void> {
    const primary = this.#primary;
    const { slots: ofPrimary, address } = this.#standby.upstream;
    this.#awaitsSlots = false;
    if (!isPrimary && (primary !== null || ofPrimary === null)) return;
    const slots = isPrimary
      ? await keepSlotsOfPrimary(this, session, this.#disk.isShortOfSpace)
      : await keepSlotsOfStandby(this, session, ofPrimary!);
    if (primary !== this.#primary) return;
    this.#slots = slots;
    this.#slotReport = reportedSlots(this, slots, isPrimary);
    if (!isPrimary) this.#awaitsSlots = await hurrySlots(this, slots, ofPrimary!, address!);
  }

  async #makeSlotFollow(session: Session): Promise<boolean> {
    const { server, context } = this;
    const connect = (database: string): Session => server.session({ database, isReplication: true });
    const name = server.local.synchronizesSlots ? await makeSlotFollow(session, connect) : null;
    if (name !== null) context.log(`has given the slot '${name}' the option failover`);
    return name !== null;
  }

  #tick(): void {
    const { context, server } = this;
    this.#disk.tick((this.#primary ?? this.#standby).isQuiet);
    if (!server.isRunning || this.#disk.isSlow) this.#silence = new RunningTime(monotonicMs());
    const silentMs = Math.max(this.#silence.read(monotonicMs()) - UPKEEP_MS, this.#primary?.silentMs ?? 0);
    if (silentMs > Number(context.values["HangTimeout"]) && !this.#disk.isSlow && !context.isOnHold)
      return this.#fail("its server does not answer (HangTimeout)");
    const [unserved] = server.unserved(this.assignment.primaryAddresses);
    if (unserved === undefined || this.assignment.leaving !== null) this.#servedAtMs = monotonicMs();
    else if (monotonicMs() - this.#servedAtMs > UNSERVED_MS)
      context.signalFailure(`it must restart to listen on ${unserved}`);
    if (this.assignment.primary === null && monotonicMs() - this.#damagedAtMs > DAMAGE_RETRY_MS)
      this.#standby.damage = null;
    this.#report();
    this.#publish();
  }

  /** Only other data can cure damage. A wrong setting or a full disk must not cost a copy. */
  async #exited(reason: string): Promise<void> {
    if (this.#primary !== null) return this.#fail(reason);
    this.#standby.isExamined = true;
    const examined = whyDamaged(this.directory).catch(() => null);
    const damage = await withinMs(examined, EXAMINATION_LIMIT_MS, null);
    if (damage === null || this.#primary !== null) return this.#fail(reason);
    this.#standby.damage = `${damage}, and ${reason}`;
    this.#standby.isExamined = false;
    this.context.log(this.#standby.damage);
    this.#damagedAtMs = monotonicMs();
    this.#pauses.steps.end();
  }

  /** The primary moves on the report alone: processes that wait for a disk keep a failure from being reported. */
  #fail(reason: string): void {
    if (this.#isOver) return;
    this.#failure = reason;
    this.#report();
    this.end();
    this.server.kill();
    this.context.signalFailure({ reason, isFinal: true });
  }

  // ---- what it reports ---------------------------------------------------------

  #fitness(): readonly [Fitness, problem: string, command?: string] {
    const { directory, server, assignment, context } = this;
    const standby = this.#primary === null ? this.#standby : null;
    const isCreating =
      assignment.ledger.chosen?.node === context.nodeName && assignment.ledger.chosen.source !== undefined;
    const unfit = this.#failure ?? this.#disk.failure ?? standby?.damage ?? null;
    if (unfit !== null) return ["unfit", unfit];
    if (directory.kind === "broken") return ["unfit", "its data are only partly copied"];
    if (directory.kind === "none" && !isCreating) return ["unfit", "it has no data"];
    if (this.#disk.isFull) return ["impaired", "its disk is full"];
    const [unserved] = server.unserved(assignment.primaryAddresses);
    if (unserved !== undefined) return ["impaired", `its server listens on ${unserved} only after a restart`];
    if (standby !== null && server.isPaused)
      return ["impaired", "its replay is paused", resumeReplayCommand(context.nodeName, context.values)];
    const isSlow =
      standby?.activity === "starting" && server.isRunning && monotonicMs() - server.startedAtMs > START_WAIT_MS;
    return isSlow ? ["impaired", "its server is still recovering"] : ["fit", ""];
  }

  #report(): void {
    if (this.#isOver) return;
    const { context } = this;
    const standby = this.#primary === null ? this.#standby : null;
    const [fitness, problem, remedy] = this.#fitness();
    // Coming back takes more than staying, so that the read address does not move to and fro.
    const lagMaxMs = Number(context.values["MaximumLag"]) / (this.#isReadable ? 1 : 2);
    this.#isReadable =
      standby?.answers === true && fitness !== "unfit" && (standby.upstream.stalenessMs ?? Infinity) < lagMaxMs;
    const { applied, refused, restartFor } = this.#settings;
    const activity = standby?.activity ?? "primary";
    const copy = this.directory.copy;
    const position = standby?.restingPosition ?? null;
    context.replication.report({
      copy,
      activity,
      fitness,
      problem,
      ...(remedy !== undefined && { command: remedy }),
      position,
      isReadable: this.#isReadable,
      restartFor,
      applied,
      refused,
      ...this.#slotReport,
      ...(standby?.follower.isActive === true && { source: standby.follower.report }),
    });
    const text = this.#degradation(standby, refused);
    const command = muster`replica list ${roleNameOf(this)}`;
    context.setCondition("degraded", text === null ? standby && strandedSlot(this, this.#slots) : { text, command });
  }

  #degradation(standby: Standby | null, refused: string): string | null {
    if (this.#upgrading !== null && !this.server.isRunning) return this.#upgrading.description;
    if (refused !== "") return `its server refuses the new settings, and keeps the earlier ones: ${refused}`;
    if (this.#refusal !== null) return `its server refuses a request of Muster: ${this.#refusal}`;
    return standby === null ? whySlotGrows(this, this.#slots, this.#primary?.position ?? 0) : standby.problem;
  }

  #publish(): void {
    const position = this.#primary?.position ?? null;
    const ofPrimary = {
      position,
      positionText: position === null ? null : formatPosition(position),
      lagBytes: 0,
      lagMs: 0,
    };
    const figures =
      this.#primary === null ? this.#standby.figures : { ...ofPrimary, lastCommitWallMs: null, fraction: null };
    const oldest = Math.min(...this.#slots.flatMap((slot) => slot.position ?? []));
    const retainedBytes = figures.position === null ? null : Math.max(0, figures.position - oldest);
    const text = JSON.stringify([figures, retainedBytes]);
    const atMs = monotonicMs();
    if (text === this.#published.text && atMs - this.#published.atMs < PUBLISH_MS) return;
    this.#published = { text, atMs };
    this.context.replication.publish({ ...figures, retainedBytes });
  }
}
