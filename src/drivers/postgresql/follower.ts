import { OWN_DATA, SOURCE, SOURCE_PASSWORD } from "../../model/replicas/members.ts";
import type { ReplicaActivity, ReplicaFigures, SourceReport } from "../../model/replicas/members.ts";
import { readSource } from "../../model/replicas/postgresql-source.ts";
import { reasonOf } from "../../monitor/resource-type.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { slotOf } from "./configuration.ts";
import type { OwnRole } from "./own-role.ts";
import { BUSY_MS, nextRetry, PATIENCE_MS, QUERY_LIMIT_MS, STOP_LIMIT_MS } from "./parts.ts";
import type { Parts, Retry } from "./parts.ts";
import { isShutDownAt } from "./recovery.ts";
import { formatPosition, readHistory } from "./rules/log.ts";
import { hasMissedNothing, judgeSource, stepFollower } from "./rules/source.ts";
import type { FollowerSituation, Sighting, SourcePrimary } from "./rules/source.ts";
import { kinshipOf } from "./rules/standby.ts";
import { primaryAmong, SourceServers } from "./source-servers.ts";
import { copiedBy, DATABASE_BYTES, SIZE_LIMIT_MS } from "./upstream.ts";
import type { OwnReading, Upstream } from "./upstream.ts";

/** Clients wait from the source's stop until a member has noticed it. */
const POLL_MS = 200;
const HURRY = { everyMs: 30, forMs: 10_000 };
/** A receiver connects four times a second. If none streams for this long, the source is asked why. */
const EXAMINE_MS = 3_000;
/** PostgreSQL's code for a segment that it has removed. */
const UNDEFINED_FILE = "58P01";
/**
 * pg_basebackup makes its slot only after its checkpoint, so the checkpoint of another member's copy can remove its
 * log.
 */
const RETAIN_LOG = "select pg_create_physical_replication_slot('muster_copy_' || pg_backend_pid(), true, true)";

type Primary = Sighting & SourcePrimary;

/** Carries out the steps of rules/source.ts, for a standby whose role has not taken over yet. */
export class Follower {
  readonly #parts: Parts;
  readonly #role: OwnRole;
  readonly #upstream: Upstream;
  readonly #onChange: () => void;
  #servers: { readonly values: string; readonly all: SourceServers } | null = null;
  /** The values and the start of the server for which its connection was written. */
  #configured = "";
  #own: OwnReading | null = null;
  #primary: Primary | undefined;
  #hasAll = false;
  /** The end of the source's log when it was last seen. */
  #flushed = 0;
  #shutDownAt: number | null = null;
  #isOutdated = false;
  #copy: AbortController | null = null;
  #fraction: number | null = null;
  #failure: Retry | null = null;
  #complaint: (() => string | null) | null = null;
  #streamedAtMs = monotonicMs();
  #examinedAtMs = 0;
  report: SourceReport | undefined;

  /** @param upstream reads its own server @param onChange called when a copy begins */
  constructor(parts: Parts, role: OwnRole, upstream: Upstream, onChange: () => void) {
    this.#parts = parts;
    this.#role = role;
    this.#upstream = upstream;
    this.#onChange = onChange;
  }

  /** The values and the ledger arrive apart, and either can show the takeover first. */
  get isActive(): boolean {
    const { context, assignment } = this.#parts;
    return Boolean(context.values[SOURCE]) && assignment.ledger.chosen === null && assignment.ledger.generation === 0;
  }

