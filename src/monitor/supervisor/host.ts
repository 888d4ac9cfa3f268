import { existsSync, readdirSync } from "node:fs";
import type { CallFigures } from "../../model/calls.ts";
import { MusterError } from "../../model/errors.ts";
import { compareOrdinalIds } from "../../model/identifiers.ts";
import type { EffectId, NodeId, ResourceId } from "../../model/identifiers.ts";
import type { InventoryItem } from "../../model/inputs.ts";
import { READINESS_INTERVAL_MS } from "../../model/roles/readiness.ts";
import { timeLimits } from "../../model/time-limits.ts";
import type { TimeLimits } from "../../model/time-limits.ts";
import { monotonicMs, withinMs } from "../../platform/clock.ts";
import { sumOf } from "../call-figures.ts";
import type { LastCalls } from "../call-journal.ts";
import type {
  AddressOwner,
  MonitorHost,
  MonitorListener,
  MonitorOrder,
  MonitorReport,
  MonitorStop,
  PermitOrder,
} from "../contract.ts";
import { examineLimitMs } from "../examine.ts";
import type { Examined, Proposal } from "../examine.ts";
import type { MonitorOptions } from "../options.ts";
import { forgetMonitor, forgetMonitors } from "../processes/extra-monitors.ts";
import { forgetKeptMonitor, readKeptMonitor } from "../processes/kept-monitor.ts";
import type { KeptMonitor, NodePlace } from "../processes/kept-monitor.ts";
import { endLeftovers, leftText } from "../processes/leftovers.ts";
import { formatMonitorToken } from "../processes/token.ts";
import { AdoptedProcess } from "./adopted-process.ts";
import { Culprits } from "./culprits.ts";
import { GateOwners } from "./gate-owners.ts";
import { MonitorProcess } from "./monitor-process.ts";
import { COMMON, REPLICA_MONITOR, VM_MONITOR, monitorOf, monitorOfKind } from "./placement.ts";
import type { MonitorName } from "./placement.ts";

export interface MonitorHostOptions {
  /** The directory of the cluster; locks and output are below it. */
  readonly directory: string;
  readonly clusterId: string;
  readonly clusterName: string;
  readonly node: { readonly id: NodeId; readonly name: string };
  readonly incarnation: number;
  /** Where roles run that name no directory: the one Muster was started in. */
  readonly workingDirectory: string;
  /** Directory with modules of users' resource types. */
  readonly resourceTypeDirectory?: string;
  readonly api?: MonitorOptions["api"];
  /** The gate; without it (the embedded engine) only loopback addresses are served. */
  readonly addresses?: AddressOwner;
  /** How the others are notified that nothing is left when the service dies; handed on as it is. */
  readonly release?: unknown;
  /** Default: those of the standard profile. */
  readonly limits?: () => TimeLimits;
  /** A monitor that does not answer for this long is killed; default: `hangMs` of the limits. */
  readonly hangTimeoutMs?: number;
  /** A monitor beside the common one is stopped when it was found without resources twice, this far apart. */
  readonly idleMs?: number;
  /** Virtual machines with a resiliency period outlast a stop without grace, and are adopted at the next start. */
  readonly keepsMachines?: boolean;
  /** The process is killed when the thread that started it exits; otherwise it exits by itself, unless it hangs. */
  readonly diesWithParent?: boolean;
}

interface Placed {
  readonly name: MonitorName;
  /** The newest order to start it; null = an earlier service gave it. */
  readonly effect: EffectId | null;
}

/** Ready for whatever needs a monitor of its own next. */
const SPARE: MonitorName = "spare";
const GONE: MonitorName = "gone";
/** Gives the resource that took the last spare monitor the processor first. */
const NEXT_SPARE_MS = 10_000;
/** Beyond the time that the type has. */
const EXAMINE_MARGIN_MS = 500;
const IDLE_MS = 30_000;

/**
 * The service's side of the Resource Monitors of a node: one for all that comes with Muster, and others for code that
 * could crash it (placement.ts). To the service they are one.
 */
