import { readFileSync, readlinkSync, writeFileSync } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { isVersion6 } from "../../model/networks/addresses.ts";
import { MATCHED_SETTINGS, synchronizesLogicalSlots } from "../../model/replicas/postgresql-settings.ts";
import { describeExit, reasonOf } from "../../monitor/resource-type.ts";
import type { ResourceContext, RoleProcess } from "../../monitor/resource-type.ts";
import { monotonicMs, pollUntil, sharedRuns, TIMER_MAX_MS, withinMs } from "../../platform/clock.ts";
import { readProcesses } from "../../platform/process-table.ts";
import { deviceNumber } from "../../platform/progress.ts";
import type { StallWatch } from "../../platform/run.ts";
import type { SystemUser } from "../../platform/users.ts";
import { keysOf } from "./certificates.ts";
import { watchCheckpoint } from "./checkpoint-watch.ts";
import { ConfigurationFiles, configuredBy, matchedOf, namesOf } from "./configuration.ts";
import type { Admission, Configured, Local } from "./configuration.ts";
import type { Directory } from "./directory.ts";
import { libcVersion } from "./inspection.ts";
import { BLOCKED } from "./rules/primary.ts";
import { Session } from "./session.ts";
import type { Endpoint, SessionOptions } from "./session.ts";

/** After an immediate shutdown the postmaster kills its children within 5 s. */
const QUIT_LIMIT_MS = 7_000;
const RECEIVER_LIMIT_MS = 2_000;

/** The PostgreSQL server of one member: its process and its configuration. */
export class Server {
  readonly #context: ResourceContext;
  readonly #directory: Directory;
  readonly #onExit: (reason: string) => void;
  readonly #port: number;
  readonly files: ConfigurationFiles;
  /** For the steps of the protocol, which never overlap. It keeps its place when clients take all others. */
  readonly control: Session;
  /** The last that the server has accepted. */
  #configured: Configured;
  #local: Local;
  #process: RoleProcess | null = null;
  /** The number of the device that has its data. */
  #device = "";
  #isStopping = false;
  #listening: readonly string[] = [];
  #memberAddresses: readonly string[] = [];
  /** Counts its starts. */
  starts = 0;
  startedAtMs = 0;
  /**
   * The server's replay was found paused. If it paused because a setting is too low, a promotion would shut it down.
   */
  isPaused = false;
  /** The member is stopping, so it is not started again. */
  isClosed = false;

  /** @param onExit called when it exits unasked */
  constructor(context: ResourceContext, user: SystemUser, directory: Directory, onExit: (reason: string) => void) {
    this.#context = context;
    this.#directory = directory;
    this.#onExit = onExit;
    this.#port = Number(context.values["Port"]);
    this.files = new ConfigurationFiles(context.values, user);
    this.control = this.session();
    this.#configured = configuredBy(context.values);
    this.#local = {
      addresses: [],
      standbyNames: [],
      upstream: null,
      matched: matchedOf(this.#configured),
      diskBytes: 0,
      synchronizesSlots: false,
      libc: "",
      repairer: null,
    };
  }

  /** Also while it stops. */
  get hasProcess(): boolean {
    return this.#process !== null;
  }

  get isRunning(): boolean {
    return this.#process !== null && !this.#isStopping;
  }

  /** Whether its program has been replaced since its start, as by a package update. */
  get isOutdated(): boolean {
    try {
      return this.#process !== null && readlinkSync(`/proc/${this.#process.processId}/exe`).endsWith(" (deleted)");
    } catch {
      // The process has exited.
      return false;
    }
  }

  get configured(): Configured {
    return this.#configured;
  }

  get local(): Local {
    return this.#local;
  }

