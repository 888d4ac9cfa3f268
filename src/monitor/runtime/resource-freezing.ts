import type { ResourceId } from "../../model/identifiers.ts";
import type { ReportedStatus } from "../../model/inputs.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import { hasEnded, readProcess } from "../../platform/process-table.ts";
import type { ProcessEntry } from "../../platform/process-table.ts";
import type { Health } from "../resource-type.ts";
import type { Census, Freezable, FreezeWatch } from "./freeze-watch.ts";
import type { RolePrograms } from "./role-programs.ts";

/** The interface between freezing and one start of a resource. */
export interface FreezingHost {
  readonly resource: ResourceId;
  readonly watch: FreezeWatch;
  readonly programs: RolePrograms;
  /** Aborted when its processes are killed. */
  readonly signal: AbortSignal;
  /** Names anything that its type has set up which keeps working while its processes are frozen; null = nothing. */
  readonly typeProblem: () => string | null;
  readonly needsLastingProcess: boolean;
  readonly hasCompleted: () => boolean;
  readonly onPromise: (problem: string) => void;
  readonly log: (text: string) => void;
}

/** A program needs a moment for the requests that have queued up while it was frozen. */
const CATCH_UP_MS = 1_000;
/** A process that has lasted so long after the start is no helper of the start. */
const LASTING_MS = 1_000;

/** The promise of one start that its processes are frozen in time, and its health checks around a freeze. */
export class ResourceFreezing implements Freezable {
  readonly resource: ResourceId;
  readonly #host: FreezingHost;
  /** When it came online; null = not yet. */
  #onlineAtMs: number | null = null;
  /** The promise reported when the resource comes online. */
  firstPromise: Pick<ReportedStatus, "freezeProblem"> = {};

  constructor(host: FreezingHost) {
    this.#host = host;
    this.resource = host.resource;
  }

  isKilled(): boolean {
    return this.#host.signal.aborted;
  }

  onChange(isFrozen: boolean): void {
    this.#host.log(isFrozen ? "frozen: the lease of this node was not renewed" : "thawed: the lease was renewed");
  }

  capture(strays: readonly ProcessEntry[]): void {
    this.#host.programs.capture(strays);
  }

  review(census: Census): void {
    if (this.#onlineAtMs !== null) this.#host.onPromise(this.#decide(census));
  }

  /** To be called when the resource has come online. */
  async online(): Promise<void> {
    const census = await this.#host.watch.census(this.resource);
    this.#onlineAtMs = monotonicMs();
    this.firstPromise = { freezeProblem: this.#decide(census) };
  }

  /** Runs a health check. After a failure that a freeze may have caused, it is repeated after the thaw. */
  async check(ask: () => Promise<Health>): Promise<Health> {
    const { watch, signal } = this.#host;
    while (!signal.aborted) {
      const sinceMs = monotonicMs();
      if (!watch.wasFrozenSince(sinceMs - CATCH_UP_MS)) {
        const answer = ask();
        if ((await answer.catch(() => false)) === true || !watch.wasFrozenSince(sinceMs)) return answer;
      }
      await sleepMs(CATCH_UP_MS, signal);
    }
    return true;
  }

  /** Makes the promise if it can. @returns why freezing does not stop it, as a clause; "" = it does */
  #decide({ processes, strays }: Census): string {
    const { programs, typeProblem, watch } = this.#host;
    const isYoung = monotonicMs() - this.#onlineAtMs! < LASTING_MS;
    if (isYoung) watch.reviewSoon();
    const isOwn = (entry: ProcessEntry): boolean => !programs.isHelper(entry);
    const stray = strays.filter(isOwn).find(isAlive);
    const problem = programs.freezerProblem ?? typeProblem();
    if (problem !== null) return problem;
    if (stray !== undefined) return `its process ${stray.processId} has left its control group`;
    if (isYoung && this.#host.needsLastingProcess) return "it has only just started";
    if (!processes.some(isOwn) && !this.#host.hasCompleted())
      return "it has no process to freeze, and what it has set up would stay active";
    watch.promised.add(this.resource);
    return "";
  }
}

/** Whether the process still runs. A process that has exited since the search is in no control group either. */
function isAlive({ processId }: ProcessEntry): boolean {
  const entry = readProcess(processId);
  return entry !== null && !hasEnded(entry);
}