export class ProcessMonitorHost implements MonitorHost {
  readonly #options: MonitorHostOptions;
  readonly #gate: GateOwners<MonitorProcess>;
  readonly #monitors = new Map<MonitorName, MonitorProcess>();
  /** Where resources are that are, or were, not in the common one. */
  readonly #placed = new Map<ResourceId, Placed>();
  readonly #levels = new Map<ResourceId, InventoryItem>();
  readonly #culprits = new Culprits();
  /** The latest figures of the current processes. */
  readonly #figures = new Map<MonitorProcess, readonly CallFigures[]>();
  #formerFigures: readonly CallFigures[] = [];
  readonly #idle = new Set<MonitorName>();
  readonly #examinations = new Map<number, (problem: Examined) => void>();
  /** When each monitor checked readiness last. To start it again for every check would cost more than to keep it. */
  readonly #checkedAtMs = new Map<MonitorName, number>();
  #examinationNumber = 0;
  #listener: MonitorListener | null = null;
  #permit: PermitOrder | null = null;
  /** The last hold; null = nothing is on hold. */
  #hold: MonitorOrder | null = null;
  /** The last verdicts; null = no resource waits for its storage. */
  #storage: MonitorOrder | null = null;
  /** The last assignments; null = this node is a member of no replicated role. */
  #replicas: MonitorOrder | null = null;
  #processNumber = 0;
  #idleTimer: NodeJS.Timeout | null = null;
  /** A monitor that was adopted may run an earlier release, so it is not kept for readiness checks. */
  #adopted: MonitorProcess | null = null;
  #stopping = false;

  constructor(options: MonitorHostOptions) {
    this.#options = options;
    this.#gate = new GateOwners(options.addresses ?? null, (problem) => this.#complain(problem));
  }

  /** @throws MusterError when leftovers would not exit, or no monitor could be started */
  async start(listener: MonitorListener): Promise<void> {
    this.#listener = listener;
    const kept = this.#kept();
    await this.#requireNothingLeft(kept);
    if (kept !== null && !(await this.#adopt(kept))) await this.#requireNothingLeft(null);
    const problem = await this.#add(COMMON).start();
    if (problem !== null)
      throw new MusterError("MUSTER_COMPONENT_NOT_STARTED", { component: "resource monitor", problem });
    this.#keepSpare();
    this.#idleTimer = setInterval(() => this.#endIdle(), this.#options.idleMs ?? IDLE_MS).unref();
  }

  async #requireNothingLeft(spared: KeptMonitor | null): Promise<void> {
    const left = await this.#endAllLeft(spared);
    if (left !== null)
      throw new MusterError("MUSTER_INTERNAL", {
        problem: `an earlier run of node ${this.#options.node.name} left something: ${left}`,
      });
  }

  /** @returns whether the monitor has answered, and reported its machines */
  async #adopt(kept: KeptMonitor): Promise<boolean> {
    for (const resource of kept.resources) this.#placed.set(resource, { name: VM_MONITOR, effect: null });
    this.#adopted = this.#add(VM_MONITOR);
    const problem = await this.#adopted.adopt(new AdoptedProcess(this.#nodePlace, kept), kept.token);
    if (problem === null) return true;
    this.#complain("no virtual machine of the last service is adopted: their monitor is gone or does not answer");
    this.#monitors.delete(VM_MONITOR);
    this.#placed.clear();
    this.#levels.clear();
    return false;
  }

  get #nodePlace(): NodePlace {
    return { directory: this.#options.directory, nodeId: this.#options.node.id };
  }