  /** As the cluster has it now. A member that was removed keeps its last addresses until it is stopped. */
  get admission(): Admission {
    const { values, replication } = this.#context;
    this.#memberAddresses = replication.assignment?.memberAddresses ?? this.#memberAddresses;
    return { ...keysOf(values), addresses: this.#memberAddresses };
  }

  /** The addresses on which the server will listen only after a restart. */
  unserved(addresses: readonly string[]): string[] {
    return this.isRunning ? addresses.filter((address) => !this.#listening.includes(address)) : [];
  }

  /** Whether a standby must listen on a new address, or its replay waits for a higher value of a setting. */
  async needsRestart(addresses: readonly string[]): Promise<boolean> {
    if (this.unserved(addresses).length > 0) return true;
    const control = this.isPaused ? await this.#directory.control() : null;
    return control !== null && MATCHED_SETTINGS.some((name) => control.matched[name] > this.#local.matched[name]);
  }

  /** A new connection through its socket. */
  session(options: SessionOptions & Pick<Endpoint, "user"> = {}): Session {
    return new Session({
      host: this.files.socketDirectory,
      port: this.#port,
      version: this.#directory.version,
      user: () => (this.#directory.isFromSource ? this.#local.repairer : null),
      ...options,
    });
  }

  /** A new connection to the server of another member. */
  sessionWith(address: string): Session {
    return new Session({
      host: address,
      port: this.#port,
      version: this.#directory.version,
      admission: () => this.admission,
    });
  }

  /** Writes its files. It reads them at the next reload or start. */
  write(change: Partial<Local>, configured = this.#configured): void {
    this.#local = { ...this.#local, ...change };
    this.#configured = configured;
    this.files.write(configured, this.#local, this.admission);
  }

  reload(change: Partial<Local> = {}): void {
    this.write(change);
    this.#signal("SIGHUP");
  }

  /**
   * Always as a standby without a primary, on which no commit could finish.
   *
   * @param isForPromotion it answers no query before that, and may therefore have lower values than the last primary
   */
  async start(isForPromotion = false): Promise<void> {
    const directory = this.#directory;
    const [control, { size }, libc] = await Promise.all([
      directory.control(),
      directory.space(),
      libcVersion(),
      directory.prepareStart(),
      this.#linkSocket(),
    ]);
    this.#device = deviceNumber((await stat(directory.data)).dev);
    if (this.isClosed) return;
    const addresses = this.#context.replication.assignment?.addresses ?? [];
    const matched = matchedOf(this.#configured, isForPromotion ? {} : control.matched);
    const synchronizesSlots = synchronizesLogicalSlots(directory.version, this.#configured.settings);
    const standbyNames = namesOf(BLOCKED, [], 0);
    this.write({ addresses, standbyNames, upstream: null, matched, diskBytes: size, synchronizesSlots, libc });
    this.#listening = addresses;
    allowAbsentAddresses(addresses);
    const args = ["-D", directory.data, "-c", `config_file=${this.files.main}`, "-c", `hot_standby=${!isForPromotion}`];
    const complaints = [/PANIC/, /was terminated by/, /FATAL/].map((pattern) => this.watchLog(pattern));
    const child = this.#context.spawn(join(directory.programs, "postgres"), args, { ...directory.place, main: true });
    this.#process = child;
    this.#isStopping = false;
    this.startedAtMs = monotonicMs();
    this.starts++;
    this.isPaused = false;
    void child.exited.then(({ code, signal }) => {
      this.#process = null;
      this.control.close();
      // A server that is killed has no last word, and an earlier line would mislead.
      const line = signal === "SIGKILL" ? null : (complaints.map((find) => find()).find((one) => one !== null) ?? null);
      if (!this.#isStopping)
        this.#onExit(`its server ${describeExit(code, signal)}${line === null ? "" : `: ${line}`}`);
    });
    // Until then a reload would kill it: it writes that file after it has installed its signal handlers.
    // Until it replays, it would take a placeholder of `reserveTimeline` for its own timeline, and wait for ever.
    const hasBegun = async (): Promise<boolean> =>
      this.#process !== child ||
      ((await directory.lockHolder()) === child.processId && (!isForPromotion || (await directory.isReplaying())));
    await pollUntil(hasBegun, { everyMs: 5, limitMs: TIMER_MAX_MS, signal: this.#context.signal });
  }

  async #linkSocket(): Promise<void> {
    const place = String(this.#context.values["SocketDirectory"] ?? "");
    if (place === "") return;
    await this.#directory
      .linkSocket(this.files.socketDirectory, place, this.#port)
      .catch((error: unknown) => this.#context.log(`local programs do not find it in ${place}: ${reasonOf(error)}`));
  }

  /**
   * Only for explanations: any client can write a line to the log, so no decision may depend on one.
   *
   * @returns a function that finds the newest such line of the server's log, if it has been written since this call
   */
  watchLog(pattern: RegExp): () => string | null {
    // Refused logins are fatal too, but only to the session.
    const own = new RegExp(`^(?!.*(the database system is|terminating |authentication failed)).*(${pattern.source})`);
    const before = this.#context.lastOutputLine(own);
    return () => {
      const line = this.#context.lastOutputLine(own);
      return line === null || line === before ? null : line.replace(/^.*?\b[A-Z]{3,}: +/, "");
    };
  }

  /** Emptying `primary_conninfo` alone leaves the receiver running while replay is busy, and it confirms commits. */
  async unfollow(): Promise<void> {
    if (this.#local.upstream === null) return;
    this.reload({ upstream: null });
    const isGone = async (): Promise<boolean> => {
      const receivers = this.#children(await nextProcesses()).filter((processId) =>
        /^postgres: (.* )?walreceiver/.test(titleOf(processId)),
      );
      for (const processId of receivers) send(processId, "SIGTERM");
      return receivers.length === 0;
    };
    await pollUntil(isGone, { everyMs: 5, limitMs: RECEIVER_LIMIT_MS });
  }

  /** A watch for the progress of a checkpoint. The caller stops it. */
  watchCheckpoint(stallMs: number): StallWatch {
    const checkpointer = this.#children().find((processId) => /^postgres: (.* )?checkpointer/.test(titleOf(processId)));
    return watchCheckpoint(checkpointer, this.#device, stallMs);
  }

  /**
   * A fast shutdown, which becomes an immediate one after the limit. That loses no commit, but the data may then need a
   * rewind.
   *
   * @param limit a fixed time in milliseconds, or the time in which its last checkpoint must advance
   * @param isDone checked once a second: there is nothing to wait for, although it has not exited
   */
  async stop(
    limit: number | { readonly stallMs: number },
    isDone: () => Promise<boolean> = async () => false,
  ): Promise<void> {
    const child = this.#process;
    if (child === null) return;
    this.#isStopping = true;
    this.#signal("SIGINT");
    const hasExited = (withinLimitMs: number): Promise<boolean> =>
      withinMs(
        child.exited.then(() => true),
        withinLimitMs,
        false,
      );
    const watch = typeof limit === "number" ? null : this.watchCheckpoint(limit.stallMs);
    try {
      for (let leftMs = typeof limit === "number" ? limit : Infinity; leftMs > 0; leftMs -= 1_000) {
        if (await hasExited(Math.min(leftMs, 1_000))) return;
        if (watch?.signal.aborted === true || (await isDone())) break;
      }
    } finally {
      watch?.stop();
    }
    if (this.#process !== child) return;
    this.#signal("SIGQUIT");
    void hasExited(QUIT_LIMIT_MS).then((isGone) => isGone || this.#onExit("its server does not exit"));
  }

  /** For a server that hangs. Each of its processes leads a group of its own. */
  kill(): void {
    this.#isStopping = true;
    for (const processId of this.#children()) send(processId, "SIGKILL");
    this.#signal("SIGKILL");
  }

  #signal(signal: NodeJS.Signals): void {
    if (this.#process !== null) send(this.#process.processId, signal);
  }

  #children(processes = readProcesses()): number[] {
    const processId = this.#process?.processId;
    return processes.flatMap((one) => (one.parent === processId ? [one.processId] : []));
  }
}

/** When a node is lost, all its standbys wait for their receivers at once. */
const nextProcesses = sharedRuns(readProcesses);

/** A server opens its sockets only at its start, long before the role's address comes to its node. */
function allowAbsentAddresses(addresses: readonly string[]): void {
  for (const family of new Set(addresses.map((address) => (isVersion6(address) ? "ipv6" : "ipv4"))))
    writeFileSync(`/proc/sys/net/${family}/ip_nonlocal_bind`, "1");
}

function titleOf(processId: number): string {
  try {
    return readFileSync(`/proc/${processId}/cmdline`, "latin1");
  } catch {
    // The process has exited.
    return "";
  }
}

function send(processId: number, signal: NodeJS.Signals): void {
  try {
    process.kill(processId, signal);
  } catch {
    // The process has already exited.
  }
}
