import type { ReplicaFigures } from "../../model/replicas/members.ts";
import { reasonOf } from "../../monitor/resource-type.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { slotOf } from "./configuration.ts";
import { PATIENCE_MS, QUERY_LIMIT_MS } from "./parts.ts";
import type { Parts } from "./parts.ts";
import { TIMELINE } from "./primary.ts";
import { readOwnLog } from "./recovery.ts";
import { historyName, obstacleOf, readHistory } from "./rules/log.ts";
import { kinshipOf } from "./rules/standby.ts";
import type { Fork, Kinship, StandbySituation } from "./rules/standby.ts";
import { bytesOf } from "./session.ts";
import type { Session } from "./session.ts";
import { SLOTS } from "./slots.ts";
import type { Slot } from "./slots.ts";

/** A standby's own server. */
export interface OwnReading {
  /** The end of what it has received or replayed. */
  readonly position: number;
  readonly replayed: number;
  /** The timeline that it receives; null = it is not streaming. */
  readonly receivedTimeline: number | null;
  /** Whether it has replayed all that it has. Until then, a server that has just started shows too low a position. */
  readonly isReplayDone: boolean;
  readonly isPaused: boolean;
  readonly lastCommitWallMs: number | null;
}

const READ_OWN = `select ${bytesOf("greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())")} as position,
  ${bytesOf("pg_last_wal_replay_lsn()")} as replayed,
  (select received_tli from pg_stat_wal_receiver where status = 'streaming') as "receivedTimeline",
  exists (select from pg_stat_activity where backend_type = 'startup'
    and wait_event in ('RecoveryWalStream', 'RecoveryRetrieveRetryInterval')) as "isReplayDone",
  pg_get_wal_replay_pause_state() <> 'not paused' as "isPaused",
  round(extract(epoch from pg_last_xact_replay_timestamp()) * 1000)::float8 as "lastCommitWallMs"`;

interface PrimaryReading {
  readonly timeline: number;
  readonly flushed: number;
  readonly slots: readonly Slot[];
}

const READ_PRIMARY = `select case when not pg_is_in_recovery() then json_build_object('timeline', ${TIMELINE},
  'flushed', ${bytesOf("pg_current_wal_flush_lsn()")}, 'slots', ${SLOTS}) end as server`;

/** A user who is not a superuser may measure only the databases that admit it. */
export const DATABASE_BYTES = `select coalesce(sum(pg_database_size(oid)), 0)::float8 as bytes from pg_database
  where has_database_privilege(oid, 'connect')`;
export const SIZE_LIMIT_MS = 60_000;

/** A server that answers no query by then may need the primary's log to get that far. */
const ANSWER_WAIT_MS = 3_000;
const SAMPLES_MAX = 512;

/** A receiver connects four times a second. If none streams for this long, the logs of both servers are examined. */
const EXAMINE_MS = 1_000;

/** A standby's knowledge of the primary, and of its own lag. */
export class Upstream {
  readonly #parts: Parts;
  #session: Session | null = null;
  #reading: PrimaryReading | null = null;
  #history: readonly Fork[] | null = null;
  #error: string | null = null;
  #complaint: (() => string | null) | null = null;
  /** When to search for the reason why the standby does not stream; null = it has not tried to stream. */
  #examineAtMs: number | null = null;
  #obstacle: Kinship | null = null;
  /** The timeline of its own server, with the start and the position at which it was asked. */
  #identified: { readonly at: string; readonly timeline: number } | null = null;
  /** Whether the primary has written nothing between the last two readings. */
  #isStill = false;
  /** Positions of the primary that are not replayed yet, oldest first. */
  #samples: { readonly atMs: number; readonly position: number }[] = [];
  /** When the primary last had nothing that this member has not replayed by now; null = not known. */
  #currentAtMs: number | null = null;
  /** The generation and address of the primary; null = there is none, or it is this node. */
  target: string | null = null;
  address: string | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** The replication slots; null = not known now. */
  get slots(): readonly Slot[] | null {
    return this.#reading?.slots ?? null;
  }

