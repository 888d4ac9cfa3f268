import { MATCHED_SETTINGS } from "../../model/replicas/postgresql-settings.ts";
import { RunningTime } from "../../model/running-time.ts";
import { nodeOfCopy } from "../../model/storage/ledger.ts";
import { reasonOf } from "../../monitor/resource-type.ts";
import { monotonicMs, pollUntil, TIMER_MAX_MS, withinMs } from "../../platform/clock.ts";
import type { StallWatch } from "../../platform/run.ts";
import { copyNamed, matchedOf, namesOf } from "./configuration.ts";
import { BUSY_MS, PATIENCE_MS, QUERY_LIMIT_MS } from "./parts.ts";
import type { Parts } from "./parts.ts";
import { isAtRest, NEW_PRIMARY, notePrimaryOutcome, stepPrimary } from "./rules/primary.ts";
import type { PrimaryAction, PrimaryMemory, PrimaryOutcome, PrimarySituation } from "./rules/primary.ts";
import { bytesOf } from "./session.ts";

const IDLE_MS = 200;
/** While nothing is written and all copies are complete. A new assignment cuts the pause short. */
const QUIET_MS = 1_000;
/** The other steps wait this long for a standby's answer. A later one counts at a later step. */
const VERIFY_WAIT_MS = 700;
const VERIFY_LIMIT_MS = 10_000;
/** A checkpoint before a switchover only saves time, so it is awaited only while it advances. */
const CHECKPOINT_STALL_MS = 120_000;
/** Clients wait for a failover and for a promotion, so those times are fixed. */
const SHUTDOWN_LIMITS = {
  switchover: { stallMs: 30_000 },
  upgrade: { stallMs: 30_000 },
  stop: { stallMs: 300_000 },
  failover: 300,
} as const;
const RESTART_LIMIT_MS = 30_000;

/** An SQL expression for the timeline of a server that is not in recovery. */
export const TIMELINE = "('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::int";

const READ = `select case when not pg_is_in_recovery() then json_build_object('timeline', ${TIMELINE},
  'flushed', ${bytesOf("pg_current_wal_flush_lsn()")},
  'senders', (select coalesce(json_agg(json_build_object('name', application_name, 'priority', sync_priority,
    'flushed', coalesce(${bytesOf("flush_lsn")}, 0), 'isStreaming', state = 'streaming')), '[]')
    from pg_stat_replication)) end as server`;

interface Reading {
  readonly timeline: number;
  readonly flushed: number;
  readonly senders: readonly { name: string; priority: number; flushed: number; isStreaming: boolean }[];
}

/** Needs no table. `pg_current_xact_id()` would not do: its commit waits for no standby. */
const MESSAGE = "pg_logical_emit_message(true, 'muster', '')";

export interface PrimaryListener {
  onPromoted(): void;
  onOpen(): void;
  /** The member cannot be the primary, or no longer. */
  onResign(why: string): void;
}

/** Carries out the steps of rules/primary.ts, from the order to promote until the server is shut down. */
export class Primary {
  readonly #parts: Parts;
  readonly #own: string;
  readonly #start: number;
  readonly #listener: PrimaryListener;
  readonly #clock = new RunningTime(monotonicMs());
  readonly #over = Promise.withResolvers<null>();
  /** By copy: the verifications whose answer no step has taken yet. */
  readonly #verdicts = new Map<string, Promise<boolean>>();
  #memory: PrimaryMemory = NEW_PRIMARY;
  #reading: Reading | null = null;
  #answeredAtMs = 0;
  #isQuiet = false;
  /** The rules expect a reading every IDLE_MS. They would blame a replica for the rest of a longer pause. */
  #skippedMs = 0;
  #isPrepared = false;
  #isAsked = false;
  /** A failover does not wait for an orderly shutdown that began before it. */
  #isFailingOver = false;
  #demotion: Promise<void> | null = null;

  /** @param start the start generation of the order */
  constructor(parts: Parts, start: number, listener: PrimaryListener) {
    this.#parts = parts;
    this.#own = parts.directory.copy!;
    this.#start = start;
    this.#listener = listener;
  }

  /** The position; null = it is not promoted yet. */
  get position(): number | null {
    return this.#reading?.flushed ?? null;
  }

