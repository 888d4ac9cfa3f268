import type { LeaveCause } from "../log/types.ts";
import { MusterError } from "../model/errors.ts";
import { monotonicMs } from "../platform/clock.ts";
import { isEmpty } from "./fencing/watchdog.ts";
import { startLife } from "./incarnation.ts";
import type { KeptRoles, Life, LifeListener, LifeOptions } from "./incarnation.ts";
import { Rejoin, RETRY_DELAY_MS } from "./rejoin.ts";

export interface LivesOptions extends Omit<LifeOptions, "node" | "nextIncarnation" | "kept"> {
  /** @throws MusterError MUSTER_NODE_NOT_FOUND */
  self(): LifeOptions["node"];
}

export interface LivesListener extends Pick<LifeListener, "onFetch" | "onEvents" | "onStatus" | "onEntry"> {
  /** This node is not in the cluster, and why. */
  onLeft(reason: string): void;
}

/**
 * The lives of a node's service: when one is over, everything it runs is ended, and after a pause a new incarnation
 * joins.
 */
export class Lives {
  readonly #options: LivesOptions;
  readonly #listener: LivesListener;
  readonly #rejoin = new Rejoin();
  #current: Life | null = null;
  #lastIncarnation = 0;
  #begunAtMs = 0;
  /** Counts until this node has been in a view. */
  #start: LifeOptions["start"];
  #stopping = false;
  #restart: NodeJS.Timeout | null = null;
  #flushPlanned = false;
  /** Roles that run on between two lives, because the cluster is on hold. */
  #kept: KeptRoles | null = null;

  constructor(options: LivesOptions, listener: LivesListener) {
    this.#options = options;
    this.#listener = listener;
    this.#start = options.start;
  }

  get current(): Life | null {
    return this.#current;
  }

  /** @throws MusterError when this node cannot run as it is set up */
  async begin(): Promise<void> {
    const { start: _, self, ...rest } = this.#options;
    const start = this.#start;
    const options: LifeOptions = {
      ...rest,
      node: self(),
      nextIncarnation: (known) => (this.#lastIncarnation = Math.max(Date.now(), this.#lastIncarnation + 1, known + 1)),
      ...(start === undefined ? {} : { start }),
      ...(this.#kept === null ? {} : { kept: this.#kept }),
    };
    const life = await startLife(options, {
      isStopping: () => this.#stopping,
      guarded: (action) => this.#guarded(action),
      onMessage: (one) => this.#flushSoon(one),
      onFetch: (one, request) => this.#listener.onFetch(one, request),
      onEvents: (happened) => this.#listener.onEvents(happened),
      onStatus: (one, status) => {
        if (one.over || this.#stopping) return;
        if (status.phase === "active") this.#start = undefined;
        this.#listener.onStatus(one, status);
      },
      onEntry: (one, entry, handled, replayed) => this.#listener.onEntry(one, entry, handled, replayed),
      onLeave: (one, cause, reason) => void this.#leave(one, cause, reason),
    });
    if (life === null) return;
    if (start === "force") this.#start = undefined;
    this.#kept = null;
    this.#begunAtMs = monotonicMs();
    this.#current = life;
  }

  /** This node could not join: it tries again after a pause. */
  retry(reason: string): void {
    this.#options.log(`cannot join: ${reason}`);
    // Others put it into a sentence of theirs.
    this.#listener.onLeft(reason.replace(/\.$/, ""));
    this.#planRestart(RETRY_DELAY_MS);
  }

  /** Takes this node's roles offline and leaves for good. */
  async stop(reason: string): Promise<void> {
    this.#stopping = true;
    if (this.#restart !== null) clearTimeout(this.#restart);
    this.#listener.onLeft(reason);
    if (this.#current !== null) await this.#end(this.#current, true, reason);
    await this.#kept?.monitor.stop({ graceful: true, reason });
  }

  async #leave(life: Life, cause: LeaveCause | "engine" | "lease", reason: string): Promise<void> {
    if (life.over) return;
    this.#options.log(`left the cluster (${cause}): ${reason}`);
    const livedMs = this.#current === life ? monotonicMs() - this.#begunAtMs : 0;
    const pauseMs = this.#rejoin.after(cause, livedMs, monotonicMs());
    this.#listener.onLeft(reason);
    await this.#end(life, false, reason);
    if (this.#stopping) return;
    if (pauseMs !== null) this.#planRestart(pauseMs);
    else
      this.#listener.onLeft(
        `${reason}. This happened twice in ten minutes, so the node stays out until it is restarted`,
      );
  }

  #planRestart(delayMs: number): void {
    if (this.#restart !== null) clearTimeout(this.#restart);
    this.#restart = setTimeout(() => {
      this.begin().catch((error: unknown) => {
        if (!this.#stopping) this.retry(MusterError.from(error).message);
      });
    }, delayMs);
  }

  async #end(life: Life, graceful: boolean, reason: string): Promise<void> {
    const { log, engines } = this.#options;
    if (this.#current === life) this.#current = null;
    const untilMs = graceful ? null : life.node.heldUntilMs;
    if (!graceful) {
      life.over = true;
      life.node.end();
    }
    const keep = untilMs !== null;
    this.#kept = keep ? { monitor: life.monitor, untilMs } : null;
    const hasStopped = !keep && (await this.#stopMonitor(life, graceful, reason));
    life.over = true;
    life.node.end();
    life.loop.stop();
    // A service that was stopped leaves no trace in the packet filter, unless a role did.
    const remove = graceful && hasStopped && engines.isAddressLeft?.() === false;
    await life.subsystems.close();
    await life.connections.close();
    await life.lease
      ?.close({ remove, isEmpty: isEmpty(life.monitor), keep })
      .catch((error: unknown) => log(`the lease did not end: ${String(error)}`));
    await life.engine.stop().catch(() => {});
    await life.database.close().catch((error: unknown) => log(`the database did not close: ${String(error)}`));
  }

  async #stopMonitor(life: Life, graceful: boolean, reason: string): Promise<boolean> {
    try {
      await life.monitor.stop({ graceful, reason });
      return true;
    } catch (error) {
      this.#options.log(`the monitor did not stop: ${String(error)}`);
      return false;
    }
  }

  /** A bug must not leave a half-changed node in the cluster: it ends this process, and the monitor ends the roles. */
  #guarded(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#options.log(`fatal: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
      process.exit(70);
    }
  }

  /** One flush for all messages that came together. */
  #flushSoon(life: Life): void {
    if (this.#flushPlanned || !life.node.replica.hasUnsent) return;
    this.#flushPlanned = true;
    queueMicrotask(() => {
      this.#flushPlanned = false;
      if (!life.over) life.node.flush();
    });
  }
}
