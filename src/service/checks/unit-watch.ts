import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { copiesOnNode, isCheckedForCopies, isOnHold, isPrepared } from "../../core/index.ts";
import { newestCopyCheck, steppedEpoch } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { finding } from "../../model/findings.ts";
import type { NodeFinding, UnitFix } from "../../model/findings.ts";
import type { NodeId } from "../../model/identifiers.ts";
import type { CopiesInput } from "../../model/inputs.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { SERVICE_NAME, STOPS_OTHER_COPIES } from "../../model/properties/generic-service.ts";
import { sh } from "../../model/text/quote.ts";
import type { UnmanagedCopy } from "../../model/unmanaged-copies.ts";
import { hangSignal, withinMs } from "../../platform/clock.ts";
import { readProcess } from "../../platform/process-table.ts";
import { isCopyRunning, stopCopy } from "../../resources/systemd/pid-file.ts";
import { unitNameOf } from "../../resources/systemd/unit-view.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";
import type { UnitFixRequest } from "../peers/payloads.ts";
import { UnitInspector } from "./unit-inspector.ts";
import type { UnitSighting } from "./unit-inspector.ts";
import { unmanagedMounts } from "./unmanaged-mounts.ts";

export interface UnitWatchOptions {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly state: () => ClusterState;
  /** All nodes have the same systemd, so a unit that runs is on the owner, which restarts it. */
  readonly sharesHost: boolean;
  /** Sends a report to the cluster. It may get lost. */
  readonly report: (copies: Omit<CopiesInput, "kind" | "from">) => void;
  /** For tests; default: this machine's systemd. */
  readonly inspect?: (unit: string, stops: boolean) => Promise<UnitSighting>;
  /** For tests; default: runs the program. @throws Error when it fails */
  readonly run?: (args: readonly string[]) => Promise<void>;
}

/** Upgrades of packages enable services at any time, and systemd has no job for that. */
const POLL_MS = 30_000;
/** While a copy is known, or the state does not show the last report. */
const RECHECK_MS = 1_000;
/** Starts on other nodes wait for a check. After this time they go by what was known before. */
const POLL_LIMIT_MS = 10_000;
/** A check that had just begun, the one that was asked for, and its report. */
const OVERDUE_MS = 2 * POLL_LIMIT_MS + 2 * RECHECK_MS;
/** Services may take their time to stop. */
const RUN_LIMIT_MS = 60_000;

/**
 * Reports services of roles that run, or would start, on this node without the cluster. Each would be a second copy
 * that no lease stops. It checks when systemd has a job for one of their units, when a role is about to start on
 * another node, in every new view, and every 30 s. Mounts of cluster disks go into the same report.
 */
export class UnitWatch implements Controller {
  readonly name = "check of unmanaged copies";
  readonly runsOn = "node";
  readonly everyMs = RECHECK_MS;
  readonly #options: UnitWatchOptions;
  readonly #systemd = new UnitInspector((unit) => this.#onJob(unit));
  /** By the unit that resources name. */
  readonly #sightings = new Map<string, UnitSighting>();
  readonly #problems = new Map<string, string>();
  readonly #changed = new Set<string>();
  #mounts: readonly UnmanagedCopy[] = [];
  #wake = (): void => {};
  #checkAtMs = Number.NEGATIVE_INFINITY;
  #epoch = 0;
  #checked = 0;
  #isReported = true;

  constructor(options: UnitWatchOptions) {
    this.#options = options;
  }