  /** The primary's generation, once clients may connect; null = not yet, or no longer. */
  get openGeneration(): number | null {
    return this.#memory.phase === "open" && !this.isDemoted ? this.#memory.generation : null;
  }

  get isQuiet(): boolean {
    return this.#isQuiet;
  }

  get isDemoted(): boolean {
    return this.#demotion !== null;
  }

  /** For how long its server has not answered, since it was promoted. */
  get silentMs(): number {
    return this.#reading === null || this.isDemoted ? 0 : this.#clock.read(monotonicMs()) - this.#answeredAtMs;
  }

  /** Why it is not open yet, as a clause. */
  get awaited(): string {
    const { ledger } = this.#parts.assignment;
    const minimum = Number(this.#parts.context.values["MinimumCopies"]);
    if (this.#reading === null) return "its server replays its log, and is then promoted";
    if (ledger.complete.length < minimum) return `commits need ${minimum} complete copies (MinimumCopies)`;
    const others = ledger.complete.filter((copy) => copy !== this.#own).map(nodeOfCopy);
    return `commits need the replica on ${others.join(" and ")}`;
  }

  /** @returns the pause until the next step, in ms. @throws Error if this one has failed; the next one tries again */
  async step(): Promise<number> {
    if (this.isDemoted) return IDLE_MS;
    const before = this.position;
    if (this.#isQuiet) this.#skippedMs += Math.max(0, this.#clock.read(monotonicMs()) - this.#answeredAtMs - IDLE_MS);
    this.#isQuiet = false;
    const situation = await this.#read();
    if (this.isDemoted) return IDLE_MS;
    const [memory, action] = stepPrimary(this.#memory, situation);
    this.#memory = memory;
    this.#isQuiet = action.kind === "wait" && !action.isBusy && before === this.position && isAtRest(memory, situation);
    if (this.#isQuiet) return Math.min(QUIET_MS, Number(this.#parts.context.values["HangTimeout"]) / 5);
    if (action.kind === "wait") return action.isBusy ? BUSY_MS : IDLE_MS;
    const outcome = await Promise.race([this.#perform(action), this.#over.promise]);
    if (outcome !== null) this.#memory = notePrimaryOutcome(this.#memory, outcome);
    return ["promote", "probe", "write", "resign"].includes(action.kind) ? BUSY_MS : 0;
  }

  async #read(): Promise<PrimarySituation> {
    const { context, directory, server } = this.#parts;
    const { phase, generation } = this.#memory;
    const read = (): Promise<Reading | null> =>
      server.control.poll<{ server: Reading | null }>("primary", READ, QUERY_LIMIT_MS).then((row) => row.server);
    if (phase === "promoting" && this.#isPrepared) this.#reading = await read().catch(() => null);
    else if (phase === "opening" || phase === "open") this.#reading = await read();
    const reading = this.#reading;
    const nowMs = this.#clock.read(monotonicMs());
    this.#answeredAtMs = nowMs;
    if (reading !== null && reading.timeline !== generation) {
      this.#listener.onResign(`its server has taken timeline ${reading.timeline} instead of ${generation}`);
      throw new Error("it has resigned");
    }
    if (reading !== null && phase === "promoting") this.#listener.onPromoted();
    const nextTimeline = phase === "taking" ? (await directory.lastTimeline()) + 1 : 0;
    const { ledger, members, leaving } = this.#parts.assignment;
    const senders = reading?.senders.map((one) => ({ ...one, copy: copyNamed(one.name, members, generation) }));
    return {
      nowMs: nowMs - this.#skippedMs,
      own: this.#own,
      start: this.#start,
      nextTimeline,
      ledger,
      members,
      isLeaving: leaving !== null,
      minimumCopies: Number(context.values["MinimumCopies"]),
      timeoutMs: Number(context.values["ReplicaTimeout"]),
      server: reading && { flushed: reading.flushed, senders: senders! },
    };
  }

  async #perform(action: Exclude<PrimaryAction, { kind: "wait" }>): Promise<PrimaryOutcome | null> {
    const { context, server, assignment } = this.#parts;
    switch (action.kind) {
      case "record": {
        const asked = context.replication.change(action.change);
        // A second take would depose the first.
        const refusal = await (action.change.kind === "take" ? asked.catch(reasonOf) : asked);
        if (refusal === null && action.change.kind === "drop")
          context.log(`dropped ${action.change.copies.join(", ")}`);
        if (refusal === null && action.change.kind === "add") context.log(`added ${action.change.copies.join(", ")}`);
        return { kind: "recorded", refusal };
      }
      case "promote":
        await this.#promote(action);
        return null;
      case "configure":
        try {
          server.reload({ standbyNames: namesOf(action.setting, assignment.members, this.#memory.generation) });
        } catch (error) {
          this.#listener.onResign(`its configuration cannot be written: ${reasonOf(error)}`);
        }
        return null;
      case "verify": {
        const verdicts = await Promise.all(action.copies.map((copy) => this.#verify(copy)));
        return { kind: "verified", copies: action.copies.filter((_, index) => verdicts[index]) };
      }
      case "probe":
        return this.#probe();
      case "write": {
        const row = await server.control.row<{ end: number }>(`select ${bytesOf(MESSAGE)} as end`, QUERY_LIMIT_MS);
        return { kind: "written", position: row.end };
      }
      case "open":
        this.#listener.onOpen();
        // Before version 16, pg_rewind learns of the promotion only from a checkpoint.
        if (this.#parts.directory.version < 16) void this.#checkpoint();
        return null;
      case "resign":
        this.#listener.onResign(action.why);
        return null;
    }
  }

  async #promote({ setting, timeline }: Extract<PrimaryAction, { kind: "promote" }>): Promise<void> {
    const { context, directory, server, assignment } = this.#parts;
    if (!this.#isPrepared) {
      context.log(`promotes its copy to timeline ${timeline}`);
      await server.unfollow();
      const wanted = matchedOf(server.configured);
      // A standby that answers queries cannot have lower values than the last primary, so this is the only moment.
      const mustRestart = MATCHED_SETTINGS.some((name) => server.local.matched[name] > wanted[name]) || server.isPaused;
      // A server that is still starting could take a placeholder for the timeline that it must follow.
      const isTooEarly = timeline > (await directory.lastTimeline()) + 1 && !(await directory.isReplaying());
      if ((mustRestart || isTooEarly) && server.isRunning) await server.stop(RESTART_LIMIT_MS);
      if (!server.hasProcess && !this.isDemoted) await server.start(true);
      if (!server.isRunning || this.isDemoted) return;
      await directory.reserveTimeline(timeline);
      server.reload({ standbyNames: namesOf(setting, assignment.members, timeline) });
      this.#isPrepared = true;
    }
    // A reader that conflicts with the log would delay it by up to max_standby_streaming_delay.
    const endReaders = `select pg_terminate_backend(pid) from pg_stat_activity
      where pg_is_in_recovery() and backend_type = 'client backend' and usename <> current_user`;
    const answers = await server.control.query(endReaders, QUERY_LIMIT_MS).then(
      () => true,
      () => false,
    );
    if (this.#isAsked || this.isDemoted) return;
    const asked = answers ? server.control.query("select pg_promote(false)", QUERY_LIMIT_MS) : directory.promote();
    this.#isAsked = await asked.then(
      () => true,
      () => false,
    );
  }

  /** On a busy node, every new connection can take longer than a step may. */
  async #verify(copy: string): Promise<boolean> {
    if (!this.#verdicts.has(copy))
      this.#verdicts.set(
        copy,
        this.#isOnTimeline(copy).catch(() => false),
      );
    const verdict = await withinMs(this.#verdicts.get(copy)!, VERIFY_WAIT_MS, null);
    if (verdict !== null) this.#verdicts.delete(copy);
    return verdict === true;
  }

  /** `flush_lsn` on the primary is no proof: a standby that is ahead reports its position on the old timeline. */
  async #isOnTimeline(copy: string): Promise<boolean> {
    const { server, assignment } = this.#parts;
    const { generation } = this.#memory;
    const [name] = namesOf([copy], assignment.members, generation);
    const claimed = this.#reading!.senders.filter((sender) => sender.name === name).map(({ flushed }) => flushed);
    const session = server.sessionWith(assignment.members.find(({ node }) => node === nodeOfCopy(copy))!.address!);
    const rows = await session
      .query(
        `select from pg_stat_wal_receiver where status = 'streaming' and received_tli = $1
          and $2 = any(string_to_array(conninfo, ' '))
          and ${bytesOf("greatest(flushed_lsn, pg_last_wal_replay_lsn())")} >= $3`,
        VERIFY_LIMIT_MS,
        [generation, `application_name=${name}`, Math.max(...claimed)],
      )
      .finally(() => session.close());
    return rows.length === 1;
  }

  /** A commit that waits is left behind. It finishes with all others, when the setting lets them. */
  async #probe(): Promise<PrimaryOutcome | null> {
    const { server } = this.#parts;
    const session = server.session({ loginMs: PATIENCE_MS });
    try {
      const { pid } = await session.row<{ pid: number }>("select pg_backend_pid() as pid", QUERY_LIMIT_MS);
      let waits: boolean | null = null;
      const commit = session.query(`select set_config('synchronous_commit', 'on', true), ${MESSAGE}`, QUERY_LIMIT_MS);
      commit.then(() => (waits ??= false)).catch(() => null);
      const isKnown = async (): Promise<boolean> => {
        const waiting = "select from pg_stat_activity where pid = $1 and wait_event = 'SyncRep'";
        if ((await server.control.query(waiting, QUERY_LIMIT_MS, [pid])).length > 0) waits = true;
        return waits !== null;
      };
      await pollUntil(isKnown, { everyMs: 3, limitMs: QUERY_LIMIT_MS });
      return waits === null ? null : { kind: "probed", waits };
    } finally {
      session.close();
    }
  }

  async #checkpoint(watch?: StallWatch): Promise<void> {
    const session = this.#parts.server.session();
    void watch?.exceeded.then(() => session.close());
    await session.query("checkpoint", TIMER_MAX_MS).catch(() => null);
    watch?.stop();
    session.close();
  }

  /** Leaves little for the shutdown to write, while clients are still served. */
  async prepareSwitchover(): Promise<void> {
    if (this.#memory.phase === "open" && !this.isDemoted)
      await this.#checkpoint(this.#parts.server.watchCheckpoint(CHECKPOINT_STALL_MS));
  }

  /** Shuts the server down. The next primary is safe without that, but this copy would then need a rewind. */
  demote(why: keyof typeof SHUTDOWN_LIMITS): Promise<void> {
    this.#over.resolve(null);
    this.#isFailingOver ||= why === "failover";
    return (this.#demotion ??= this.#shutDown(why));
  }

  async #shutDown(why: keyof typeof SHUTDOWN_LIMITS): Promise<void> {
    const { server, directory, assignment } = this.#parts;
    const { phase, paces, generation } = this.#memory;
    if (phase === "taking" || phase === "taken" || !server.isRunning) return;
    if (why !== "failover") {
      // A shutdown waits until each sender's client has confirmed everything.
      const isUp = (copy: string): boolean =>
        assignment.members.some((one) => one.isUp && one.node === nodeOfCopy(copy));
      const steady = Object.keys(paces).filter((copy) => paces[copy]!.steadySinceMs !== null && isUp(copy));
      // pg_upgrade takes over only the slots of subscribers that have confirmed everything too.
      // No client waits for a stop, so the members of a standby site get the last record too.
      const end = `select pg_terminate_backend(pid) from pg_stat_replication where application_name <> all($1) and not
        ($2 and pid in (select active_pid from pg_replication_slots where active and slot_type = 'logical'))
        and not ($3 and application_name ~ '^muster_[0-9]+$')`;
      const values = [namesOf(steady, assignment.members, generation), why === "upgrade", why === "stop"];
      const session = server.session({ loginMs: PATIENCE_MS });
      // A sender whose socket is full blocks while it reports the first signal to its client, and exits at the second.
      const areGone = async (): Promise<boolean> => (await session.query(end, QUERY_LIMIT_MS, values)).length === 0;
      await pollUntil(areGone, { everyMs: BUSY_MS, limitMs: QUERY_LIMIT_MS }).catch(() => null);
      session.close();
    }
    // An archiver that hangs, or a standby that has just become silent, keeps the process after its last record.
    let wasDown = false;
    await server.stop(SHUTDOWN_LIMITS[why], async () => {
      if (wasDown || this.#isFailingOver) return true;
      wasDown = (await directory.control().catch(() => null))?.state === "shut down";
      return false;
    });
  }
}
