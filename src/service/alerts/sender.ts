import { alertingNode, alertsNow, findAlert, isAwaited } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { EventQuery } from "../../history/events.ts";
import { sourceOf } from "../../model/alerts.ts";
import type { AlertRecord, AlertTrial } from "../../model/alerts.ts";
import { quoteWord } from "../../model/command-line.ts";
import { EVENT_LEVELS, EventCatalogue, isOwnEvent } from "../../model/events.ts";
import type { ClusterEvent } from "../../model/events.ts";
import { compareOrdinalIds } from "../../model/identifiers.ts";
import type { Command } from "../../model/inputs.ts";
import { sleepMs, withinMs } from "../../platform/clock.ts";
import type { Rpc } from "../peers/rpc.ts";
import { deliver } from "./delivery.ts";
import { messageOf } from "./message.ts";

export interface AlertSenderOptions {
  readonly self: () => { readonly id: number; readonly name: string };
  readonly cluster: string;
  /** null = between two incarnations of the service. */
  readonly state: () => ClusterState | null;
  /** Whether this node is in an active view: only then it sends what all nodes know. */
  readonly isActive: () => boolean;
  /** Events that this node remembers: those of the cluster, and its own. */
  readonly known: (query: EventQuery) => Promise<readonly ClusterEvent[]>;
  readonly command: (command: Command, timeoutMs: number) => Promise<unknown>;
  readonly rpc: Pick<Rpc, "askOthers">;
  /** What a listener of a management tool is sent of an event; null = its query does not pick it. */
  readonly indicationOf?: (query: string, event: ClusterEvent) => string | null;
  readonly deliver?: typeof deliver;
  readonly pauseMs?: number;
}

/** Older ones are no news any more. */
const AGE_MAX_MS = 24 * 3_600_000;
const WAITING_MAX = 1_000;
const PAUSE_MS = 1_000;
const PAUSE_MAX_MS = 60_000;
const NOTE_LIMIT_MS = 5_000;
/** A trial arrives whatever a subscription picks. */
const ALL_EVENTS = "select * from MSCluster_Event";
const STOP_LIMIT_MS = 3_000;

/** One alert at work. */
interface Work {
  to: string;
  isRunning: boolean;
  /** Something has happened since it looked last. */
  hasNews: boolean;
  failures: number;
  problem: string | null;
  timer: NodeJS.Timeout | null;
  /** What was sent and may not be noted in the state yet, by its source. */
  readonly sent: Map<string, string>;
}

const IDLE = { isRunning: false, hasNews: false, failures: 0, problem: null, timer: null };

/**
 * Sends events to where alerts go. Every node remembers the events; the state says who sends them and which was the
 * last, so another node goes on where this one stopped. What a node wrote down for itself it sends itself.
 */
export class AlertSender {
  readonly #options: AlertSenderOptions;
  readonly #work = new Map<string, Work>();
  /** As they were known last: a node that has to leave the cluster still has something to say. */
  #alerts: readonly AlertRecord[] = [];
  #later: NodeJS.Timeout | null = null;
  #isStopping = false;

  constructor(options: AlertSenderOptions) {
    this.#options = options;
  }

