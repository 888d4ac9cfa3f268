import { clientCheckDuties } from "../../core/index.ts";
import type { ClientCheckDuty, ClusterState } from "../../core/index.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { CLIENT_CHECK_MS, CLIENT_RESULTS_MAX } from "../../model/status/client-checks.ts";
import type { ClientResult, Endpoint, ProbeOutcome } from "../../model/status/client-checks.ts";
import type { Controller, Pass } from "../controllers/contract.ts";

export interface ClientWatchOptions {
  readonly self: NodeId;
  /** A TCP port on which every node listens. */
  readonly controlPort: number;
  readonly probe: (endpoints: readonly Endpoint[], signal: AbortSignal) => Promise<readonly ProbeOutcome[]>;
  /** The report may get lost. */
  readonly report: (results: readonly ClientResult[]) => void;
}

/** The sockets that are open at once. */
const PROBES_AT_ONCE = 256;
/** The longest pause for an endpoint that has never answered. Its firewall may log every probe. */
const KEPT_OUT_PAUSE_MAX_MS = 600_000;

/** The probes of one endpoint that have failed in a row. Times are monotonic. */
interface Failures {
  readonly firstMs: number;
  readonly lastMs: number;
  /** Counted in rounds, so that a stall of this process is not taken for a long failure. */
  readonly lastedMs: number;
  /** Whether another node in the subnet answered in the last round. */
  readonly hadControl: boolean;
}

/** Probes the roles of other nodes as a client would, and reports the results that differ from the state. */
export class ClientWatch implements Controller {
  readonly name = "checks of roles as a client";
  readonly runsOn = "member";
  readonly everyMs = CLIENT_CHECK_MS;
  readonly #options: ClientWatchOptions;
  /** By {@link keyOf}. */
  #failures = new Map<string, Failures>();
  #known: { readonly state: ClusterState; readonly revision: number; readonly duties: ClientCheckDuty[] } | null = null;

  constructor(options: ClientWatchOptions) {
    this.#options = options;
  }

  async reconcile({ state, nowMs, isFirst, signal, progress }: Pass): Promise<void> {
    const duties = this.#dutiesIn(state);
    const keys = new Set(isFirst ? [] : duties.map(keyOf));
    this.#failures = new Map([...this.#failures].filter(([key]) => keys.has(key)));
    const due = duties.filter((duty) => this.#isDue(duty, nowMs));
    const changed: ClientResult[] = [];
    for (let first = 0; first < due.length; first += PROBES_AT_ONCE) {
      changed.push(...(await this.#check(due.slice(first, first + PROBES_AT_ONCE), nowMs, signal)));
      progress();
    }
    signal.throwIfAborted();
    for (let first = 0; first < changed.length; first += CLIENT_RESULTS_MAX)
      this.#options.report(changed.slice(first, first + CLIENT_RESULTS_MAX));
  }

  #dutiesIn(state: ClusterState): readonly ClientCheckDuty[] {
    if (this.#known?.state !== state || this.#known.revision !== state.revision)
      this.#known = { state, revision: state.revision, duties: clientCheckDuties(state, this.#options.self) };
    return this.#known.duties;
  }

  /** The pauses double for an endpoint that has always kept this node out. */
  #isDue(duty: ClientCheckDuty, nowMs: number): boolean {
    const failures = this.#failures.get(keyOf(duty));
    if (failures === undefined || duty.hasWorked || duty.shown === null) return true;
    return nowMs - failures.lastMs >= Math.min(failures.lastMs - failures.firstMs, KEPT_OUT_PAUSE_MAX_MS);
  }

  /** @returns the results that the state does not show */
  async #check(duties: readonly ClientCheckDuty[], nowMs: number, signal: AbortSignal): Promise<ClientResult[]> {
    const { probe, controlPort: port } = this.#options;
    const failing = duties.filter((duty) => duty.hasWorked && this.#failures.has(keyOf(duty)));
    const controls = [...new Set(failing.flatMap((duty) => duty.controls))];
    const outcomes = await probe([...duties, ...controls.map((address) => ({ address, port }))], signal);
    // The firewall of this node may refuse too, so only an open port counts.
    const answering = controls.filter((_, index) => outcomes[duties.length + index] === "open");
    return duties.flatMap((duty, index) => {
      const hasControl = duty.hasWorked && duty.controls.some((address) => answering.includes(address));
      const found = this.#note(duty, outcomes[index]!, hasControl, nowMs);
      const { group, endpoint, start, shown } = duty;
      if (found === null || (found.outcome === shown?.outcome && found.reachesOthers === shown.reachesOthers))
        return [];
      return [{ group, endpoint, start, ...found }];
    });
  }

  /** @returns null while a failure is too young to be reported */
  #note(duty: ClientCheckDuty, outcome: ProbeOutcome, hasControl: boolean, nowMs: number): ClientCheckDuty["shown"] {
    const key = keyOf(duty);
    if (outcome === "open") {
      this.#failures.delete(key);
      return { outcome, reachesOthers: false };
    }
    const before = this.#failures.get(key);
    const lastedMs = before === undefined ? 0 : before.lastedMs + CLIENT_CHECK_MS;
    this.#failures.set(key, { firstMs: before?.firstMs ?? nowMs, lastMs: nowMs, lastedMs, hadControl: hasControl });
    if (lastedMs < (outcome === "refused" ? duty.refusedPatienceMs : duty.patienceMs)) return null;
    // In two rounds, because this node's network may come back between the probes of one.
    return { outcome, reachesOthers: hasControl && before?.hadControl === true };
  }
}

function keyOf({ group, endpoint, start }: ClientCheckDuty): string {
  return `${group} ${endpoint} ${start}`;
}
