import { isDeepStrictEqual } from "node:util";
import {
  agentTypeOf,
  asRunning,
  isCheckedOn,
  nodesStillChecking,
  pathsThatFollow,
  readinessDigestOf,
  unfencedPathsOf,
} from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { guestMountsOf } from "../../drivers/storage/file-servers.ts";
import type { Member, ResourceId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { traitsOf } from "../../model/resource-types.ts";
import {
  migrationProblem,
  READINESS_INTERVAL_MS,
  READINESS_PROBLEMS_MAX,
  READINESS_TEXT_MAX,
} from "../../model/roles/readiness.ts";
import type { ReadinessProblem, ReadinessReport } from "../../model/roles/readiness.ts";
import { BRIDGE_CHECK_MS } from "../../model/vms/bridges.ts";
import type { Examined, Proposal } from "../../monitor/examine.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import type { Guard } from "../controllers/task-health.ts";
import { BridgeWatch } from "./bridge-watch.ts";
import type { Bridges } from "./bridge-watch.ts";

export interface ReadinessWatchOptions {
  readonly self: Member;
  readonly state: () => ClusterState;
  readonly examine: (proposal: Proposal) => Promise<Examined>;
  /** Whether the resource may be running on this machine now. */
  readonly mayRunHere: (resource: ResourceId) => boolean;
  /** The private properties as a monitor gets them. @throws if a secret cannot be opened */
  readonly valuesOf: (resource: ResourceRecord) => PropertyBag;
  /** Sends a report to the cluster. It may get lost. */
  readonly report: (report: ReadinessReport) => void;
  /** Runs what the node, timers and promises call. */
  readonly guard: Guard;
  /** Absent = this machine has no bridges. */
  readonly bridges?: Bridges;
  /** For tests; default: the monotonic clock, ms. */
  readonly nowMs?: () => number;
}

interface Result {
  readonly digest: string;
  /** undefined = there is no result. */
  readonly problem: Examined;
  /** When the check with this result began; or, without one, when the first attempt did. */
  readonly atMs: number;
}

/** A fix is noticed sooner than a new problem. */
const RECHECK_MS = 10_000;
/** After a failure a role may be waiting for the fix, so the pause grows from this, as a share of the time since. */
const FIRST_RECHECK = { ms: 1_000, share: 1 / 4 } as const;
/** A result that is older counts as unknown. */
const RESULT_VALID_MS = 60_000;
const RESEND_MS = 1_000;
const PARALLEL_CHECKS = 4;
/** For each node: all of them report after every change, and this bounds the entries that a long script causes. */
const PAUSE_PER_NODE_MS = 5;
/** After a change, commands that start roles wait at most this long for the results of all nodes. */
const CHANGE_WAIT_MS = 2_000;
const POLL_MS = 10;

/**
 * Checks whether this node could start the resources that it may host: after each change of one, after each failure,
 * and every 45 s. It reports only when the outcome changes, so an idle cluster writes nothing to its log.
 */
export class ReadinessWatch {
  readonly #options: ReadinessWatchOptions;
  readonly #nowMs: () => number;
  readonly #bridges: BridgeWatch | null;
  #bridgesAtMs = Number.NEGATIVE_INFINITY;
  readonly #results = new Map<ResourceId, Result>();
  /** The resources that this node has to check, as of `#configuration`. */
  #wanted = new Map<ResourceId, { readonly record: ResourceRecord; readonly digest: string }>();
  #configuration: string | null = null;
  #changedAtMs = Number.NEGATIVE_INFINITY;
  /** Changed and failed resources do not wait behind a whole round. */
  readonly #urgent = new Set<ResourceId>();
  readonly #regular = new Set<ResourceId>();
  readonly #running = new Set<ResourceId>();
  /** The resources that have failed here, and whose check has not begun. */
  readonly #failed = new Set<ResourceId>();
  #failedAtMs = Number.NEGATIVE_INFINITY;
  #suspects: ReadonlySet<ResourceId> = new Set();
  #round = 0;
  #roundAtMs = Number.NEGATIVE_INFINITY;
  #recheckAtMs = Number.NEGATIVE_INFINITY;
  #resendAtMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | null = null;
  #isClosed = false;

  constructor(options: ReadinessWatchOptions) {
    this.#options = options;
    this.#nowMs = options.nowMs ?? monotonicMs;
    this.#bridges = options.bridges === undefined ? null : new BridgeWatch(options.self.node, options.bridges);
  }

  /** Age of the oldest result; null = some resource has none yet. */
  get ageMs(): number | null {
    const results = [...this.#results.values()];
    if (results.length < this.#wanted.size || results.some(({ problem }) => problem === undefined)) return null;
    const nowMs = this.#nowMs();
    return Math.round(nowMs - results.reduce((oldest, { atMs }) => Math.min(oldest, atMs), nowMs));
  }

  /** To be called often. */
  tick(nowMs: number): void {
    this.wake();
    if (nowMs >= this.#roundAtMs) this.#beginRound();
    if (nowMs >= this.#recheckAtMs) {
      const pauseMs = Math.max((nowMs - this.#failedAtMs) * FIRST_RECHECK.share, FIRST_RECHECK.ms);
      this.#recheckAtMs = nowMs + Math.min(pauseMs, RECHECK_MS);
      const open = [...this.#results]
        .filter(
          ([id, { problem, atMs }]) =>
            problem !== null || this.#suspects.has(id) || nowMs - atMs > READINESS_INTERVAL_MS,
        )
        .map(([id]) => id)
        .filter((id) => !this.#running.has(id));
      if (open.length > 0) this.#enqueue(this.#regular, open);
      this.#resendAtMs = nowMs;
    }
    if (nowMs >= this.#bridgesAtMs) {
      this.#bridgesAtMs = nowMs + BRIDGE_CHECK_MS;
      const records = [...this.#wanted.values()].map(({ record }) => record);
      if (this.#bridges?.check(this.#options.state(), records, nowMs) === true) this.#resendAtMs = nowMs;
    }
    if (nowMs >= this.#resendAtMs) this.report();
  }

  /** Call it after each entry of the log. Cheap if no resource has changed. */
  wake(): void {
    if (this.#options.state().readinessDigest === this.#configuration) return;
    this.#changedAtMs = this.#nowMs();
    this.#reportSoon();
  }

  /** The resource has failed here. If a check finds the cause, the role leaves without further attempts. */
  recheck(resource: ResourceId): void {
    if (this.#wanted.has(resource)) this.#failed.add(resource);
    this.#failedAtMs = this.#nowMs();
    this.#recheckAtMs = Math.min(this.#recheckAtMs, this.#failedAtMs + FIRST_RECHECK.ms);
    this.#options.guard(() => this.#enqueue(this.#urgent, [resource]));
  }

  /**
   * The storage of these resources does not answer on their owners. A good result from before that would make a role
   * leave for this node, so it no longer counts. They are checked now, and then as often as those with a problem.
   */
  suspect(resources: readonly ResourceId[]): void {
    const added = resources.filter((id) => !this.#suspects.has(id));
    this.#suspects = new Set(resources);
    if (added.length === 0) return;
    for (const id of added) {
      const result = this.#results.get(id);
      if (result?.problem === null) this.#results.set(id, { ...result, problem: undefined });
    }
    this.#options.guard(() => this.#enqueue(this.#urgent, added));
  }

  /** Checks everything now. Resolves when the state shows the outcome, or after `limitMs`. */
  async checkNow(limitMs: number): Promise<void> {
    const begunMs = this.#nowMs();
    this.#beginRound();
    const isDone = (): boolean =>
      this.#urgent.size + this.#regular.size + this.#running.size === 0 && this.#isShown(this.#current());
    while (!isDone() && !this.#isClosed && this.#nowMs() - begunMs < limitMs) await sleepMs(POLL_MS);
  }

  /** Resolves when all nodes have checked the last change, or two seconds after it. */
  async untilAllChecked(): Promise<void> {
    const untilMs = this.#changedAtMs + CHANGE_WAIT_MS;
    while (nodesStillChecking(this.#options.state()).length > 0 && !this.#isClosed && this.#nowMs() < untilMs)
      await sleepMs(POLL_MS);
  }

  /** Sends the results unless the state shows them. */
  report(): void {
    this.#resendAtMs = this.#nowMs() + RESEND_MS;
    this.#options.guard(() => {
      const report = this.#current();
      if (this.#isShown(report)) this.#resendAtMs = Number.POSITIVE_INFINITY;
      else if (!this.#isClosed) this.#options.report(report);
    });
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #reportSoon(): void {
    if (this.#isClosed) return;
    this.#timer ??= setTimeout(() => {
      this.#timer = null;
      this.#options.guard(() => {
        const round = this.#round;
        this.#follow();
        // The checks of a change that has just begun report when they are done.
        if (this.#running.size === 0 || this.#round === round) this.report();
      });
    }, PAUSE_PER_NODE_MS * this.#options.state().nodeIds().length).unref();
  }

  /** Brings the list of resources up to date, and checks those that have changed. */
  #follow(): void {
    const state = this.#options.state();
    if (state.readinessDigest === this.#configuration) return;
    this.#configuration = state.readinessDigest;
    const before = this.#wanted;
    this.#wanted = new Map();
    for (const id of state.tables.resources.keys()) {
      const record = state.tables.resources.get(id)!;
      const known = before.get(id);
      if (known?.record === record) this.#wanted.set(id, known);
      else if (isCheckedOn(record, this.#options.self.node))
        this.#wanted.set(id, { record, digest: readinessDigestOf(record) });
    }
    for (const [id, { digest }] of this.#results) if (this.#wanted.get(id)?.digest !== digest) this.#results.delete(id);
    const changed = [...this.#wanted].filter(([id, { digest }]) => before.get(id)?.digest !== digest);
    this.#enqueue(
      this.#urgent,
      changed.map(([id]) => id),
    );
  }

  #beginRound(): void {
    this.#roundAtMs = this.#nowMs() + READINESS_INTERVAL_MS;
    this.#follow();
    this.#enqueue(
      this.#regular,
      [...this.#wanted.keys()].filter((id) => !this.#urgent.has(id)),
    );
  }

  #enqueue(queue: Set<ResourceId>, ids: readonly ResourceId[]): void {
    for (const id of ids) queue.add(id);
    // Start a new round: the monitor's cached facts about the host may be older than the reason for these checks.
    this.#round++;
    this.#pump();
  }

  #pump(): void {
    for (const queue of [this.#urgent, this.#regular])
      for (const id of queue) {
        if (this.#running.size >= PARALLEL_CHECKS || this.#isClosed) return;
        if (this.#running.has(id)) continue;
        this.#urgent.delete(id);
        this.#regular.delete(id);
        if (this.#wanted.has(id)) this.#options.guard(() => this.#check(id));
      }
  }

  async #check(id: ResourceId): Promise<void> {
    const { record, digest } = this.#wanted.get(id)!;
    const atMs = this.#nowMs();
    const ranHere = this.#options.mayRunHere(id);
    this.#running.add(id);
    const isAfterFailure = this.#failed.delete(id) || typeof this.#results.get(id)?.problem === "string";
    const problem = await this.#examine(record, isAfterFailure).catch((error: unknown) => (error as Error).message);
    this.#running.delete(id);
    // The resource was started meanwhile, so the check may have found its own port in use.
    if (!ranHere && this.#options.mayRunHere(id)) {
      if (isAfterFailure) this.#failed.add(id);
      return this.#enqueue(this.#urgent, [id]);
    }
    const before = this.#results.get(id);
    // A check that did not finish leaves the last result, until that is too old.
    if (this.#wanted.get(id)?.digest === digest && (problem !== undefined || before === undefined))
      this.#results.set(id, { digest, problem, atMs });
    this.#pump();
    const isNewProblem = typeof problem === "string" && problem !== before?.problem;
    if (isNewProblem || this.#running.size === 0) this.#reportSoon();
  }

  async #examine(resource: ResourceRecord, isAfterFailure: boolean): Promise<Examined> {
    const { state, examine, valuesOf, mayRunHere } = this.#options;
    const current = state().tables.resources.get(resource.id);
    // The resource was deleted a moment ago, and its result is about to be dropped.
    if (current === undefined) return null;
    const record = agentTypeOf(state(), resource.type);
    const proposal = {
      type: resource.type,
      ...(record === undefined ? {} : { record }),
      readiness: { round: this.#round, mayRunHere: mayRunHere(resource.id), isAfterFailure },
      following: pathsThatFollow(state(), current),
    };
    const problem = await examine({ ...proposal, privateProperties: valuesOf(resource) });
    // A migration needs the hardware that the guest runs with.
    const running = traitsOf(resource.type).savesMemory ? asRunning(state(), resource) : resource;
    if (problem !== null || running === resource) return problem;
    const lack = await examine({ ...proposal, privateProperties: valuesOf(running) });
    return typeof lack === "string" ? migrationProblem(lack) : null;
  }

  #current(): ReadinessReport {
    const nowMs = this.#nowMs();
    const problems: ReadinessProblem[] = [];
    for (const [resource, { digest, problem, atMs }] of this.#results) {
      const cutOff = this.#bridges?.problems.get(resource);
      const text = (problem ?? cutOff)?.slice(0, READINESS_TEXT_MAX);
      if (text !== undefined)
        problems.push({ resource, digest, text, ...(cutOff !== undefined && { isCutOff: true }) });
      else if (problem === undefined || nowMs - atMs > RESULT_VALID_MS)
        problems.push({ resource, digest, text: "the check did not finish in time", isUnknown: true });
    }
    // Until this incarnation has a result of its own, that of the one before it is the best there is.
    const shown = this.#options.state().tables.readiness.get(String(this.#options.self.node))?.problems ?? {};
    for (const [resource, { sinceMs: _, ...problem }] of Object.entries(shown))
      if (!this.#results.has(resource) && (this.#configuration === null || this.#wanted.has(resource)))
        problems.push({ resource, ...problem });
    problems.sort((left, right) => (left.resource < right.resource ? -1 : 1));
    const checked = this.#results.size === this.#wanted.size ? this.#configuration : null;
    const bridges = this.#bridges?.uplinks;
    const found = problems.slice(0, READINESS_PROBLEMS_MAX);
    return { checked, problems: found, ...(bridges && { bridges }), ...this.#mounts() };
  }

  #mounts(): Pick<ReadinessReport, "mounts"> {
    const state = this.#options.state();
    const paths = [...this.#wanted.values()].flatMap(({ record }) => unfencedPathsOf(state, record));
    return paths.length === 0 ? {} : { mounts: guestMountsOf(paths) };
  }

  #isShown({ checked, problems, bridges, mounts }: ReadinessReport): boolean {
    const { self, state } = this.#options;
    const row = state().tables.readiness.get(String(self.node));
    if (row?.incarnation !== self.incarnation || row.checked !== checked) return false;
    if (!isDeepStrictEqual(row.bridges, bridges) || !isDeepStrictEqual(row.mounts, mounts)) return false;
    const isSame = ({ resource, digest, text, isCutOff }: ReadinessProblem): boolean =>
      row.problems[resource]?.digest === digest &&
      row.problems[resource].text === text &&
      row.problems[resource].isCutOff === isCutOff;
    return Object.keys(row.problems).length === problems.length && problems.every(isSame);
  }
}