  #kept(): KeptMonitor | null {
    return this.#options.keepsMachines === true ? readKeptMonitor(this.#nodePlace) : null;
  }

  send(order: MonitorOrder): void {
    switch (order.kind) {
      case "permit":
        // A permit is only worth something when it is new: the newest is given to the next monitor.
        if (order.replaces === true || order.untilMs > (this.#permit?.untilMs ?? 0)) this.#permit = order;
        for (const monitor of this.#monitors.values()) monitor.deliver(order);
        return;
      case "resiliency":
        return this.#monitors.get(VM_MONITOR)?.deliver(order);
      case "hold":
        this.#hold = order.resources === "all" || order.resources.length > 0 ? order : null;
        for (const monitor of this.#monitors.values()) monitor.enqueue(order);
        return;
      case "storage":
        this.#storage = Object.keys(order.verdicts).length > 0 ? order : null;
        for (const monitor of this.#monitors.values()) monitor.enqueue(order);
        return;
      case "replicas":
        this.#replicas = order.assignments.length > 0 ? order : null;
        return this.#monitors.get(REPLICA_MONITOR)?.enqueue(order);
      case "replicaChanged":
        return this.#monitors.get(REPLICA_MONITOR)?.enqueue(order);
      case "online":
        if (!this.#stopping) this.#start(order);
        return;
      case "offline":
      case "terminate":
      case "resume":
      case "migrate":
      case "providers":
        return this.#monitorOf(order.resource).enqueue(order);
      case "update": {
        const level = this.#levels.get(order.resource.id);
        if (level !== undefined && order.startedWith !== undefined)
          this.#levels.set(level.resource, { ...level, startedWith: order.startedWith });
        return this.#monitorOf(order.resource.id).enqueue(order);
      }
      default:
        for (const monitor of this.#monitors.values()) monitor.deliver(order);
    }
  }

  continueFor(listener: MonitorListener, addresses: AddressOwner | null): void {
    this.#listener = listener;
    this.#gate.continueWith(addresses);
  }

  inventory(): readonly InventoryItem[] {
    return [...this.#levels.values()];
  }

  processIds(): readonly number[] {
    return [...this.#monitors].flatMap(([name, { processId }]) => (name === SPARE ? [] : (processId ?? [])));
  }

  callFigures(): readonly CallFigures[] {
    return sumOf([this.#formerFigures, ...this.#figures.values()]);
  }

  async examine(proposal: Proposal): Promise<Examined> {
    if (this.#stopping) return undefined;
    const number = ++this.#examinationNumber;
    const answer = new Promise<Examined>((resolve) => this.#examinations.set(number, resolve));
    const name = monitorOfKind(proposal, this.#options.keepsMachines === true);
    if (proposal.readiness !== undefined && this.#monitors.get(name) !== this.#adopted)
      this.#checkedAtMs.set(name, monotonicMs());
    this.#monitorNamed(name).enqueue({ kind: "examine", number, proposal });
    const problem = await withinMs(answer, examineLimitMs(proposal) + EXAMINE_MARGIN_MS, undefined);
    this.#examinations.delete(number);
    return problem;
  }

  async stop(options: MonitorStop): Promise<void> {
    const keeps = !options.graceful || options.keepMachines === true;
    this.#stopping = true;
    if (this.#idleTimer !== null) clearInterval(this.#idleTimer);
    const common = this.#monitors.get(COMMON);
    const others = Promise.all(
      [...this.#monitors]
        .filter(([, monitor]) => monitor !== common)
        .map(([name, monitor]) => (name === VM_MONITOR && keeps ? monitor.detach() : monitor.stop(options))),
    );
    // The common monitor stops last, because it announces that nothing of this node is left.
    await common?.stop(options, others);
    await others;
    this.#monitors.clear();
    await this.#gate.settled();
    // Nothing should be left; this proves it, and covers a monitor that died on the way.
    if ((await this.#endAllLeft(keeps ? this.#kept() : null)) === null) this.#levels.clear();
  }

  // ---- which monitor -----------------------------------------------------------

  #start(order: Extract<MonitorOrder, { kind: "online" }>): void {
    const monitor = this.#place(order);
    // The monitor's process may have started after these standing orders were sent, so send them again.
    const replicas = monitor === this.#monitors.get(REPLICA_MONITOR) ? this.#replicas : null;
    for (const standing of [this.#hold, this.#storage, replicas]) if (standing !== null) monitor.enqueue(standing);
    monitor.enqueue(order);
  }

  /** A resource that runs stays where it is; its properties count from its next start on. */
  #place({ resource, effect }: Extract<MonitorOrder, { kind: "online" }>): MonitorProcess {
    const placed = this.#placed.get(resource.id);
    const state = this.#levels.get(resource.id)?.state ?? "offline";
    const isHere = state !== "offline" && state !== "failed";
    // An order that was overtaken is known as that only where the later one went.
    const isLate = placed?.effect != null && compareOrdinalIds(effect, placed.effect) < 0;
    const name = isHere || isLate ? (placed?.name ?? COMMON) : monitorOf(resource, this.#options.keepsMachines);
    if (!isLate && (placed !== undefined || name !== COMMON)) this.#placed.set(resource.id, { name, effect });
    return this.#monitorNamed(name);
  }

  #monitorOf(resource: ResourceId): MonitorProcess {
    return this.#monitors.get(this.#placed.get(resource)?.name ?? COMMON) ?? this.#monitorNamed(COMMON);
  }

  #monitorNamed(name: MonitorName): MonitorProcess {
    const known = this.#monitors.get(name) ?? this.#takeSpare(name);
    if (known !== undefined) return known;
    const monitor = this.#add(name);
    void monitor.start().then((problem) => {
      if (problem !== null) this.#notStarted(name, monitor, problem);
    });
    return monitor;
  }

  #add(name: MonitorName): MonitorProcess {
    // The spare one gets another name when it is needed.
    const nameNow = (): MonitorName => [...this.#monitors].find(([, one]) => one === monitor)?.[0] ?? GONE;
    const monitor: MonitorProcess = new MonitorProcess({
      next: () => this.#optionsOf(name, monitor),
      limits: () => {
        const limits = this.#options.limits?.() ?? timeLimits();
        return { ...limits, hangMs: this.#options.hangTimeoutMs ?? limits.hangMs };
      },
      diesWithParent: this.#options.diesWithParent === true,
      permit: () => this.#permit,
      onReport: (report) => this.#onReport(nameNow(), monitor, report),
      onLost: () => {
        this.#gate.lose(monitor);
        this.#formerFigures = sumOf([this.#formerFigures, this.#figures.get(monitor) ?? []]);
        this.#figures.delete(monitor);
      },
      endLeft: (token) => this.#endLeftOf(nameNow(), token),
      onSlowCleanup: () => this.#reportUnhealthy(nameNow(), monitor),
      onDied: (reason, calls) => this.#onDied(nameNow(), reason, calls),
      complain: (problem) => this.#complain(problem),
    });
    this.#monitors.set(name, monitor);
    return monitor;
  }

  /** Where there are modules of users, a monitor waits for them, so that clients of a failover do not. */
  #keepSpare(): void {
    const directory = this.#options.resourceTypeDirectory;
    if (this.#stopping || this.#monitors.has(SPARE) || directory === undefined) return;
    if (!existsSync(directory) || readdirSync(directory).length === 0) return;
    const spare = this.#add(SPARE);
    void spare.start().then((problem) => {
      if (problem === null) return;
      for (const [name, monitor] of this.#monitors) if (monitor === spare) this.#notStarted(name, spare, problem);
    });
  }

  #takeSpare(name: MonitorName): MonitorProcess | undefined {
    const spare = this.#monitors.get(SPARE);
    if (spare === undefined || name === VM_MONITOR) return undefined;
    this.#monitors.delete(SPARE);
    this.#monitors.set(name, spare);
    setTimeout(() => this.#keepSpare(), NEXT_SPARE_MS).unref();
    return spare;
  }

  #optionsOf(name: MonitorName, monitor: MonitorProcess): Omit<MonitorOptions, "hasJournal"> {
    const { node, directory, clusterId, clusterName, incarnation, workingDirectory, ...rest } = this.#options;
    const isCommon = name === COMMON;
    return {
      directory,
      clusterId,
      clusterName,
      nodeId: node.id,
      nodeName: node.name,
      incarnation,
      token: formatMonitorToken(clusterId, node.id, incarnation, ++this.#processNumber),
      workingDirectory,
      // Modules of users may do anything when they are loaded.
      resourceTypeDirectory: [COMMON, VM_MONITOR, REPLICA_MONITOR].includes(name)
        ? null
        : (rest.resourceTypeDirectory ?? null),
      ...(rest.api && { api: rest.api }),
      isCommon,
      ...(name === VM_MONITOR ? { keepsMachines: true } : {}),
      isGated: rest.addresses !== undefined,
      staleAddresses: this.#gate.leftBy(monitor, isCommon),
      release: isCommon ? (rest.release ?? null) : null,
    };
  }

  /** Handles a monitor that cannot be started: its resources cannot start on this node now, and are reported failed. */
  #notStarted(name: MonitorName, monitor: MonitorProcess, problem: string): void {
    this.#complain(`a resource monitor cannot be started: ${problem}`);
    this.#monitors.delete(name);
    for (const order of monitor.giveUp())
      if (order.kind === "online")
        this.#listener?.onReport({
          kind: "state",
          resource: order.resource.id,
          generation: order.generation,
          effect: order.effect,
          state: "failed",
          reason: `its resource monitor cannot be started: ${problem}`,
          processId: null,
        });
  }

  /** Extra monitors cost memory, so idle ones are stopped. */
  #endIdle(): void {
    const running = [...this.#levels.values()].filter(({ state }) => state !== "offline");
    const used = new Set(running.map(({ resource }) => this.#placed.get(resource)?.name ?? COMMON));
    for (const [name, atMs] of this.#checkedAtMs) if (monotonicMs() - atMs < READINESS_INTERVAL_MS) used.add(name);
    for (const [name, monitor] of this.#monitors) {
      if (name === COMMON || name === SPARE || used.has(name) || monitor.isAwaited) this.#idle.delete(name);
      else if (!this.#idle.has(name)) this.#idle.add(name);
      else {
        this.#idle.delete(name);
        this.#monitors.delete(name);
        void monitor.stop({ graceful: true, reason: "it has nothing to do" });
      }
    }
    // The common monitor answers any further orders for them.
    for (const [resource, { name }] of this.#placed) if (!this.#monitors.has(name)) this.#placed.delete(resource);
  }

  // ---- their reports -----------------------------------------------------------

  #onReport(name: MonitorName, monitor: MonitorProcess, report: MonitorReport): void {
    if (report.kind === "addresses") {
      // The addresses of a dead monitor must not be owned once its exit has been reported.
      if (!monitor.isSound) return;
      void this.#gate
        .own(monitor, report.owned)
        .then((problem) => monitor.deliver({ kind: "addressesOwned", number: report.number, problem }));
      return;
    }
    if (report.kind === "calls") this.#figures.set(monitor, report.figures);
    if (report.kind === "examined") this.#examinations.get(report.number)?.(report.problem);
    if (report.kind === "state") {
      // If the resource has since been started in another monitor, this report is out of date.
      if ((this.#placed.get(report.resource)?.name ?? COMMON) !== name) return;
      const { resource, generation, state, effect, processId, status, permitEnded } = report;
      const hasFailure = state === "failed" || status?.embeddedFailure === true;
      const startedWith =
        state === "failed" || state === "offline" ? undefined : this.#levels.get(resource)?.startedWith;
      if (state === "offline" && permitEnded !== true) this.#levels.delete(resource);
      else
        this.#levels.set(resource, {
          resource,
          generation,
          state,
          effect,
          processId,
          ...(status === undefined ? {} : { status }),
          ...(hasFailure && report.reason !== "" ? { reason: report.reason } : {}),
          ...(permitEnded === undefined ? {} : { permitEnded }),
          ...(startedWith === undefined ? {} : { startedWith }),
        });
    }
    this.#listener?.onReport(report);
  }

  #levelsOf(name: MonitorName): InventoryItem[] {
    return [...this.#levels.values()].filter(({ resource }) => (this.#placed.get(resource)?.name ?? COMMON) === name);
  }

  /** "failed" would let them start elsewhere, so until the proof they only count as having failed a check. */
  #reportUnhealthy(name: MonitorName, monitor: MonitorProcess): void {
    const text = "its resource monitor has died, and it restarts when nothing of it is left";
    for (const { resource, generation, effect, state, processId, status, reason = "" } of this.#levelsOf(name)) {
      if (state !== "online") continue;
      const warning = { number: (status?.warning?.number ?? 0) + 1, source: "check", text } as const;
      const level = { resource, generation, effect, state, processId, reason };
      this.#onReport(name, monitor, { kind: "state", ...level, status: { ...status, warning, checkFailed: true } });
    }
  }

  #onDied(name: MonitorName, reason: string, calls: LastCalls): void {
    const lost = this.#levelsOf(name);
    for (const { resource } of lost) this.#levels.delete(resource);
    const blamed = name.startsWith("resource ") ? [] : this.#culprits.find(calls, monotonicMs());
    this.#listener?.onDied(reason, { lost, blamed });
  }

  // ---- what they leave ---------------------------------------------------------

  async #endLeftOf(name: MonitorName, token: string): Promise<string | null> {
    const { directory, clusterId, node } = this.#options;
    const runs = (resource: ResourceId): boolean => (this.#placed.get(resource)?.name ?? COMMON) === name;
    const left = leftText(await endLeftovers({ directory, clusterId, node: node.id, monitor: { token, runs } }));
    if (left === null) forgetMonitor(directory, token);
    else this.#listener?.onLingering?.(this.#levelsOf(name));
    return left;
  }

  async #endAllLeft(spared: KeptMonitor | null): Promise<string | null> {
    const { directory, clusterId, node } = this.#options;
    const left = leftText(await endLeftovers({ directory, clusterId, node: node.id, spared }));
    if (left !== null) return left;
    forgetMonitors({ directory, clusterId, nodeId: node.id });
    if (spared === null) forgetKeptMonitor(this.#nodePlace);
    return null;
  }

  #complain(problem: string): void {
    console.error(`muster: ${this.#options.node.name}: ${problem}`);
  }
}

/** A monitor host that runs real processes. */
export function createMonitorHost(options: MonitorHostOptions): MonitorHost {
  return new ProcessMonitorHost(options);
}