  get problem(): string | null {
    if (this.#error !== null) return this.#error;
    if (this.#reading === null) return "it waits for the promotion of that server";
    return this.#hasSlot ? (this.#complaint?.() ?? null) : "it waits for its replication slot there";
  }

  /** Whether the primary writes nothing, and this member has replayed all that it has. */
  get isQuiet(): boolean {
    return this.#isStill && this.#samples.length === 0;
  }

  get #hasSlot(): boolean {
    const { assignment, context } = this.#parts;
    const self = assignment.members.find(({ node }) => node === context.nodeName);
    return this.slots?.some(({ name, position }) => self && name === slotOf(self) && position !== null) === true;
  }

  /** Takes the primary from the assignment. A query to the last one fails at once. @returns whether it has changed */
  follow(): boolean {
    const { assignment, server } = this.#parts;
    const address = assignment.members.find(({ node }) => node === assignment.primary)?.address ?? null;
    const target = address === null ? null : `${assignment.ledger.generation} ${address}`;
    if (target === this.target) return false;
    this.close();
    this.target = target;
    this.address = address;
    this.#samples = [];
    this.#reading = this.#history = this.#error = this.#complaint = this.#examineAtMs = this.#obstacle = null;
    this.#session = address === null ? null : server.sessionWith(address);
    return true;
  }

  close(): void {
    this.#session?.close();
  }

  async poll(): Promise<void> {
    const session = this.#session;
    const atMs = monotonicMs();
    const answer = await session
      ?.poll<{ server: PrimaryReading | null }>("upstream", READ_PRIMARY, QUERY_LIMIT_MS)
      .catch(reasonOf);
    if (session !== this.#session) return;
    this.#error = typeof answer === "string" ? answer : null;
    const before = this.#reading;
    this.#reading = typeof answer === "object" ? answer.server : null;
    this.#isStill = before !== null && before.flushed === this.#reading?.flushed;
    if (this.#reading !== null && this.#samples.length < SAMPLES_MAX)
      this.#samples.push({ atMs, position: this.#reading.flushed });
  }

  /** The reading of the local server; null = the server answers no query. */
  readOwn(): Promise<OwnReading | null> {
    return this.#parts.server.control.poll<OwnReading>("standby", READ_OWN, QUERY_LIMIT_MS).catch(() => null);
  }

  /** @param own null = it does not stream the primary's timeline */
  noteProgress(own: OwnReading | null): void {
    if (own === null) return;
    // The primary's log may stop in the middle of a record, which no standby can replay.
    const reached = own.isReplayDone ? own.position : own.replayed;
    this.#currentAtMs = this.#samples.findLast(({ position }) => position <= reached)?.atMs ?? this.#currentAtMs;
    this.#samples = this.#samples.filter(({ position }) => position > reached);
  }

  /** The age of the data that its readers see, at most; null = not known. */
  get stalenessMs(): number | null {
    return this.#currentAtMs === null ? null : Math.round(monotonicMs() - this.#currentAtMs);
  }

  lagOf(own: OwnReading | null): Pick<ReplicaFigures, "lagBytes" | "lagMs"> {
    if (own === null || this.#reading === null) return { lagBytes: null, lagMs: own && this.stalenessMs };
    const [oldest] = this.#samples;
    const lagMs = oldest === undefined ? 0 : Math.round(monotonicMs() - oldest.atMs);
    return { lagBytes: Math.max(0, this.#reading.flushed - own.replayed), lagMs };
  }

  /** Called when the standby's server begins to connect to this primary, or has new data. */
  noteAttempt(): void {
    this.#complaint = this.#parts.server.watchLog(/FATAL/);
    this.#examineAtMs = monotonicMs() + EXAMINE_MS;
    this.#obstacle = null;
  }

  /** @param isFresh its data have just been copied or rewound */
  async compare(
    own: OwnReading | null,
    { isStreaming, isFresh }: { readonly isStreaming: boolean; readonly isFresh: boolean },
  ): Promise<StandbySituation["primary"]> {
    const { server } = this.#parts;
    const reading = this.#reading;
    const session = this.#session;
    if (reading === null || !this.#hasSlot) return null;
    const { timeline } = reading;
    if (isStreaming) {
      this.#obstacle = null;
      this.#examineAtMs = monotonicMs() + EXAMINE_MS;
      return { timeline, kinship: "fits", ownTimeline: timeline, canRewind: true };
    }
    try {
      const replaying = own === null ? null : { timeline: await this.ownTimeline(own), position: own.replayed };
      const isMute = server.isRunning && (isFresh || monotonicMs() - server.startedAtMs > ANSWER_WAIT_MS);
      const compared = replaying && kinshipOf(replaying, timeline, await this.#historyOf(session!, timeline));
      const isStuck = own === null ? isMute : own.isReplayDone && own.receivedTimeline === null;
      if (isStuck && compared !== "diverged" && monotonicMs() >= (this.#examineAtMs ?? Infinity))
        await this.#examine(session!, reading, replaying);
      const kinship = compared === "diverged" ? compared : (this.#obstacle ?? compared ?? (isMute ? "unknown" : null));
      const ownTimeline = own?.isReplayDone === true ? replaying!.timeline : null;
      return {
        timeline,
        kinship,
        ownTimeline,
        canRewind: server.isRunning || (await this.#canRewind(session!, timeline)),
      };
    } catch (error) {
      this.#error = reasonOf(error);
      return null;
    }
  }

  /** @param replaying null = its server answers no query, so its files are read */
  async #examine(session: Session, { timeline, flushed }: PrimaryReading, replaying: Fork | null): Promise<void> {
    const { directory } = this.#parts;
    const rows = await session.query<{ name: string }>("select name from pg_ls_waldir()", QUERY_LIMIT_MS);
    const history = await this.#historyOf(session, timeline);
    const primary = { timeline, flushed, history, files: rows.map(({ name }) => name) };
    const obstacle = obstacleOf(await readOwnLog(directory, replaying, history), primary);
    if (session !== this.#session) return;
    this.#obstacle = obstacle;
    this.#examineAtMs = monotonicMs() + EXAMINE_MS;
  }

  /**
   * The timeline of the standby's own server. No SQL function returns it: the checkpoint shows an old one, and the WAL
   * receiver's value disappears with the receiver.
   */
  async ownTimeline({ replayed }: OwnReading): Promise<number> {
    const { server } = this.#parts;
    // The timeline is that of the last replayed record, so it is cached. Asking at every step would start a process
    // each time.
    const at = `${server.starts} ${replayed}`;
    if (this.#identified?.at === at) return this.#identified.timeline;
    const session = server.session({ isReplication: true, loginMs: PATIENCE_MS });
    const row = await session
      .row<{ timeline: string }>("IDENTIFY_SYSTEM", QUERY_LIMIT_MS)
      .finally(() => session.close());
    this.#identified = { at, timeline: Number(row.timeline) };
    return this.#identified.timeline;
  }

  async #historyOf(session: Session, timeline: number): Promise<readonly Fork[]> {
    if (this.#history !== null) return this.#history;
    const { text } = await session.row<{ text: string }>("select pg_read_file($1) as text", QUERY_LIMIT_MS, [
      `pg_wal/${historyName(timeline)}`,
    ]);
    const history = readHistory(text);
    if (session === this.#session) this.#history = history;
    return history;
  }

  async #canRewind(session: Session, timeline: number): Promise<boolean> {
    if (this.#parts.directory.version >= 16) return true;
    const checkpointed = "select from pg_control_checkpoint() where timeline_id = $1";
    return (await session.query(checkpointed, QUERY_LIMIT_MS, [timeline])).length > 0;
  }

  /** The sender of a connection that has broken silently keeps the slot, and the next one would be refused. */
  async release(slot: string): Promise<void> {
    if (this.#reading?.slots.some(({ name, isActive }) => name === slot && isActive) !== true) return;
    const end = "select pg_terminate_backend(active_pid, 1000) from pg_replication_slots where slot_name = $1";
    await this.#session?.query(end, QUERY_LIMIT_MS, [slot]).catch(() => null);
  }

  /** Of the primary's databases, in bytes. */
  async size(): Promise<number> {
    return (await this.#session!.row<{ bytes: number }>(DATABASE_BYTES, SIZE_LIMIT_MS)).bytes;
  }

  /** As {@link copiedBy}, on the primary. */
  async copied(name: string): Promise<number | null> {
    return this.#session && copiedBy(this.#session, name);
  }
}

/** From 0 to 1; null = not known. @param name of the connection that copies */
export async function copiedBy(session: Session, name: string): Promise<number | null> {
  const query = `select backup_streamed::float8 / nullif(backup_total, 0) as fraction
    from pg_stat_progress_basebackup join pg_stat_activity using (pid) where application_name = $1`;
  const rows = await session.query<{ fraction: number | null }>(query, QUERY_LIMIT_MS, [name]).catch(() => []);
  return rows[0]?.fraction ?? null;
}
