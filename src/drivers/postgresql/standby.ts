import type { AssignedMember, ReplicaActivity, ReplicaFigures } from "../../model/replicas/members.ts";
import { reasonOf } from "../../monitor/resource-type.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { slotOf, standbyName } from "./configuration.ts";
import { Follower } from "./follower.ts";
import type { OwnRole } from "./own-role.ts";
import { BUSY_MS, nextRetry, PATIENCE_MS, QUERY_LIMIT_MS, STOP_LIMIT_MS } from "./parts.ts";
import type { Parts, Retry } from "./parts.ts";
import { formatPosition } from "./rules/log.ts";
import { NEW_STANDBY, noteStandbyRecorded, stepStandby, whatStandbyAwaits } from "./rules/standby.ts";
import type { StandbyAction, StandbyMemory, StandbySituation } from "./rules/standby.ts";
import { Upstream } from "./upstream.ts";
import type { OwnReading } from "./upstream.ts";

const IDLE_MS = 500;
/** While the primary writes nothing. A new assignment cuts the pause short. */
const QUIET_MS = 2_000;
/** After a change, commits may be waiting for this member. It polls fast for this long. */
const HURRY_MS = 3_000;

/** Carries out the steps of rules/standby.ts. */
export class Standby {
  readonly #parts: Parts;
  readonly upstream: Upstream;
  /** It takes the steps instead, while the role follows a source. */
  readonly follower: Follower;
  #memory: StandbyMemory = NEW_STANDBY;
  #following: { readonly target: string; readonly start: number } | null = null;
  #own: OwnReading | null = null;
  #rebuilding: {
    readonly activity: "rewinding" | "copying";
    readonly generation: number;
    readonly abort: AbortController;
  } | null = null;
  #fraction: number | null = null;
  /** The last rebuild has failed. */
  #failure: Retry | null = null;
  /** Why its server cannot recover its data; null = nothing is known against them. */
  damage: string | null = null;
  /** The standby's server has exited, and must not start again until the cause is known. */
  isExamined = false;
  /** The condition that the last step waited for, as a clause. */
  #awaited: string | null = null;
  #changedAtMs = monotonicMs();
  #streamedAtMs = monotonicMs();
  #isFresh = false;
  /** An administrator distrusts its data, so they must not be used again if the copy fails. */
  #isRequested = false;
  readonly #onChange: () => void;

  /** @param onChange called when a long action begins */
  constructor(parts: Parts, role: OwnRole, onChange: () => void) {
    this.#parts = parts;
    this.#onChange = onChange;
    this.upstream = new Upstream(parts);
    this.follower = new Follower(parts, role, this.upstream, onChange);
  }

  get activity(): ReplicaActivity {
    if (this.follower.isActive) return this.follower.activity;
    if (this.#rebuilding !== null) return this.#rebuilding.activity;
    if (this.#isStreaming) return "following";
    return this.#own === null && this.#parts.directory.kind === "whole" && this.damage === null
      ? "starting"
      : "waiting";
  }

  get #isStreaming(): boolean {
    const { assignment, server } = this.#parts;
    return (
      server.isRunning && this.#own?.receivedTimeline === assignment.ledger.generation && assignment.primary !== null
    );
  }

  get answers(): boolean {
    return this.#own !== null && this.#parts.server.isRunning;
  }

  /** While it follows no primary. */
  get restingPosition(): number | null {
    const isResting = this.#parts.assignment.primary === null && this.#parts.server.local.upstream === null;
    return isResting && this.answers ? this.#own!.position : null;
  }

  /** Why it does not follow the primary, as a clause; null = it does, or there is none, or it is early. */
  get problem(): string | null {
    const { primary } = this.#parts.assignment;
    if (this.follower.isActive) return this.follower.problem;
    if (this.#failure !== null) return this.#failure.text;
    // It cannot reach a new primary's timeline. Its fitness has that cause, and the command that helps.
    if (this.#parts.server.isPaused) return null;
    if (primary === null || this.#rebuilding !== null || monotonicMs() - this.#streamedAtMs < PATIENCE_MS) return null;
    const why = this.#awaited ?? this.upstream.problem ?? "its server has not connected";
    return `it does not follow the primary on ${primary}: ${why}`;
  }

  /** Whether it follows a primary that writes nothing. */
  get isQuiet(): boolean {
    return this.#isStreaming && this.upstream.isQuiet;
  }

  get figures(): Omit<ReplicaFigures, "retainedBytes"> {
    if (this.follower.isActive) return this.follower.figures;
    const own = this.answers ? this.#own : null;
    return {
      position: own?.position ?? null,
      positionText: own && formatPosition(own.position),
      ...this.upstream.lagOf(own),
      lastCommitWallMs: own?.lastCommitWallMs ?? null,
      fraction: this.#rebuilding === null ? null : this.#fraction,
    };
  }

  /** To be called after each new assignment. */
  reassigned(): void {
    const { ledger, primary } = this.#parts.assignment;
    if (this.upstream.follow()) this.#changedAtMs = this.#streamedAtMs = monotonicMs();
    if (primary === null || ledger.generation !== this.#rebuilding?.generation)
      this.#rebuilding?.abort.abort(new Error("the primary has changed"));
    if (!this.follower.isActive) this.follower.interrupt("its role has taken over");
  }

  /** Aborts a rewind or a copy. */
  interrupt(why: string): void {
    this.#rebuilding?.abort.abort(new Error(why));
    this.follower.interrupt(why);
  }

  /** Resets the standby. It has been the primary, so all that it knew is out of date. */
  reset(): void {
    this.#own = null;
    this.#following = null;
    this.#memory = NEW_STANDBY;
    this.#isRequested = false;
    this.#changedAtMs = this.#streamedAtMs = monotonicMs();
  }

  /** @returns the pause until the next step, in ms. @throws Error if the member must fail */
  async step(): Promise<number> {
    const { server, context } = this.#parts;
    if (server.hasProcess && !server.isRunning) return BUSY_MS;
    if (this.follower.isActive) return this.isExamined ? BUSY_MS : this.#followSource();
    await this.follower.leave();
    const situation = await this.#read();
    if (server.isClosed) return IDLE_MS;
    // The situation is out of date if the server has exited meanwhile.
    if (this.isExamined || (situation.data === "whole" && this.damage !== null)) return BUSY_MS;
    const [memory, action] = stepStandby(this.#memory, situation);
    this.#memory = memory;
    this.#awaited = whatStandbyAwaits(memory, situation);
    if (action.kind !== "wait") {
      await this.#perform(action);
      this.#changedAtMs = monotonicMs();
      return action.kind === "record" ? BUSY_MS : 0;
    }
    if (this.isQuiet) return Math.min(QUIET_MS, Number(context.values["MaximumLag"]) / 5);
    const isSettled = this.#isStreaming || (situation.target === null && this.answers);
    return isSettled || monotonicMs() - this.#changedAtMs > HURRY_MS ? IDLE_MS : BUSY_MS;
  }

  async #followSource(): Promise<number> {
    const { pauseMs, isFresh } = await this.follower.step(this.damage !== null);
    if (isFresh) this.damage = null;
    return pauseMs;
  }

  async #read(): Promise<StandbySituation> {
    const { context, directory, server } = this.#parts;
    const { upstream } = this;
    await upstream.poll();
    this.#own = server.isRunning ? await upstream.readOwn() : null;
    server.isPaused = this.#own?.isPaused === true;
    if (this.#isStreaming) {
      this.#streamedAtMs = monotonicMs();
      this.#failure = null;
      this.#isFresh = false;
    }
    upstream.noteProgress(this.#isStreaming ? this.#own : null);
    const target = upstream.target;
    const primary = await upstream.compare(this.#own, { isStreaming: this.#isStreaming, isFresh: this.#isFresh });
    const needsRestart = await server.needsRestart(this.#parts.assignment.addresses);
    const { ledger, lineage } = this.#parts.assignment;
    // After an upgrade, the member is about to restart. Until then, a rewind to the new primary would ruin the old
    // copy.
    const isUpgraded = Number(context.values["Version"]) !== directory.version;
    const isFollowing = server.isRunning && this.#following?.start === server.starts && server.local.upstream !== null;
    return {
      node: context.nodeName,
      ledger,
      lineage,
      mayRepair: !context.isOnHold && monotonicMs() >= (this.#failure?.retryAtMs ?? 0),
      data: this.damage !== null && directory.kind === "whole" ? "broken" : directory.kind,
      isRunning: server.isRunning,
      needsRestart,
      target: upstream.target,
      following: isFollowing ? this.#following!.target : null,
      primary: target === upstream.target && !isUpgraded ? primary : null,
    };
  }

  async #perform(action: Exclude<StandbyAction, { kind: "wait" }>): Promise<void> {
    const { context, directory, server } = this.#parts;
    switch (action.kind) {
      case "start":
        return server.start();
      case "stop":
        return server.stop(STOP_LIMIT_MS);
      case "follow":
        return this.#follow();
      case "unfollow":
        return server.unfollow();
      case "record": {
        this.#isRequested ||= this.#parts.assignment.ledger.rebuilds.includes(context.nodeName);
        const refusal = await context.replication.change(action.change).catch(reasonOf);
        this.#memory = noteStandbyRecorded(this.#memory, action.change, refusal);
        return;
      }
      case "setAside":
        return context.warn(
          `its data may have commits that the primary lacks, and are kept in ${await directory.setAside()}`,
        );
      case "create":
        context.log(action.source === "" ? "creates an empty database" : `takes over ${action.source}`);
        server.write({});
        return directory.create(action.source, server.files.main);
      case "rewind":
      case "copy":
        return this.#rebuild(action.kind);
    }
  }

  get #self(): AssignedMember {
    return this.#parts.assignment.members.find(({ node }) => node === this.#parts.context.nodeName)!;
  }

  async #follow(): Promise<void> {
    const { context, directory, server, assignment } = this.#parts;
    const target = this.upstream.target!;
    const address = this.upstream.address!;
    const slot = slotOf(this.#self);
    const name = standbyName(this.#self, directory.copy!, assignment.ledger.generation);
    await this.upstream.release(slot);
    if (target !== this.upstream.target || !server.isRunning) return;
    context.log(`follows ${assignment.primary} at ${address}, on timeline ${assignment.ledger.generation}`);
    this.upstream.noteAttempt();
    server.reload({ upstream: { connection: server.files.connectionTo(address, name), slot } });
    this.#following = { target, start: server.starts };
  }

  async #rebuild(method: "rewind" | "copy"): Promise<void> {
    const { context, directory, server, assignment } = this.#parts;
    const abort = new AbortController();
    const slot = slotOf(this.#self);
    server.files.setKeys(server.admission);
    const connection = server.files.connectionTo(this.upstream.address!, `${slot}_${method}`);
    this.#rebuilding = {
      activity: method === "copy" ? "copying" : "rewinding",
      generation: assignment.ledger.generation,
      abort,
    };
    this.#fraction = null;
    this.#onChange();
    context.log(
      `${method === "copy" ? "gets a fresh copy from" : "is rewound to the history of"} ${assignment.primary}`,
    );
    let timer: NodeJS.Timeout | undefined;
    try {
      if (method === "rewind") await directory.rewind(connection, abort.signal);
      else {
        if (this.#isRequested) await directory.discard();
        this.#isRequested = false;
        await this.upstream.release(slot);
        const sourceBytes = directory.kind === "whole" ? await this.upstream.size() : 0;
        const poll = async (): Promise<void> =>
          void (this.#fraction = (await this.upstream.copied(`${slot}_copy`)) ?? this.#fraction);
        timer = setInterval(() => void poll(), QUERY_LIMIT_MS);
        await directory.copyFrom(connection, slot, sourceBytes, abort.signal);
      }
      this.damage = null;
      this.#failure = null;
      this.#isFresh = true;
    } catch (error) {
      const text = `${method === "copy" ? "its fresh copy" : "its rewind"} has failed: ${reasonOf(error)}`;
      context.log(text);
      // A fresh copy follows a failed rewind at once.
      if (method === "copy" && !abort.signal.aborted) this.#failure = nextRetry(this.#failure, text);
    } finally {
      clearInterval(timer);
      this.#rebuilding = null;
      this.#streamedAtMs = monotonicMs();
      if (directory.kind !== "whole" || this.#isFresh) this.upstream.noteAttempt();
    }
  }
}