  /** Whole sentences; "" = there is none. */
  get problem(): string {
    return [...this.#problems.values()].join(" ");
  }

  #findings(): NodeFinding[] {
    const { name } = this.#options.self;
    const { resources } = this.#options.state().tables;
    const mounts = this.#mounts.map(
      (one) => `On ${name}, disk '${resources.get(one.resource)?.name}' has ${one.name} that the cluster did not make.`,
    );
    const advice = " Unmount it there at once: two mounts destroy a file system.";
    return [
      ...finding("units", this.problem, "muster status --fix"),
      ...finding("mounts", mounts.length === 0 ? null : mounts.join(" ") + advice),
    ];
  }

  wakesOn(state: ClusterState): string {
    return `${steppedEpoch(state)} ${newestCopyCheck(state)}`;
  }

  async reconcile({ state, nowMs, signal, wake }: Pass): Promise<PassResult> {
    this.#wake = wake;
    const epoch = steppedEpoch(state);
    const asked = newestCopyCheck(state);
    const isWhole = nowMs >= this.#checkAtMs || epoch !== this.#epoch;
    const isOpen = !this.#isReported || copiesOnNode(state, this.#options.self.id).length > 0;
    if (isWhole || isOpen || asked > this.#checked || this.#changed.size > 0) {
      if (isWhole) this.#checkAtMs = nowMs + POLL_MS;
      // If this pass fails, the next one checks everything.
      this.#epoch = -1;
      await withinMs(this.#check(isWhole), POLL_LIMIT_MS, undefined);
      this.#checked = Math.max(this.#checked, asked);
      if (!signal.aborted) this.#report();
      this.#epoch = epoch;
    }
    return { findings: this.#findings() };
  }

  close(): void {
    this.#systemd.close();
  }

  /** Stops what runs or would start services of roles without the cluster. What the cluster runs continues. */
  async fix({ units, dryRun, half }: UnitFixRequest): Promise<UnitFix> {
    const { self, state, run = runProgram } = this.#options;
    const commands: string[] = [];
    const problems: string[] = [];
    const attempt = (work: () => Promise<void>): Promise<unknown> =>
      work().catch((error: unknown) => problems.push(messageOf(error)));
    const ofRoles = half === undefined ? this.#resourcesByUnit().keys() : [];
    for (const unit of new Set([...ofRoles, ...units.map(unitNameOf)]))
      await attempt(async () => {
        const { beside } = await this.#inspect(unit, false);
        for (const args of (half === undefined ? beside?.commands : beside?.halves[half]) ?? []) {
          if (!dryRun) await run(args);
          commands.push(args.join(" "));
        }
      });
    for (const { resource, process: copy } of half === undefined ? copiesOnNode(state(), self.id) : []) {
      if (copy === undefined || !isCopyRunning(copy)) continue;
      const signal = String(state().tables.resources.get(resource)?.privateProperties["StopSignal"] ?? "SIGTERM");
      await attempt(async () => {
        if (!dryRun) process.kill(copy.processId, signal);
        commands.push(sh`kill -s ${signal.replace(/^SIG/, "")} ${copy.processId}`);
      });
    }
    this.#checkAtMs = Number.NEGATIVE_INFINITY;
    this.#wake();
    return { node: self.name, commands, problems };
  }

  #onJob(name: string): void {
    for (const [unit, { units }] of this.#sightings) if (units.includes(name)) this.#changed.add(unit);
    if (this.#changed.size > 0) this.#wake();
  }

  async #check(isWhole: boolean): Promise<void> {
    const { self } = this.#options;
    const state = this.#options.state();
    const byUnit = this.#resourcesByUnit();
    for (const known of [this.#sightings, this.#problems])
      for (const unit of known.keys()) if (!byUnit.has(unit)) known.delete(unit);
    const due = [...byUnit].filter(
      ([unit, resources]) =>
        isWhole ||
        this.#changed.has(unit) ||
        this.#sightings.get(unit)?.running.length !== 0 ||
        resources.some(({ group }) => state.tables.copyChecks.has(group)),
    );
    this.#changed.clear();
    for (const [unit, resources] of due) {
      try {
        const sighting = await this.#inspect(
          unit,
          resources.some((resource) => stopsOtherCopies(state, resource)),
        );
        this.#sightings.set(unit, sighting);
        if (sighting.beside === null) this.#problems.delete(unit);
        else this.#problems.set(unit, `On ${self.name}, ${sighting.beside.text}.`);
      } catch (error) {
        this.#problems.set(unit, `On ${self.name}, systemd does not report the state of ${unit}: ${messageOf(error)}.`);
      }
    }
  }

  #report(): void {
    const { self, sharesHost, report } = this.#options;
    const state = this.#options.state();
    const known = copiesOnNode(state, self.id);
    const shown = known.filter(({ process }) => process === undefined);
    const units = [...(sharesHost ? [] : this.#resourcesByUnit())].flatMap(([unit, resources]) =>
      resources
        .filter((resource) => isCheckedForCopies(state, resource))
        .flatMap(({ id }): UnmanagedCopy[] => {
          const running = this.#sightings.get(unit)?.running;
          // While systemd does not answer, what an earlier run of the service reported still holds.
          if (running === undefined) return shown.filter(({ resource }) => resource === id);
          return running.slice(0, 1).map((name) => ({ resource: id, name }));
        }),
    );
    this.#mounts = sharesHost ? [] : unmanagedMounts(state, self.id);
    units.push(...this.#mounts);
    const exited = known.flatMap(({ process }) =>
      process === undefined || isCopyRunning(process) ? [] : process.processId,
    );
    const answered = state.tables.unmanagedCopies.get(String(self.id))?.checked ?? 0;
    const isAwaited = newestCopyCheck(state) > answered && this.#checked > answered;
    this.#isReported = !isAwaited && exited.length === 0 && keyOf(units) === keyOf(shown);
    if (!this.#isReported) report({ checked: this.#checked, units, exited });
  }

  #inspect(unit: string, stops: boolean): Promise<UnitSighting> {
    return this.#options.inspect?.(unit, stops) ?? this.#systemd.inspect(unit, stops);
  }

  /** The services that may run on this node. That of a prepared role still serves clients without the cluster. */
  #resourcesByUnit(): ReadonlyMap<string, readonly ResourceRecord[]> {
    const state = this.#options.state();
    const services = state
      .resourcesOfType("Generic Service")
      .filter((one) => one.isIncomplete !== true && !isPrepared(state, one.group))
      .filter((one) => one.possibleOwners?.includes(this.#options.self.id) !== false);
    return Map.groupBy(services, ({ privateProperties }) => unitNameOf(String(privateProperties[SERVICE_NAME] ?? "")));
  }
}

/**
 * Answers for a `UnitWatch` that fails or hangs, so that no start on another node waits for it without end. As when
 * systemd does not answer, the start then goes by what this node reported last.
 */
export function overdueCopyChecks({ self, report }: Pick<UnitWatchOptions, "self" | "report">): Controller {
  let waiting: { readonly asked: number; readonly sinceMs: number } | null = null;
  return {
    name: "overdue checks of copies",
    runsOn: "member",
    everyMs: RECHECK_MS,
    reconcile({ state, nowMs, isFirst }) {
      const asked = newestCopyCheck(state);
      const answered = state.tables.unmanagedCopies.get(String(self.id))?.checked ?? 0;
      if (isFirst || answered >= Math.min(asked, waiting?.asked ?? asked)) waiting = null;
      if (asked > answered) waiting ??= { asked, sinceMs: nowMs };
      if (waiting === null || nowMs - waiting.sinceMs < OVERDUE_MS) return;
      const units = copiesOnNode(state, self.id).filter(({ process }) => process === undefined);
      report({ checked: waiting.asked, units, exited: [] });
    },
  };
}

/** On hold, an administrator may start the service by hand. */
function stopsOtherCopies(state: ClusterState, { group, privateProperties }: ResourceRecord): boolean {
  return privateProperties[STOPS_OTHER_COPIES] === 1 && !isOnHold(state, state.tables.groups.get(group)!);
}

function keyOf(copies: readonly UnmanagedCopy[]): string {
  return JSON.stringify(copies.map(({ resource, name }) => [resource, name]));
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message.trim() : String(error);
}

/** @throws Error with what it wrote */
async function runProgram([program = "", ...args]: readonly string[]): Promise<void> {
  if (program !== "kill") return void (await promisify(execFile)(program, args, { timeout: RUN_LIMIT_MS }));
  // Like `systemctl stop`, this returns only when the service has stopped.
  const copy = readProcess(Number(args[0]));
  if (copy === null) return;
  await stopCopy(copy, hangSignal(RUN_LIMIT_MS));
  if (isCopyRunning(copy)) throw new Error(`process ${copy.processId} has not exited after SIGTERM`);
}