  /** Something happened. */
  onEvent({ level, code }: Pick<ClusterEvent, "level" | "code">): void {
    this.#refresh();
    if (this.#alerts.length === 0 && this.#options.state() === null) return this.#lookLater();
    const rank = EVENT_LEVELS.indexOf(level);
    // In a new view it may be this node's turn.
    const isTurn = code === EventCatalogue.ViewActive.code;
    for (const alert of this.#alerts) {
      const isNew = this.#work.get(alert.id)?.to !== alert.to;
      if (isTurn || isNew || rank <= EVENT_LEVELS.indexOf(alert.level)) this.#begin(alert);
    }
  }

  /** What keeps alerts from being sent, in whole sentences; null = nothing does. */
  get problem(): string | null {
    const problems = this.#alerts.flatMap(({ id, name }) => {
      const problem = this.#work.get(id)?.problem ?? null;
      return problem === null
        ? []
        : [`${this.#options.self().name} cannot send events to alert '${name}': ${problem}.`];
    });
    return problems.length === 0 ? null : problems.join(" ");
  }

  /** The command that helps with {@link problem}. */
  get next(): string {
    const failed = this.#alerts.find(({ id }) => (this.#work.get(id)?.problem ?? null) !== null);
    return failed === undefined ? "muster alert list" : `muster alert test ${quoteWord(failed.name)}`;
  }

  /** Has every node send a message there that says that it is a trial. @throws MusterError MUSTER_ALERT_NOT_FOUND */
  async test(name: string): Promise<readonly AlertTrial[]> {
    const { rpc } = this.#options;
    const [own, others] = await Promise.all([this.testHere(name), rpc.askOthers<AlertTrial>("testAlert", name)]);
    return [own, ...others.map(({ node, answer }) => answer ?? { node, problem: "the node does not answer" })];
  }

  /** This node alone. @throws MusterError MUSTER_ALERT_NOT_FOUND */
  async testHere(name: string): Promise<AlertTrial> {
    const { self, state } = this.#options;
    const node = self().name;
    const known = state();
    if (known === null) return { node, problem: "the node is not in the cluster at the moment" };
    const alert = findAlert(known, name);
    const event: ClusterEvent = {
      id: `0.${self().id}.${Date.now()}`,
      code: 0,
      level: "information",
      cause: null,
      wallTimeMs: Date.now(),
      clusterTimeMs: 0,
      node,
      group: null,
      resource: null,
      text: `This is a trial of alert '${alert.name}'. ${node} can reach you.`,
      next: null,
    };
    const { subscription } = alert;
    const isPicked = subscription === undefined ? {} : { subscription: { ...subscription, query: ALL_EVENTS } };
    const problem = await this.#deliver({ ...alert, ...isPicked }, event);
    // What waits need not wait any longer.
    if (problem === null) this.#wake(alert);
    return { node, problem };
  }

  /** Ends when what is being sent has arrived and is noted; the rest is for others, or for the next start. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    if (this.#later !== null) clearTimeout(this.#later);
    for (const { timer } of this.#work.values()) if (timer !== null) clearTimeout(timer);
    const running = async (): Promise<void> => {
      while ([...this.#work.values()].some(({ isRunning }) => isRunning)) await sleepMs(20);
    };
    await withinMs(running(), STOP_LIMIT_MS, undefined);
  }

  /** A service that is starting does not know yet where to send anything. */
  #lookLater(): void {
    if (this.#isStopping) return;
    this.#later ??= setTimeout(() => {
      this.#later = null;
      this.onEvent({ level: "critical", code: EventCatalogue.ViewActive.code });
    }, PAUSE_MS).unref();
  }

  #refresh(): void {
    const state = this.#options.state();
    if (state === null) return;
    this.#alerts = alertsNow(state);
    for (const [id, { timer }] of this.#work)
      if (!state.tables.alerts.has(id)) {
        if (timer !== null) clearTimeout(timer);
        this.#work.delete(id);
      }
  }

  #workOf({ id, to }: AlertRecord): Work {
    const known = this.#work.get(id);
    if (known?.to === to) return known;
    if (known !== undefined && known.timer !== null) clearTimeout(known.timer);
    const work: Work = known ?? { ...IDLE, to, sent: new Map() };
    // What failed with the former address says nothing about the new one.
    Object.assign(work, { to, failures: 0, problem: null, timer: null });
    this.#work.set(id, work);
    return work;
  }

  #wake(alert: AlertRecord): void {
    const work = this.#workOf(alert);
    if (work.timer === null) return;
    clearTimeout(work.timer);
    work.timer = null;
    this.#begin(alert);
  }

  #begin(alert: AlertRecord): void {
    const work = this.#workOf(alert);
    work.hasNews = true;
    if (work.isRunning || this.#isStopping || work.timer !== null) return;
    work.isRunning = true;
    void this.#run(alert.id, work)
      .catch(() => undefined)
      .then(() => {
        work.isRunning = false;
        if (work.hasNews && this.#alerts.some(({ id }) => id === alert.id)) this.#begin(alert);
      });
  }

  async #run(id: string, work: Work): Promise<void> {
    await this.#note(id, work);
    while (work.hasNews && work.timer === null && !this.#isStopping) {
      work.hasNews = false;
      const waiting = await this.#waiting(id, work);
      // Another node may have taken over what this one could not send.
      if (waiting.length === 0) Object.assign(work, { failures: 0, problem: null });
      for (const event of waiting) {
        this.#refresh();
        const alert = this.#alerts.find((one) => one.id === id);
        work.hasNews = true;
        // Somebody may have changed it, or another node may have taken over.
        if (alert === undefined || this.#isStopping || !this.#isMine(event)) break;
        if (!(await this.#send(alert, event, work))) break;
      }
    }
  }

  /** @returns whether it has arrived */
  async #send(alert: AlertRecord, event: ClusterEvent, work: Work): Promise<boolean> {
    const { pauseMs = PAUSE_MS } = this.#options;
    const problem = await this.#deliver(alert, event);
    // It goes somewhere else by now.
    if (work.to !== alert.to) return false;
    work.problem = problem;
    if (problem !== null) {
      work.timer = setTimeout(
        () => {
          work.timer = null;
          this.#begin(alert);
        },
        Math.min(pauseMs * 2 ** work.failures++, PAUSE_MAX_MS),
      ).unref();
      return false;
    }
    work.failures = 0;
    work.sent.set(sourceOf(event.id), event.id);
    await this.#note(alert.id, work);
    return true;
  }

  async #deliver({ to, subscription }: AlertRecord, event: ClusterEvent): Promise<string | null> {
    const { cluster, self, indicationOf, deliver: send = deliver } = this.#options;
    const indication = subscription === undefined ? undefined : indicationOf?.(subscription.query, event);
    if (indication === null) return null;
    return send(to, messageOf(event, cluster, self().name), indication).catch(
      (error: NodeJS.ErrnoException) => `it cannot be sent (${error.code ?? error.name})`,
    );
  }

  /** The newest that this node has to send there, oldest first. */
  async #waiting(id: string, work: Work): Promise<readonly ClusterEvent[]> {
    const alert = this.#alerts.find((one) => one.id === id);
    if (alert === undefined) return [];
    const events = await this.#options.known({
      level: alert.level,
      sinceMs: Date.now() - AGE_MAX_MS,
      limit: WAITING_MAX,
    });
    const sent = { ...alert.sent };
    for (const [source, event] of work.sent) if (compareOrdinalIds(event, sent[source] ?? "") > 0) sent[source] = event;
    return events.filter((event) => isAwaited({ ...alert, sent }, event) && this.#isMine(event));
  }

  #isMine({ id }: ClusterEvent): boolean {
    const { self, state, isActive } = this.#options;
    if (isOwnEvent(id)) return sourceOf(id) === String(self().id);
    const known = state();
    return known !== null && isActive() && alertingNode(known) === self().id;
  }

  /** Tells the cluster how far it is; without a view that waits for the next one. */
  async #note(alert: string, work: Work): Promise<void> {
    const { command, isActive } = this.#options;
    this.#refresh();
    for (const [source, event] of work.sent) {
      const noted = this.#alerts.find(({ id }) => id === alert)?.sent[source] ?? "";
      if (isActive() && compareOrdinalIds(event, noted) > 0)
        await command({ verb: "alert.sent", alert, event }, NOTE_LIMIT_MS).catch(() => undefined);
    }
  }
}