  get activity(): ReplicaActivity {
    if (this.#copy !== null) return "copying";
    if (this.#isStreaming) return "following";
    return this.#own === null && this.#parts.server.isRunning ? "starting" : "waiting";
  }

  get #isStreaming(): boolean {
    return (this.#own?.receivedTimeline ?? null) !== null;
  }

  /** Why it does not follow, as a clause; null = it does, or it is early, or there is nothing left to follow. */
  get problem(): string | null {
    const { directory } = this.#parts;
    if (directory.kind !== "none" && !directory.isFromSource && !this.#parts.context.values[OWN_DATA])
      return `its data in ${directory.path} did not come from the source, and are not overwritten`;
    if (this.#failure !== null) return this.#failure.text;
    const isEarly = this.#copy !== null || monotonicMs() - this.#streamedAtMs < PATIENCE_MS;
    const why = isEarly || this.#primary === undefined ? null : (this.#complaint?.() ?? "its server has not connected");
    return why && `it does not follow the source: ${why}`;
  }

  get figures(): Omit<ReplicaFigures, "retainedBytes"> {
    const own = this.#own;
    return {
      position: own?.position ?? null,
      positionText: own && formatPosition(own.position),
      lagBytes: own === null || this.#primary === undefined ? null : Math.max(0, this.#primary.flushed - own.replayed),
      lagMs: null,
      lastCommitWallMs: own?.lastCommitWallMs ?? null,
      fraction: this.#copy === null ? null : this.#fraction,
    };
  }

  /** Aborts a copy, and closes its connections. */
  interrupt(why: string): void {
    this.#copy?.abort(new Error(why));
    this.#servers?.all.close();
  }

  /** After the takeover, the receiver must get nothing more from a source that starts again. */
  async leave(): Promise<void> {
    if (this.#servers === null) return;
    this.#servers.all.close();
    this.#servers = null;
    this.report = undefined;
    await this.#parts.server.unfollow();
    this.#parts.server.files.setSourcePassword(null);
  }

  /**
   * @param isDamaged its server cannot recover its data
   * @returns the pause until the next step in ms, and whether it has replaced the data
   */
  async step(isDamaged: boolean): Promise<{ readonly pauseMs: number; readonly isFresh: boolean }> {
    const { server, context } = this.#parts;
    const servers = this.#connect();
    await this.#giveUpOwnData();
    const action = stepFollower(await this.#read(servers, isDamaged));
    if (server.isClosed || !this.isActive) return { pauseMs: BUSY_MS, isFresh: false };
    if (action === "copy") return { pauseMs: 0, isFresh: await this.#copyFrom(servers, this.#primary!) };
    if (action === "start") await server.start();
    if (action === "stop") await server.stop(STOP_LIMIT_MS);
    if (action === "follow") {
      context.log(`follows ${context.values[SOURCE]}`);
      this.#complaint = server.watchLog(/FATAL/);
      this.#streamedAtMs = monotonicMs();
      // A temporary slot keeps the log only while the member is connected, so nothing stays behind on the source.
      server.reload({
        upstream: { connection: servers.connection(this.#name, server.files.sourcePassword), slot: "" },
      });
      this.#configured = this.#configuration;
    }
    const isUrgent = this.report?.state !== "running" && monotonicMs() - this.#streamedAtMs < HURRY.forMs;
    return { pauseMs: action !== "wait" ? 0 : isUrgent ? HURRY.everyMs : POLL_MS, isFresh: false };
  }

  /** For a role whose site has become the standby. After a forced promotion, its log may fork from the source's. */
  async #giveUpOwnData(): Promise<void> {
    const { context, directory, server } = this.#parts;
    const choice = context.values[OWN_DATA];
    if (!choice || directory.kind === "none" || directory.isFromSource) return;
    if (choice === "continue") return this.#role.standIn(this.#role.owner);
    if (server.hasProcess) await server.stop(STOP_LIMIT_MS);
    context.warn(`its data may have commits that the other site lacks, and are kept in ${await directory.setAside()}`);
  }

  get #configuration(): string {
    return `${this.#parts.server.starts} ${this.#servers!.values}`;
  }

  #connect(): SourceServers {
    const { context, server } = this.#parts;
    const url = String(context.values[SOURCE]);
    const password = String(context.values[SOURCE_PASSWORD] ?? "");
    const values = JSON.stringify([url, password]);
    if (this.#servers?.values === values) return this.#servers.all;
    this.#servers?.all.close();
    this.#servers = { values, all: new SourceServers(readSource(url, SOURCE), password, server) };
    this.#hasAll = false;
    server.files.setSourcePassword(password);
    return this.#servers.all;
  }

  /** Its `application_name` on the source. */
  get #name(): string {
    const { assignment, context } = this.#parts;
    return slotOf(assignment.members.find(({ node }) => node === context.nodeName) ?? { id: 0 });
  }

  async #read(servers: SourceServers, isDamaged: boolean): Promise<FollowerSituation> {
    const { context, directory, server, assignment } = this.#parts;
    const own = (this.#own = server.isRunning ? await this.#upstream.readOwn() : null);
    server.isPaused = own?.isPaused === true;
    const sightings = await servers.ask();
    const primary = (this.#primary = primaryAmong(sightings));
    this.#flushed = primary?.flushed ?? this.#flushed;
    this.#hasAll = hasMissedNothing(this.#hasAll, this.#isStreaming, sightings);
    if (this.#isStreaming) this.#noteCurrent();
    else if (own?.isReplayDone === true && primary !== undefined) await this.#examine(servers, primary, own);
    const isOver = own !== null && this.#hasAll && sightings.every(({ kind }) => kind === "stopped");
    // Its own reading is older than the servers' answers, so it may be from before the last record.
    const isSettled = isOver && !this.#isStreaming;
    if (isSettled && this.#shutDownAt !== own.position && (await isShutDownAt(directory, own.position)))
      this.#shutDownAt = own.position;
    // A receiver that is refused its segment also streams for a moment, and may stand at an earlier shutdown.
    const isShutDown = this.#shutDownAt === own?.position && own.position >= this.#flushed;
    if (isSettled || !isOver) this.report = judgeSource(sightings, this.#hasAll, isShutDown);
    const isOutdated = isDamaged || directory.kind === "broken" || this.#isOutdated;
    return {
      data: directory.kind === "none" ? "none" : !directory.isFromSource ? "own" : isOutdated ? "outdated" : "whole",
      hasPrimary: primary !== undefined,
      mayRepair: !context.isOnHold && monotonicMs() >= (this.#failure?.retryAtMs ?? 0),
      isRunning: server.isRunning,
      needsRestart: await server.needsRestart(assignment.addresses),
      isConfigured: this.#configured === this.#configuration,
    };
  }

  #noteCurrent(): void {
    this.#streamedAtMs = monotonicMs();
    this.#failure = null;
    this.#isOutdated = false;
  }

  /** Finds out whether the source has left this copy's history, or has removed the log that it needs. */
  async #examine(servers: SourceServers, primary: Primary, own: OwnReading): Promise<void> {
    if (monotonicMs() - Math.max(this.#streamedAtMs, this.#examinedAtMs) < EXAMINE_MS) return;
    const { directory } = this.#parts;
    const session = servers.session(primary, { isReplication: true, loginMs: PATIENCE_MS });
    try {
      const { system, segmentBytes } = await directory.control();
      const { systemid } = await session.row<{ systemid: string }>("IDENTIFY_SYSTEM", QUERY_LIMIT_MS);
      // The copy may be the last one of the database that the source had before.
      if (systemid !== system) return void (this.#complaint = () => "that server has another database now");
      const timeline = await this.#upstream.ownTimeline(own);
      const command = `TIMELINE_HISTORY ${primary.timeline}`;
      const { content = "" } =
        primary.timeline > 1 ? await session.row<{ content: string }>(command, QUERY_LIMIT_MS) : {};
      const kinship = kinshipOf({ timeline, position: own.replayed }, primary.timeline, readHistory(content));
      if (kinship === "diverged") return void (this.#isOutdated = true);
      // If the source has the segment, it streams until the time limit.
      // That limit stays the same, because a change needs SQL, which this session refuses.
      const start = formatPosition(own.position - (own.position % segmentBytes));
      await session.query(`START_REPLICATION ${start} TIMELINE ${timeline}`, QUERY_LIMIT_MS);
    } catch (error) {
      this.#isOutdated = (error as { readonly code?: string }).code === UNDEFINED_FILE;
    } finally {
      session.close();
      this.#examinedAtMs = monotonicMs();
    }
  }

  /** @returns whether it has succeeded */
  async #copyFrom(servers: SourceServers, primary: Primary): Promise<boolean> {
    const { context, directory, server } = this.#parts;
    const { signal } = (this.#copy = new AbortController());
    this.#own = this.#fraction = null;
    this.#hasAll = false;
    this.#onChange();
    context.log(`gets a fresh copy from ${primary.name}`);
    const session = servers.session(primary, { database: servers.source.database, loginMs: PATIENCE_MS });
    const name = `${this.#name}_copy`;
    const poll = async (): Promise<void> => {
      const fraction = await copiedBy(session, name);
      // The copy has its own slot by now, and that of this session would retain ever more log.
      if (fraction !== null && this.#fraction === null) session.close();
      this.#fraction = fraction ?? this.#fraction;
    };
    let timer: NodeJS.Timeout | undefined;
    try {
      server.files.setKeys(server.admission);
      const { bytes } = await session.row<{ bytes: number }>(DATABASE_BYTES, SIZE_LIMIT_MS);
      await this.#role.standIn(primary.owner);
      await session.query(RETAIN_LOG, SIZE_LIMIT_MS);
      timer = setInterval(() => void poll(), QUERY_LIMIT_MS);
      await directory.copyFrom(servers.connection(name, server.files.sourcePassword), null, bytes, signal);
      this.#noteCurrent();
      return true;
    } catch (error) {
      const text = `its fresh copy has failed: ${reasonOf(error)}`;
      context.log(text);
      if (!signal.aborted) this.#failure = nextRetry(this.#failure, text);
      return false;
    } finally {
      clearInterval(timer);
      session.close();
      this.#copy = null;
      this.#streamedAtMs = monotonicMs();
    }
  }
}
